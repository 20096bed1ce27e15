"""Renews the locks of one event loop together, by the rules N1 to N4 of writing-a-client.md.

This is only a shortcut: whatever it does not renew, the lock's own task renews.
"""

from __future__ import annotations

import asyncio
import contextvars
import functools
import itertools
import math
from collections.abc import Iterator
from typing import TYPE_CHECKING

from ._connection import AGENT
from ._errors import ConclaveError
from ._http_batch import Message
from ._http_outcome import NotSentError, interpret
from ._time import now

if TYPE_CHECKING:
    from ._async_lock import AsyncLock
    from ._http_async import AsyncTransport

_MAX_BYTES = 32 * 1024
_CLOCK_CHECK = 1  # the event loop's clock stops while the machine is suspended

# When a request was sent, and the indexes of the locks that it has not renewed. None: the route has not served it.
_Outcome = tuple[float, set[int]] | None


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
        due = []
        for turn in [turn for turn in self._turns if turn <= moment]:
            for lock in self._turns.pop(turn):
                if lock.lost or lock._ended:
                    self._hand_back(lock)
                else:
                    due.append(lock)
        self._stop()
        if self._turns:
            self._arm(min(self._turns))
        if len(due) == 1:
            self._hand_back(due[0])
        elif due:
            for locks in _by_bytes(due):
                request = asyncio.create_task(self._renew(locks), name="conclave renewals")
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
            for index, lock in enumerate(locks):
                if outcome and index not in outcome[1] and lock in self._waiting and not (lock.lost or lock._ended):
                    lock._trust(outcome[0])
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
        try:
            for number in itertools.count(1):
                server, moves = transport._server, transport._moves
                latest, repeat_at = asyncio.create_task(self._attempt(server, body, ttl)), now() + ttl / 5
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
            headers = {"User-Agent": AGENT, "Content-Type": "application/json", **await transport._authorization(None)}
            sent_at, token = now(), transport._token
            status, content, got = await transport._send(
                server, Message("POST", "/v1/renewals", body, headers), timeout
            )
            listed = interpret(server, status, content, got).get("not_renewed")
        except ConclaveError as error:
            # A proxy's own page has the code `unavailable` too, but only its 429 is safe to repeat.
            if isinstance(error, NotSentError) or (status, error.retry) == (503, "safe"):
                raise _NodeUnavailableError from error
            if status and error.code == "unauthenticated" and transport._source and not refreshed:
                transport._token = None if transport._token is token else transport._token
                return await self._attempt(server, body, timeout, refreshed=True)
            return None
        if not isinstance(listed, list) or not all(isinstance(index, int) for index in listed):
            return None
        return sent_at, set(listed)
