"""Bounds the calls that one event loop has in flight, and so their connections. Waits for locks do not queue."""

import asyncio
from collections import deque
from dataclasses import dataclass, field

from ._errors import ConclaveError
from ._http_batch import MAX_ORDERED_PARTS
from ._http_kinds import Kind, room_of

# The largest backlog that a node never takes for an overload. A lower bound would limit the rate of a distant client.
MAX_IN_FLIGHT = 256
# Bounds the calls of one `_Room` that are in flight or between two attempts. Without it, an outage would let all queued
# writes start, and the cluster would have to keep a record for each.
MAX_STARTED = 2 * MAX_IN_FLIGHT
# A call leaves the queue this long before its timeout. If it were sent later, its outcome would probably be unknown.
_TIME_TO_RESPOND = 2


def patience_for(left: float) -> float:
    """Return how many of its `left` seconds a call may spend in a queue."""
    return left - min(_TIME_TO_RESPOND, left / 2)


def too_many_calls() -> ConclaveError:
    message = "too many calls were started at once, and this one timed out in the client's queue"
    return ConclaveError("unavailable", f"{message}; the nodes may be slow or down", "safe")


@dataclass
class _Room:
    """One kind of calls to one room."""

    is_urgent: bool
    waiting: deque[Ticket] = field(default_factory=deque)  # they have not had a slot yet
    calls: int = 0  # that have not ended
    started: int = 0  # how many of those have had a slot
    in_turns: bool = False


class CallQueue:
    """Hands out the slots: to releases, to retries, and then to the oldest call of each `_Room` in turn."""

    def __init__(self) -> None:
        self.in_flight = 0
        self.retries: deque[Ticket] = deque()
        self.rooms: dict[str, _Room] = {}  # only those with calls
        self._turns: deque[_Room] = deque()
        self._urgent_turns: deque[_Room] = deque()

    def grant(self, changed: _Room) -> None:
        """Hand out the free slots, after a change to this room's calls."""
        self._offer_turn(changed)
        while self.in_flight < MAX_IN_FLIGHT and (self._urgent_turns or self.retries or self._turns):
            turns = self._urgent_turns or (None if self.retries else self._turns)
            room = turns.popleft() if turns else None
            line = room.waiting if room else self.retries
            while line and not line.popleft().accept():
                pass
            if room:
                room.in_turns = False
                self._offer_turn(room)

    def _offer_turn(self, room: _Room) -> None:
        if not room.in_turns and room.waiting and room.started < MAX_STARTED:
            room.in_turns = True
            (self._urgent_turns if room.is_urgent else self._turns).append(room)


class Ticket:
    """One call's claim to slots."""

    def __init__(self, queue: CallQueue, path: str, kind: Kind) -> None:
        name = f"{room_of(path)}/{kind}"
        self._queue, self._name = queue, name
        self._room = queue.rooms.get(name) or queue.rooms.setdefault(name, _Room(kind == "releases"))
        self._room.calls += 1
        self.has_slot = self._has_started = self._has_ended = False
        self._loop = asyncio.get_running_loop()
        self._wait: asyncio.Future[None] | None = None  # None until the call has to wait
        self._until = 0.0  # the end of that wait, on the loop's clock

    def take_free_slot(self) -> bool:
        """Take the call's first slot if it need not queue. While a slot is free, only calls of a full room wait."""
        if self._queue.in_flight >= MAX_IN_FLIGHT or self._room.started >= MAX_STARTED:
            return False
        self._occupy()
        return True

    async def take_slot(self, left: float) -> bool:
        """Wait for a slot, unless the call has one. Return False once too few of its `left` seconds remain."""
        if not self.has_slot:
            self._wait = None
            (self._queue.retries if self._has_started else self._room.waiting).append(self)
            self._queue.grant(self._room)
        if not self.has_slot:
            self._wait = self._loop.create_future()
            self._until = self._loop.time() + patience_for(left)
            timer = self._loop.call_at(self._until, self._wake)
            try:
                await self._wait
            finally:
                timer.cancel()
        return self.has_slot

    def accept(self) -> bool:
        """Take the slot that the queue offers, unless the call no longer wants one. A busy loop runs timers late."""
        if self._wait and (self._wait.done() or self._loop.time() >= self._until or self._loop.is_closed()):
            return False
        self._occupy()
        self._wake()
        return True

    def take_spare_slot(self) -> bool:
        """Take a slot without waiting, to fill a batch whose first call has one.

        The bounds allow one batch more for this, or a full queue would make the writes of a key go one by one.
        """
        is_room_full = not self._has_started and self._room.started >= MAX_STARTED + MAX_ORDERED_PARTS
        if is_room_full or self._queue.in_flight >= MAX_IN_FLIGHT + MAX_ORDERED_PARTS:
            return False
        self._occupy()
        return True

    def _occupy(self) -> None:
        self._queue.in_flight += 1
        if not self._has_started:
            self._room.started += 1
        self.has_slot = self._has_started = True

    def _wake(self) -> None:
        if self._wait and not self._wait.done():
            self._wait.set_result(None)

    def free_slot(self) -> None:
        if self.has_slot:
            self.has_slot = False
            self._queue.in_flight -= 1
            self._queue.grant(self._room)

    def end(self) -> None:
        """Let the other calls go on as if this one had ended. If it asks for a slot again, it counts as a retry."""
        if not self._has_ended:
            self._has_ended = True
            self._room.calls -= 1
            if self._has_started:
                self._room.started -= 1
            if not self._room.calls:
                del self._queue.rooms[self._name]
        if self.has_slot:
            self.free_slot()
        else:
            self._queue.grant(self._room)
