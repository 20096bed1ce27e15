"""What the function of `change` has asked for."""

from __future__ import annotations

import enum
from collections.abc import Callable
from typing import Any

from ._errors import log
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
    log.warning("change stores null in %r; to leave a key as it is, return conclave.KEEP", key)
    return None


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
