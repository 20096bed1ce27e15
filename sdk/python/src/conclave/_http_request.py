"""One HTTP request of the async client, and the calls that wait for it.

A request is sent in the turn of the event loop after its first call. Until then, other calls can join it, which makes
it a batch. So batching does not delay a lone call.
"""

import asyncio
import contextlib
import copy
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Protocol

from ._errors import ConclaveError
from ._http_batch import MAX_PARTS, Message, Pauses, join, shows_working_route, split
from ._http_kinds import Kind
from ._http_liveness import PATIENCE
from ._http_outcome import NotSentError, interpret, no_response
from ._http_rounds import RoundOver, Rounds
from ._json import Object
from ._time import now

Response = tuple[int, bytes, Mapping[str, str]]  # the status, the content and the headers


class Carrier(Protocol):
    """What a request needs of its transport."""

    _pauses: Pauses

    def _send(self, server: str, message: Message, timeout: float) -> Awaitable[Response]: ...
    def _has_connected(self, sending: asyncio.Task[None]) -> bool: ...
    def _look(self, server: str, sent_at: float, rounds: Rounds | None, hang_up: Callable[[], bool]) -> float: ...
    def _fail_if_silent(self, server: str, sent_at: float) -> float: ...


@dataclass(slots=True)
class Attempt:
    """One attempt of a call. Its outcome is None if nothing was applied, and it must be sent again, alone."""

    message: Message
    deadline: float
    rounds: Rounds | None
    outcome: asyncio.Future[Object | None]
    request: Request | None = None  # None while it waits for the others of its `OrderedBatch`

    async def result(self) -> Object | None:
        try:
            return await self.outcome
        except asyncio.CancelledError:
            if self.request:
                self.request.cancelled()
            raise

    def settle(self, outcome: Object | BaseException | None) -> None:
        if self.rounds and isinstance(outcome, dict):
            self.rounds.grant = outcome
        if self.outcome.done():
            return
        if isinstance(outcome, BaseException):
            self.outcome.set_exception(outcome)
        else:
            self.outcome.set_result(outcome)


class OrderedBatch:
    """Collects the attempts of several writes of one key, so that they travel in one batch and in order."""

    def __init__(self, server: str, first: object, request_for: Callable[[int], Request]) -> None:
        self.server = server
        self._request_for = request_for  # returns one that has room for so many attempts
        self._attempts: dict[object, Attempt | None] = {}  # by their writes, in order; None until a write has made it
        self._missing = 0
        self.expect(first)

    def expect(self, write: object) -> None:
        self._attempts[write] = None
        self._missing += 1

    async def carry(self, write: object, message: Message, deadline: float) -> Object | None:
        """Return the response, or None if the write was not applied. Sent alone at once, it could overtake others."""
        attempt = self._attempts[write] = Attempt(message, deadline, None, asyncio.get_running_loop().create_future())
        self._arrived()
        return await attempt.result()

    def leave(self, write: object) -> None:
        """Stop waiting for a write, unless it has made its attempt."""
        if self._attempts[write] is None:
            self._arrived()

    def _arrived(self) -> None:
        self._missing -= 1
        if not self._missing and (attempts := [each for each in self._attempts.values() if each]):
            request = self._request_for(len(attempts))
            for attempt in attempts:
                request.add(attempt)


