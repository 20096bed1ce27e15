"""The parts of a room, and how the connection's frames reach them."""

import itertools
from collections.abc import Callable, Collection, Iterable
from typing import Any

from ._connection import Connection, Handler, room_left
from ._early import EarlyMessages
from ._errors import ConclaveError, session_ended
from ._json import Object
from ._lease import Lease
from ._locks import Locks
from ._model import Place, StatusChange
from ._presence import TOPIC, Presence
from ._replica import Replica, place_of
from ._streams import Feed
from ._tally import Tallies
from ._tasks import Home, Signal, stop
from ._watch import Selection
from ._writer import Writer

_NOT_IN_ROOM = "this peer is no longer in the room"


class Core:
    def __init__(self, connect: Callable[[Handler], Connection], timeout: float, selection: Selection) -> None:
        self.home = Home()
        self.selection = selection
        self.holdings = Signal()  # a lock or a claim may have ended
        self.max_writes = 1  # of one request
        self.peer_count: int | None = None  # if the node sends it instead of the list
        self.timeout = timeout
        self.peer: str | None = None
        self.ends_session = False  # the application has called `end`
        self.replica = Replica()
        self.complete = False  # false from a reset until the last page of the next snapshot
        self.changes: Feed[Collection[Place]] = Feed()
        self.messages: Feed[Object] = Feed()
        self.early = EarlyMessages()
        self.kept_changes: Feed[None] = Feed()
        self.statuses: Feed[StatusChange] = Feed()
        self.peer_changes: Feed[None] = Feed()
        self.presence_changes: Feed[None] = Feed()
        self.connection = connect(self)
        self.writer = Writer(self)
        self.lease = Lease(self)
        self.locks = Locks(self)
        self.presence = Presence(self)
        self.tallies = Tallies(self.connection)
        self._snapshot: Replica | None = None  # the pages that have arrived
        self._new_session = False

    @property
    def ready(self) -> bool:
        return self.complete and self.connection.status == "connected"

    @property
    def closed(self) -> bool:
        return self.connection.status == "closed"

    async def leave(self) -> None:
        await self.writer.drain(room_left())
        self.locks.lose_all("the room was left")
        await self.connection.leave()
        await stop(self.writer.task, self.presence.task)

    def resume_rev(self) -> int | None:
        return self.replica.rev if self.complete else None

    def holds(self) -> bool:
        return self.lease.holds

    def has_writes(self) -> bool:
        return self.writer.busy

    def on_welcome(self, welcome: Object) -> None:
        new_peer = self.peer is not None and not welcome["peer_resumed"]
        self.peer = welcome.get("peer")
        self.max_writes = welcome["max_writes"]
        if new_peer:
            self._lose_holdings()
        if not welcome["stream_resumed"]:
            self._reset()
        self.lease.connected(welcome.get("grace_ms", 0) / 1000)
        self.presence.resend()
        self.tallies.connected(self._new_session)
        self.statuses.publish(StatusChange("connected", None, new_peer, self._new_session))
        self._new_session = False

    def on_tick(self) -> None:
        self.lease.check()  # its own timer stands still while the machine is suspended

    def on_disconnect(self, error: ConclaveError) -> None:
        self.lease.disconnected()
        self.statuses.publish(StatusChange("reconnecting", error))

    def on_session_lost(self, error: ConclaveError) -> None:
        self._new_session = True
        self._lose_holdings()
        self.writer.drop(error)
        self._reset()

    def on_close(self, error: ConclaveError | None) -> None:
        self.writer.ended = error or room_left()
        self.writer.drop(self.writer.ended)
        self._lose_holdings()
        self.statuses.publish(StatusChange("closed", error))
        self.statuses.end(None)
        feeds: list[Feed[Any]] = [self.changes, self.messages, self.peer_changes, self.presence_changes]
        self.tallies.end(error)
        self.early.end()
        for feed in [*feeds, self.kept_changes]:
            feed.end(error)

    def _lose_holdings(self) -> None:
        self.locks.lose_all(_NOT_IN_ROOM)
        self.lease.end()

    def _reset(self) -> None:
        self.complete, self._snapshot = False, None

    def on_frame(self, frame: Object) -> None:
        if "reset" in frame:
            self._reset()
        elif "snapshot" in frame:
            self._snapshot = self._snapshot or Replica()
            self._snapshot.add_page(frame["snapshot"])
            if not frame["more"]:
                self._snapshot.rev = frame["rev"]
                self._follow_session(frame["snapshot"].get("session"))
                self._replace(self._snapshot)
        elif "ephemeral" in frame:
            for message in frame["ephemeral"]:
                self._deliver(message)
        elif "tally" in frame:
            self.tallies.receive(frame)
        elif "peer_count" in frame:
            self.peer_count = frame["peer_count"]
            self.peer_changes.publish(None)
        elif self.selection.throttled and "events" in frame:  # only the state after the whole frame has existed
            self._apply(frame["events"], frame.get("rev", 0))
        else:
            for rev, events in itertools.groupby(frame.get("events", ()), lambda event: event.get("rev", 0)):
                self._apply(events, rev)
            self.replica.rev = frame.get("rev", self.replica.rev)

    def _follow_session(self, session: str | None) -> None:
        """An observer stays connected while sessions end and begin. Its writes belong to the one that it sees."""
        if self.connection.observe_session(session):
            self.writer.drop_unsent(session_ended())

    def _replace(self, snapshot: Replica) -> None:
        old, new = self.replica.entries, snapshot.entries
        snapshot.note_cuts(self.selection.kept_last)
        self.replica, self.complete, self._snapshot = snapshot, True, None
        changed = [at for at in old | new if at not in old or at not in new or old[at]["rev"] != new[at]["rev"]]
        self.changes.publish(changed)
        self.kept_changes.publish(None)
        self._peers_changed()
        for place in {*self.locks.held, *snapshot.holders}:
            self.locks.review(place)
        self.lease.deadlines.count()
        self.holdings.notify()
        self.early.joined()
        self.connection.changed.notify()

    def _apply(self, events: Iterable[Object], rev: int) -> None:
        """Apply a whole revision before anybody is told, so that nobody sees half of a transaction."""
        changed: dict[Place, None] = {}
        others: list[Object] = []
        for event in events:
            if event["type"] in ("put", "delete"):
                changed[place_of(event)] = None
            else:
                others.append(event)
            if event["type"] == "session":
                changed.update(dict.fromkeys(self.replica.entries))
                if event["state"] in ("started", "ended"):
                    self._follow_session(event["session"] if event["state"] == "started" else None)
            self.replica.apply(event)
        self.replica.rev = max(self.replica.rev, rev)
        if changed:
            self.changes.publish(changed)
            self.lease.deadlines.count()
            self.holdings.notify()
        if any("id" in event or event["type"] == "session" for event in others):
            self.kept_changes.publish(None)
        for event in others:
            if event["type"] == "message":
                # The sender gets a kept message for its list, even if it has not asked for an echo.
                if not (self.peer and "id" in event and event["from"].get("peer") == self.peer):
                    self._deliver(event)
            elif event["type"] == "lock":
                self.locks.review(place_of(event), f"it was {event['state']}")
            elif event["type"] in ("peer", "session"):
                self._peers_changed()

    def _peers_changed(self) -> None:
        self.presence.prune()
        self.peer_changes.publish(None)
        self.presence_changes.publish(None)

    def _deliver(self, message: Object) -> None:
        if message["topic"] != TOPIC:
            self.early.hold(message)
            self.messages.publish(message)
        elif (peer := message["from"].get("peer")) in self.replica.peers and peer != self.peer:
            self.presence.others[peer] = message["data"]
            self.presence_changes.publish(None)
