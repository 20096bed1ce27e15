"""Numbered idempotency keys, of which the servers need to remember only the newest.

Threads share all of this without a lock, which a fork or a signal handler could find taken. `dict.setdefault` and
`next` of a counter are atomic.
"""

import contextlib
import itertools
import os
import secrets
import time
from collections.abc import Iterator

from ._http_kinds import room_of

_LONGEST_PAUSE = 60  # a process that is restored from a snapshot must not share names with its clones


class Keys:
    """Keys that only one call per room uses at a time, so a room's newest number is its lowest unanswered one."""

    def __init__(self) -> None:
        self._numbering = 0, "", itertools.count()  # the process, its name and its numbers, replaced together
        self._used_at = 0.0

    def next(self) -> dict[str, str]:
        """Return the headers of a new request. Its room will refuse late copies of all earlier ones."""
        used_at, numbering = self._used_at, self._numbering  # in this order, so that no outdated name looks recent
        if numbering[0] != os.getpid() or time.time() - used_at > _LONGEST_PAUSE:
            numbering = self._numbering = os.getpid(), secrets.token_urlsafe(16), itertools.count()
        self._used_at = time.time()
        _, name, numbers = numbering
        number = next(numbers)
        return {"Idempotency-Key": f"{name}.{number:016}", "Idempotency-Floor": str(number)}


_sequences: dict[int, Keys] = {}
_borrowers: dict[tuple[str, int], object] = {}  # the running writes, by their room and the index of their sequence


@contextlib.contextmanager
def borrowed_keys(path: str) -> Iterator[Keys]:
    """Give a write the first sequence that no other write in flight to the same room is using.

    A room stores a floor for every sequence that it has seen, so it should see no more sequences than it has concurrent
    writes. One shared sequence would not do, because a long wait for a lock would keep its floor from advancing.
    All transactions that write other rooms count as one more room, whose path is empty.
    """
    room, write, index = room_of(path), object(), 0
    try:
        while _borrowers.setdefault((room, index), write) is not write:
            index += 1
        yield _sequences.get(index) or _sequences.setdefault(index, Keys())
        _give_back(room, index, write)
    except BaseException:  # unlike `finally`, this also covers an interruption of the line above
        _give_back(room, index, write)
        raise


class LaterKeys(contextlib.ExitStack):
    """Like `borrowed_keys`, but only from the first request on. It is for a write that waits for others of its key."""

    def __init__(self, path: str) -> None:
        super().__init__()
        self._path = path

    def next(self) -> dict[str, str]:
        return self.enter_context(borrowed_keys(self._path)).next()


def _give_back(room: str, index: int, write: object) -> None:
    if _borrowers.get((room, index)) is write:
        del _borrowers[room, index]
