"""The queue of a room's writes.

One request is in flight at a time, so no write overtakes another. What has queued behind it goes in the next request.
Only adjacent reads and releases are in flight together, as a group of separate requests.
"""

import asyncio
import itertools
from collections import OrderedDict
from collections.abc import Iterator

from ._batch import Batch, Write
from ._errors import (
    ConclaveError,
    contention,
    is_hidden_conflict,
    is_stale,
    lock_lost,
    maybe_applied,
    retry_after,
    session_ended,
    unavailable,
)
from ._json import Object
from ._tasks import finishes
from ._time import OVERTIME, backoff, now
lazy from ._core import Core

_LARGEST_GROUP = 128  # half of the responses that the servers remember for a client


class Writer:
    def __init__(self, core: Core) -> None:
        self.ended: ConclaveError | None = None  # why no more writes are accepted
        self._core = core
        self._queue: OrderedDict[Write, None] = OrderedDict()
        self._awaited: set[Write] = set()
        self._in_flight = False
        self._conflicts = 0
        self.task = asyncio.create_task(self._run(), name="conclave writer")

    @property
    def busy(self) -> bool:
        return self._in_flight or bool(self._queue)

    def enqueue(self, write: Write) -> asyncio.Future[Object]:
        """Add a write without a deadline. Cancelling the result withdraws it, unless it has been sent."""
        if self.ended:
            write.result.set_exception(self.ended)
        else:
            self._queue[write] = None
            write.result.add_done_callback(lambda _: self._queue.pop(write, None))
            self._core.connection.changed.notify()
            self._core.connection.end_delay()
        return write.result

    async def submit(self, write: Write, timeout: float) -> Object:
        timer = asyncio.get_running_loop().call_later(timeout, self._expire, write, timeout, self._conflicts)
        self._awaited.add(write)
        try:
            return await self.enqueue(write)
        finally:
            timer.cancel()
            self._awaited.discard(write)

    def _expire(self, write: Write, timeout: float, earlier_conflicts: int) -> None:
        if write.sent and not write.overdue and self._core.ready and self._conflicts > earlier_conflicts:
            write.overdue = lambda: self._expire(write, timeout, earlier_conflicts)
            timer = asyncio.get_running_loop().call_later(OVERTIME, write.overdue)
            write.result.add_done_callback(lambda _: timer.cancel())
            return
        if write.sent:
            message = f"no response within {timeout:g} s; the write may still be applied"
            error = ConclaveError("unknown_outcome", message, "unknown")
        else:
            cause = self._core.connection.error or write.refusal or unavailable("it was waiting for its turn")
            if is_stale(cause):
                cause = contention("what it has read", cause.details)
            message = f"the write was not applied within {timeout:g} s: {cause.message}"
            error = ConclaveError(cause.code, message, "safe", cause.details)
        self._settle(write, error)

    async def _run(self) -> None:
        core = self._core
        failures = 0
        while True:
            await core.connection.changed.until(lambda: (self._queue and core.ready) or core.closed)
            if core.closed:
                return
            self._open_barriers()
            group = list(itertools.islice(itertools.takewhile(lambda w: w.concurrent, self._unsent()), _LARGEST_GROUP))
            refusal = await (self._attempt_group(group) if group else self._attempt())
            for end in [write.overdue for write in self._queue if write.overdue]:
                end()
            failures = failures + 1 if refusal else 0
            if refusal and (refusal.retry == "safe" or failures > 2):
                await asyncio.sleep(retry_after(refusal) + backoff(failures, 0.005, 0.3))

    def _open_barriers(self) -> None:
        """End the barriers that have nothing left before them."""
        for write in list(itertools.takewhile(lambda w: w.is_barrier or w.result.done(), self._queue)):
            self._settle(write, {})

    def _unsent(self) -> Iterator[Write]:
        """Yield what is to be sent. A barrier waits only for what is before it, so it holds up nothing behind it."""
        return (write for write in self._queue if not write.is_barrier and not write.result.done())

    async def _attempt_group(self, group: list[Write]) -> ConclaveError | None:
        """Like `_attempt`, with a request for each write. Later writes wait for all responses."""
        core, sent_at = self._core, now()
        responses = []
        for write in group:
            write.sent = True
            responses.append(core.connection.request(str(write.request), "write").response)
        self._in_flight = True
        try:
            for response in reversed(responses):  # the last one usually arrives last
                await finishes(response, None)
        finally:
            self._in_flight = False
        if any(not response.exception() for response in responses):
            core.lease.confirm(sent_at)
            await core.connection.changed.until(lambda: core.complete or core.closed)
        for write, response in zip(group, responses, strict=True):
            error = response.exception()
            self._conclude(write, error if isinstance(error, ConclaveError) else response.result())
        refusals = [write.refusal for write in group if write.refusal and not write.result.done()]
        return max(refusals, key=retry_after, default=None)

    async def _attempt(self) -> ConclaveError | None:
        """Try the first writes once. Return the refusal if it is a reason to pause before the next attempt."""
        batch, waiting, earlier_conflicts = Batch(self._core), list(self._queue), self._conflicts
        try:
            for write in waiting:
                if write.result.done():
                    del self._queue[write]
                elif not write.is_barrier and not batch.add(write):
                    break
        except KeyboardInterrupt, SystemExit:
            raise
        except BaseException as error:  # nothing was awaited, so even a CancelledError comes from the write's function
            self._settle(write, error)
            return None
        if not batch.writes:
            return None
        try:
            ok, repeated = await self._send(body, batch.writes) if (body := batch.request()) else ({}, False)
        except ConclaveError as error:
            refusal = self._refused(batch.writes, error)
        else:
            for write, outcome in zip(batch.writes, batch.outcomes(ok), strict=False):
                self._conclude(write, outcome, repeated)
            for write in batch.writes:
                write.sent = False
            refusal = None if batch.writes[0].result.done() else batch.writes[0].refusal
        if self._conflicts > earlier_conflicts:  # earlier events arrive before a conflict's response
            for write in waiting:
                write.caught_up = True
        return refusal

    def _conclude(self, write: Write, outcome: Object | ConclaveError, repeated: bool = False) -> None:
        """Give a write its outcome, or leave it in the queue if its function has to run again."""
        if isinstance(outcome, ConclaveError):
            stale = is_stale(outcome) and not is_hidden_conflict(outcome)
            if write.rebuilds and stale:
                self._conflicts += 1
            if outcome.retry == "safe" or (write.rebuilds and stale):
                write.sent, write.refusal = False, outcome
            else:
                self._settle(write, outcome)
        elif outcome.get("applied", True):
            self._settle(write, {**(outcome.get("results") or [outcome])[0], "repeated": repeated})
        elif write.rebuilds:
            self._conflicts += 1
            write.refusal = ConclaveError("conflict", "others kept changing what the function has read")
        elif write.guards:
            self._settle(write, lock_lost(write.guards[-1].place[1], "the servers have refused its fence"))
        else:  # its only condition was an observer's session
            self._settle(write, session_ended())

    def _refused(self, writes: list[Write], error: ConclaveError) -> ConclaveError | None:
        for write in writes:
            if len(writes) > 1 and (error.code, error.retry) == ("bad_request", "never"):  # some value is too deep
                write.sent, write.leads = False, True
            else:
                self._conclude(write, error)
        return None if all(write.result.done() for write in writes) else error

    async def _send(self, body: str, writes: list[Write]) -> tuple[Object, bool]:
        """Return the response, and whether it is that of a repeat."""
        core, sent_at = self._core, now()
        for write in writes:
            write.sent = True
        self._in_flight = True
        try:
            request = core.connection.request(body, "write", ids=len(writes))
            ok = await asyncio.shield(request.response)
        finally:
            self._in_flight = False
        core.lease.confirm(sent_at)
        # After a reset, the write's event is replaced by a snapshot.
        await core.connection.changed.until(lambda: core.complete or core.closed)
        return ok, request.repeats > 0

    def _settle(self, write: Write, outcome: Object | BaseException) -> None:
        self._queue.pop(write, None)
        if write.result.done():
            return
        if isinstance(outcome, StopIteration):  # a future refuses this one
            outcome = RuntimeError("the application's function has raised StopIteration")
        if isinstance(outcome, BaseException):
            write.result.set_exception(outcome)
        else:
            write.result.set_result(outcome)

    def drop(self, error: ConclaveError) -> None:
        """Fail all writes in the queue."""
        for write in list(self._queue):
            self._settle(write, maybe_applied(error) if write.sent else error)

    def drop_unsent(self, error: ConclaveError) -> None:
        for write in [write for write in self._queue if not write.sent]:
            self._settle(write, error)

    async def drain(self, error: ConclaveError) -> None:
        """Refuse later writes, and wait for those that have a caller."""
        self.ended = self.ended or error
        if self._awaited:
            await asyncio.wait([write.result for write in self._awaited])
