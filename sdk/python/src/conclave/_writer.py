"""The queue of a room's writes. One write is in flight at a time, so none overtakes another."""

from __future__ import annotations

import asyncio
import itertools
from collections import OrderedDict
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ._errors import ConclaveError, maybe_applied, retry_after, unavailable
from ._json import Object
from ._tasks import quiet_future
from ._time import backoff, now

if TYPE_CHECKING:
    from ._core import Core


@dataclass(eq=False)
class Write:
    build: Callable[[], str | None]  # called before each attempt; None means that there is nothing to send
    rebuilds: bool = False  # it depends on the local copy, so a conflict is a reason to try again
    collapse: Hashable = None  # of neighbours with the same value here, only the last is sent
    result: asyncio.Future[Object] = field(default_factory=quiet_future)
    sent: bool = False  # the servers may have applied it
    refusal: ConclaveError | None = None  # of the last attempt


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
        """Try the first write once. Return the refusal if it stays in the queue for another attempt."""
        first = next(iter(self._queue))
        neighbours = [first]
        if first.collapse is not None:
            neighbours = list(itertools.takewhile(lambda w: w.collapse == first.collapse, self._queue))
        group = [write for write in neighbours if not write.result.done()]
        if not group:
            del self._queue[first]
            return None
        last = group[-1]
        try:
            body = last.build()
        except Exception as error:  # the application's function has raised it
            self._settle(last, error)
            return None
        try:
            ok = await self._send(body, group) if body else {}
        except ConclaveError as error:
            if error.retry == "unknown" or error.code == "unknown_outcome":
                for write in group:
                    self._settle(write, error)
                return None
            for write in group:
                write.sent, write.refusal = False, error
            if error.retry == "safe" or (error.code == "conflict" and last.rebuilds):
                return error
            self._settle(last, error)  # the writes that it would have replaced get their own attempt
        else:
            for write in group:
                self._settle(write, ok)
        return None

    async def _send(self, body: str, group: list[Write]) -> Object:
        core, sent_at = self._core, now()
        for write in group:
            write.sent = True
        self._in_flight = True
        try:
            ok = await asyncio.shield(core.connection.request(body, "write").response)
        finally:
            self._in_flight = False
        core.lease.confirm(sent_at)
        # After a reset, the write's event is replaced by a snapshot.
        await core.connection.changed.until(lambda: core.complete or core.closed)
        return ok

    def _settle(self, write: Write, outcome: Object | Exception) -> None:
        self._queue.pop(write, None)
        if write.result.done():
            return
        if isinstance(outcome, StopIteration):  # a future refuses this one
            outcome = RuntimeError("the function passed to change has raised StopIteration")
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
