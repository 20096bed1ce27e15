"""Stops the block of a lock that was lost.

One cancellation is not enough, because code can swallow it. But a second one would abort a `finally` that awaits.
So the task is cancelled again only while it is not handling a cancellation.
"""

import asyncio
import gc
from collections.abc import Iterator
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

_INTERVAL = 0.01


class Interrupter:
    """Create it when the task enters the block, and call `finish` when it leaves."""

    def __init__(self) -> None:
        self.task = asyncio.current_task()
        self._cancelling = self.task.cancelling() if self.task else 0  # the cancellations that it already has
        self._cancelled = False
        self._older: list[BaseException] = []  # the block may itself be part of a cleanup
        self._next: asyncio.Handle | None = None

    def start(self) -> None:
        if self.task and not self._next:
            self._next = self.task.get_loop().call_soon(self._cancel)  # then the task is suspended, and not the caller

    def _cancel(self) -> None:
        task = self.task
        if not task or task.done():
            return
        handled = _cancellations(task)
        if not self._cancelled:
            self._older, self._cancelled = handled, task.cancel()
        elif all(error in self._older for error in handled):
            task.uncancel()
            task.cancel()
        self._next = task.get_loop().call_later(_INTERVAL, self._cancel)

    def finish(self, error: BaseException | None) -> bool:
        """Stop cancelling, and report whether the block's exception is only this object's cancellation."""
        task, self.task = self.task, None
        if self._next:
            self._next.cancel()
        ours = self._cancelled
        if ours and task:
            ours = task.uncancel() <= self._cancelling  # otherwise somebody else has cancelled the task, too
        return ours and isinstance(error, asyncio.CancelledError)


def awaited_tasks(future: Any) -> Iterator[asyncio.Task[Any]]:
    """Yield a task, and the tasks that it awaits directly or through `gather`. A cancellation reaches all of them."""
    if hasattr(future, "get_coro"):  # some runners have a class of their own for tasks
        yield future
        yield from awaited_tasks(getattr(future, "_fut_waiter", None))
    for child in getattr(future, "_children", ()):
        yield from awaited_tasks(child)


def _steps(task: asyncio.Task[Any]) -> Iterator[object]:
    """Yield the coroutines in which a task, and the tasks that it awaits, are suspended."""
    for each in awaited_tasks(task):
        step: object = each.get_coro()
        while step is not None:
            yield step
            if isinstance(step, CoroutineType):
                step = step.cr_await
            elif isinstance(step, GeneratorType):
                step = step.gi_yieldfrom
            elif isinstance(step, AsyncGeneratorType):
                step = step.ag_await
            else:  # such as the result of anext
                inner = (r for r in gc.get_referents(step) if isinstance(r, (CoroutineType, AsyncGeneratorType)))
                step = next(inner, None)


def _cancellations(task: asyncio.Task[Any]) -> list[BaseException]:
    """Return the cancellations that a suspended task is handling, in an `except`, a `finally` or an `__aexit__`."""
    # A coroutine refers to the exception that it is handling, but has no attribute for it.
    return [referent for referent in gc.get_referents(*_steps(task)) if isinstance(referent, asyncio.CancelledError)]
