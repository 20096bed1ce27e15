"""Recognises functions whose body does not run when they are called."""

from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import Callable
from types import CodeType
from typing import TypeVar

from ._errors import bad_request

T = TypeVar("T")


def innermost(function: Callable[..., object]) -> Callable[..., object]:
    """Return the function behind decorators, `partial` and `__call__`."""
    function = inspect.unwrap(function)
    if isinstance(function, functools.partial):
        return innermost(function.func)
    return function if inspect.isroutine(function) else inspect.unwrap(type(function).__call__)


def pending_body(result: object) -> CodeType | None:
    """Return the code of a generator function that has yet to run for this result. Expressions do not count."""
    if isinstance(result, contextlib.ContextDecorator | contextlib.AsyncContextDecorator):
        result = getattr(result, "gen", None)  # where `contextmanager` keeps its generator
    code = result.gi_code if inspect.isgenerator(result) else result.ag_code if inspect.isasyncgen(result) else None
    return None if code is None or code.co_name == "<genexpr>" else code


def hides_generator(function: Callable[..., object], result: object) -> bool:
    """Report whether the function is, or wraps, the generator function whose result it has returned."""
    inner = innermost(function)
    if inspect.isgeneratorfunction(inner) or inspect.isasyncgenfunction(inner):
        return True
    code = pending_body(result)
    return code is not None and _holds(function, code)


def _holds(wrapper: object, code: CodeType) -> bool:
    """Without `functools.wraps`, only its closure, defaults or attributes show which function a wrapper hides."""
    left, seen = [wrapper], {id(wrapper): wrapper}
    while left:
        holder = left.pop()
        if inspect.isfunction(holder) and holder.__code__ is code:
            return True
        for part in _parts(holder):
            if callable(part) and not inspect.isclass(part) and id(part) not in seen:
                seen[id(part)] = part
                left.append(part)
    return False


def _parts(holder: object) -> list[object]:
    if isinstance(holder, functools.partial):
        return [holder.func, *holder.args, *holder.keywords.values()]
    if inspect.ismethod(holder):
        return [holder.__func__, holder.__self__]
    parts = list(getattr(holder, "__dict__", {}).values())
    if inspect.isfunction(holder):
        parts += [*(holder.__defaults__ or ()), *(holder.__kwdefaults__ or {}).values()]
        for cell in holder.__closure__ or ():
            with contextlib.suppress(ValueError):  # the variable has no value yet
                parts.append(cell.cell_contents)
    return parts


def not_generator(call: str, function: Callable[..., object], result: T) -> T:
    """Refuse the result of a generator function, whose writes would be lost in silence. Other iterators may pass."""
    if (inspect.isgenerator(result) or inspect.isasyncgen(result)) and hides_generator(function, result):
        raise bad_request(f"the function of {call} must not be a generator")
    return result
