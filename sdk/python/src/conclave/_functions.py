"""Recognises functions whose body does not run when they are called."""

import contextlib
import functools
import inspect
from collections.abc import Callable
from types import AsyncGeneratorType, CodeType, GeneratorType

from ._errors import bad_request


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


def wraps_generator(function: Callable[..., object]) -> bool:
    """Report whether the function is a generator function, or says with `functools.wraps` that it wraps one."""
    inner = innermost(function)
    return inspect.isgeneratorfunction(inner) or inspect.isasyncgenfunction(inner)


def not_generator[T](call: str, function: Callable[..., object], argument: object, result: T) -> T:
    """Refuse a generator that has yet to work on the argument: its writes would be lost. Other iterators may pass."""
    body = _generator_of(result)
    frame = body.gi_frame if inspect.isgenerator(body) else body.ag_frame if inspect.isasyncgen(body) else None
    if frame is None:
        return result
    has_argument = pending_body(result) is not None and any(value is argument for value in frame.f_locals.values())
    if has_argument or wraps_generator(function):
        raise bad_request(f"the function of {call} must not be a generator")
    return result
