"""Locks over HTTP: leases that are renewed while their block runs."""

import asyncio
import contextlib
import math
import mmap
import os
import secrets
import threading
from collections.abc import Iterable
from contextvars import ContextVar
from dataclasses import dataclass, field, replace

from ._arguments import millis, present, seconds, segment
from ._errors import ConclaveError, bad_request, lock_lost, log
from ._http import Target, Transport
from ._http_kinds import Kind, room_of
from ._http_outcome import is_final_refusal, is_silence
from ._http_repeats import Renewal
from ._http_rounds import RoundOver, Rounds
from ._json import Object, clone
from ._model import Place
from ._time import now
from ._with_statement import Statement

SESSION_OVER = "the room's session has ended"
_LONGEST_WAIT = 15  # of one request
_ROUND = 13  # after this long, a longer wait sends its next request
MAX_WAITS = 4096  # of one client

_TOO_MANY_WAITS = (
    "the lock {!r} is taken, and this client already waits for {} locks, each over its own connection; "
    "start fewer of them at once, pass wait=0, or join the room, whose waits share one connection"
)
_STARVED = (
    "a generator of this process holds the lock {!r}, and has not been continued for a whole TTL, perhaps because its "
    "thread pool is full of callers like this one; use an async generator, or pass wait to wait longer"
)


# The locks in whose blocks the present code runs, or was started. Threads that share a client must not share fences.
_held: ContextVar[tuple[HttpLock, ...]] = ContextVar("conclave_locks", default=())


def around_caller() -> tuple[HttpLock, ...]:
    return _held.get()


def held_in(transport: Transport, room_path: str) -> list[HttpLock]:
    return [lock for lock in _held.get() if lock._belongs_to(transport, room_path) and not lock._is_left_over]


def lock_terms(shared: bool, permits: int, data: object, delay: float | None, passive: bool) -> Object:
    """Return the fields of an acquire that differ from those of a plain exclusive lock."""
    mode, semaphore = "shared" if shared else None, None if permits == 1 else permits
    terms = present(mode=mode, permits=semaphore, data=clone(data), delay_ms=millis("delay", delay))
    return terms | present(passive=passive or None)


def fences_of(guards: Iterable[HttpLock]) -> str:
    """Return the header for a change that depends on these locks. Raise `LockLost` if one is known to have ended."""
    items = []
    for lock in dict.fromkeys(guards):
        lock._check_write()
        store, key = lock.place
        items.append(f"{room_of(lock._room_path)}/{segment('store', store)}/{segment('key', key)}={lock.fence}")
    return ", ".join(items)


