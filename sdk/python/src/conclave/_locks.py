"""Locks of a peer. The servers see one owner, so the tasks that share a room take turns here first."""

import asyncio
import math
from contextvars import ContextVar
from types import TracebackType

from ._arguments import seconds, segment
from ._batch import Write
from ._errors import ConclaveError, LockLost, bad_request, lock_lost
from ._interrupt import Interrupter
from ._json import Object, dumps
from ._model import Place
from ._nesting import refuse_nesting
from ._requests import Request
from ._tasks import finishes
from ._time import now
lazy from ._core import Core

_LONGEST_WAIT = 24 * 60 * 60  # of one request
_TURN_CHECK = 0.02  # how often a call with `wait=0` checks whether an earlier task has got the lock or been queued
_GONE = "the servers no longer have this grant"
_UNCONFIRMED = "the servers have not confirmed it within the grace period"


# The locks in whose blocks the present task runs, or was started.
_inside: ContextVar[tuple[Lock, ...]] = ContextVar("conclave_peer_locks", default=())


class Lock:
    """A lock that is held for the duration of an `async with` block. See `Store.lock`.

    Attributes:
        place: The store and the key.
        fence: The fencing token. It grows with each grant, so other systems can refuse the writes of an earlier holder.
    """

    def __init__(self, core: Core, place: Place, wait: float | None, lends: bool = True) -> None:
        segment("key", place[1])
        self.place = place
        self.fence = 0
        self._core = core
        self._lends = lends  # all writes of the key through this room carry the fence
        self._wait = math.inf if wait is None else seconds("wait", wait)
        self._turn: asyncio.Future[None] | None = None
        self._loss: LockLost | None = None
        self._block: Interrupter | None = None  # set while the block runs

    @property
    def lost(self) -> bool:
        """Whether the lock was lost. Code that does not await for a long time can check this."""
        return self._loss is not None or (self._block is not None and self._core.lease.over)

    def check(self) -> None:
        """Raise `LockLost` unless the lock is still held."""
        if self._loss:
            raise LockLost(*self._loss.args)
        if self.lost or not self._block:
            raise lock_lost(self.place[1], _UNCONFIRMED if self._block else "its block has ended")

    async def wait_lost(self) -> None:
        """Return when the lock is lost or its block has ended. This is for tasks beside the block."""
        self._core.home.check("a lock")
        await self._core.holdings.until(lambda: self.lost or not self._block)

    async def __aenter__(self) -> Lock:
        self._core.home.check("a lock")
        if self._turn:
            raise bad_request("a Lock can be entered only once; call lock() again")
        locks = self._core.locks
        self._refuse_nesting(locks.held.get(self.place))
        self._turn = locks.take_turn(self.place)
        try:
            await self._acquire(self._turn)
        except BaseException:
            locks.end_turn(self.place, self._turn)
            locks.release_stray(self.place, self.fence)
            raise
        self._block = Interrupter()
        _inside.set((*(lock for lock in _inside.get() if lock._block), self))
        locks.held[self.place] = self
        self._core.lease.hold(self, self._body("validate", fence=self.fence), self._validated)
        return self

    def _refuse_nesting(self, outer: Lock | None) -> None:
        if outer and outer._block:
            endless, inside = self._wait == math.inf, outer in _inside.get()
            refuse_nesting(self.place[1], outer._block.task, endless=endless, inside=inside)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        core = self._core
        if self.lost:
            self._lose(_UNCONFIRMED)
        block, self._block = self._block, None
        interrupted = block and block.finish(error)
        core.holdings.notify()
        core.locks.held.pop(self.place, None)
        core.lease.drop(self)
        released = None if self._loss else core.locks.release(self.place, self.fence)
        if self._turn:
            core.locks.end_turn(self.place, self._turn)
        if released:
            # Without a connection, the release follows later, and nobody waits for it.
            released.add_done_callback(lambda _: core.connection.changed.notify())
            await core.connection.changed.until(lambda: released.done() or core.connection.status != "connected")
            if released.done() and self._shows_loss(released.exception()):
                self._loss = lock_lost(self.place[1], _GONE)
        if self._loss and (error is None or interrupted):
            raise self._loss

    def _shows_loss(self, refusal: BaseException | None) -> bool:
        """Report whether a failed release means that somebody else may have taken the lock from the block."""
        if not isinstance(refusal, ConclaveError):
            return False
        if refusal.code == "not_holder":
            return True
        # A peer that was removed, or whose session has ended, gets no response to its release.
        core = self._core
        end = core.connection.error.code if core.closed and core.connection.error else None
        return end == "forbidden" or (end == "session_ended" and not core.ends_session)

    def _body(self, do: str, **fields: object) -> Object:
        return {"do": do, "store": self.place[0], "key": self.place[1], **fields}

    async def _acquire(self, turn: asyncio.Future[None]) -> None:
        core, until = self._core, now() + self._wait
        deadline = until + core.timeout  # the servers end the wait, unless they cannot be reached
        # Another task that only waits for a connection or a response is no sign that the lock is held.
        while not self._wait and not turn.done() and not core.locks.is_known_held(self.place):
            if now() >= deadline:
                raise _no_response()
            await finishes(turn, _TURN_CHECK)
        if not await finishes(turn, _left(until)):
            code = "lock_timeout" if self._wait else "locked"
            raise ConclaveError(code, f"another task of this client is using the lock {self.place[1]!r}")
        if core.writer.busy or core.writer.ended:  # the acquire must not overtake earlier writes
            barrier = core.writer.enqueue(Write())
            try:
                await _result(barrier, deadline)
            finally:
                barrier.cancel()
        while True:
            sent_at = now()
            wait = min(_LONGEST_WAIT, max(0.001 if self._wait else 0, until - sent_at))  # 0 would give `locked`
            request = core.connection.request(dumps(self._body("acquire", wait_ms=round(wait * 1000))), "peer")
            core.locks.asking[self.place] = request
            try:
                self.fence = (await _result(request.response, deadline))["fence"]
                old_wait = request.waited and (request.repeats > 0 or not core.lease.is_recent(sent_at))
                if await self._confirm(sent_at, old_wait, deadline):
                    return
            except ConclaveError as error:
                # A wait that has time left continues as the new peer after an outage, and also after a day.
                new_peer = now() < until and error.details.get("reason") == "new_peer"
                continues = new_peer or sent_at + _LONGEST_WAIT - 60 <= now() < until
                grant_over = error.code == "not_holder"  # its response was lost, and it ended before the repeat
                if not (grant_over or (error.code == "lock_timeout" and continues)):
                    raise
            finally:
                del core.locks.asking[self.place]
                if not self.fence:
                    core.locks.abandon(self.place, request)
            self.fence = 0

    async def _confirm(self, sent_at: float, old_wait: bool, deadline: float) -> bool:
        """Report whether the grant is still current. The response to an old request does not say that."""
        core = self._core
        unsure = old_wait or self.fence not in core.replica.holders.get(self.place, ())
        while unsure or not core.lease.covers(sent_at):
            sent_at, unsure = now(), False
            request = core.connection.request(dumps(self._body("validate", fence=self.fence)), "peer")
            if not (await _result(request.response, deadline))["valid"]:
                return False
        core.lease.confirm(sent_at)
        return not self._has_ended()

    def _has_ended(self) -> bool:
        # A fence is the revision of its grant, so an older copy cannot show the lock.
        replica = self._core.replica
        recent = self._core.complete and replica.rev >= self.fence
        return recent and self.fence not in replica.holders.get(self.place, ())

    def _validated(self, ok: Object) -> None:
        if not ok.get("valid", True):
            self._lose(_GONE)

    def _lose(self, why: str) -> None:
        """End the grant. Writes keep carrying its fence until the block is left, so the servers refuse them."""
        if self._loss or not self._block:
            return
        self._loss = lock_lost(self.place[1], why)
        self._core.lease.drop(self)
        self._core.locks.release(self.place, self.fence)  # the servers still have it if only the lease has run out
        self._core.holdings.notify()
        self._block.start()


