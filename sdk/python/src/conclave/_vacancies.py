"""Which rooms a replica may ask for, from a watch of one key. No step takes longer with more rooms."""

import asyncio
import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

from ._room_updates import RoomUpdate

# The pauses before a replica asks for a room again. Each doubles when it is repeated.
_PAUSE_AFTER_REFUSAL = 0.25
_PAUSE_AFTER_PASS = 1
_LONGEST_PAUSE = 30

# How a replica's turn in a room has ended: it has not got the lock, the handler was told to stop or has not started, or
# the handler has returned by itself.
type TurnOutcome = Literal["refused", "stopped", "passed"]


@dataclass(eq=False)
class SharedRoom:
    name: str
    session: str
    is_free: bool = True  # the watch shows no holder
    index: int | None = None  # among the vacant rooms
    stop: asyncio.Event | None = None  # ends this replica's turn, while it has one
    pause: asyncio.TimerHandle | None = None
    refusals: int = 0  # the failed requests since the lock has last changed
    passes: int = 0  # how often the handler has returned by itself

    def set_free(self, is_free: bool) -> None:
        """Record news of the lock, which ends the pause after a refusal."""
        if self.refusals:
            self.end_pause()
        self.is_free, self.refusals = is_free, 0

    def stop_turn(self) -> None:
        if self.stop:
            self.stop.set()

    def end_pause(self) -> None:
        if self.pause:
            self.pause.cancel()
            self.pause = None


class Vacancies:
    def __init__(self, on_pause_end: Callable[[], None]) -> None:
        self._on_pause_end = on_pause_end
        self._sessions: dict[str, SharedRoom] = {}
        self._vacant: list[SharedRoom] = []  # the rooms that are free, and have neither a turn nor a pause

    def __len__(self) -> int:
        return len(self._vacant)

    def note(self, update: RoomUpdate) -> None:
        if not update.session:
            return
        room = self._sessions.setdefault(update.session, SharedRoom(update.room, update.session))
        if update.type == "state":
            room.set_free(not any(update.locks.values()))
        for event in update.events:
            if event.type == "lock" and event.state != "queue":
                room.set_free(event.state != "acquired")
        if update.type == "ended":
            del self._sessions[update.session]
            room.is_free = False
            room.end_pause()
            room.stop_turn()
        self._file(room)

    def take(self, stop: asyncio.Event) -> SharedRoom:
        """Begin a turn in a random vacant room, so that replicas seldom ask for the same one."""
        room = random.choice(self._vacant)
        room.stop = stop
        self._file(room)
        return room

    def give_back(self, room: SharedRoom, outcome: TurnOutcome) -> None:
        """End a turn."""
        room.stop = None
        if outcome == "passed" and room.session in self._sessions:
            self._pause(room, _PAUSE_AFTER_PASS, room.passes)
            room.passes += 1
            room.refusals = 0
        elif outcome == "refused" and room.is_free:  # the watch is behind, or the request has failed
            self._pause(room, _PAUSE_AFTER_REFUSAL, room.refusals)
            room.refusals += 1
        self._file(room)

    def stop_turns(self) -> None:
        for room in self._sessions.values():
            room.stop_turn()

    def end_pauses(self) -> None:
        for room in self._sessions.values():
            room.end_pause()

    def _pause(self, room: SharedRoom, first: float, times: int) -> None:
        def end() -> None:
            room.pause = None
            self._file(room)
            self._on_pause_end()

        room.pause = asyncio.get_running_loop().call_later(min(first * 2 ** min(times, 10), _LONGEST_PAUSE), end)

    def _file(self, room: SharedRoom) -> None:
        """Add a room to the vacant ones, or remove it, according to its state."""
        is_vacant = room.is_free and not room.stop and not room.pause
        if is_vacant and room.index is None:
            room.index = len(self._vacant)
            self._vacant.append(room)
        elif not is_vacant and room.index is not None:
            last = self._vacant.pop()
            if last is not room:
                self._vacant[room.index], last.index = last, room.index
            room.index = None
