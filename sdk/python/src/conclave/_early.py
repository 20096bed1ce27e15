"""The messages that arrive before the application can listen."""

import asyncio
from collections import deque
from typing import Any
from weakref import ref

from ._json import Object
from ._streams import Stream
from ._time import now

_MAX_HELD = 1_000
_HELD_FOR = 1  # after the join
_SHARED_FOR = 0.1  # after the first listener of a topic


class EarlyMessages:
    """Holds messages for the first listener of each topic, and for those that start beside it."""

    def __init__(self) -> None:
        self._held: deque[Object] | None = deque(maxlen=_MAX_HELD)
        self._first: dict[str, tuple[ref[Stream[Any]], float]] = {}
        self._starting: dict[str, set[object]] = {}  # the tasks that listen in the same loop iteration as the first
        self._timer: asyncio.TimerHandle | None = None

    def hold(self, message: Object) -> None:
        if self._held is not None and "id" not in message:  # a kept message is in its topic's list
            self._held.append(message)

    def joined(self) -> None:
        self._timer = self._timer or asyncio.get_running_loop().call_later(_HELD_FOR, self.end)

    def end(self) -> None:
        self._held = None
        if self._timer:
            self._timer.cancel()

    def replay(self, topic: str, stream: Stream[Any]) -> None:
        if self._held is None:
            return
        reference, began = self._first.setdefault(topic, (ref(stream), now()))
        first = reference()
        if first is stream:
            self._starting[topic] = set()
            asyncio.get_running_loop().call_soon(self._starting.pop, topic)
        # The first listener may have read a held message and finished before the task beside it has had its turn.
        tasks, task = self._starting.get(topic), asyncio.current_task()
        together = tasks is not None and task not in tasks
        if tasks is not None:
            tasks.add(task)
        if together or (first and not first._ended and now() < began + _SHARED_FOR):
            for message in list(self._held):
                stream._push(message)
