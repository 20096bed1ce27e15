"""When the claims of this peer expire, by its own clock (L6)."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from ._model import Place, to_time
from ._time import now

if TYPE_CHECKING:
    from ._core import Core


class Deadlines:
    def __init__(self, core: Core) -> None:
        self._core = core
        self._counted: dict[Place, tuple[str | None, float]] = {}  # the deadline after the last take, and its end

    def left(self, place: Place) -> float:
        """Return for how many more seconds the entry is certain not to expire."""
        expiry = self._core.replica.entries.get(place, {}).get("expires_at")
        if not expiry:
            return math.inf
        clock = self._core.connection.clock
        left = (to_time(expiry) - clock.time).total_seconds() - clock.round_trip / 2
        counted, until = self._counted.get(place, (None, 0))
        return min(left, until - now()) if counted == expiry else left

    def count(self, place: Place, sent_at: float) -> None:
        """Count the time to live from before its write was sent. Unlike the room's clock, that cannot be late."""
        entry = self._core.replica.entries.get(place, {})
        expiry = entry.get("expires_at")
        if not expiry:
            self._counted[place] = None, 0
        elif self._counted.get(place, (None, 0))[0] != expiry:
            self._counted[place] = expiry, sent_at + (to_time(expiry) - to_time(entry["at"])).total_seconds() * 0.999

    def forget(self, place: Place) -> None:
        self._counted.pop(place, None)

    def shortened(self, place: Place, ttl_ms: int | None) -> int | None:
        """Return the time to live with which a write keeps the entry's deadline, unless `ttl_ms` ends sooner."""
        left = self.left(place)
        if left == math.inf:
            return ttl_ms
        kept = max(1, int(left * 1000))
        return kept if ttl_ms is None else min(kept, ttl_ms)

    def until_next(self) -> float:
        """Return the seconds until the next deadline."""
        return min((left for left in map(self.left, self._counted) if left > 0), default=math.inf)
