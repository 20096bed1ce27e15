"""What the application reads from a room."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._errors import ConclaveError
from ._json import Object, clone

Status = Literal["connecting", "connected", "reconnecting", "closed"]
Place = tuple[str, str]  # a store and a key


@dataclass(frozen=True)
class Author:
    """Who wrote an entry or sent a message. Check `role`, not `kind`, to decide whether to trust it."""

    kind: str
    peer: str | None = None
    user: str | None = None
    ref: str | None = None
    role: str | None = None


@dataclass(frozen=True)
class Entry:
    """A key with its value. `rev` is the revision of its last write, for use as `if_rev`."""

    key: str
    value: Any
    version: int
    rev: int
    by: Author
    at: datetime
    expires_at: datetime | None = None
    bound_to: str | None = None


@dataclass(frozen=True)
class Peer:
    """Somebody in the room. A `detached` peer has lost its connection, and may return within the grace period."""

    id: str
    state: Literal["attached", "detached"]
    role: str
    user: str | None = None
    ref: str | None = None
    name: str | None = None
    data: Any = None


@dataclass(frozen=True)
class LockHolder:
    """Somebody who holds a lock: the fencing token and the time of the grant, and the `data` that it has attached.

    A `passive` grant does not keep its room alive.
    """

    fence: int
    since: datetime
    data: Any = None
    passive: bool = False


@dataclass(frozen=True)
class RoomInfo:
    """A room's live session. `limits` are those of its profile, and `counts` say how much of them is used."""

    room: str
    session: str
    started_at: datetime
    rev: int
    profile: str
    lasting: bool
    limits: dict[str, int]
    counts: dict[str, int]


@dataclass(frozen=True)
class Change:
    """The new state of a key. `entry` is None if the key was deleted."""

    key: str
    entry: Entry | None

    @property
    def value(self) -> Any:
        """The new value, or None if the key was deleted."""
        return self.entry.value if self.entry else None


@dataclass(frozen=True)
class Message:
    """A message on a topic."""

    topic: str
    data: Any
    sender: Author


@dataclass(frozen=True)
class KeptMessage:
    """A message that its topic keeps. `name` is that of the sending peer, which may have left since."""

    id: str
    topic: str
    data: Any
    sender: Author
    name: str | None = None


@dataclass(frozen=True)
class Tally:
    """How often each value, or each item, occurs among the keys under a prefix.

    Attributes:
        counts: The number of keys with each value. Strings appear as they are, and other scalars as their JSON text.
        other: The number of keys with an object, an array, a value over 256 bytes, or none of the 64 most frequent.
            A tally by item lists about 1,000 short items.
        total: The number of keys under the prefix.
        rev: The revision at which the counts are exact.
        users: In a tally by item, the number of different people who have written the keys.
    """

    counts: dict[str, int]
    other: int
    total: int
    rev: int
    users: int | None = None


@dataclass(frozen=True)
class StatusChange:
    """What has happened to the connection.

    Attributes:
        status: The new status. A room that is `reconnecting` recovers by itself, and a `closed` one does not.
        error: Why the connection was lost or closed. It is None after `leave`.
        new_peer: The client was away for longer than the grace period, so its locks and claims are gone.
        new_session: The session ended while the client was away, and it has joined the next one.
    """

    status: Status
    error: ConclaveError | None = None
    new_peer: bool = False
    new_session: bool = False


def to_author(by: Object) -> Author:
    return Author(by["kind"], by.get("peer"), by.get("user"), by.get("ref"), by.get("role"))


def to_entry(e: Object) -> Entry:
    at, expires_at = to_time(e["at"]), to_time(e["expires_at"]) if "expires_at" in e else None
    value, by = clone(e["value"]), to_author(e["by"])
    return Entry(e["key"], value, e["version"], e["rev"], by, at, expires_at, e.get("bound_to"))


def to_holder(h: Object) -> LockHolder:
    return LockHolder(h["fence"], to_time(h["since"]), h.get("data"), h.get("passive", False))


def to_info(r: Object) -> RoomInfo:
    started_at, lasting = to_time(r["started_at"]), bool(r.get("lasting"))
    return RoomInfo(r["room"], r["session"], started_at, r["rev"], r["profile"], lasting, r["limits"], r["counts"])


def to_kept(m: Object) -> KeptMessage:
    return KeptMessage(m["id"], m["topic"], clone(m["data"]), to_author(m["from"]), m.get("name"))


def to_peer(p: Object) -> Peer:
    return Peer(p["peer"], p["state"], p["role"], p.get("user"), p.get("ref"), p.get("name"), clone(p.get("data")))


def to_time(text: str) -> datetime:
    return datetime.fromisoformat(text)