def _left(deadline: float) -> float | None:
    return None if deadline == math.inf else max(0, deadline - now())


def _no_response() -> ConclaveError:
    return ConclaveError("lock_timeout", "the servers have not responded before the wait for the lock was over")


async def _result(future: asyncio.Future[Object], deadline: float) -> Object:
    if not await finishes(future, _left(deadline)):
        raise _no_response()
    return future.result()


class Locks:
    """The locks that a room's tasks hold or wait for."""

    def __init__(self, core: Core) -> None:
        self.held: dict[Place, Lock] = {}
        self.asking: dict[Place, Request] = {}  # the acquire of the task whose turn it is
        self._core = core
        self._turns: dict[Place, list[asyncio.Future[None]]] = {}

    def is_known_held(self, place: Place) -> bool:
        """Report whether a task holds a lock, or the servers have just made one wait for it."""
        queued = place in self.asking and self.asking[place].waited and self._core.connection.status == "connected"
        return queued or place in self.held

    def take_turn(self, place: Place) -> asyncio.Future[None]:
        turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        turns = self._turns.setdefault(place, [])
        if not turns:
            turn.set_result(None)
        turns.append(turn)
        return turn

    def end_turn(self, place: Place, turn: asyncio.Future[None]) -> None:
        turns = self._turns[place]
        turns.remove(turn)
        if not turns:
            del self._turns[place]
        elif not turns[0].done():
            turns[0].set_result(None)

    def release(self, place: Place, fence: int) -> asyncio.Future[Object]:
        body = dumps({"do": "release", "store": place[0], "key": place[1], "fence": fence})
        return self._core.writer.enqueue(Write(request=body, concurrent=True))

    def abandon(self, place: Place, acquire: Request) -> None:
        """Withdraw an acquire, and release its grant if it arrives nevertheless."""
        connection, response = self._core.connection, acquire.response
        acquire.abandoned = True

        def release_grant(_: object) -> None:
            if not response.exception():
                self.release_stray(place, response.result()["fence"])

        response.add_done_callback(release_grant)
        if response.done():
            return
        if acquire.id is None:
            connection.requests.fail(acquire, ConclaveError("lock_timeout", "the wait was abandoned"))
        else:
            connection.request(dumps({"do": "cancel", "request": acquire.id}), "peer")

    def release_stray(self, place: Place, fence: int = 0) -> None:
        """Release a grant of this peer that no task wants. A task that does want the lock takes the grant over."""
        if place not in self._turns:
            holders = self._core.replica.holders.get(place, {})
            for stray in {fence, *(f for f, owner in holders.items() if owner == self._core.peer)} - {0}:
                self.release(place, stray)

    def review(self, place: Place, why: str = _GONE) -> None:
        """Compare a lock with the local copy, after an event or a snapshot."""
        lock = self.held.get(place)
        if lock and lock._has_ended():
            lock._lose(why)
        self.release_stray(place)

    def lose_all(self, why: str) -> None:
        for lock in self.held.values():
            lock._lose(why)
