"""Async iterators over what happens in a room. A slow or failed consumer affects no other."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Hashable, Iterable
from typing import Any
from weakref import WeakSet

from ._errors import ConclaveError
from ._tasks import Home, Signal

_COMPACT_ABOVE = 1_000
_MAX_BACKLOG = 50_000


class Stream[T](AsyncIterator[T]):
    """An async iterator that collects items from the moment it is created.

    It ends when the room is left, and raises the room's error if the room ends for another reason. It unsubscribes
    when `close` is called or nothing refers to it any more, so `break` is enough to end an `async for`.

    A consumer that is more than 1,000 items behind a stream of state skips to the latest item for each key. Messages
    are never skipped: a backlog of 50,000 ends their stream with `limit_exceeded`.
    """

    def __init__(self, feed: Feed[Any], select: Callable[[Any], Iterable[T]], key: Callable[[T], Hashable] | None):
        self._feed = feed
        self._select = select
        self._key = key
        self._items: deque[T] = deque()
        self._compact_above = _COMPACT_ABOVE
        self._largest = 0  # the items of one event, such as the first state, arrive at once and are no backlog
        self._changed = Signal()
        self._ended = False
        self._error: ConclaveError | None = None

    async def __anext__(self) -> T:
        if not self._items:
            if not self._ended:
                self._feed.home.check("waiting for a stream")
            # The event loop refers to tasks weakly. Without this, it could collect a task that only waits here.
            task = asyncio.current_task()
            self._feed.waiting.add(task)
            try:
                await self._changed.until(lambda: self._items or self._ended)
            finally:
                self._feed.waiting.discard(task)
        if self._items:
            return self._items.popleft()
        raise self._error or StopAsyncIteration

    def close(self) -> None:
        """Unsubscribe, and discard the items that were not consumed."""
        self._items.clear()
        self._end(None)

    def _push(self, event: object) -> None:
        before = len(self._items)
        self._items.extend(self._select(event))
        self._largest = max(self._largest, len(self._items) - before)
        backlog = 0 if self._key else len(self._items)
        if self._key and len(self._items) > self._compact_above:
            latest: dict[Hashable, T] = {}
            for item in reversed(self._items):
                latest.setdefault(self._key(item), item)
            self._items = deque(reversed(latest.values()))
            self._compact_above = 2 * len(latest) + _COMPACT_ABOVE
            backlog = len(latest) - self._largest
        if backlog >= _MAX_BACKLOG:
            self._end(ConclaveError("limit_exceeded", f"the consumer of this stream is {_MAX_BACKLOG} items behind"))
        elif self._items:
            self._changed.notify()

    def _end(self, error: ConclaveError | None) -> None:
        self._ended, self._error = True, error
        self._feed.streams.discard(self)
        self._changed.notify()


class Feed[E]:
    """Passes events to the streams that are still in use."""

    def __init__(self) -> None:
        self.home = Home()
        self.streams: WeakSet[Stream[Any]] = WeakSet()
        self.waiting: set[object] = set()
        self._ended = False
        self._error: ConclaveError | None = None

    def subscribe[T](
        self, select: Callable[[E], Iterable[T]], key: Callable[[T], Hashable] | None, first: Iterable[E] = ()
    ) -> Stream[T]:
        """`select` turns an event into items. A later item supersedes an earlier one that has the same `key`."""
        stream = Stream(self, select, key)
        self.streams.add(stream)
        for event in first:
            stream._push(event)
        if self._ended:
            stream._end(self._error)
        return stream

    def follow[T](self, read: Callable[[], T], same: Callable[[T, T], bool], copy: Callable[[T], T]) -> Stream[T]:
        """Return a stream with the present result of `read`, and with each different one after an event."""
        last = read()

        def select(_: E) -> list[T]:
            nonlocal last
            before, last = last, read()
            return [] if same(before, last) else [copy(last)]

        stream = self.subscribe(select, lambda _: None)
        stream._items.append(copy(last))
        return stream

    def publish(self, event: E) -> None:
        if self.streams:
            for stream in list(self.streams):
                stream._push(event)

    def end(self, error: ConclaveError | None) -> None:
        self._ended, self._error = True, error
        for stream in list(self.streams):
            stream._end(error)
