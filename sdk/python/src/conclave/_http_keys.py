"""Numbered idempotency keys, of which the servers need to remember only the newest."""

from __future__ import annotations

import contextlib
import os
import secrets
import time
from collections.abc import Iterator

_LONGEST_PAUSE = 60  # a process that is restored from a snapshot must not share names with its clones


class Keys:
    """The keys of one call after another. So the newest number is also the lowest unanswered one, the floor."""

    def __init__(self) -> None:
        self._name, self._number, self._pid, self._used_at = "", 0, 0, 0.0

    def next(self) -> dict[str, str]:
        """Return the headers of a new request. The servers will refuse late copies of all earlier ones."""
        self._number += 1
        if self._pid != os.getpid() or time.time() - self._used_at > _LONGEST_PAUSE:
            self._name, self._number, self._pid = secrets.token_urlsafe(16), 0, os.getpid()
        self._used_at = time.time()
        return {"Idempotency-Key": f"{self._name}.{self._number:016}", "Idempotency-Floor": str(self._number)}


_free: list[Keys] = []  # threads share it: pop and append are atomic


@contextlib.contextmanager
def borrowed_keys() -> Iterator[Keys]:
    """Lend a sequence to a call. With a single one, a long wait for a lock would hold the floor down."""
    try:
        keys = _free.pop()
    except IndexError:
        keys = Keys()
    try:
        yield keys
    finally:
        _free.append(keys)