def _most_waits() -> int:
    """Leave files for renewals and releases. Unlike Go and Node, Python keeps the soft limit, which is often 1,024."""
    files = os.sysconf("SC_OPEN_MAX") if hasattr(os, "sysconf") else -1
    return min(MAX_WAITS, files * 3 // 4) if files > 0 else MAX_WAITS


def _caller() -> tuple[int, object, object]:
    """Identify the present process, thread and task. All three inherit `_held` from the code that has started them."""
    task = None
    with contextlib.suppress(RuntimeError):  # there is no event loop
        task = asyncio.current_task()
    return os.getpid(), threading.current_thread(), task


@dataclass
class _Owner:
    """The servers grant a lock again to the owner that has it, so only code that runs in sequence may share one."""

    caller: tuple[int, object, object] = field(default_factory=_caller)
    name: str = field(default_factory=lambda: secrets.token_urlsafe(16))
    locks: dict[Place, HttpLock] = field(default_factory=dict)  # after an interruption, also some that have ended
    plain: set[str] = field(default_factory=set)  # paths asked for without an instance, which any instance would share


class HttpLock:
    def __init__(
        self, transport: Transport, room_path: str, place: Place, ttl: float, wait: float | None, lends: bool
    ) -> None:
        self.place = place
        self.fence = 0
        self._transport = transport
        self._room_path = room_path
        self._path = f"{room_path}/locks/{segment('store', place[0])}/{segment('key', place[1])}"
        self._ttl = seconds("ttl", ttl)
        self._wait = math.inf if wait is None else seconds("wait", wait)
        self._lends = lends  # writes of the key in the block carry the fence, also without a handle
        self._scoped = True  # it belongs to a block; otherwise only to a handle, which any thread or task may release
        self._owner = self._named = _Owner()  # requests have the name of the second
        self._instance: str | None = None
        self._terms: Object = {}
        self._rounds = Rounds()
        self._target = Target()
        self._guards: tuple[HttpLock, ...] = ()
        self._ended_room = False  # its block has ended the session
        self._why_unrenewed = "it could not be renewed within its TTL"
        self._entered = self._left = False
        self._suspended = False  # its block is a generator that is between two steps
        self._in_statement: Statement | None = None  # the lock ends with this `with` statement at the latest
        self._listed_by: object = None  # the caller that has added the lock to `_held`, until it has removed it
        self._trusted_until = math.inf
        self._for_forks: memoryview[float] | None = None  # `_trusted_until` in shared memory; 0 once the lock has ended
        self._loss: str | None = None
        self._loss_code: str | None = None  # of the refusal that has shown the loss

    @property
    def lost(self) -> bool:
        """Whether the lock was lost. Without a connection, this turns true before anybody else can get the lock."""
        if self._for_forks and self._is_forked:
            if not self._ended and now() >= self._for_forks[0]:
                self._loss = self._loss or "the parent process no longer holds it"
        elif now() >= self._trusted_until:
            self._loss = self._loss or self._why_unrenewed
        return self._loss is not None

    def check(self) -> None:
        """Raise `LockLost` if the lock was lost. Call it between the steps of long work."""
        if self.lost:
            raise lock_lost(self.place[1], str(self._loss))

    @property
    def _ended(self) -> bool:
        return self._left or (self._in_statement is not None and self._in_statement() is None)

    @property
    def _is_left_over(self) -> bool:
        """Whether the lock is in `_held` only because an interruption has kept the present caller from removing it."""
        return self._ended and self._listed_by == _caller()

    def _through[L: HttpLock](self: L, target: Target, guards: tuple[HttpLock, ...]) -> L:
        """Take the session, and the outer locks, of the store through which this lock is acquired."""
        self._target, self._guards = target, guards
        return self

    def _on_terms[L: HttpLock](self: L, terms: Object) -> L:
        """Set the lock's terms, as `lock_terms` returns them."""
        self._terms = terms
        return self

    def _without_block[L: HttpLock](self: L) -> L:
        self._scoped = False
        return self

    def _check_write(self) -> None:
        if self._ended:
            raise lock_lost(self.place[1], self._loss or ("its block has ended" if self._scoped else "it was released"))
        self.check()

    @property
    def _is_forked(self) -> bool:
        return self._owner.caller[0] != os.getpid()

    def _belongs_to(self, transport: Transport, room_path: str) -> bool:
        return self._transport is transport and self._room_path == room_path

    def _begin(self) -> None:
        outer = [lock for lock in held_in(self._transport, self._room_path) if self._scoped and not lock._ended]
        # A request names one owner, so nested locks share theirs.
        owner = next((lock._owner for lock in outer if lock._owner.caller == _caller()), None) or _Owner()
        handles = [lock for lock in self._guards if not (lock._ended or (self._scoped and lock._scoped))]
        owned = [lock for lock in list(owner.locks.values()) if not lock._ended]
        blocking = [lock for lock in outer if not self._can_wait_for(lock)]
        if any(lock.place == self.place and lock._suspended for lock in blocking + owned):
            raise bad_request(
                f"the lock {self.place[1]!r} is not reentrant, and an open generator of this caller holds it; "
                "close that first, as with contextlib.closing or aclosing"
            )
        if self._entered or any(lock._path == self._path for lock in blocking + handles + owned):
            raise bad_request(f"the lock {self.place[1]!r} is not reentrant, and each lock() can be entered only once")
        self._entered, self._owner = True, owner
        self._for_forks = memoryview(mmap.mmap(-1, 8)).cast("d")
        # With an instance, so can those of other tasks and threads. The servers then check all locks with each write.
        around = [*outer, *self._guards]
        if around and self._path not in around[-1]._named.plain:
            self._named, self._instance = around[-1]._named, secrets.token_urlsafe(16)
        else:
            self._drop_instance()

    def _can_wait_for(self, outer: HttpLock) -> bool:
        """Report whether this call may wait for a lock in whose block it was started."""
        return False

    def _starves_holder(self) -> bool:
        """Report whether this wait may keep the lock's holder from ever continuing."""
        return False

    def _drop_instance(self) -> None:
        self._named, self._instance = self._owner, None
        self._owner.plain.add(self._path)

    def _retire_owner(self) -> None:
        """Keep the caller's next lock from sharing an owner whose release may still be under way."""
        self._owner.caller = (self._owner.caller[0], None, None)

    async def _acquire(self) -> None:
        try:
            await self._acquire_in(self._rounds)
        finally:
            self._transport.waits.discard(self)
            self._rounds.close()

    async def _acquire_in(self, rounds: Rounds) -> None:
        until = now() + self._wait
        is_taken = False  # a request that waits needs its own connection, so the first ones do not wait
        while True:
            starves = is_taken and self._starves_holder() and until == math.inf
            sent_at, self.fence = now(), 0
            wait = min(_LONGEST_WAIT, max(0.001, 0 if starves else until - sent_at)) if is_taken else 0
            rounds.ends_at = sent_at + _ROUND if wait and until - sent_at > _LONGEST_WAIT else math.inf
            try:
                await self._ask(wait)
                # After a wait, the response does not say how old the grant is.
                if now() - sent_at > self._ttl / 6:
                    await self._renew(self._transport.timeout)
                else:
                    self._trust(sent_at)
            except RoundOver:
                continue
            except ConclaveError as error:
                if error.code == "locked" and self._wait and not is_taken:
                    self._begin_wait()
                    is_taken = True
                    continue
                if error.code == "stale_fence" and is_taken:
                    await self._release_earlier_round()
                if starves and error.code == "lock_timeout":
                    raise ConclaveError("lock_timeout", _STARVED.format(self.place[1]), error.retry) from error
                if wait and is_silence(error) and not self.fence:
                    continue  # under the old key, the silent node's late copy would take over the place and cancel it
                if now() < until and self._is_outage(error, rounds.queued):
                    log.warning("still waiting for the lock %r: %s", self.place[1], error)
                    await self._transport.sleep(0.5)
                elif error.code == "not_holder" and not self.fence:
                    continue  # the response was lost, and the grant ended before the request was repeated
                elif error.code not in ("lock_timeout", "not_holder") or now() >= until:
                    raise
            else:
                if self.lost:  # the machine has slept before it read the last response
                    await self._release()
                    self.check()
                self._owner.locks[self.place] = self
                if self._scoped:
                    self._listed_by = _caller()
                    _held.set((*(lock for lock in _held.get() if not lock._is_left_over), self))
                return

    async def _release_earlier_round(self) -> None:
        """Each round of a wait has its own key, so one may have been granted before a guard was lost."""
        self._rounds.close()
        self._rounds.ends_at = math.inf
        with contextlib.suppress(ConclaveError):
            await self._ask(0, kind="releases")
            await self._release()

    def _begin_wait(self) -> None:
        most = _most_waits()
        if len(self._transport.waits) >= most:
            advice = "" if most == MAX_WAITS else "; a higher limit of open files (ulimit -n) also allows more"
            message = _TOO_MANY_WAITS.format(self.place[1], most) + advice
            raise ConclaveError("limit_exceeded", message, "never", {"limit": "waiting_locks", "max": most})
        self._transport.waits.add(self)

    def _is_outage(self, error: ConclaveError, queued: bool) -> bool:
        # A waiter outlasts a restart of its proxy. Its own earlier request may be what has filled the queue.
        if queued and (error.code == "limit_exceeded" or (error.retry != "unknown" and not is_final_refusal(error))):
            return True
        return error.retry != "never" and error.code in ("unavailable", "unknown_outcome")

    async def _ask(self, wait: float, timeout: float | None = None, kind: Kind | None = None) -> None:
        body = {"owner": self._named.name, "ttl_ms": millis("ttl", self._ttl), "wait_ms": millis("wait", wait)}
        body |= self._terms | present(instance=self._instance)
        target = Target(self._target.session)  # a clean-up opens no room, and depends on no fence
        if kind != "releases":
            opens = self._target.lasting and "passive" not in self._terms
            target = replace(target, lasting=opens, fences=fences_of(self._guards))
        grant = await self._transport.request(
            "POST",
            self._path,
            body,
            wait=wait,
            timeout=timeout,
            target=target,
            returns="fence",
            rounds=self._rounds,
            kind=kind,
        )
        self.fence = grant["fence"]

    def _trust(self, sent_at: float) -> None:
        self._trusted_until = sent_at + 0.9 * self._ttl
        self._tell_forks()

    def _tell_forks(self) -> None:
        """Share the lease with forked children, which do not inherit the thread or task that renews it."""
        if self._for_forks and not self._is_forked:
            self._for_forks[0] = 0 if self._ended or self._loss else self._trusted_until

    async def _renew(self, timeout: float) -> float:
        """Return when the attempt was sent that has succeeded."""
        body = {"fence": self.fence, "owner": self._named.name}
        renewal = Renewal(self._ttl, lambda: self._ended or self.lost)
        await self._transport.request(
            "PUT", self._path, body, timeout=timeout, idempotent=True, returns="expires_in_ms", renewal=renewal
        )
        if not self._ended:
            self._trust(renewal.sent_at)
        return renewal.sent_at

    async def _keep_once(self) -> float:
        """Renew the lease, and return the pause before the next renewal."""
        try:
            sent_at = await self._renew(min(self._ttl / 5, 2))  # it limits only the retries after errors
        except ConclaveError as error:
            if error.code in ("not_holder", "no_session", "session_ended", "forbidden"):
                self._lose(error)
            elif error.retry == "never" or error.code == "unauthenticated":  # the lease still lasts until its end
                self._why_unrenewed = error.message
                return self._ttl / 10
            return 0.05
        return max(0, sent_at + self._ttl / 3 - now())

    def _end(self) -> None:
        self._left = True
        _held.set(tuple(lock for lock in _held.get() if lock is not self))
        self._listed_by = None
        self._owner.locks.pop(self.place, None)
        self._tell_forks()
        if not self.lost:
            self._trusted_until = math.inf

    async def _release(self, hurry: bool = False) -> None:
        try:
            query = {"fence": self.fence, "owner": self._named.name}
            await self._transport.request("DELETE", self._path, query=query, timeout=1 if hurry or self._loss else None)
        except ConclaveError as failure:  # if the servers cannot be reached, the TTL frees the lock
            # `_end` has checked the lease against the clock, so an expiry came after the block.
            if (failure.code == "not_holder" and failure.reason != "expired") or (
                failure.code == "no_session" and not self._ended_room
            ):
                self._lose(failure)

    def _lose(self, error: ConclaveError) -> None:
        if not self._loss:
            self._loss_code = error.code
        self._loss = self._loss or (SESSION_OVER if error.code == "no_session" else error.message)
        self._tell_forks()
