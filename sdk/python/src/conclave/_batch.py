"""Writes that have waited together, as one transaction."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

from ._draft import Draft, Operation, UndecidedError, fence_conditions
from ._errors import ConclaveError
from ._json import Object, check_size, dumps
from ._model import Place
from ._tasks import quiet_future

if TYPE_CHECKING:
    from ._core import Core
    from ._locks import Lock

_MAX_ITEMS = 128  # the servers' limit for operations, and for conditions
_MAX_LENGTH = 256 << 10  # in characters, so far below the limit of a request
_LIMITS_OF_ONE_WRITE = ("value_bytes", "message_bytes", "keys_per_store", "session_bytes")


@dataclass(eq=False)
class Write:
    """A call in the queue. Without `build` and `request`, it only waits for the calls before it."""

    build: Callable[[Draft], None] | None = None  # called before each attempt
    request: str | None = None  # what cannot be part of a transaction
    rebuilds: bool = False  # it depends on the local copy, so a conflict is a reason to try again
    collapse: Hashable = None  # of neighbours with the same value here, only the last is sent
    guards: tuple[Lock, ...] = ()  # it is applied only while these locks are held
    leads: bool = False  # it must be the first of its batch
    company: float = math.inf  # how many writes its batch may have
    sent: bool = False  # the servers may have applied it
    refusal: ConclaveError | None = None  # of the last attempt

    @cached_property
    def result(self) -> asyncio.Future[Object]:
        return quiet_future()  # not before it is queued, because the caller may be on another event loop


@dataclass
class Batch:
    core: Core
    writes: list[Write] = field(default_factory=list)
    _operations: list[Operation] = field(default_factory=list)
    _owners: list[Write] = field(default_factory=list)  # of each operation
    _plain: dict[Write, Operation] = field(default_factory=dict)  # of the writes that read nothing, even if collapsed
    _conditions: dict[str, None] = field(default_factory=dict)
    _length: int = 0
    _company: float = math.inf

    def add(self, write: Write) -> bool:
        """Add a write, or report that it has to wait for the next batch. Only the first one can raise an exception."""
        company = min(self._company, write.company if write.build else 1)
        if self.writes and (write.leads or len(self.writes) >= company):
            return False
        try:
            draft = self._run(write)
        except Exception:
            if self.writes:  # the function has seen writes that may still be refused, so it runs again after them
                return False
            raise
        guards = fence_conditions({lock.place: lock.fence for lock in write.guards})
        conditions = self._conditions | dict.fromkeys(map(dumps, [*guards, *draft.conditions]))
        replaces = bool(self.writes) and write.collapse is not None and write.collapse == self.writes[-1].collapse
        count = len(self._operations) + len(draft.operations) - replaces
        length = self._length + sum(len(op.text) for op in draft.operations)
        length -= len(self._operations[-1].text) if replaces else 0
        if self.writes and (max(count, len(conditions)) > _MAX_ITEMS or length > _MAX_LENGTH):
            return False
        if replaces:
            del self._operations[-1], self._owners[-1]
        self.writes.append(write)
        if len(draft.operations) == 1 and not write.rebuilds:
            self._plain[write] = draft.operations[0]
        self._operations += draft.operations
        self._owners += [write] * len(draft.operations)
        self._conditions, self._length, self._company = conditions, length, company
        return True

    def _run(self, write: Write) -> Draft:
        for lock in write.guards:
            if lock._loss:
                lock.check()
        draft = Draft(self, self._operations)
        try:
            if write.build:
                write.build(draft)
        finally:
            draft.over = True
        if draft.undecided:
            raise UndecidedError
        return draft

    def entry(self, place: Place) -> Object | None:
        return self.core.replica.entries.get(self.core.selection.check_key(place))

    def entries(self, store: str, prefix: str) -> tuple[list[Object], int]:
        self.core.selection.check_key((store, f"{prefix}*"))
        found = [e for (s, key), e in self.core.replica.entries.items() if s == store and key.startswith(prefix)]
        return found, max((entry["rev"] for entry in found), default=0)

    def request(self) -> str | None:
        """Return the request, or None if there is nothing to send."""
        if not self._conditions and len(self._operations) < 2:
            return self._operations[0].text if self._operations else self.writes[0].request
        conditions = f'"if":[{",".join(self._conditions)}],' if self._conditions else ""
        return check_size(f'{{"do":"txn",{conditions}"then":[{",".join(op.text for op in self._operations)}]}}')

    def results(self, ok: Object) -> dict[Write, Object]:
        """Give each write its part of the response."""
        if "applied" not in ok:
            return dict.fromkeys(self.writes, ok)
        return {write: {} for write in self.writes} | dict(zip(self._owners, ok.get("results", ()), strict=False))

    def culprit(self, error: ConclaveError) -> Write | None:
        """Return the write for which the servers have refused the batch, if they say so."""
        if len(self.writes) == 1:
            return self.writes[0]
        index = self._index(error)
        return None if index is None else self._owners[index]

    def _index(self, error: ConclaveError) -> int | None:
        if "index" in error.details:
            return int(error.details["index"])
        return 0 if len(self._operations) == 1 and not self._conditions else None

    def condemned(self, error: ConclaveError) -> list[Write]:
        """Return the writes that would certainly have had this refusal alone.

        The servers run the operations in order, so most refusals of one are what it gets after the writes before it.
        """
        index = self._index(error)
        if index is None or self._owners.count(self._owners[index]) > 1 or not _is_of_one_write(error):
            return []
        refused = self._operations[index]
        if error.code != "locked" or refused.key is None:
            return [self._owners[index]]
        place = (refused.store, refused.key)
        alike = [write for write, op in self._plain.items() if (op.store, op.key) == place and not op.fenced]
        return [self._owners[index], *alike]


def _is_of_one_write(error: ConclaveError) -> bool:
    if error.code == "limit_exceeded":
        return error.details.get("limit") in _LIMITS_OF_ONE_WRITE
    if error.code == "forbidden":  # the servers may judge a condition without computing the values before it
        return error.details.get("reason") not in ("condition", "exists")
    return error.code in ("locked", "stale_fence", "wrong_type", "bad_request")
