"""Small asyncio tools."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from ._errors import ConclaveError, bad_request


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


class Home:
    """The event loop on which a room was joined. asyncio's objects work on no other."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()

    @property
    def is_current(self) -> bool:
        try:
            return asyncio.get_running_loop() is self.loop
        except RuntimeError:
            return False

    def check(self, what: str) -> None:
        if not self.is_current:
            raise bad_request(f"{what} works only on the event loop that has joined the room")

    async def run[T](self, work: Callable[[], Coroutine[Any, Any, T]], timeout: float) -> T:
        """Run work that ends within `timeout` on this loop, also for a caller on another one."""
        if self.is_current:
            return await work()
        if not self.loop.is_running():
            raise bad_request("the event loop that has joined the room is not running; join again on this one")
        result = asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work(), self.loop))
        try:
            if not await finishes(result, timeout + 1):
                raise ConclaveError("unknown_outcome", "the event loop that has joined the room is blocked", "unknown")
            return result.result()
        finally:
            result.cancel()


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
