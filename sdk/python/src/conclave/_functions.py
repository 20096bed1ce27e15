"""Recognises functions whose body does not run when they are called."""

from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import Callable
from types import AsyncGeneratorType, CodeType, GeneratorType
from typing import TypeVar

from ._errors import bad_request

T = TypeVar("T")


def innermost(function: Callable[..., object]) -> Callable[..., object]:
    """Return the function behind decorators, `partial` and `__call__`."""
    function = inspect.unwrap(function)
    if isinstance(function, functools.partial):
        return innermost(function.func)
    return function if inspect.isroutine(function) else inspect.unwrap(type(function).__call__)


def _generator_of(result: object) -> object:
    """Return the generator inside a result of `contextmanager`, and any other result as it is."""
    is_manager = issubclass(type(result), contextlib.ContextDecorator | contextlib.AsyncContextDecorator)
    return getattr(result, "gen", None) if is_manager else result


def pending_body(result: object) -> CodeType | None:
    """Return the code of a generator function that has yet to run for this result."""
    result = _generator_of(result)
    if type(result) is AsyncGeneratorType:  # `isinstance` would evaluate Django's lazy objects
        return result.ag_code if result.ag_frame else None
    if type(result) is not GeneratorType or not result.gi_frame:
        return None
    if result.gi_code.co_name == "<genexpr>":
        return pending_body(result.gi_frame.f_locals.get(".0"))  # what the expression iterates over
    return result.gi_code


def hides_generator(function: Callable[..., object], result: object) -> bool:
    """Report whether the function is, or wraps, the generator function whose result it has returned.

    Without `functools.wraps`, a wrapper is known by taking any arguments, and by holding that function.
    """
    inner = innermost(function)
    if inspect.isgeneratorfunction(inner) or inspect.isasyncgenfunction(inner):
        return True
    code, own = pending_body(result), getattr(inner, "__code__", None)
    forwards = own is not None and bool(own.co_flags & (inspect.CO_VARARGS | inspect.CO_VARKEYWORDS))
    return code is not None and forwards and _holds(function, code)


def _holds(wrapper: object, code: CodeType) -> bool:
    """Search a wrapper's closure, defaults and attributes for the function that has this code."""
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


def not_generator(call: str, function: Callable[..., object], argument: object, result: T) -> T:
    """Refuse a generator that has yet to work on the argument: its writes would be lost. Other iterators may pass."""
    body = _generator_of(result)
    frame = body.gi_frame if inspect.isgenerator(body) else body.ag_frame if inspect.isasyncgen(body) else None
    if frame is None:
        return result
    has_argument = pending_body(result) is not None and any(value is argument for value in frame.f_locals.values())
    if has_argument or hides_generator(function, result):
        raise bad_request(f"the function of {call} must not be a generator")
    return result
