"""Seals abandoned writes, by the rule H15 of writing-a-client.md.

A write with an unknown outcome may still be on its way, for example in a paused node. A seal uses up the next number of
its sequence, so that the cluster refuses it from then on.

Both clients send their seals from daemon threads. Those outlive a cancelled task and its event loop, and keep no
process from exiting. They need no mutex, which a fork or a signal handler could find taken: a race costs at most a
repeated seal, which does no harm.
"""

import contextlib
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from ._credentials import REVOKED_FOR, is_revoked
from ._errors import ConclaveError, retry_after
from ._http_keys import Keys
from ._time import backoff, now

MAX_SEALS = 4096
_LIFETIME = 600  # the cluster forgets a sequence after this long
_MAX_KEYS = 256
_MAX_REQUESTS = 32  # in flight; each token needs its own
# Writes are waiting, and a repeat does no harm. So the first attempt is short, and each failure doubles the next.
_FIRST_PATIENCE = 1
_LONGEST_PATIENCE = 6


# Makes one attempt to seal some keys, with a token and a timeout, or raises its error.
type Post = Callable[[list[str], str | None, float], None]


@dataclass(eq=False, slots=True)
class Seal:
    rooms: tuple[str, ...]
    keys: Keys
    key: str
    token: str | None  # of the write's last attempt, because a sequence belongs to the token's subject
    ask_for_token: Callable[[float], str | None] | None  # in the write's context, with a timeout; None if it is fixed
    ends_at: float = field(default_factory=lambda: now() + _LIFETIME)
    failures: int = 0


class Seals:
    """The pending seals of a client."""

    def __init__(self, post: Post) -> None:
        self._post = post
        self._pending: dict[Seal, bool] = {}  # oldest first; the values let `pop` tell who has ended a seal
        self._blocked: tuple[object, frozenset[str]] | None = None  # their rooms, as of a version
        self._version = object()  # replaced after each change of `_pending`
        self._sender: threading.Thread | None = None
        self._is_stopped = False

    def add(self, seal: Seal) -> None:
        self._pending[seal] = True
        self._version = object()
        if len(self._pending) > MAX_SEALS:
            self._end(next(iter(self._pending.copy())))
        self.resume()

    def block(self, rooms: tuple[str, ...]) -> bool:
        """Report whether one of these rooms has a pending seal."""
        if not (rooms and self._pending):
            return False
        version, blocked = self._version, self._blocked
        if not blocked or blocked[0] is not version:
            blocked = self._blocked = version, frozenset(room for seal in self._pending.copy() for room in seal.rooms)
        return not blocked[1].isdisjoint(rooms)

    def resume(self) -> None:
        """Start the thread that sends the seals, unless it runs. It does not survive `stop` or a fork."""
        self._is_stopped = False
        if not (self._sender and self._sender.is_alive()):
            self._sender = _in_thread(self._send_all)

    def stop(self) -> None:
        """Send no further round until a write needs one."""
        self._is_stopped = True

    def _end(self, seal: Seal) -> bool:
        """Let the writes go ahead. Return False if the seal had ended already."""
        was_pending = self._pending.pop(seal, False)
        self._version = object()
        return was_pending

    def _send_all(self) -> None:
        while self._pending:
            pause = self._send_round()
            if self._is_stopped:
                return
            time.sleep(pause)
        self._sender = None
        if self._pending:  # one was added while this thread still counted as running
            self.resume()

    def _send_round(self) -> float:
        """Return the pause before the next one."""
        pauses = [0.0]

        def start(group: list[Seal]) -> threading.Thread | None:
            return _in_thread(lambda: pauses.append(self._send(group)))

        groups = self._next_round()
        threads = [start(group) for group in groups[1:]]
        if groups:
            pauses.append(self._send(groups[0]))
        for thread in filter(None, threads):
            thread.join()
        return max(pauses)

    def _next_round(self) -> list[list[Seal]]:
        """Return the seals for each request. Those that have failed most often come last, and so starve no others."""
        groups: list[list[Seal]] = []
        by_token: dict[str | None, list[Seal]] = {}
        for seal in sorted(self._pending.copy(), key=lambda seal: seal.failures):
            group = by_token.get(seal.token)
            if now() >= seal.ends_at:
                self._end(seal)
            elif group and len(group) < _MAX_KEYS:
                group.append(seal)
            elif len(groups) < _MAX_REQUESTS:
                by_token[seal.token] = [seal]
                groups.append(by_token[seal.token])
        return groups

    def _send(self, group: list[Seal]) -> float:
        """Make one attempt, and return the pause that it needs before the next one."""
        failures = group[-1].failures
        try:
            self._post_with_valid_token(group, min(_FIRST_PATIENCE << min(failures, 8), _LONGEST_PATIENCE))
        except ConclaveError as error:
            for seal in group:
                seal.failures += 1
                if error.retry == "never":
                    self._end(seal)
            return 0 if error.retry == "never" else retry_after(error) + backoff(failures, 0.01, 1)
        for seal in group:
            if self._end(seal):
                seal.keys.give_back()
        return 0

    def _post_with_valid_token(self, group: list[Seal], timeout: float) -> None:
        """Send seals that have one token. If that has expired or was revoked, they get a new one."""
        keys, ask_for_token = [seal.key for seal in group], group[0].ask_for_token
        try:
            return self._post(keys, group[0].token, timeout)
        except ConclaveError as error:
            if not ask_for_token or (error.code, error.retry) != ("unauthenticated", "never"):
                raise
            if is_revoked(error):
                time.sleep(REVOKED_FOR)
        token = ask_for_token(timeout)
        for seal in group:
            seal.token = token
        return self._post(keys, token, timeout)


def _in_thread(work: Callable[[], None]) -> threading.Thread | None:
    """Return None if there are no more threads, or the interpreter is shutting down."""
    with contextlib.suppress(RuntimeError):
        thread = threading.Thread(target=work, name="conclave seals", daemon=True)
        thread.start()
        return thread
    return None
