"""Sequences of idempotency keys, by the rule H14 of writing-a-client.md.

Threads share them without a lock, which a fork or a signal handler could find taken. `append` and `pop` are atomic. An
interruption may lose a sequence, which does no harm.
"""

import os
import secrets
import time

_LONGEST_PAUSE = 60  # a process that is restored from a snapshot must not share names with its clones

_idle: list[Keys] = []


class Keys:
    """A sequence. Only one call uses it at a time, so the cluster keeps only its latest response."""

    def __init__(self) -> None:
        self._numbering = 0, "", 0  # the process, the name and the latest number, replaced together
        self._used_at = 0.0

    @staticmethod
    def borrow() -> Keys:
        """Return a sequence that no call is using."""
        try:
            return _idle.pop()
        except IndexError:
            return Keys()

    def next_key(self) -> str:
        """Return the key of a new request. Once it has arrived, the cluster refuses late copies of all earlier ones."""
        if self._numbering[0] != os.getpid() or time.time() - self._used_at > _LONGEST_PAUSE:
            self._numbering = os.getpid(), secrets.token_urlsafe(16), 0
        self._used_at = time.time()
        return self.seal_key()

    def seal_key(self) -> str:
        """Return the key after the latest one. It has the same name, however old that is."""
        process, name, number = self._numbering
        self._numbering = process, name, number + 1
        return f"~{name}~{number + 1}"

    def give_back(self, *, lacks_memory: bool = False) -> None:
        """One for which the cluster has no memory is lent last, so that the next calls use those that have a record."""
        if lacks_memory:
            _idle.insert(0, self)
        else:
            _idle.append(self)
