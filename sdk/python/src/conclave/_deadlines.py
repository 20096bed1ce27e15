"""When the claims of this peer expire, by its own clock (L6)."""

import asyncio
import math
from typing import NamedTuple

from ._json import Object
from ._model import Place, to_time
from ._time import now
lazy from ._core import Core

_LAST_MOMENT = 0.25  # a claim with less time left than this and a round trip would be over when a take returns


class Sent(NamedTuple):
    """A write of a claim that the servers may have applied."""

    replaces: int | None  # the revision of the entry; it cannot be applied to any other
    at: float
    ttl: float  # 0 for a release


class _Counted(NamedTuple):
    expiry: str
    until: float  # when it ends by this client's clock
    asked: float  # the end that its take has asked for


class Deadlines:
    def __init__(self, core: Core) -> None:
        self._core = core
        self._counted: dict[Place, _Counted | None] = {}  # for each claim that was written
        self._sent: dict[Place, Sent] = {}

    def left(self, place: Place) -> float:
        """Return for how many more seconds the entry is certain to stay, whatever has become of its last write."""
        sent = self._sent.get(place)
        return min(self._until_expiry(place), sent.at + sent.ttl * 0.999 - now() if sent else math.inf)

    def _entry(self, place: Place) -> Object:
        return self._core.replica.entries.get(place, {})

    def _current(self, place: Place) -> _Counted | None:
        counted = self._counted.get(place)
        return counted if counted and counted.expiry == self._entry(place).get("expires_at") else None

    def _until_expiry(self, place: Place) -> float:
        expiry = self._entry(place).get("expires_at")
        if not expiry:
            return math.inf
        clock, counted = self._core.connection.clock, self._current(place)
        left = (to_time(expiry) - clock.time).total_seconds() - clock.round_trip / 2
        return min(left, counted.until - now()) if counted else left

    def sending(self, place: Place, ttl_ms: int | None) -> Sent:
        """Note a write that is about to be sent, and leaves the claim this much time."""
        sent = Sent(self._entry(place).get("rev"), now(), math.inf if ttl_ms is None else ttl_ms / 1000)
        self._sent[place] = sent
        self._counted.setdefault(place)
        asyncio.get_running_loop().call_soon(self._core.lease.check)
        return sent

    def withdraw(self, place: Place, sent: Sent) -> None:
        """Forget a write that was certainly not applied."""
        if self._sent.get(place) is sent:
            self._sent.pop(place, None)

    def count(self) -> None:
        """Count each new time to live from before its write was sent. Unlike the room's clock, that cannot be late."""
        for place, sent in list(self._sent.items()):
            entry = self._entry(place)
            if sent.replaces == entry.get("rev"):
                continue
            self._sent.pop(place, None)
            expiry = entry.get("expires_at")
            if not entry:
                self.forget(place)
            elif expiry and entry["by"].get("peer") == self._core.peer and not self._current(place):
                life = (to_time(expiry) - to_time(entry["at"])).total_seconds()
                self._counted[place] = _Counted(expiry, sent.at + life * 0.999, sent.at + sent.ttl)

    def forget(self, place: Place) -> None:
        self._counted.pop(place, None)
        self._sent.pop(place, None)

    def shortened(self, place: Place, ttl_ms: int | None) -> int | None:
        """Return the time to live with which a write keeps the entry's deadline, unless `ttl_ms` ends sooner."""
        left = self._until_expiry(place)
        if left < self._core.connection.clock.round_trip + _LAST_MOMENT:
            return ttl_ms
        if counted := self._current(place):  # aim at the same end each time, so that no safety margins add up
            left = counted.asked - now()
        if left == math.inf:
            return ttl_ms
        kept = max(1, round(left * 1000))
        return kept if ttl_ms is None else min(kept, ttl_ms)

    def until_next(self) -> float:
        """Return the seconds until the next deadline."""
        return min((left for left in map(self.left, self._counted) if left > 0), default=math.inf)
