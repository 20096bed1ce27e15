"""What follows a frame that the client cannot read. A resume may bring the same frame again."""

import math

from ._time import now

UNREADABLE = 1009  # the close code for a frame that is too large
SNAPSHOT_AFTER = 2
GIVE_UP_AFTER = 5
_FORGET_AFTER = 60


class UnreadableFrames:
    def __init__(self) -> None:
        self._count = 0
        self._rev: int | None = None
        self._at = -math.inf

    def count(self, rev: int | None) -> int:
        """Count one more, and return how many there were since the local copy has last advanced."""
        stuck = rev in (None, self._rev) and now() < self._at + _FORGET_AFTER
        self._count = self._count + 1 if stuck else 1
        self._rev, self._at = rev, now()
        return self._count