class Request:
    def __init__(self, transport: Carrier, server: str, token: str | None, kind: Kind | None = None) -> None:
        self._transport, self._server, self._token, self._kind = transport, server, token, kind
        self._attempts: list[Attempt] = []
        self._is_open = True  # until it is being sent
        self._responded = False  # with a success or a final refusal
        self._sent_at = now()
        self._timer: asyncio.TimerHandle | None = None
        # `create_task` would send it at once under an eager task factory.
        self._task: asyncio.Task[None] = asyncio.Task(self._run(), name="conclave request")
        self._task.add_done_callback(self._ended)

    def takes(self, server: str, token: str | None, count: int) -> bool:
        """Report whether so many more calls can join."""
        has_room = self._is_open and len(self._attempts) + count <= MAX_PARTS
        return has_room and server == self._server and token == self._token

    def add(self, attempt: Attempt) -> None:
        attempt.request = self
        self._attempts.append(attempt)

    def carry(self, message: Message, deadline: float, rounds: Rounds | None) -> Awaitable[Object | None]:
        """Return the response to a call, or None if the call must be sent alone."""
        attempt = Attempt(message, deadline, rounds, self._task.get_loop().create_future())
        self.add(attempt)
        return attempt.result()

    def cancelled(self) -> None:
        """React to the cancellation of one of the calls."""
        if not self._is_open:
            self._abandon()
            with contextlib.suppress(ConclaveError):  # so that callers with a short timeout move too
                self._transport._fail_if_silent(self._server, self._sent_at)

    def _waiting(self) -> list[Attempt]:
        return [attempt for attempt in self._attempts if not attempt.outcome.done()]

    async def _run(self) -> None:
        self._is_open = False
        attempts = self._attempts = self._waiting()
        if not attempts:
            return
        for attempt in attempts:
            if attempt.rounds:
                attempt.rounds.request, attempt.rounds.grant = self._task, None
        self._check_after(PATIENCE)
        timeout = max(0.001, max(attempt.deadline for attempt in attempts) - now())
        try:
            if len(attempts) == 1:
                await self._send_alone(attempts[0], timeout)
            else:
                await self._send_batch(attempts, timeout)
        except ConclaveError as error:
            self._responded = error.retry == "never"
            self._fail(attempts, error)

    async def _send_alone(self, attempt: Attempt, timeout: float) -> None:
        attempt.settle(interpret(self._server, *await self._transport._send(self._server, attempt.message, timeout)))
        self._responded = True

    async def _send_batch(self, attempts: list[Attempt], timeout: float) -> None:
        batch = join([attempt.message for attempt in attempts])
        try:
            response = await self._transport._send(self._server, batch, timeout)
            outcomes = split(self._server, *response, len(attempts))
        except ConclaveError as error:
            if error.retry != "never":
                raise
            if not shows_working_route(error):
                self._transport._pauses.begin(self._server, self._kind)
            outcomes = [None] * len(attempts)  # no part has run
        else:
            self._transport._pauses.reset(self._server, self._kind)
        for attempt, outcome in zip(attempts, outcomes, strict=True):
            attempt.settle(outcome)

    def _check_after(self, pause: float) -> None:
        if len(self._attempts) > 1:  # aiohttp enforces only the latest deadline
            pause = min(pause, min(attempt.deadline for attempt in self._waiting()) - now())
        self._timer = self._task.get_loop().call_later(pause, self._check)

    def _check(self) -> None:
        """End the calls that should no longer wait for the response."""
        if not self._waiting():
            return
        try:
            pause = self._transport._look(self._server, self._sent_at, self._attempts[0].rounds, self._hang_up)
        except RoundOver as over:
            self._attempts[0].settle(over)
            return
        except ConclaveError as silence:
            self._give_up(self._waiting(), silence)
            return
        if len(self._attempts) > 1 and (late := [attempt for attempt in self._waiting() if attempt.deadline <= now()]):
            self._give_up(late, no_response(self._server, TimeoutError()))
        if self._waiting():
            self._check_after(pause)

    def _give_up(self, attempts: list[Attempt], error: ConclaveError) -> None:
        if not self._transport._has_connected(self._task):
            error = NotSentError(error.code, error.message, "safe", error.details)
        self._fail(attempts, error)
        self._abandon()

    def _fail(self, attempts: list[Attempt], error: ConclaveError) -> None:
        for attempt in attempts:
            own = copy.copy(error)  # each caller adds its traceback
            own.__cause__ = error.__cause__
            attempt.settle(own)
        if len(self._attempts) > 1 and not self._waiting():
            self._transport._pauses.begin(self._server, self._kind)  # a proxy may do this to all batches

    def _abandon(self) -> None:
        """Hang up if no call is left, or if that withdraws a call that has ended. The others then go alone."""
        waiting = self._waiting()
        if not (waiting and self._transport._has_connected(self._task)):
            self._task.cancel()
            for attempt in waiting:
                attempt.settle(None)

    def _hang_up(self) -> bool:
        """End the request, and report whether it had a response."""
        self._task.cancel()
        return self._responded

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._is_open = False
        if self._timer:
            self._timer.cancel()
        error = None if task.cancelled() else task.exception()
        for attempt in self._waiting():
            if error:
                attempt.settle(error)
            else:
                attempt.outcome.cancel()
        self._attempts = []
