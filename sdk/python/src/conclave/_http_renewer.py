"""Renews the locks of one event loop together, by the rules N1 to N4 of writing-a-client.md.

This is only a shortcut: whatever it does not renew, the lock's own task renews.
"""

import asyncio
import contextvars
import functools
import itertools
import math
from collections.abc import Iterator
from typing import NamedTuple

from ._connection import AGENT
from ._credentials import bearer
from ._errors import ConclaveError
from ._http_batch import Message
from ._http_outcome import NotSentError, interpret
from ._time import now
lazy from ._async_lock import AsyncLock
lazy from ._http_async import AsyncTransport

_MAX_BYTES = 32 * 1024
_MAX_REQUESTS = 256
_CLOCK_CHECK = 1  # the event loop's clock stops while the machine is suspended


class _Success(NamedTuple):
    sent_at: float
    token: str | None
    not_renewed: list[int]

    def is_about(self, locks: int) -> bool:
        """Report whether the list has ascending indexes of so many locks."""
        listed = self.not_renewed
        return all(type(index) is int and 0 <= index < locks for index in listed) and listed == sorted(listed)


_Outcome = _Success | None  # None: the route has not served the request


class _NodeUnavailableError(Exception):
    """A node has said so itself, or could not be reached."""


@functools.lru_cache(256)
def _turn_step(ttl: float) -> float:
    """Return the time between the turns that a lease can have. Powers of two let different TTLs share turns too."""
    step = 1 / 16
    while 2 * step <= ttl / 12:
        step *= 2
    return step


def _by_bytes(locks: list[AsyncLock]) -> Iterator[list[AsyncLock]]:
    first, size = 0, len('{"locks":[]}')
    for index, lock in enumerate(locks):
        size += len(lock._renewal) + 1
        if size > _MAX_BYTES and index > first:
            yield locks[first:index]
            first, size = index, len('{"locks":[]}') + len(lock._renewal) + 1
    yield locks[first:]


