"""What a watch of many rooms yields, and how that follows from the frames of its stream."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Literal

from ._json import Object
from ._model import Entry, LockHolder, Message, Peer, Place, to_author, to_entry, to_holder, to_peer


@dataclass(frozen=True)
class RoomEvent:
    """A change or a message in a room. Which attributes it has depends on its `type`.

    Attributes:
        store: With `put`, `delete` and `lock`.
        key: Likewise.
        entry: With `put`.
        state: With `lock`, `peer` and `session`: what has happened, such as `acquired`, `joined` or `ended`.
        reason: Why a key was deleted, a peer has left, or a session has ended.
        fence: With `lock`.
        peer: With `peer`.
        message: With `message`.
    """

    type: Literal["put", "delete", "lock", "peer", "message", "session"]
    store: str | None = None
    key: str | None = None
    entry: Entry | None = None
    state: str | None = None
    reason: str | None = None
    fence: int | None = None
    peer: Peer | None = None
    message: Message | None = None

    @property
    def value(self) -> Any:
        """The new value of a `put`, and otherwise None."""
        return self.entry.value if self.entry else None


@dataclass(frozen=True)
class RoomUpdate:
    """What `AsyncClient.watch_rooms` yields.

    Attributes:
        type: `state` replaces whatever you have of the room. `events` has those of one revision; a session that starts
            during the watch has no `state`, but begins empty. `ended` follows the session's last events, unless those
            were missed. `synced` comes once, when you have the state of every room, and has no `room`. `missed`
            has none either: you may lack events of sessions that have ended, even of whole ones.
        stores: With `state`, the entries by store and key.
        peers: With `state`.
        locks: With `state`, the holders of each lock by store and key.
        reset: With `state`, the reason if events of the room were missed.
        events: With `events`.
    """

    type: Literal["state", "events", "ended", "synced", "missed"]
    room: str = ""
    session: str = ""
    rev: int = 0
    stores: dict[str, dict[str, Entry]] = field(default_factory=dict)
    peers: list[Peer] = field(default_factory=list)
    locks: dict[Place, list[LockHolder]] = field(default_factory=dict)
    reset: str | None = None
    events: list[RoomEvent] = field(default_factory=list)


class Sessions:
    """Turns frames into updates. It knows the session of each room, and so can tell which have ended."""

    def __init__(self) -> None:
        self._sessions: dict[str, str] = {}
        self._is_synced = False
        self.forget_pages()

    def forget_pages(self) -> None:
        self._live: dict[str, str] = {}
        self._pages: list[Object] = []
        self._reset: str | None = None

    def receive(self, frame: Object) -> Iterator[RoomUpdate]:
        if "events" in frame:
            yield from self._change(frame["room"], frame["events"], frame["rev"])
        elif "snapshot" in frame:
            self._pages.append(frame["snapshot"])
            if not frame["more"]:
                yield from self._replace(frame["room"], frame["snapshot"]["session"], frame["rev"])
        elif "reset" in frame:
            self._reset = frame["reset"]
        elif "live" in frame:
            self._live |= frame["live"]
            if frame.get("missed"):
                yield RoomUpdate("missed")
            if not frame["more"]:
                for room in list(self._sessions):
                    yield from self._end_unless(room, self._live.get(room))
                self.forget_pages()
        elif "synced" in frame and not self._is_synced:
            self._is_synced = True
            yield RoomUpdate("synced", rev=frame["rev"])

    def _replace(self, room: str, session: str | None, rev: int) -> Iterator[RoomUpdate]:
        pages, reset = self._pages, self._reset
        self.forget_pages()
        if reset and not session:  # the room has ended, so no state can report this gap
            yield RoomUpdate("missed")
        yield from self._end_unless(room, session)
        if not session:
            return
        self._sessions[room] = session
        update = RoomUpdate("state", room, session, rev, reset=reset)
        for page in pages:
            for store, entries in page["stores"].items():
                update.stores.setdefault(store, {}).update((e["key"], to_entry(e)) for e in entries)
            update.peers.extend(map(to_peer, page["peers"]))
            for lock in page["locks"]:
                update.locks[lock["store"], lock["key"]] = [to_holder(h) for h in lock["holders"]]
        yield update

    def _change(self, room: str, events: list[Object], rev: int) -> Iterator[RoomUpdate]:
        has_ended = False
        for event in events:
            if event["type"] == "session":
                yield from self._end_unless(room, event["session"])
                self._sessions[room], has_ended = event["session"], event["state"] == "ended"
        yield RoomUpdate("events", room, self._sessions[room], rev, events=[_to_event(e) for e in events])
        if has_ended:
            yield from self._end_unless(room, None)

    def _end_unless(self, room: str, live: str | None) -> Iterator[RoomUpdate]:
        if self._sessions.get(room, live) != live:
            yield RoomUpdate("ended", room, self._sessions.pop(room))


def _to_event(e: Object) -> RoomEvent:
    kind = e["type"]
    return RoomEvent(
        kind,
        store=e.get("store"),
        key=e.get("key"),
        entry=to_entry(e) if kind == "put" else None,
        state=e.get("state"),
        reason=e.get("reason"),
        fence=e.get("fence"),
        peer=to_peer(e["peer"]) if kind == "peer" else None,
        message=Message(e["topic"], e.get("data"), to_author(e["from"])) if kind == "message" else None,
    )
