"""An index for reading the local copy by prefix."""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable
from operator import itemgetter

from ._model import Place

BLOCK_SIZE = 256  # of a new block; a block splits when it is twice as large

_first = itemgetter(0)


class SortedPlaces:
    """A sorted set of places. It is divided into blocks, so that a change moves only a few of them."""

    def __init__(self, places: Iterable[Place]) -> None:
        ordered = sorted(places)
        # There is always a block, and only a sole one can be empty.
        self._blocks = [ordered[i : i + BLOCK_SIZE] for i in range(0, len(ordered), BLOCK_SIZE)] or [[]]

    def _block_of(self, place: Place) -> int:
        return bisect_right(self._blocks, place, lo=1, key=_first) - 1

    def add(self, place: Place) -> None:
        """Add a place that the set does not have."""
        at = self._block_of(place)
        block = self._blocks[at]
        insort(block, place)
        if len(block) == 2 * BLOCK_SIZE:
            self._blocks[at : at + 1] = block[:BLOCK_SIZE], block[BLOCK_SIZE:]

    def remove(self, place: Place) -> None:
        """Remove a place that the set has."""
        at = self._block_of(place)
        block = self._blocks[at]
        del block[bisect_left(block, place)]
        if not block and len(self._blocks) > 1:
            del self._blocks[at]

    def under(self, store: str, prefix: str) -> list[Place]:
        """Return the places of a store whose keys start with `prefix`, in their order."""
        found: list[Place] = []
        for at in range(self._block_of((store, prefix)), len(self._blocks)):
            block = self._blocks[at]
            for place in block[bisect_left(block, (store, prefix)) :]:
                if place[0] != store or not place[1].startswith(prefix):
                    return found
                found.append(place)
        return found