class Renewer:
    """Its timer runs only while it has locks."""

    def __init__(self, transport: AsyncTransport) -> None:
        self._transport = transport
        self._start = now()
        self._turns: dict[float, dict[AsyncLock, None]] = {}  # by their time; none is empty
        self._timer: asyncio.TimerHandle | None = None
        self._fires_at = math.inf
        self._requests: set[asyncio.Task[None]] = set()
        self._waiting: dict[AsyncLock, asyncio.Future[None]] = {}

    async def keep(self, lock: AsyncLock) -> None:
        """Have a lock renewed with others, and return when it must renew itself."""
        self._waiting[lock] = asyncio.get_running_loop().create_future()
        self._list(lock)
        try:
            await self._waiting[lock]
        finally:
            del self._waiting[lock]
            turn = self._turns.get(lock._turn, {})
            turn.pop(lock, None)
            if not turn:
                self._turns.pop(lock._turn, None)
            if not self._turns:
                self._stop()
            if not self._waiting:
                for request in self._requests:
                    request.cancel()

    def _hand_back(self, lock: AsyncLock) -> None:
        waiting = self._waiting.get(lock)
        if waiting and not waiting.done():
            waiting.set_result(None)

    def _list(self, lock: AsyncLock) -> None:
        """Add a lock to the last turn before it is due."""
        step = _turn_step(lock._ttl)
        lock._turn = self._start + (lock._renew_at - self._start) // step * step
        self._turns.setdefault(lock._turn, {})[lock] = None
        lock._stop_watching()
        if lock._turn < self._fires_at:
            self._arm(lock._turn)

    def _stop(self) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer, self._fires_at = None, math.inf

    def _arm(self, turn: float) -> None:
        self._stop()
        self._fires_at = min(turn, now() + _CLOCK_CHECK)
        # The present context has the locks of its task, and would keep them in memory.
        loop, empty = asyncio.get_running_loop(), contextvars.Context()
        self._timer = loop.call_later(self._fires_at - now(), self._take_turn, context=empty)

    def _take_turn(self) -> None:
        moment = now()
        due: dict[str | None, list[AsyncLock]] = {}  # by token
        for turn in [turn for turn in self._turns if turn <= moment]:
            for lock in self._turns.pop(turn):
                if lock.lost or lock._ended:
                    self._hand_back(lock)
                else:
                    due.setdefault(lock._token, []).append(lock)
        self._stop()
        if self._turns:
            self._arm(min(self._turns))
        for locks in due.values():
            self._send(locks)

    def _send(self, due: list[AsyncLock]) -> None:
        """Split locks that have had one token into requests. Each gets its token in the context of its first lock."""
        # With a token for each tenant, thousands of small requests would each take a connection. Single renewals queue.
        if len(due) <= (1 if len(self._requests) < _MAX_REQUESTS else _MAX_REQUESTS):
            for lock in due:
                self._hand_back(lock)
            return
        for locks in _by_bytes(due):
            context = locks[0]._context.copy()
            request = asyncio.create_task(self._renew(locks), name="conclave renewals", context=context)
            self._requests.add(request)
            request.add_done_callback(self._requests.discard)

    async def _renew(self, locks: list[AsyncLock]) -> None:
        # Each lock watches its own expiry only if the response takes long.
        pause = min(_CLOCK_CHECK, min(lock._trusted_until for lock in locks) - now())
        slow = asyncio.get_running_loop().call_later(pause, self._watch, locks)
        outcome: _Outcome = None
        try:
            outcome = await self._repeat(locks)
        finally:
            slow.cancel()
            outcome = outcome if outcome and outcome.is_about(len(locks)) else None
            refused = set(outcome.not_renewed if outcome else ())
            for index, lock in enumerate(locks):
                if outcome and index not in refused and lock in self._waiting and not (lock.lost or lock._ended):
                    lock._trust(outcome.sent_at)
                    lock._token = outcome.token
                    self._list(lock)
                else:
                    self._hand_back(lock)

    def _watch(self, locks: list[AsyncLock]) -> None:
        for lock in locks:
            if lock in self._waiting:
                lock._check_lease()

    async def _repeat(self, locks: list[AsyncLock]) -> _Outcome:
        """Send a request until a response decides, or its locks have ended. A late response still counts."""
        transport, ttl = self._transport, min(lock._ttl for lock in locks)
        body = b'{"locks":[%b]}' % b",".join(lock._renewal for lock in locks)
        attempts: set[asyncio.Task[_Outcome]] = set()
        was_repeated = False
        try:
            for number in itertools.count(1):
                server, moves = transport._server, transport._moves
                latest = asyncio.create_task(self._attempt(server, body, ttl))
                repeat_at = now() + transport._repeats.pause(ttl, was_repeated)
                attempts.add(latest)
                while attempts and now() < repeat_at:
                    done, attempts = await asyncio.wait(
                        attempts, timeout=repeat_at - now(), return_when="FIRST_COMPLETED"
                    )
                    for attempt in sorted(done, key=lambda attempt: attempt.exception() is not None):
                        if not isinstance(attempt.exception(), _NodeUnavailableError):
                            return attempt.result()
                    if latest in done:
                        all_have_failed = number % max(2, len(transport._servers)) == 0
                        repeat_at = now() + (min(ttl / 30, 1) if all_have_failed else 0)
                was_repeated = was_repeated or not latest.done()
                await asyncio.sleep(repeat_at - now())
                ttl = min((lock._ttl for lock in locks if lock in self._waiting), default=0)
                if not ttl:
                    break
                transport._leave(server, moves)
        finally:
            for attempt in attempts:
                attempt.cancel()
                attempt.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
        return None

    async def _attempt(self, server: str, body: bytes, timeout: float, *, refreshed: bool = False) -> _Outcome:
        transport, status = self._transport, 0
        try:
            token = await transport._token_for_caller(None)
            headers = {"User-Agent": AGENT, "Content-Type": "application/json", **bearer(token)}
            sent_at = now()
            status, content, got = await transport._send(
                server, Message("POST", "/v1/renewals", body, headers), timeout
            )
            listed = interpret(server, status, content, got).get("not_renewed")
        except ConclaveError as error:
            # A proxy's own page has the code `unavailable` too, but only its 429 is safe to repeat.
            if isinstance(error, NotSentError) or (status, error.retry) == (503, "safe"):
                raise _NodeUnavailableError from error
            if status and error.code == "unauthenticated" and transport._source and not refreshed:
                return await self._attempt(server, body, timeout, refreshed=True)
            return None
        if not isinstance(listed, list):
            return None
        transport._repeats.round_trip = now() - sent_at
        return _Success(sent_at, token, listed)
