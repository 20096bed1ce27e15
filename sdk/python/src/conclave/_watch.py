"""What a client watches. The local copy knows nothing about the rest, so it must not answer for it."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from ._arguments import millis, present
from ._errors import bad_request
from ._json import Object
from ._model import Place
from ._presence import TOPIC


def matches(pattern: str, name: str) -> bool:
    return name.startswith(pattern[:-1]) if pattern.endswith("*") else name == pattern


@dataclass(frozen=True, kw_only=True)
class Watch:
    """Limits what a client receives, for rooms with many people or much data. Pass it to `join`.

    Whatever you leave out is watched in full. A pattern is an exact name, or a prefix followed by `*`.

    Attributes:
        keys: The patterns to watch in the default store. Reading another key from the local copy raises `bad_request`,
            and so does `change`, a lock or a claim on it. The other writes and `fetch` work for every key.
        stores: The patterns to watch in other stores, by store. With `keys` or `stores`, no other store is watched.
        topics: The patterns of the topics to receive. Presence uses the topic `~presence`.
        peer_count: Receive the number of peers instead of their list. Then `peers` has only this peer, and reading
            `presence` raises `bad_request`.
        own_locks: Receive only the lock events of this peer.
        interval: Receive at most one update per this many seconds, from 0.01 to 10. Each update is a consistent state.
            No message is skipped, and this client's own writes show immediately.
        messages: Receive only the last so many kept messages of each topic. `load_older` fetches earlier ones.
    """

    keys: Sequence[str] | None = None
    stores: Mapping[str, Sequence[str]] | None = None
    topics: Sequence[str] | None = None
    peer_count: bool = False
    own_locks: bool = False
    interval: float | None = None
    messages: int | None = None


class Selection:
    """A validated copy of a `Watch`, and the fields of `hello` that ask for it."""

    def __init__(self, watch: Watch) -> None:
        if not isinstance(watch, Watch) or not isinstance(watch.stores or {}, Mapping):
            raise bad_request("watch: must be a conclave.Watch, and its stores must be a dict")
        self.throttled = watch.interval is not None
        self.kept_last = watch.messages
        self._peer_count = watch.peer_count
        self._topics = _patterns("topics", watch.topics)
        self._stores: dict[str, list[str]] | None = None
        filters: list[Object] = [{"types": ["peer", "session"]}]
        if watch.keys is None and watch.stores is None:
            filters.append({"types": ["put", "delete", "lock"]})
        else:
            self._stores = {"default": _patterns("keys", watch.keys)}
            self._stores |= {store: _patterns("stores", keys) for store, keys in (watch.stores or {}).items()}
            filters += [{"store": store, "keys": keys} for store, keys in self._stores.items() if keys]
        if self._topics:
            filters.append({"types": ["message"], "topics": self._topics})
        self.hello = present(
            watch=[{}] if self._stores is None and watch.topics is None else filters,
            kept=True,
            kept_last=watch.messages,
            peer_count=watch.peer_count or None,
            own_locks=watch.own_locks or None,
            interval_ms=millis("watch.interval", watch.interval),
        )

    def has(self, place: Place) -> bool:
        """Report whether a key is watched, or all keys of a pattern are."""
        return self._stores is None or _any_matches(self._stores.get(place[0], ()), place[1])

    def check_key(self, place: Place) -> Place:
        if not self.has(place):
            option = "keys" if place[0] == "default" else f"stores[{place[0]!r}]"
            raise bad_request(f"{place[1]!r} is not watched: add it to Watch.{option}, or read a key with fetch")
        return place

    def check_topic(self, topic: str) -> None:
        if not _any_matches(self._topics, topic):
            raise bad_request(f"the topic {topic!r} is not watched: add it to Watch.topics")

    def check_presence(self) -> None:
        if self._peer_count:
            raise bad_request("presence needs the other peers, which are not watched: remove Watch.peer_count")
        self.check_topic(TOPIC)


def _any_matches(patterns: Iterable[str], name: str) -> bool:
    return any(matches(pattern, str(name)) for pattern in patterns)


def _patterns(option: str, given: object) -> list[str]:
    if given is None:
        return ["*"]
    if isinstance(given, str) or not isinstance(given, Sequence) or not all(isinstance(p, str) for p in given):
        raise bad_request(f"watch.{option}: expected a list of patterns, not {given!r:.80}")
    return list(given)
