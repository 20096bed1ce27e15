"""Notices that a socket has fallen silent: it pings, then looks for another server, and at last gives up."""

import asyncio
import math
from typing import Protocol

from ._time import now

_MIN_PATIENCE = 0.4
_MAX_PATIENCE = 3
_PING_TIMEOUT = 5
_MOVES_FORGOTTEN = 60


class Watched(Protocol):
    """The connection."""

    def round_trip(self) -> float: ...
    def due_since(self) -> float: ...
    def backlog(self) -> float: ...
    def ping(self) -> None: ...
    def search(self) -> asyncio.Task[None]: ...
    def give_up(self) -> None: ...


class Liveness:
    def __init__(self, watched: Watched) -> None:
        self._watched = watched
        self._ping_interval = self._heard_at = 0.0
        self._search_at = self._give_up_at = math.inf  # finite from a ping until the next frame
        self._search: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._check_at = -math.inf  # without a connection, no time is early enough to set the timer
        self._moves, self._moved_at = 0, -math.inf

    def start(self, ping_interval: float) -> None:
        self._ping_interval, self._check_at = ping_interval, math.inf
        self.heard()
        self.expect()

    def stop(self) -> None:
        self.heard()
        self._check_at = -math.inf
        if self._timer:
            self._timer.cancel()

    def heard(self) -> None:
        self._heard_at = now()
        self._search_at = self._give_up_at = math.inf
        if self._search:
            self._search.cancel()
            self._search = None

    def expect(self) -> None:
        """A request has been sent."""
        self._check_by(now() + self._patience())

    def probe(self, timeout: float) -> None:
        """Send a ping unless one is under way, and give up if nothing arrives within the timeout."""
        leaves_at = now() + self._watched.backlog()
        if self._give_up_at == math.inf:
            self._search_at = leaves_at + self._patience()
            self._watched.ping()
        self._give_up_at = min(self._give_up_at, leaves_at + timeout)
        self._check_by(min(self._search_at, self._give_up_at))

    def moved(self) -> None:
        self._moves, self._moved_at = self._recent_moves() + 1, now()

    def _recent_moves(self) -> int:
        return self._moves if now() < self._moved_at + _MOVES_FORGOTTEN else 0

    def _patience(self) -> float:
        # It doubles with each move, because a large frame on a slow link looks like silence on every socket.
        factor = 1 << min(self._recent_moves(), 3)
        return min(_MAX_PATIENCE, factor * max(_MIN_PATIENCE, 4 * self._watched.round_trip()))

    def _check_by(self, time: float) -> None:
        if time < self._check_at:
            if self._timer:
                self._timer.cancel()
            self._check_at, self._timer = time, asyncio.get_running_loop().call_later(time - now(), self._check)

    def _check(self) -> None:
        time, was_blocked = now(), now() > self._check_at + 1
        self._check_at = math.inf
        if was_blocked and self._give_up_at < math.inf:  # frames may be waiting to be read
            self.heard()
            self.probe(_PING_TIMEOUT)
        elif time >= self._give_up_at:
            self._watched.give_up()
        elif self._give_up_at < math.inf:
            if time >= self._search_at:
                self._search_at, self._search = math.inf, self._watched.search()
            self._check_by(min(self._search_at, self._give_up_at))
        else:
            late_at = max(self._heard_at, self._watched.due_since()) + self._patience()
            ping_at = min(late_at, self._heard_at + self._ping_interval + 1)
            if time >= ping_at:
                self.probe(_PING_TIMEOUT)
            else:
                self._check_by(ping_at)
