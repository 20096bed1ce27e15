"""One run of an application's function: what it has read, and what it wants to write."""

import threading
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from ._arguments import check_prefix
from ._errors import bad_request
from ._json import Object, clone, dumps, loads
from ._model import Place
from ._operations import may_end

ABSENT: Any = object()
MAX_STEPS = 128  # the most conditions of a transaction, and the most operations of each branch


class Operation(NamedTuple):
    """An encoded write. It no longer changes with the value that the application has passed."""

    text: str
    do: str
    store: str | None
    key: str | None
    prefix: str | None
    sets_end: bool  # a deadline or a binding
    room: str | None  # None for that of the transaction

    @classmethod
    def of(cls, write: Object) -> Operation:
        store, key, prefix = write.get("store"), write.get("key"), write.get("prefix")
        sets_end = "ttl_ms" in write or "bind" in write
        return cls(dumps(write), write["do"], store, key, prefix, sets_end, write.get("room"))

    def value(self) -> Any:
        """Return a copy of what a `put`, a `delete` or the `patch` of a `change` leaves."""
        write = loads(self.text)
        return (write["ops"][0] if self.do == "patch" else write).get("value", ABSENT)

    def affects(self, place: Place) -> bool:
        store, key = place
        return store == self.store and (key == self.key if self.prefix is None else key.startswith(self.prefix))

    def overlaps(self, store: str, prefix: str) -> bool:
        return self.affects((store, prefix)) or (
            store == self.store and (self.key or self.prefix or "").startswith(prefix)
        )


class Source(Protocol):
    """The state on which a function runs."""

    def entry(self, place: Place) -> Object | None: ...

    def entries(self, store: str, prefix: str) -> tuple[list[Object], int]:
        """Return the entries under a prefix, and the revision at which they were read."""


class UndecidedError(Exception):
    """The function needs a value that the servers have yet to compute for an earlier write."""


class Draft:
    def __init__(self, source: Source, earlier: Sequence[Operation] = ()) -> None:
        self.operations: list[Operation] = []
        self.keys: dict[Place, int] = {}  # the revisions that were read; 0 for an absent key
        self.lists: dict[Place, Object] = {}  # the conditions on the prefixes that were read
        self.undecided = False
        self.over = False
        self._source = source
        self._earlier = earlier  # they are sent first, and may still be refused
        self._expected: dict[Place, Object] = {}  # the conditions on what was read of them
        self._room: str | None = None  # set in the drafts of other rooms
        self._others: dict[str, Draft] = {}
        self.all_operations = self.operations  # with those of other rooms, in the order of the calls
        self._lock = threading.RLock()  # the function may use threads; the drafts of other rooms share it

    def in_room(self, room: str, source: Source) -> Draft:
        """Return the part of this run that concerns another room."""
        with self._lock:
            if room not in self._others:
                if not self._others:
                    self.all_operations = list(self.operations)
                other = self._others[room] = Draft(source)
                other._room, other.all_operations, other.over = room, self.all_operations, self.over
                other._lock = self._lock
            return self._others[room]

    def end(self) -> None:
        with self._lock:
            for draft in (self, *self._others.values()):
                draft.over = True

    def read(self, place: Place) -> Any:
        """Return a copy of a key's value after the writes so far, or `ABSENT`."""
        with self._lock:
            last = next((op for op in reversed([*self._earlier, *self.operations]) if op.affects(place)), None)
            if last is None:
                entry = self._source.entry(place)
                if not any(store == place[0] and place[1].startswith(prefix) for store, prefix in self.lists):
                    self.keys[place] = entry["rev"] if entry else 0
                return clone(entry["value"]) if entry else ABSENT
            if last.do not in ("put", "patch", "delete"):
                if any(op is last for op in self.operations):
                    raise bad_request(f"the key {place[1]!r} cannot be read after an atomic operation on it")
                self.undecided = True  # in case the function catches the exception
                raise UndecidedError
            value = last.value()
            if not any(op is last for op in self.operations):
                self._expected[place] = {"absent": True} if value is ABSENT else {"value": last.value()}
            return value

    def may_end(self, place: Place) -> bool:
        """Report whether a key may have a deadline or a binding, whichever of the earlier writes are applied."""
        return may_end(self._source.entry(place)) or any(op.sets_end and op.affects(place) for op in self._earlier)

    def read_all(self, store: str, prefix: str) -> dict[str, Any]:
        check_prefix(prefix)
        with self._lock:
            if any(op.overlaps(store, prefix) for op in self._earlier):
                self.undecided = True
                raise UndecidedError
            entries, rev = self._source.entries(store, prefix)
            self.lists[store, prefix] = {"store": store, "prefix": prefix, "count": len(entries), "max_rev": rev}
            written = (op.key for op in self.operations if op.store == store)
            keys = {entry["key"] for entry in entries} | {key for key in written if key and key.startswith(prefix)}
            return {key: value for key in sorted(keys) if (value := self.read((store, key))) is not ABSENT}

    def write(self, write: Object) -> None:
        with self._lock:
            if self.over:
                raise bad_request("the transaction is over; use it only inside its function")
            self.operations.append(Operation.of({"room": self._room, **write} if self._room else write))
            if self.all_operations is not self.operations:
                self.all_operations.append(self.operations[-1])

    @property
    def conditions(self) -> list[Object]:
        keys = [{"store": s, "key": k, **({"rev": r} if r else {"absent": True})} for (s, k), r in self.keys.items()]
        expected = [{"store": s, "key": k, **test} for (s, k), test in self._expected.items()]
        others = [{"room": room, **test} for room, draft in self._others.items() for test in draft.conditions]
        return [*keys, *expected, *self.lists.values(), *others]


def fence_conditions(fences: Mapping[Place, int]) -> list[Object]:
    return [{"store": store, "key": key, "fence": fence} for (store, key), fence in fences.items()]


def check_counts(reads: int, fences: int, writes: int) -> None:
    """Say what a transaction's function has done too often. Each fence takes the place of a read."""
    if writes > MAX_STEPS:
        raise bad_request(f"transact: the function has made {writes} writes, but may make at most {MAX_STEPS}")
    if reads + fences > MAX_STEPS:
        raise bad_request(
            f"transact: the function has read {reads} keys or lists, but may read at most {MAX_STEPS - fences}; "
            "to_dict reads all keys with a prefix as one list"
        )
