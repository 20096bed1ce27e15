"""`fenced` as a decorator. The body of a generator or an async function runs only after its call has returned."""

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import sys
from collections.abc import AsyncGenerator, Callable, Generator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from types import FrameType
from typing import Any

from ._errors import bad_request
from ._functions import innermost, pending_body, wraps_generator
from ._paused import paused
lazy from ._async_client import AsyncFenced
lazy from ._blocking import BlockingFenced

Function = Callable[..., Any]

_NEEDS_ASYNC_CLIENT = "the fenced of Client cannot hold a lock for an async function; use AsyncClient"
_RUNS_LATER = (
    "{!r} would run without the lock, because the function under fenced has returned first; "
    "put fenced directly on it, below other decorators, or finish its work before you return"
)

# All functions that `contextmanager` returns share their code, and so do those of `asynccontextmanager`.
_MANAGER = contextlib.contextmanager(iter).__code__
_ASYNC_MANAGER = contextlib.asynccontextmanager(aiter).__code__


def locked(block: Callable[[], AbstractContextManager[BlockingFenced]], function: Function) -> Function:
    """Return a function whose body runs in a new block each time."""
    if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
        raise bad_request(_NEEDS_ASYNC_CLIENT)
    _refuse_task(function)
    if inspect.isfunction(function) and function.__code__ is _MANAGER:
        return contextlib.contextmanager(locked(block, vars(function)["__wrapped__"]))

    def generator(*args: object, **options: object) -> Generator[object, object, object]:
        with block() as held, contextlib.closing(function(*args, **options)) as inner:
            step, given = inner.send, None
            while True:  # `yield from` could not check the lock, and the generator has no handle to do so itself
                try:
                    item = step(given)
                except StopIteration as end:
                    return end.value
                held.check()
                try:
                    with paused(held._lock):
                        step, given = inner.send, (yield item)
                except GeneratorExit:
                    raise
                except BaseException as error:
                    step, given = inner.throw, error
                else:
                    held.check()

    def call(*args: object, **options: object) -> object:
        with block():
            result = function(*args, **options)
        # Only its result shows whether a wrapper has run the function that it hides, as `async_to_sync` does.
        if inspect.iscoroutine(result):
            result.close()
            raise bad_request(_NEEDS_ASYNC_CLIENT)
        if inspect.isasyncgen(result) or isinstance(result, contextlib.AsyncContextDecorator):
            raise bad_request(_NEEDS_ASYNC_CLIENT)
        return _finished(function, result)

    return functools.wraps(function)(generator if inspect.isgeneratorfunction(function) else call)


def async_locked(block: Callable[[], AbstractAsyncContextManager[AsyncFenced]], function: Function) -> Function:
    """Like `locked`, for a function that returns an awaitable, or an async generator."""
    if inspect.isgeneratorfunction(function):
        raise bad_request("the fenced of AsyncClient cannot hold a lock for a plain generator; use Client")
    if inspect.isfunction(function) and function.__code__ is _ASYNC_MANAGER:
        return contextlib.asynccontextmanager(async_locked(block, vars(function)["__wrapped__"]))
    _refuse_task(function)

    async def generator(*args: object, **options: object) -> AsyncGenerator[object, object]:
        # For a context manager, as from `asynccontextmanager`, a loss must also stop the code between the two steps.
        manages = _is_entering(sys._getframe())
        async with block() as held, contextlib.aclosing(function(*args, **options)) as inner:
            step, given = inner.asend, None
            while True:  # async generators have no `yield from`
                try:
                    item = await step(given)
                except StopAsyncIteration:
                    return
                if not manages:
                    held._lock.suspend()
                try:
                    step, given = inner.asend, (yield item)
                except GeneratorExit:
                    raise
                except BaseException as error:
                    step, given = inner.athrow, error
                if not manages:
                    held._lock.resume()

    async def call(*args: object, **options: object) -> object:
        async with block():
            return _finished(function, await function(*args, **options))

    return functools.wraps(function)(generator if inspect.isasyncgenfunction(function) else call)


def _refuse_task(function: Function) -> None:
    """Refuse a Celery task, whose workers call the function that it has registered."""
    if hasattr(function, "apply_async"):
        raise bad_request("fenced is above the decorator of a task, whose workers would not lock; put fenced below it")


def _finished(function: Function, result: object) -> object:
    """Return the result of a function whose lock has ended, unless it shows that some of its code has yet to run."""
    if name := _later_code(function, result):
        if inspect.iscoroutine(result):
            result.close()
        raise bad_request(_RUNS_LATER.format(name))
    return result


def _later_code(function: Function, result: object) -> str | None:
    """Name the generator or async function that a result has yet to run."""
    if inspect.iscoroutine(result):
        return result.__name__
    inner = innermost(function)
    is_future = isinstance(result, asyncio.Future | concurrent.futures.Future)
    if is_future and inspect.iscoroutinefunction(inner) and not inspect.iscoroutinefunction(function):
        return inner.__name__
    is_lazy = type(result) in (map, filter, zip, enumerate) or type(result).__module__ == "itertools"
    if is_lazy and wraps_generator(function):
        return inner.__name__
    parts = [result]
    with contextlib.suppress(AttributeError):  # a streaming response has its generator in an attribute
        parts += object.__getattribute__(result, "__dict__").values()  # without running a proxy's `__getattr__`
    return next((code.co_name for code in map(pending_body, parts) if code), None)


def _is_entering(frame: FrameType) -> bool:
    """Report whether `asynccontextmanager` takes this frame's first step, perhaps through the frames of other locks."""
    caller = frame.f_back
    while caller is not None and caller.f_code is frame.f_code:
        caller = caller.f_back
    return caller is not None and caller.f_code.co_name == "__aenter__" and caller.f_globals is vars(contextlib)
