"""Which rooms a replica may ask for, from a watch of the lock and the condition. No step slows with more rooms."""

import asyncio
import math
import random
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal

from ._room_condition import RoomCondition
from ._room_updates import RoomEvent, RoomUpdate
from ._tenure import OVERDUE_AFTER, Tenure

# The pauses before a replica asks for a room again. Each doubles when it is repeated.
_PAUSE_AFTER_REFUSAL = 0.25
_PAUSE_AFTER_PASS = 1
_LONGEST_PAUSE = 30
_HEALTHY_RUN = 60  # how long a handler must run to reset the pause after a pass

# A replica waits before it asks. The random part lets most replicas see the winner's grant instead of asking too, and
# the part that grows with the load outweighs a shorter distance to the cluster.
_LONGEST_JITTER = 0.25
_WAIT_WHEN_FULL = 0.2
_FEW_VACANCIES = 16  # with more vacant rooms, replicas seldom choose the same one, so they do not wait

_random = random.SystemRandom()  # replicas that seed the module's generator alike would all ask at once

# How a replica's turn in a room has ended: it has not got the lock or the condition no longer holds; the handler was
# told to stop or has not started; the handler has returned by itself; or the room has ended.
type TurnOutcome = Literal["refused", "stopped", "passed", "ended"]


@dataclass(eq=False)
class SharedRoom:
    name: str
    session: str
    unmet: set[str]  # the keys of the condition that have another value
    is_free: bool = True  # the watch shows no holder
    has_ended: bool = False
    turn: Tenure | None = None
    started_at: float | None = None  # of the turn's handler

    pool: list[SharedRoom] | None = None  # None if the replica may not ask for it
    index: int = 0  # in `pool`
    ask_at: float = 0  # when a replica without load asks for it
    deadline: asyncio.TimerHandle | None = None  # set while it needs a handler and has none; makes it overdue
    is_overdue: bool = False
    pause: asyncio.TimerHandle | None = None

    refusals: int = 0  # the failed requests since the lock has last changed
    refusal: Exception | None = None  # why the last turn had no handler
    passes: int = 0  # how often the handler has returned by itself
    logged: set[str] = field(default_factory=set)  # the obstacles that were logged since the last healthy run

    def set_free(self, is_free: bool) -> None:
        """Record news of the lock, which ends the pause after a refusal."""
        if self.refusals:
            self.end_pause()
            self.refusal = None
        self.is_free, self.refusals = is_free, 0

    def end_pause(self) -> None:
        if self.pause:
            self.pause.cancel()
            self.pause = None


class Vacancies:
    def __init__(
        self, key: str, when: RoomCondition, on_pause_end: Callable[[], None], on_overdue: Callable[[SharedRoom], None]
    ) -> None:
        self.waiting = self.waiting_long = 0  # how many rooms wait for a handler, and how many of those are overdue
        self._key, self._when, self._on_pause_end, self._on_overdue = key, when, on_pause_end, on_overdue
        self._sessions: dict[str, SharedRoom] = {}
        # The rooms that wait, and have neither a turn nor a pause.
        self._recent: list[SharedRoom] = []
        self._overdue: list[SharedRoom] = []

    def note(self, update: RoomUpdate) -> None:
        if not update.session:
            return
        if update.session not in self._sessions:
            self._sessions[update.session] = SharedRoom(update.room, update.session, self._when.unmet_in({}))
        room = self._sessions[update.session]
        if update.type == "state":
            room.set_free(not update.locks.get(("default", self._key)))
            room.unmet = self._when.unmet_in({key: e.value for key, e in update.stores.get("default", {}).items()})
        for event in update.events:
            self._apply(room, event)
        if update.type == "ended":
            del self._sessions[update.session]
            room.has_ended = True
            room.end_pause()
            if room.turn:
                room.turn.room_ended()
        self._file(room)

    def _apply(self, room: SharedRoom, event: RoomEvent) -> None:
        if event.type == "lock" and event.key == self._key and event.state != "queue":
            room.set_free(event.state != "acquired")
        elif event.type in ("put", "delete") and event.key:
            room.unmet.discard(event.key)
            if not self._when.allows(event.key, event.value):
                room.unmet.add(event.key)

    def choose(self, share: float) -> SharedRoom | float:
        """Return a random room among those whose wait is over, for a replica that uses this share of its capacity.

        Without one, return how long the shortest wait lasts, which is infinite if no room is vacant.
        """
        if self._overdue or len(self._recent) > _FEW_VACANCIES:
            return _random.choice(self._overdue or self._recent)
        now = time.monotonic() - share * _WAIT_WHEN_FULL
        if due := [room for room in self._recent if room.ask_at <= now]:
            return _random.choice(due)
        return min((room.ask_at - now for room in self._recent), default=math.inf)

    def take(self, room: SharedRoom, turn: Tenure) -> None:
        """Begin a turn."""
        room.turn = turn
        self._file(room)

    def start(self, room: SharedRoom) -> None:
        """Note that the handler of a turn runs."""
        room.started_at = time.monotonic()
        self._file(room)

    def give_back(self, room: SharedRoom, outcome: TurnOutcome, refusal: Exception | None) -> None:
        """End a turn."""
        if room.started_at is not None and time.monotonic() - room.started_at >= _HEALTHY_RUN:
            room.passes, room.logged = 0, set()
        room.turn, room.started_at, room.refusal = None, None, refusal
        room.has_ended |= outcome == "ended"
        if outcome == "passed" and not room.has_ended:
            self._pause(room, _PAUSE_AFTER_PASS, room.passes)
            room.passes += 1
            room.refusals = 0
        elif outcome == "refused" and room.is_free and not room.has_ended:  # the watch is behind, or it has failed
            self._pause(room, _PAUSE_AFTER_REFUSAL, room.refusals)
            room.refusals += 1
        self._file(room)

    def stop_timers(self) -> None:
        for room in self._sessions.values():
            room.end_pause()
            self._set_waiting(room, False)

    def _pause(self, room: SharedRoom, first: float, times: int) -> None:
        def end() -> None:
            room.pause = None
            self._file(room)
            self._on_pause_end()

        room.pause = asyncio.get_running_loop().call_later(min(first * 2 ** min(times, 10), _LONGEST_PAUSE), end)

    def _file(self, room: SharedRoom) -> None:
        """Put a room into the pool that its state calls for."""
        is_wanted = not (room.has_ended or room.unmet)
        waits = is_wanted and room.started_at is None and (room.is_free or room.turn is not None)
        self._set_waiting(room, waits)
        pool = None
        if waits and not (room.turn or room.pause):
            pool = self._overdue if room.is_overdue else self._recent
        if pool is room.pool:
            return
        if room.pool is not None:
            last = room.pool.pop()
            if last is not room:
                room.pool[room.index], last.index = last, room.index
        room.pool = pool
        if pool is not None:
            room.index, room.ask_at = len(pool), time.monotonic() + _random.uniform(0, _LONGEST_JITTER)
            pool.append(room)

    def _set_waiting(self, room: SharedRoom, waits: bool) -> None:
        def become_overdue() -> None:
            room.is_overdue = True
            self.waiting_long += 1
            self._file(room)
            self._on_overdue(room)

        if waits and not room.deadline:
            self.waiting += 1
            room.deadline = asyncio.get_running_loop().call_later(OVERDUE_AFTER, become_overdue)
        elif room.deadline and not waits:
            self.waiting -= 1
            self.waiting_long -= room.is_overdue
            room.deadline.cancel()
            room.deadline, room.is_overdue = None, False
