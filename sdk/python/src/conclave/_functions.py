"""Recognises functions whose body does not run when they are called."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from typing import TypeVar

from ._errors import bad_request

T = TypeVar("T")


def innermost(function: Callable[..., object]) -> Callable[..., object]:
    """Return the function behind decorators, `partial` and `__call__`."""
    function = inspect.unwrap(function)
    if isinstance(function, functools.partial):
        return innermost(function.func)
    return function if inspect.isroutine(function) else inspect.unwrap(type(function).__call__)


def has_yield(function: Callable[..., object]) -> bool:
    function = innermost(function)
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def not_generator(call: str, function: Callable[..., object], result: T) -> T:
    """Refuse the result of a generator function, whose writes would be lost in silence. Other iterators may pass."""
    if (inspect.isgenerator(result) or inspect.isasyncgen(result)) and has_yield(function):
        raise bad_request(f"the function of {call} must not be a generator")
    return result
