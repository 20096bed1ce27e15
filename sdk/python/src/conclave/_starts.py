"""Starts handlers one at a time, and rests for as long as each has blocked the event loop (O5 of writing-a-client.md).

Otherwise handlers that begin with synchronous work, such as loading a model, would crowd out the renewals.
"""

import asyncio
import time

_LONGEST_START = 0.01  # a start that takes longer has blocked the event loop
_ROUNDS_OF_START = 3  # of the event loop, so that a start includes the first steps of the handler's own tasks


class Starts:
    def __init__(self) -> None:
        self.queued = 0  # the starts that have not happened yet
        self._turn = asyncio.Lock()  # held during a start, and the rest after it

    async def wait(self) -> None:
        """Return when the caller may start its handler, which it must do before it awaits anything else."""
        self.queued += 1
        try:
            await asyncio.sleep(0)  # so that all grants of one batch are queued before the first start
            await self._turn.acquire()
        finally:
            self.queued -= 1
        self._rest_after(time.monotonic(), _ROUNDS_OF_START)

    def _rest_after(self, began: float, rounds: int) -> None:
        loop, blocked = asyncio.get_running_loop(), time.monotonic() - began
        if rounds:
            loop.call_soon(self._rest_after, began, rounds - 1)
        elif blocked > _LONGEST_START:
            loop.call_later(blocked, self._turn.release)
        else:
            self._turn.release()
