"""Writes that have waited together, as one request. The servers give each its own outcome."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property

from ._draft import MAX_STEPS, Draft, Operation, UndecidedError, check_counts, fence_conditions
from ._errors import ConclaveError, from_wire, session_ended
from ._json import Object, check_size, dumps
from ._model import Place
from ._tasks import quiet_future
lazy from ._core import Core
lazy from ._locks import Lock


@dataclass(eq=False)
class Write:
    """A call in the queue. Without `build` and `request`, it only waits for the calls before it."""

    build: Callable[[Draft], None] | None = None  # called before each attempt
    request: str | None = None  # set if this write needs a request of its own
    concurrent: bool = False  # that request commutes with others of its kind, so they can be in flight together
    rebuilds: bool = False  # it depends on the local copy, so a conflict is a reason to try again
    guards: tuple[Lock, ...] = ()  # it is applied only while these locks are held
    leads: bool = False  # it must be the first of its batch
    caught_up: bool = False  # a conflict has brought the local copy up to date since the call
    sent: bool = False  # the servers may have applied it
    overdue: Callable[[], None] | None = None  # ends it, if its timeout has passed during this attempt
    refusal: ConclaveError | None = None  # of the last attempt
    session: str | None = None  # of an observer's local copy; the servers apply the write in no other

    @property
    def is_barrier(self) -> bool:
        return not self.build and not self.request

    @cached_property
    def result(self) -> asyncio.Future[Object]:
        return quiet_future()  # not before it is queued, because the caller may be on another event loop


@dataclass
class Batch:
    core: Core
    writes: list[Write] = field(default_factory=list)
    _bodies: list[str] = field(default_factory=list)  # of each write; none if the only one needs no request
    _operations: list[Operation] = field(default_factory=list)
    _length: int = 0
    _unbound: str | None = None  # an observer's session, if a transaction has no room for it as a condition

    def add(self, write: Write) -> bool:
        """Add a write, and report whether another may follow. Only the first one can raise an `Exception`."""
        if self.writes and (write.leads or not write.build):
            return False
        try:
            draft = self._run(write)
            # The first write of a batch has seen the outcomes of all earlier writes. If the local copy is also up to
            # date, its reads need no confirmation (W13).
            is_final = write.caught_up and not self.writes and not draft.operations
            body = write.request or _body(write, draft.operations, [] if is_final else draft.conditions)
        except Exception:
            if self.writes:  # the function has seen writes that may still be refused, so it runs again after them
                return False
            raise
        self._length += len(body or "")
        if self.writes and (not body or self._length > self.core.connection.requests.uplink.frame_length):
            return False
        self.writes.append(write)
        self._bodies += [body] if body else []
        self._operations += draft.operations
        if draft.operations and len(draft.conditions) >= MAX_STEPS:
            self._unbound = write.session
        return bool(body and write.build) and len(self.writes) < self.core.max_writes

    def _run(self, write: Write) -> Draft:
        for lock in write.guards:
            if lock._loss:
                lock.check()
        session = self.core.connection.observed_session
        if write.session not in (None, session):
            raise session_ended()
        write.session = session
        draft = Draft(self, self._operations)
        try:
            if write.build:
                write.build(draft)
        finally:
            draft.end()
        if draft.undecided:
            raise UndecidedError
        return draft

    def entry(self, place: Place) -> Object | None:
        return self.core.replica.entries.get(self.core.selection.check_key(place))

    def entries(self, store: str, prefix: str) -> tuple[list[Object], int]:
        self.core.selection.check_key((store, f"{prefix}*"))
        found = [self.core.replica.entries[place] for place in self.core.replica.under(store, prefix)]
        return found, max((entry["rev"] for entry in found), default=0)

    def request(self) -> str | None:
        """Return the request, or None if there is nothing to send."""
        request = self._request()
        if request and self._unbound:
            return f'{{"session":{dumps(self._unbound)},{request[1:]}'
        return request

    def _request(self) -> str | None:
        if len(self._bodies) < 2:
            return next(iter(self._bodies), None)
        items = (
            f'{{"stop_unless_bound":true,{body[1:]}' if write.rebuilds else body
            for write, body in zip(self.writes, self._bodies, strict=True)
        )
        return f'{{"do":"writes","writes":[{",".join(items)}]}}'

    def outcomes(self, ok: Object) -> list[Object | ConclaveError]:
        """Return the outcomes of the first writes. The others were not attempted."""
        if len(self.writes) == 1:
            return [ok]
        return [from_wire(outcome["error"]) if "error" in outcome else outcome["ok"] for outcome in ok["outcomes"]]


def _body(write: Write, writes: list[Operation], reads: list[Object]) -> str | None:
    conditions = [*fence_conditions({lock.place: lock.fence for lock in write.guards}), *reads]
    check_counts(len(reads), len(conditions) - len(reads), len(writes))
    if write.session and writes and len(conditions) < MAX_STEPS:
        conditions.append({"session": write.session})
    operations = ",".join(op.text for op in writes)
    if not conditions and len(writes) < 2:
        return operations or None
    return check_size(f'{{"do":"txn","if":[{",".join(map(dumps, conditions))}],"then":[{operations}]}}')
