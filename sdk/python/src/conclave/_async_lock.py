"""The lock of the async HTTP client, which a task renews."""

from __future__ import annotations

import asyncio
import contextlib
import math
import weakref

from ._errors import ConclaveError, log
from ._http_async import AsyncTransport
from ._http_lock import HttpLock, _caller, held_in
from ._interrupt import Interrupter
from ._model import Place
from ._nesting import refuse_nesting
from ._tasks import finishes, stop
from ._time import now

_LOSS_CHECK = 0.02  # how often a waiter checks the lease if no task on its event loop does

# The last block of each exclusive lock, by client and path. A block can also await a task that it has not started.
_blocks: weakref.WeakValueDictionary[tuple[int, str], AsyncLock] = weakref.WeakValueDictionary()


class AsyncLock(HttpLock):
    def __init__(self, transport: AsyncTransport, room_path: str, place: Place, ttl: float, wait: float | None) -> None:
        super().__init__(transport, room_path, place, ttl, wait, lends=False)
        self._unrenewed = asyncio.Event()  # the lock is lost, its block has ended, or its task was cancelled
        self._clean_up = transport.clean_up

    async def enter(self) -> None:
        self._begin()
        self._refuse_deadlock()
        try:
            await self._acquire()
        except asyncio.CancelledError:
            self._retire_owner()
            self._clean_up(self._withdraw())
            raise
        self._block = Interrupter() if self._scoped else None
        if self._block and not self._terms.keys() & {"mode", "permits"}:
            _blocks[id(self._transport), self._path] = self
        self._keeper = asyncio.create_task(self._keep(), name="conclave lock")
        self._keeper.add_done_callback(self._renewals_ended)

    def _can_wait_for(self, outer: HttpLock) -> bool:
        """Only another task of the same thread may, unless it asks through the handle of that lock."""
        here, there = _caller(), outer._listed_by
        return outer not in self._guards and isinstance(there, tuple) and there[:2] == here[:2] and there != here

    def _refuse_deadlock(self) -> None:
        around = [lock for lock in held_in(self._transport, self._room_path) if lock.place == self.place]
        holder = around[-1] if around and not around[-1]._ended else _blocks.get((id(self._transport), self._path))
        if self._scoped and isinstance(holder, AsyncLock) and holder._block and not holder._ended:
            refuse_nesting(self.place[1], holder._block.task, endless=self._wait == math.inf, inside=holder in around)

    def suspend(self) -> None:
        """Keep a loss from cancelling a generator's consumer, where nothing would turn that into `LockLost`."""
        self.check()
        self._suspended = True

    def resume(self) -> None:
        """Let a loss cancel the present task, which takes the generator's next step."""
        self.check()
        self._suspended, self._block = False, Interrupter()

    async def wait_over(self) -> None:
        """Return when the lock is lost or has ended. Without renewals, it is still held for the rest of its lease."""
        if self._keeper.get_loop() is asyncio.get_running_loop():
            await self._unrenewed.wait()
        while not (self.lost or self._ended):
            await asyncio.sleep(_LOSS_CHECK)

    def _renewals_ended(self, keeper: asyncio.Task[None]) -> None:
        self._unrenewed.set()
        if keeper.cancelled() and not (self._scoped or self._ended):
            log.warning(
                "the lock %r is no longer renewed, because the event loop that acquired it has ended; "
                "in synchronous code, use conclave.Client instead of AsyncClient",
                self.place[1],
            )

    async def _withdraw(self) -> None:
        """Release a grant that was on its way when the call was cancelled."""
        rounds = self._rounds
        if not rounds.request:  # nothing was sent
            return
        await asyncio.wait([rounds.request])  # a batch goes on for its other calls
        self.fence = (rounds.grant or {}).get("fence", 0)
        with contextlib.suppress(ConclaveError):
            if not self.fence:  # without the response, only asking again reveals it
                rounds.ends_at = math.inf
                await self._ask(0, timeout=1, kind="releases")
            await self._release()

    async def _keep(self) -> None:
        renewals = asyncio.create_task(self._renew_until_lost())
        try:
            while not self.lost:  # this clock also runs while the machine is suspended, unlike the event loop's
                await finishes(renewals, min(1, self._trusted_until - now()))
            self._unrenewed.set()
            if self._block and not self._suspended:
                self._block.start()
        finally:
            await stop(renewals)

    async def _renew_until_lost(self) -> None:
        pause = self._ttl / 3
        while not self.lost:
            await asyncio.sleep(pause)
            pause = await self._keep_once()

    async def release_once(self, error: BaseException | None) -> None:
        """End a lock that has no block, from any task or event loop."""
        home = self._keeper.get_loop()
        if home is not asyncio.get_running_loop() and home.is_running():
            await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self.release_once(error), home))
        elif not self._ended:
            await self.exit(error)

    async def exit(self, error: BaseException | None) -> None:
        interrupted = self._block and self._block.finish(error)
        self._end()
        self._unrenewed.set()
        try:
            await asyncio.shield(self._clean_up(self._leave()))
        except asyncio.CancelledError:
            self._retire_owner()
            raise
        if error is None or interrupted:
            self.check()

    async def _leave(self) -> None:
        if self._keeper.get_loop() is asyncio.get_running_loop():  # otherwise its loop has stopped
            await stop(self._keeper)
        await self._release()
