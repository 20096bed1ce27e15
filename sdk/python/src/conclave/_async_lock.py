"""The lock of the async HTTP client, which a task renews."""

import asyncio
import contextlib
import contextvars
import functools
import math
import weakref
from urllib.parse import unquote

from ._errors import ConclaveError, log
from ._http_async import AsyncTransport
from ._http_lock import HttpLock, _caller, held_in
from ._interrupt import Interrupter
from ._json import dumps
from ._model import Place
from ._nesting import refuse_nesting
from ._time import now

_LOSS_CHECK = 0.02  # how often a waiter checks the lease if no task on its event loop does
_RENEWAL_GRID = 0.1  # renewals are up to this much early, so that those of many locks share batches

# The last block of each exclusive lock, by client and path. A block can also await a task that it has not started.
_blocks: weakref.WeakValueDictionary[tuple[int, str], AsyncLock] = weakref.WeakValueDictionary()


class AsyncLock(HttpLock):
    def __init__(self, transport: AsyncTransport, room_path: str, place: Place, ttl: float, wait: float | None) -> None:
        super().__init__(transport, room_path, place, ttl, wait, lends=False)
        self._unrenewed = asyncio.Event()  # the lock is lost, its block has ended, or its task was cancelled
        self._clean_up, self._start_withdrawal = transport.clean_up, transport.withdraw
        self._renewer = transport.renewer
        self._renew_at = self._turn = math.inf  # `_turn` is when the renewer last meant to renew it
        self._context = contextvars.Context()  # in which the token function runs for renewals
        self._token: str | None = None  # of its latest renewal with others; only equal ones share a request
        self._keeper: asyncio.Task[None] | None = None
        self._next_check: asyncio.TimerHandle | None = None

    async def enter(self) -> None:
        self._begin()
        self._context = contextvars.copy_context()
        self._refuse_deadlock()
        try:
            await self._acquire()
        except asyncio.CancelledError:
            self._retire_owner()
            self._start_withdrawal(self._withdraw())
            raise
        self._block = Interrupter() if self._scoped else None
        if self._block and not self._terms.keys() & {"mode", "permits"}:
            _blocks[id(self._transport), self._path] = self
        self._home = asyncio.get_running_loop()
        if not self._scoped:  # only a task notices the end of its event loop
            self._start_renewals()
        self._check_lease_in(min(self._ttl / 6, self._trusted_until - now()))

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
        if self._home is asyncio.get_running_loop():
            await self._unrenewed.wait()
        while not (self.lost or self._ended):
            await asyncio.sleep(_LOSS_CHECK)

    def _renewals_ended(self, keeper: asyncio.Task[None]) -> None:
        self._unrenewed.set()
        if keeper.cancelled() and not (self._scoped or self._ended or self._loss):
            log.warning(
                "the lock %r is no longer renewed, because the event loop that acquired it has ended; "
                "in synchronous code, use conclave.Client instead of AsyncClient",
                self.place[1],
            )

    async def _withdraw(self) -> None:
        """Release a grant that was on its way when the call was cancelled (H9 of writing-a-client.md)."""
        rounds = self._rounds
        if not rounds.request:  # nothing was sent
            return
        await asyncio.wait([rounds.request])  # a batch goes on for its other calls
        self.fence = (rounds.grant or {}).get("fence", 0)
        with contextlib.suppress(ConclaveError):
            if not self.fence:  # without the response, only asking again reveals it
                rounds.ends_at = math.inf
                await self._ask(0, timeout=max(self._ttl, self._transport.timeout), kind="releases")
            await self._release()

    def _check_lease_in(self, pause: float) -> None:
        """Check at least once a second, because the event loop's clock stops while the machine is suspended."""
        self._stop_watching()
        self._next_check = self._home.call_later(min(1, pause), self._check_lease)

    def _stop_watching(self) -> None:
        """Leave the checks of the lease to the renewer."""
        if self._next_check:
            self._next_check.cancel()
            self._next_check = None

    def _check_lease(self) -> None:
        if self._ended:  # it was released while its event loop was stopped
            return
        if not self.lost:
            if not self._keeper:  # most blocks have ended by now, and have saved the task
                self._start_renewals()
            self._check_lease_in(self._trusted_until - now())
            return
        self._stop_renewals()
        self._unrenewed.set()
        if self._block and not self._suspended:
            self._block.start()

    def _start_renewals(self) -> None:
        self._keeper = asyncio.create_task(self._keep(), name="conclave lock", context=self._context.copy())
        self._keeper.add_done_callback(self._renewals_ended)

    async def _keep(self) -> None:
        while not (self.lost or self._ended):
            with contextlib.suppress(ConclaveError):  # without a token, its own renewal finds out what that means
                self._token = await self._transport._token_for_caller(None)
                await self._renewer().keep(self)
            await self._renew_alone()
        self._check_lease()

    async def _renew_alone(self) -> None:
        """Send this lock's own renewals, from when it is due until one of them succeeds."""
        due = self._renew_at
        pause = due - now()
        self._check_lease_in(self._trusted_until - now())
        while self._renew_at == due and not (self.lost or self._ended):
            await asyncio.sleep(pause - (now() + pause) % _RENEWAL_GRID if pause > 2 * _RENEWAL_GRID else pause)
            pause = await self._keep_once()

    def _trust(self, sent_at: float) -> None:
        super()._trust(sent_at)
        self._renew_at = sent_at + self._ttl / 3

    @functools.cached_property
    def _renewal(self) -> bytes:
        """The lock's item in a request for many."""
        room, (store, key) = unquote(self._room_path.rpartition("/")[2]), self.place
        return dumps(
            {"room": room, "store": store, "key": key, "fence": self.fence, "owner": self._named.name}
        ).encode()

    def _stop_renewals(self) -> None:
        if self._home is asyncio.get_running_loop():  # otherwise it has stopped
            for work in (self._keeper, self._next_check):
                if work:
                    work.cancel()
        self._keeper = self._next_check = None  # their context has this lock, which would make a reference cycle

    async def release_once(self, error: BaseException | None) -> None:
        """End a lock that has no block, from any task or event loop."""
        if self._home is not asyncio.get_running_loop() and self._home.is_running():
            await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self.release_once(error), self._home))
        elif not self._ended:
            await self.exit(error)

    async def exit(self, error: BaseException | None) -> None:
        interrupted = self._block and self._block.finish(error)
        self._end()
        self._unrenewed.set()
        self._stop_renewals()
        try:
            await asyncio.shield(self._clean_up(self._release()))
        except asyncio.CancelledError:
            self._retire_owner()
            raise
        if error is None or interrupted:
            self.check()
