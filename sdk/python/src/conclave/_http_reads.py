"""What one run of a transaction's function reads over HTTP, in all of its rooms, and the commit of that run."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from types import EllipsisType

from ._arguments import present
from ._draft import Operation, check_counts
from ._errors import ConclaveError
from ._http import Target
from ._http_blocking import finish
from ._json import Object
from ._model import Place
lazy from ._remote import Remote


@dataclass
class Known:
    """What the servers have shown at one revision, by room and place. The transaction's own room is None."""

    entries: dict[tuple[str | None, Place], Object | None] = field(default_factory=dict)
    lists: dict[tuple[str | None, Place], tuple[list[Object], int]] = field(default_factory=dict)


@dataclass
class _Run:
    """What the `Reads` of all rooms share."""

    known: Known
    others: dict[str, Reads] = field(default_factory=dict)
    requests: int = 0  # each may have read a different revision
    has_used_known: bool = False


class Reads:
    """What one run of a transaction's function has read in a room. An async function loads before it reads."""

    def __init__(self, remote: Remote, left: Callable[[], float], known: Known) -> None:
        self._remote = remote
        self._left = left
        self._run = _Run(known)
        self._room: str | None = None  # None for that of the transaction
        self._asked = Target()  # the options of `tx.room`
        self._keys: dict[Place, Object | None] = {}
        self._lists: dict[Place, tuple[list[Object], int]] = {}

    @property
    def is_consistent(self) -> bool:
        """Whether all reads of the run are of one revision."""
        return self._run.requests + self._run.has_used_known < 2

    @property
    def names_session(self) -> bool:
        return any(reads._asked.session for reads in (self, *self._run.others.values()))

    def in_room(self, name: str, session: str | EllipsisType, lasting: bool) -> Reads:
        """Return the reads of the same run in a room, and add to that room's options."""
        asked, reads = self._remote.in_room(name, session, lasting), self
        if asked.room_path != self._remote.room_path:
            reads = Reads(replace(asked, target=Target(), may_be_empty=True), self._left, Known())
            reads._run, reads._room = self._run, name
            reads = self._run.others.setdefault(name, reads)
        reads._asked = _merged(name, reads._asked, asked.target)
        return reads

    def fences(self) -> dict[Place, int]:
        return self._remote.fences()

    def _with_options(self) -> Remote:
        remote = self._remote
        return replace(remote, target=_merged(remote.name, remote.target, self._asked))

    async def load(self, place: Place, is_prefix: bool) -> None:
        store = place[0]
        # Only the transaction's own target remembers the session of the first read.
        remote = self._with_options() if self._asked.session else self._remote
        remote = replace(remote.in_store(store), may_be_empty=remote.may_be_empty or self._asked.lasting)
        # The first result stays, also among concurrent reads: the conditions must be those of what the function saw.
        if is_prefix and place not in self._lists:
            listed = await self._fetch_list(remote, place)
            entries, _ = self._lists.setdefault(place, listed)
            for entry in entries:
                self._keys.setdefault((store, entry["key"]), entry)
        elif not is_prefix and place not in self._keys:
            found = None if self._is_listed(place) else await self._fetch(remote, place)
            self._keys.setdefault(place, None if self._is_listed(place) else found)

    async def _fetch(self, remote: Remote, place: Place) -> Object | None:
        if (self._room, place) in self._run.known.entries:
            self._run.has_used_known = True
            return self._run.known.entries[self._room, place]
        found = await remote.entry(place[1], self._left())
        self._run.requests += 1
        return found

    async def _fetch_list(self, remote: Remote, place: Place) -> tuple[list[Object], int]:
        if (self._room, place) in self._run.known.lists:
            self._run.has_used_known = True
            return self._run.known.lists[self._room, place]
        listed = await remote.entries(place[1], self._left())
        self._run.requests += 1
        return listed

    def _is_listed(self, place: Place) -> bool:
        return any(store == place[0] and place[1].startswith(prefix) for store, prefix in self._lists)

    def entry(self, place: Place) -> Object | None:
        if place not in self._keys:
            finish(self.load(place, is_prefix=False))
        return self._keys[place]

    def entries(self, store: str, prefix: str) -> tuple[list[Object], int]:
        finish(self.load((store, prefix), is_prefix=True))
        return self._lists[store, prefix]

    async def commit(self, operations: list[Operation], conditions: list[Object], known: Known) -> None:
        """Apply the writes. If a read is outdated, fill `known` with the present state, and raise `conflict`."""
        check_counts(len(conditions), 0, len(operations))
        keys, lists = [read for read in conditions if "key" in read], [read for read in conditions if "key" not in read]
        gets = [{"do": "get", **_key_of(read)} for read in keys]
        # If only the lists are conditions, a change of a key leaves them known, and the next run needs no request.
        compares_keys = bool(lists) and not operations
        asked = {name: reads._asked for name, reads in self._run.others.items() if reads._asked != Target()}
        rooms = {name: present(session=room.session, lasting=room.lasting or None) for name, room in asked.items()}
        fields = {"if": lists if compares_keys else conditions, "else": gets, "rooms": rooms}
        remote = self._with_options()
        try:
            ok = await remote.txn(operations, fields, self._left(), gets=gets if compares_keys else ())
        except ConclaveError as error:
            if operations or error.code != "no_session" or not remote.target.lasting:
                raise
            # A persistent room that is not open yet is empty.
            ok, keys, gets = {"applied": not any(read.get("rev") or read.get("count") for read in conditions)}, [], []
        results = ok.get("results", [])
        if ok["applied"]:
            if not compares_keys or all(map(_is_current, keys, results, strict=True)):
                return
            for reads in (self, *self._run.others.values()):
                known.lists |= {(reads._room, place): listed for place, listed in reads._lists.items()}
        for get, result in zip(gets, results, strict=True):
            if "entry" in result:  # the response to a repeat lacks an entry that has changed since
                known.entries[get.get("room"), (get["store"], get["key"])] = result["entry"]
        raise ConclaveError("conflict", "what the function has read has changed")


def _is_current(condition: Object, result: Object) -> bool:
    return bool(condition.get("rev", 0) == (result.get("entry") or {}).get("rev", 0))


def _key_of(condition: Object) -> Object:
    return {name: condition[name] for name in ("room", "store", "key") if name in condition}


def _merged(room: str, a: Target, b: Target) -> Target:
    """Combine what a transaction has asked of one room. Two different sessions cannot both be live."""
    if a.session and b.session and a.session != b.session:
        message = f"the transaction needs two sessions of the room {room!r}"
        raise ConclaveError("session_ended", message, details={"room": room})
    return Target(a.session or b.session, a.lasting or b.lasting)
