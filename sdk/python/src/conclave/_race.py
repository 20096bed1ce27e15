"""Opens a socket to the first of several servers that responds."""

import asyncio
from collections.abc import Callable, Sequence

from ._socket import Connect, Socket
from ._tasks import stop

_HEAD_START = 1
_MIN_ENTRANTS = 6  # behind one address, each socket may reach another node


async def race(connect: Connect, urls: Sequence[str], won: Callable[[int, Socket], None]) -> None:
    """Try the next URL whenever the earlier ones have had a head start, and pass the first open socket to `won`.

    If all attempts that have begun fail, raise the error of the first.
    """
    attempts: list[asyncio.Task[None]] = []
    over = False

    async def attempt(index: int) -> None:
        nonlocal over
        socket = await connect(urls[index])
        if over:
            await socket.close(4000)
        else:
            over = True
            won(index, socket)

    try:
        while not over:
            if len(attempts) < max(len(urls), _MIN_ENTRANTS):
                attempts.append(asyncio.create_task(attempt(len(attempts) % len(urls))))
            running = [task for task in attempts if not task.done()]
            await asyncio.wait(running, timeout=_HEAD_START, return_when=asyncio.FIRST_COMPLETED)
            if not over and all(task.done() for task in attempts):
                attempts[0].result()
    finally:
        over = True
        await stop(*attempts)
