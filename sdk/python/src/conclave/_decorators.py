"""`fenced` as a decorator. The body of a generator or an async function runs only after its call has returned."""

from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import AsyncGenerator, Callable, Generator, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import Any

from ._errors import bad_request
from ._functions import has_yield

Function = Callable[..., Any]

_NEEDS_ASYNC_CLIENT = "the fenced of Client cannot hold a lock for an async function; use AsyncClient"


def locked(block: Callable[[], AbstractContextManager[object]], function: Function) -> Function:
    """Return a function whose body runs in a new block each time."""
    if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
        raise bad_request(_NEEDS_ASYNC_CLIENT)

    def generate(function: Function, /, *args: object, **options: object) -> Generator[object, object, object]:
        with block():
            return (yield from function(*args, **options))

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
        if not has_yield(function):
            return result
        if inspect.isgenerator(result):
            return generate(lambda: result)
        if isinstance(result, contextlib.ContextDecorator) and isinstance(result, AbstractContextManager):
            return manage(result)
        if inspect.isasyncgen(result) or isinstance(result, contextlib.AsyncContextDecorator):
            raise bad_request(_NEEDS_ASYNC_CLIENT)
        return result

    return functools.wraps(function)(generator if inspect.isgeneratorfunction(function) else call)


def async_locked(block: Callable[[], AbstractAsyncContextManager[object]], function: Function) -> Function:
    """Like `locked`, for a function that returns an awaitable, or an async generator."""
    if inspect.isgeneratorfunction(function):
        raise bad_request("the fenced of AsyncClient cannot hold a lock for a plain generator; use Client")

    async def generator(*args: object, **options: object) -> AsyncGenerator[object, object]:
        async with block(), contextlib.aclosing(function(*args, **options)) as inner:
            step = inner.asend(None)
            while True:  # async generators have no `yield from`
                try:
                    item = await step
                except StopAsyncIteration:
                    return
                try:
                    step = inner.asend((yield item))
                except GeneratorExit:
                    raise
                except BaseException as error:
                    step = inner.athrow(error)

    async def call(*args: object, **options: object) -> object:
        async with block():
            return await function(*args, **options)

    return functools.wraps(function)(generator if inspect.isasyncgenfunction(function) else call)
