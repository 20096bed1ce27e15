"""`fenced` as a decorator. The body of a generator or an async function runs only after its call has returned."""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
from collections.abc import AsyncGenerator, Callable, Generator, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from types import FrameType
from typing import TYPE_CHECKING, Any

from ._errors import bad_request, log
from ._functions import hides_generator, pending_body

if TYPE_CHECKING:
    from ._async_client import AsyncFenced
    from ._blocking import BlockingFenced

Function = Callable[..., Any]

_NEEDS_ASYNC_CLIENT = "the fenced of Client cannot hold a lock for an async function; use AsyncClient"

# All functions that `asynccontextmanager` returns share this code.
_ASYNC_MANAGER = contextlib.asynccontextmanager(aiter).__code__


def locked(block: Callable[[], AbstractContextManager[BlockingFenced]], function: Function) -> Function:
    """Return a function whose body runs in a new block each time."""
    if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
        raise bad_request(_NEEDS_ASYNC_CLIENT)
    unlocked = _warn_once_of_generators()

    def generate(function: Function, /, *args: object, **options: object) -> Generator[object, object, object]:
        with block() as held, contextlib.closing(function(*args, **options)) as inner:
            step, given = inner.send, None
            while True:  # `yield from` could not check the lock, and the generator has no handle to do so itself
                try:
                    item = step(given)
                except StopIteration as end:
                    return end.value
                held.check()
                try:
                    step, given = inner.send, (yield item)
                except GeneratorExit:
                    raise
                except BaseException as error:
                    step, given = inner.throw, error
                else:
                    held.check()

    @contextlib.contextmanager
    def manage(manager: AbstractContextManager[object]) -> Iterator[object]:
        with block(), manager as value:
            yield value

    def generator(*args: object, **options: object) -> Generator[object, object, object]:
        return (yield from generate(function, *args, **options))

    def call(*args: object, **options: object) -> object:
        with block():
            result = function(*args, **options)
        # Only its result shows whether a wrapper has run the function that it hides, as `async_to_sync` does.
        if inspect.iscoroutine(result):
            result.close()
            raise bad_request(_NEEDS_ASYNC_CLIENT)
        if not hides_generator(function, result):
            return unlocked(result)
        if inspect.isgenerator(result):
            return generate(lambda: result)
        if isinstance(result, contextlib.ContextDecorator) and isinstance(result, AbstractContextManager):
            return manage(result)
        if inspect.isasyncgen(result) or isinstance(result, contextlib.AsyncContextDecorator):
            raise bad_request(_NEEDS_ASYNC_CLIENT)
        return result

    return functools.wraps(function)(generator if inspect.isgeneratorfunction(function) else call)


def async_locked(block: Callable[[], AbstractAsyncContextManager[AsyncFenced]], function: Function) -> Function:
    """Like `locked`, for a function that returns an awaitable, or an async generator."""
    if inspect.isgeneratorfunction(function):
        raise bad_request("the fenced of AsyncClient cannot hold a lock for a plain generator; use Client")
    if inspect.isfunction(function) and function.__code__ is _ASYNC_MANAGER:
        return contextlib.asynccontextmanager(async_locked(block, vars(function)["__wrapped__"]))
    unlocked = _warn_once_of_generators()

    async def generator(*args: object, **options: object) -> AsyncGenerator[object, object]:
        # For a context manager, as from `asynccontextmanager`, a loss must also stop the code between the two steps.
        manages = _is_entering(sys._getframe().f_back)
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
            return unlocked(await function(*args, **options))

    return functools.wraps(function)(generator if inspect.isasyncgenfunction(function) else call)


def _warn_once_of_generators() -> Callable[[object], object]:
    """A function may return another function's generator, like any iterator. Its author should know when that runs."""
    warned = False

    def unlocked(result: object) -> object:
        nonlocal warned
        if not warned and (code := pending_body(result)):
            warned = True
            log.warning(
                "a function under fenced has returned the generator %r, which runs without the lock; "
                "to hold the lock, yield its items instead",
                code.co_name,
            )
        return result

    return unlocked


def _is_entering(caller: FrameType | None) -> bool:
    return caller is not None and caller.f_code.co_name == "__aenter__"
