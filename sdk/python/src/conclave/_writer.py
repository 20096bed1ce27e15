"""The queue of a room's writes.

One request is in flight at a time, so no write overtakes another. What has queued behind it is sent as one transaction.
"""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from typing import TYPE_CHECKING

from ._batch import Batch, Write
from ._errors import ConclaveError, lock_lost, maybe_applied, retry_after, unavailable
from ._json import Object
from ._time import backoff, now

if TYPE_CHECKING:
    from ._core import Core

# After a refusal, only so many writes are tried together, so that later refusals do not hold up all of them.
_WARY_COMPANY = 32


class Writer:
    def __init__(self, core: Core) -> None:
        self.ended: ConclaveError | None = None  # why no more writes are accepted
        self._core = core
        self._queue: OrderedDict[Write, None] = OrderedDict()
        self._awaited: set[Write] = set()
        self._in_flight = False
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
        return write.result

    async def submit(self, write: Write, timeout: float) -> Object:
        timer = asyncio.get_running_loop().call_later(timeout, self._expire, write, timeout)
        self._awaited.add(write)
        try:
            return await self.enqueue(write)
        finally:
            timer.cancel()
            self._awaited.discard(write)

    def _expire(self, write: Write, timeout: float) -> None:
        if write.sent:
            message = f"no response within {timeout:g} s; the write may still be applied"
            error = ConclaveError("unknown_outcome", message, "unknown")
        else:
            cause = self._core.connection.error or write.refusal or unavailable("it was waiting for its turn")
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
            refusal = await self._attempt()
            failures = failures + 1 if refusal else 0
            if refusal and (refusal.retry == "safe" or failures > 2):
                await asyncio.sleep(retry_after(refusal) + backoff(failures, 0.005, 0.3))

    async def _attempt(self) -> ConclaveError | None:
        """Try the first writes once. Return the refusal if it is a reason to pause before the next attempt."""
        batch = Batch(self._core)
        try:
            for write in list(self._queue):
                if write.result.done():
                    del self._queue[write]
                elif not batch.add(write):
                    break
            body = batch.request() if batch.writes else None
        except Exception as error:  # the first write's function has raised it, or has made too large a request
            self._settle(next(iter(self._queue)), error)
            return None
        try:
            ok, repeated = await self._send(body, batch.writes) if body else ({}, False)
        except ConclaveError as error:
            return self._refused(batch, error)
        if ok.get("applied") is False:
            first = batch.writes[0]
            if len(batch.writes) == 1 and not first.rebuilds:
                return self._refused(batch, lock_lost(first.guards[-1].place[1], "the servers have refused its fence"))
            return self._refused(batch, ConclaveError("conflict", "others kept changing what the function has read"))
        for write, result in batch.results(ok).items():
            self._settle(write, {**result, "repeated": repeated})
        return None

    def _refused(self, batch: Batch, error: ConclaveError) -> ConclaveError | None:
        if error.retry == "unknown" or error.code == "unknown_outcome":
            for write in batch.writes:
                self._settle(write, error)
            return None
        # Nothing was applied. Each caller must get the outcome that its write would have had alone.
        for write in batch.writes:
            write.sent, write.refusal = False, error if error.retry == "safe" else write.refusal
        if error.retry == "safe":
            return error
        culprit = batch.culprit(error)
        if len(batch.writes) > 1 and (condemned := batch.condemned(error)):
            details = {name: value for name, value in error.details.items() if name != "index"}
            for write in condemned:
                self._settle(write, type(error)(error.code, error.message, error.retry, details))
            others = [write for write in batch.writes if not write.result.done()]
            for write in others:
                write.company = min(write.company, len(others), _WARY_COMPANY)
        elif not culprit:
            for write in batch.writes:
                write.company = len(batch.writes) // 2
        elif culprit.rebuilds and error.code == "conflict":
            culprit.refusal, culprit.leads = error, True  # so that its conflicts do not hold up the writes before it
            return error
        elif len(batch.writes) > 1:
            culprit.company = 1
        else:
            self._settle(culprit, error)
        return None

    async def _send(self, body: str, writes: list[Write]) -> tuple[Object, bool]:
        """Return the response, and whether it is that of a repeat."""
        core, sent_at = self._core, now()
        for write in writes:
            write.sent = True
        self._in_flight = True
        try:
            request = core.connection.request(body, "write")
            ok = await asyncio.shield(request.response)
        finally:
            self._in_flight = False
        core.lease.confirm(sent_at)
        # After a reset, the write's event is replaced by a snapshot.
        await core.connection.changed.until(lambda: core.complete or core.closed)
        return ok, request.repeats > 0

    def _settle(self, write: Write, outcome: Object | Exception) -> None:
        self._queue.pop(write, None)
        if write.result.done():
            return
        if isinstance(outcome, StopIteration):  # a future refuses this one
            outcome = RuntimeError("the application's function has raised StopIteration")
        if isinstance(outcome, Exception):
            write.result.set_exception(outcome)
        else:
            write.result.set_result(outcome)

    def drop(self, error: ConclaveError) -> None:
        """Fail all writes in the queue."""
        for write in list(self._queue):
            self._settle(write, maybe_applied(error) if write.sent else error)

    async def drain(self, error: ConclaveError) -> None:
        """Refuse later writes, and wait for those that have a caller."""
        self.ended = self.ended or error
        if self._awaited:
            await asyncio.wait([write.result for write in self._awaited])
