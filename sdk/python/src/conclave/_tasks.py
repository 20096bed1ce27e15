"""Small asyncio tools. They avoid `asyncio.wait_for`, which can swallow a cancellation before Python 3.12."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any


def quiet_future() -> asyncio.Future[Any]:
    """Return a future whose exception is not logged if its caller has stopped waiting."""
    future = asyncio.get_running_loop().create_future()
    future.add_done_callback(lambda done: done.cancelled() or done.exception())
    return future


async def finishes(future: asyncio.Future[Any], timeout: float | None) -> bool:
    """Wait for a future, and report whether it is done. Neither a timeout nor a cancellation cancels it."""
    if not future.done():
        await asyncio.wait([future], timeout=timeout)
    return future.done()


async def stop(*tasks: asyncio.Task[Any] | None) -> None:
    """Cancel tasks, and wait until they have ended."""
    started = [task for task in tasks if task]
    for task in started:
        task.cancel()
    await asyncio.gather(*started, return_exceptions=True)


class Signal:
    """Wakes the tasks that wait for a condition."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def notify(self) -> None:
        self._event.set()
        self._event.clear()

    async def until(self, condition: Callable[[], object]) -> None:
        while not condition():
            await self._event.wait()
