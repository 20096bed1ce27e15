"""The local copy: the room as the servers have it at one revision."""

from dataclasses import dataclass, field

from ._json import Object
from ._model import Place
from ._sorted_places import SortedPlaces


@dataclass
class Older:
    """Where the next page of a topic's older messages ends."""

    before: str
    waits: dict[object, set[str]] = field(default_factory=dict)  # for each request, the ids deleted since it began


class Replica:
    def __init__(self) -> None:
        self.rev = 0
        self.entries: dict[Place, Object] = {}
        self.peers: dict[str, Object] = {}
        self.holders: dict[Place, dict[int, str]] = {}  # the owners of each lock, by fence
        self.kept: dict[str, dict[str, Object]] = {}  # the messages of each topic by id, oldest first
        self.older: dict[str, Older] = {}  # the topics whose lists may lack older messages
        self._index: SortedPlaces | None = None  # from the first read of a prefix on, which follows all pages

    def under(self, store: str, prefix: str) -> list[Place]:
        """Return the places of the entries whose keys start with `prefix`, sorted. A whole store needs no index."""
        if not prefix:
            return sorted(place for place in self.entries if place[0] == store)
        self._index = self._index or SortedPlaces(self.entries)
        return self._index.under(store, prefix)

    def add_page(self, page: Object) -> None:
        for store, entries in page["stores"].items():
            self.entries.update(((store, entry["key"]), entry) for entry in entries)
        self.peers.update((peer["peer"], peer) for peer in page["peers"])
        for lock in page["locks"]:
            self.holders[lock["store"], lock["key"]] = {h["fence"]: h["owner"] for h in lock["holders"]}
        for message in page.get("messages", ()):
            self.apply(message)

    def note_cuts(self, last: int | None) -> None:
        """Note which topics of a complete snapshot the servers may have cut to their last messages."""
        self.older = {topic: Older(next(iter(kept))) for topic, kept in self.kept.items() if len(kept) == last}

    def prepend(self, topic: str, page: Object, deleted: set[str]) -> None:
        self.kept[topic] = {m["id"]: m for m in page["messages"] if m["id"] not in deleted} | self.kept[topic]
        if page.get("next"):
            self.older[topic].before = page["next"]
        else:
            del self.older[topic]

    def apply(self, event: Object) -> None:
        match event["type"], event.get("state"):
            case "put", _:
                place = place_of(event)
                if self._index and place not in self.entries:
                    self._index.add(place)
                self.entries[place] = event
            case "delete", _:
                if self.entries.pop(place_of(event), None) and self._index:
                    self._index.remove(place_of(event))
            case "peer", "left":
                self.peers.pop(event["peer"]["peer"], None)
            case "peer", _:
                self.peers[event["peer"]["peer"]] = event["peer"]
            case "lock", "acquired":
                self.holders.setdefault(place_of(event), {})[event["fence"]] = event["owner"]
            case "lock", "released" | "expired" | "broken":
                holders = self.holders.get(place_of(event), {})
                holders.pop(event["fence"], None)
                if not holders:
                    self.holders.pop(place_of(event), None)
            case "message", _ if "id" in event:
                self.kept.setdefault(event["topic"], {})[event["id"]] = event
            case "message_deleted", _:
                self.kept.get(event["topic"], {}).pop(event["id"], None)
                if older := self.older.get(event["topic"]):
                    for deleted in older.waits.values():
                        deleted.add(event["id"])
            case "session", "ended":  # everything ends with it, without events of its own
                self.entries, self.peers, self.holders, self.kept, self.older = {}, {}, {}, {}, {}
                self._index = None


def place_of(event: Object) -> Place:
    return event["store"], event["key"]
