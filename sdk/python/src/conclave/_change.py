"""What the function of `change` has asked for."""

from __future__ import annotations

import dis
import enum
import functools
import inspect
import itertools
from collections.abc import Callable
from typing import Any

from ._errors import ConclaveError, bad_request, log
from ._functions import not_generator
from ._json import clone, same


class Action(enum.Enum):
    """What the function of `change` can return in place of a value: `conclave.DELETE` or `conclave.KEEP`."""

    DELETE = "delete the key"
    KEEP = "write nothing"


DELETE, KEEP = Action.DELETE, Action.KEEP

_EDITS = (
    "__setitem__ __delitem__ __ior__ __iadd__ __imul__ "
    "append clear extend insert pop popitem remove reverse setdefault sort update"
)


def changed(key: str, function: Callable[[Any], object], value: object) -> Any:
    """Run the function on a copy of the value, and return the new value or an `Action`."""
    argument = clone(value)
    result = function(argument)
    if result is not None or not isinstance(value, (dict, list)):
        return result
    if not same(argument, clone(value)) or _edits(function, value):
        return argument
    if _is_procedure(function):
        return KEEP
    log.warning("change stores null in %r; to leave a key as it is, return conclave.KEEP or use mutate", key)
    return None


def in_place(key: str, function: Callable[[Any], object]) -> Callable[[Any], None]:
    """Turn the function of `mutate` into one for `change`."""

    def edit(value: object) -> None:
        if not isinstance(value, (dict, list)):
            hint = "; pass a default for an absent key" if value is None else ""
            message = f"mutate needs a list or dict in {key!r}, not {type(value).__name__}{hint}"
            raise ConclaveError("wrong_type", message, details={"key": key})
        result = not_generator("mutate", function, value, function(value))
        if inspect.iscoroutine(result):
            result.close()
            raise bad_request("the function of mutate must not be async")

    return edit


def _is_procedure(function: Callable[..., object]) -> bool:
    """Report whether a function is a `def` whose code has no other result than None."""
    if isinstance(function, functools.partial):
        return _is_procedure(function.func)
    function = function if inspect.isroutine(function) else type(function).__call__
    code = getattr(inspect.unwrap(function), "__code__", None)
    if code is None or code.co_name == "<lambda>":
        return False
    for before, last in itertools.pairwise(dis.get_instructions(code)):
        if last.opname.startswith("RETURN_"):
            source = last if last.opname == "RETURN_CONST" or last.is_jump_target else before
            if "CONST" not in source.opname or source.argrepr != "None":
                return False
    return True


def returned(result: object, old: object) -> Any:
    """Return what `change` returns: the value that the key has after it."""
    return clone(old) if result is KEEP else None if result is DELETE else result


def _edits(function: Callable[[Any], object], value: object) -> bool:
    """Report whether a function edits its argument, even though that has no effect, like setting a field again."""
    edits: list[str] = []

    def recording(base: Any) -> Any:
        def method(name: str) -> Callable[..., Any]:
            def record(*arguments: Any, **keywords: Any) -> Any:
                edits.append(name)
                return getattr(base, name)(*arguments, **keywords)

            return record

        return type(base.__name__, (base,), {name: method(name) for name in _EDITS.split() if hasattr(base, name)})

    recording_dict, recording_list = recording(dict), recording(list)

    def copy(item: object) -> object:
        if isinstance(item, dict):
            return recording_dict({name: copy(field) for name, field in item.items()})
        return recording_list(map(copy, item)) if isinstance(item, list) else item

    function(copy(value))
    return bool(edits)
