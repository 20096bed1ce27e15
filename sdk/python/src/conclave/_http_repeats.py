"""Repeats of a renewal that has gone unanswered, by the rule N3 of writing-a-client.md.

A load balancer may send any attempt to a frozen node, so many attempts must fit into a lease. Earlier ones stay open,
because a late response still counts.
"""

import abc
import asyncio
import contextlib
import queue
import threading
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any

from ._errors import ConclaveError, unavailable
from ._http_outcome import is_final_refusal
from ._json import Object
from ._time import now

_LONGEST_SILENCE = 5  # a node gives up on a request sooner than this
_END_CHECK = 0.05  # how long the release of a blocking lock may have to wait for its renewal

_Outcome = tuple[float, Object | Exception]  # when an attempt was sent, and what has become of it
_Attempt = Coroutine[Any, Any, _Outcome]


@dataclass
class Renewal:
    """A call that renews one lock."""

    ttl: float
    is_over: Callable[[], bool]  # the lock needs no more renewals
    sent_at: float = 0  # of the attempt that has succeeded


class Attempts(abc.ABC):
    """The open attempts of one renewal."""

    @abc.abstractmethod
    def start(self, attempt: _Attempt) -> None: ...

    @abc.abstractmethod
    async def next_outcome(self, timeout: float) -> _Outcome | None:
        """Return None at the timeout, or sooner."""

    @abc.abstractmethod
    def hang_up(self) -> None: ...


class TaskAttempts(Attempts):
    def __init__(self) -> None:
        self._open: set[asyncio.Task[_Outcome]] = set()

    def start(self, attempt: _Attempt) -> None:
        self._open.add(asyncio.create_task(attempt, name="conclave renewal"))

    async def next_outcome(self, timeout: float) -> _Outcome | None:
        done, _ = await asyncio.wait(self._open, timeout=timeout, return_when="FIRST_COMPLETED")
        for task in done:
            self._open.remove(task)
            return task.result()
        return None

    def hang_up(self) -> None:
        for task in self._open:
            task.cancel()


class ThreadAttempts(Attempts):
    """Each attempt blocks a thread, until its response or its own timeout."""

    def __init__(self, finish: Callable[[_Attempt], _Outcome]) -> None:
        self._finish = finish
        self._outcomes: queue.SimpleQueue[_Outcome] = queue.SimpleQueue()

    def start(self, attempt: _Attempt) -> None:
        def run() -> None:
            self._outcomes.put(self._finish(attempt))

        try:
            threading.Thread(target=run, name="conclave renewal", daemon=True).start()
        except RuntimeError:  # there are no more threads, or the interpreter is shutting down
            run()

    async def next_outcome(self, timeout: float) -> _Outcome | None:
        with contextlib.suppress(queue.Empty):
            return self._outcomes.get(timeout=min(timeout, _END_CHECK))
        return None

    def hang_up(self) -> None:
        """A blocking request cannot be interrupted."""


class Repeats:
    """Decides when the renewals of one client are repeated."""

    def __init__(self) -> None:
        self.round_trip = 0.0  # of the latest renewal that has succeeded

    def pause(self, ttl: float, was_repeated: bool) -> float:
        """Return how long the latest attempt may go unanswered before the next one is sent.

        A frozen node leaves the others fast, whereas an overload slows all responses. So repeats are no faster than the
        last response.
        """
        first = min(ttl / 5, _LONGEST_SILENCE)
        return min(first, max(ttl / 20, self.round_trip)) if was_repeated else first

    async def until_answered(
        self, renewal: Renewal, attempts: Attempts, send: Callable[[bool], Coroutine[Any, Any, Object]]
    ) -> Object:
        """Return the first success. Raise the first final refusal, or the error of the last attempt that was open.

        The argument of `send` says whether the attempt is a repeat.
        """

        async def attempt(is_repeat: bool) -> _Outcome:
            sent_at = now()
            try:
                return sent_at, await send(is_repeat)
            except Exception as error:  # the caller's thread or task raises it
                return sent_at, error

        started, ended, repeat_at = 0, 0, now()
        last_repeat_at = repeat_at + renewal.ttl
        try:
            while not renewal.is_over():
                if now() >= repeat_at:
                    repeat_at = now() + self.pause(renewal.ttl, started > 0)
                    if not started or now() < last_repeat_at:
                        attempts.start(attempt(started > 0))
                        started += 1
                if not (outcome := await attempts.next_outcome(max(0, repeat_at - now()))):
                    continue
                sent_at, result = outcome
                ended += 1
                if not isinstance(result, Exception):
                    renewal.sent_at, self.round_trip = sent_at, now() - sent_at
                    return result
                if ended == started or not _lets_others_go_on(result):
                    raise result
        finally:
            attempts.hang_up()
        raise unavailable("the lock has ended before a node confirmed it")


def _lets_others_go_on(error: Exception) -> bool:
    return isinstance(error, ConclaveError) and error.code != "rate_limited" and not is_final_refusal(error)
