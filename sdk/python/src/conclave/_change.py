"""What the function of `change` has asked for."""

import enum
import inspect
from collections.abc import Callable
from typing import Any

from ._errors import ConclaveError, bad_request
from ._functions import not_generator
from ._json import clone, same


class Action(enum.Enum):
    """What the function of `change` can return in place of a value: `conclave.DELETE` or `conclave.KEEP`."""

    DELETE = "delete the key"
    KEEP = "write nothing"


DELETE, KEEP = Action.DELETE, Action.KEEP


def changed(key: str, function: Callable[[Any], object], value: object) -> Any:
    """Run the function on a copy of the value, and return the new value or an `Action`."""
    result = function(clone(value))
    if result is None:
        raise bad_request(
            f"the function of change has returned None for {key!r}; return the new value, conclave.KEEP or "
            "conclave.DELETE. Use mutate to edit in place, and set to store None"
        )
    return result


def in_place(key: str, function: Callable[[Any], object], ttl: float | None) -> Callable[[Any], object]:
    """Turn the function of `mutate` into one for `change`. A `ttl` is written even if the value stays the same."""

    def edit(value: object) -> object:
        if not isinstance(value, (dict, list)):
            hint = "; pass a default for an absent key" if value is None else ""
            message = f"mutate needs a list or dict in {key!r}, not {type(value).__name__}{hint}"
            raise ConclaveError("wrong_type", message, details={"key": key})
        before = clone(value)
        result = not_generator("mutate", function, value, function(value))
        if inspect.iscoroutine(result):
            result.close()
            raise bad_request("the function of mutate must not be async")
        return KEEP if ttl is None and same(value, before) else value

    return edit


def returned(result: object, old: object) -> Any:
    """Return what `change` returns: the value that the key has after it."""
    return clone(old) if result is KEEP else None if result is DELETE else result
