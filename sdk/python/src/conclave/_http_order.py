"""Keeps the writes of each key in the order of their calls, by the rule H13 of writing-a-client.md.

Every write runs its own retries, and asks for its turn before each attempt. A key has one request in flight, which may
be a batch. A topic counts as a key. All of this belongs to one event loop.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from ._http_batch import MAX_ORDERED_PARTS
from ._http_queue import Ticket, patience_for
from ._http_request import OrderedBatch

# So many writes of a key get their tokens early: the batch in flight, and the next one.
_MAX_ACTIVE = 2 * MAX_ORDERED_PARTS

# How a wait ends. "first": the write takes a slot, and then calls `lead`. A batch: it has a slot, and follows the
# first. "again": it needs a token. "late": its time is up. "overtaken": a later write of the key has succeeded, so this
# one must not be sent again.
type Turn = Literal["first", "again", "late", "overtaken"] | OrderedBatch
type Key = tuple[str, ...]  # the room's path, and the names of a key or a topic


class Candidate(NamedTuple):
    """What decides whether the next attempt of a write can share a batch."""

    token: str | None
    is_small: bool


@dataclass(slots=True)
class KeyQueue:
    """The unfinished writes of one key."""

    active: list[QueuedWrite] = field(default_factory=list)  # the oldest, in order
    backlog: deque[QueuedWrite] | None = None  # those behind them, including some that have given up
    in_flight: int = 0  # the writes whose attempts have no outcome yet
    goes_alone: bool = False  # the last batch has handed writes back, so the first of them goes alone


class QueuedWrite:
    """One write's position among those of its key. The caller must `end` it."""

    _state: Literal["backlog", "active", "ended"] = "active"
    _is_in_flight = False
    _is_overtaken = False
    _batch: OrderedBatch | None = None
    _turn: asyncio.Future[Turn] | None = None  # of its latest wait
    _candidate: Candidate | None = None
    _until = 0.0  # the end of that wait, on the loop's clock

    def __init__(self, queues: dict[Key, KeyQueue], key: Key, ticket: Ticket) -> None:
        self._queues, self._key, self._ticket = queues, key, ticket
        self._queue = queue = queues.get(key) or queues.setdefault(key, KeyQueue())
        if len(queue.active) < _MAX_ACTIVE:
            queue.active.append(self)
        else:
            self._state = "backlog"
            queue.backlog = queue.backlog or deque()
            queue.backlog.append(self)

    @property
    def is_in_backlog(self) -> bool:
        return self._state == "backlog"

    @property
    def follows(self) -> bool:
        return self._state == "active" and self._queue.active[0] is not self

    @property
    def must_wait(self) -> bool:
        """Whether other writes of the key come first. Such a write must hold no slot, which they may need."""
        return self._state != "active" or self._queue.active[0] is not self or self._queue.in_flight > 0

    def go_at_once(self) -> bool:
        """Start an attempt that needs no turn, because its key has no other write to keep an order with."""
        if self._is_overtaken or not self._ticket.has_slot or len(self._queue.active) != 1 or self.must_wait:
            return False
        self._take_off(None)
        return True

    async def wait(self, left: float, candidate: Candidate | None = None) -> Turn:
        """Wait for the turn of an attempt, or without a candidate until the write has left the backlog."""
        if self._state == "ended":
            return "late"
        if not self.must_wait:
            return self._own_turn()
        self._ticket.free_slot()
        loop = asyncio.get_running_loop()
        self._turn, self._candidate, self._until = loop.create_future(), candidate, loop.time() + patience_for(left)
        timer = loop.call_at(self._until, self._wake, "late")
        try:
            return await self._turn
        finally:
            timer.cancel()

    def lead(self, first: Candidate, open_batch: Callable[[QueuedWrite], OrderedBatch | None]) -> OrderedBatch | None:
        """Start the attempt of the first write. Return a batch if others follow it."""
        queue, batch = self._queue, None
        for write in queue.active[1:MAX_ORDERED_PARTS] if first.is_small and not queue.goes_alone else ():
            other = None if write._is_overtaken else write._ready_candidate()
            # A part can have its own token, but it cannot do without that of its batch.
            if not (other and other.is_small and bool(other.token) == bool(first.token)):
                break
            batch = batch or open_batch(self)
            if not (batch and write._ticket.take_spare_slot()):
                break
            batch.expect(write)
            write._take_off(batch)
            write._wake(batch)
        queue.goes_alone = False
        self._take_off(batch)
        return batch

    def landed(self, outcome: Literal["applied", "failed", "returned"]) -> None:
        """Follows each attempt. "returned" means that its batch has handed it back unsent."""
        if not self._is_in_flight:
            return
        queue = self._queue
        if self._batch:
            self._batch.leave(self)
        self._is_in_flight, self._batch = False, None
        queue.in_flight -= 1
        queue.goes_alone |= outcome == "returned"
        if queue.active == [self]:
            return
        if outcome == "applied" and self.follows:
            for earlier in queue.active[: queue.active.index(self)]:
                earlier._is_overtaken = True
        self._advance()

    def refresh_tokens(self) -> None:
        """Make the waiting writes of the key ask for their tokens again, because the servers have refused one."""
        for write in self._queue.active:
            write._wake("again")

    def end(self) -> None:
        """Let the later writes go on. This one gets no further turn."""
        queue, state = self._queue, self._state
        if state == "ended":
            return
        self._state = "ended"
        if state == "active":
            queue.active.remove(self)
        if self._is_in_flight:
            self.landed("failed")
        if queue.backlog or queue.active:
            self._refill()
            self._advance()
        if not queue.active:
            del self._queues[self._key]

    def _take_off(self, batch: OrderedBatch | None) -> None:
        self._is_in_flight, self._batch = True, batch
        self._queue.in_flight += 1

    def _own_turn(self) -> Turn:
        return "overtaken" if self._is_overtaken else "first"

    def _wake(self, turn: Turn) -> None:
        if self._turn and not self._turn.done() and not self._turn.get_loop().is_closed():
            self._turn.set_result(turn)

    def _ready_candidate(self) -> Candidate | None:
        """Return the attempt with which the write waits, if it still does. A busy loop runs timers late."""
        if not self._turn or self._turn.done() or self._turn.get_loop().time() >= self._until:
            return None
        return self._candidate

    def _refill(self) -> None:
        """Move writes up from the backlog."""
        queue = self._queue
        while queue.backlog and len(queue.active) < _MAX_ACTIVE:
            write = queue.backlog.popleft()
            if write._state != "ended":
                write._state = "active"
                queue.active.append(write)
                write._wake("again")

    def _advance(self) -> None:
        """Wake the first write if its turn has come."""
        active = self._queue.active
        if active and not active[0].must_wait and active[0]._ready_candidate():
            active[0]._wake(active[0]._own_turn())
