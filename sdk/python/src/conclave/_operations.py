"""The wire form of writes, which the asyncio client and the blocking client share."""

from collections.abc import Awaitable, Iterable, Mapping, Sequence
from types import EllipsisType
from typing import Any, Protocol, TypedDict, runtime_checkable

from ._arguments import millis, present
from ._errors import ConclaveError, bad_request, unknown_result
from ._json import Object
from ._model import Place


@runtime_checkable
class Grant(Protocol):
    """A lock that was acquired."""

    @property
    def place(self) -> Place: ...

    @property
    def fence(self) -> int: ...


class WriteOptions(TypedDict, total=False):
    """The keyword arguments of all writes.

    Attributes:
        if_rev: Write only if the entry has this `rev`, or with 0 only if it is absent. Otherwise raise `conflict`.
        ttl: Delete the entry after this many seconds.
        under: Write only while this lock of the same room is held. Otherwise raise `LockLost`. The servers check it.
        timeout: How many seconds the write may take, in place of the default of the room or client.
    """

    if_rev: int
    ttl: float | None
    under: Grant
    timeout: float | None


def lock_of(options: WriteOptions) -> Grant | None:
    """Check the options of a write, and return its lock. A guard that is None is refused, because it guards nothing."""
    if not options:
        return None
    for unknown in options.keys() - WriteOptions.__annotations__.keys():
        raise TypeError(f"unexpected keyword argument {unknown!r}")
    rev: object = options.get("if_rev", 0)
    if isinstance(rev, bool) or not isinstance(rev, int) or rev < 0:
        raise bad_request(
            f"if_rev: {rev!r} is not the rev of an entry; pass 0 for an absent key, "
            "or leave out the argument to write without a condition"
        )
    under: object = options.get("under")
    if "under" in options and not isinstance(under, Grant):
        raise bad_request(f"under: must be a lock, not {type(under).__name__}; leave it out to write without one")
    return options.get("under")


def check_change(options: WriteOptions) -> None:
    """Check the options of `change` before its function runs."""
    if "if_rev" in options:
        raise bad_request("if_rev: change sets its own condition")
    lock_of(options)


def operation(do: str, place: Place, options: WriteOptions, fence: int | None, fields: Object) -> Object:
    """Build a write. `fence` is that of the key's own lock, if the caller holds it."""
    if not isinstance(place[1], str):
        raise bad_request(f"key: must be a string, not {type(place[1]).__name__}")
    if do == "update" and fields["value"] is None:
        raise bad_request(f"update would replace the value of {place[1]!r} with None; use set for that")
    write = {"do": do, "store": place[0], "key": place[1], **fields}
    if options or fence is not None:
        write |= present(fence=fence, ttl_ms=millis("ttl", options.get("ttl")))
    rev = options.get("if_rev")
    return write if rev is None else conditional(write, rev)


def fence_to_break(fence: int | EllipsisType) -> Object:
    """Return the field that limits a break to one grant. Even None is refused, because it would break every holder."""
    if fence is ...:
        return {}
    if isinstance(fence, bool) or not isinstance(fence, int) or fence < 1:
        raise bad_request(f"fence: {fence!r} is not the fencing token of a holder")
    return {"fence": fence}


def conditional(write: Object, rev: int) -> Object:
    return {**write, "if": {"rev": rev} if rev else {"absent": True}}


def may_end(entry: Object | None) -> bool:
    """Report whether an entry has a deadline or a binding."""
    return bool(entry and (entry.get("expires_at") or entry.get("bound_to")))


def replacing(value: object) -> Object:
    """Return the fields of a `patch` that replaces a value. Unlike a `put`, it keeps the deadline and the binding."""
    return {"ops": [{"op": "replace", "path": "", "value": value}]}


def computed(do: str, key: str, fields: Object, result: Object) -> Any:
    """Return the value that the servers have computed for a write.

    A repeat has none if the entry has changed since, and the present value would be another caller's result. Without a
    repeat, a result has no value only if the caller may not read the key.
    """
    if "value" not in result and result.get("repeated"):
        raise unknown_result(key, "the first response was lost, and the servers have not kept the value")
    value = result.get("value")
    if do != "add":  # the servers return only a sum without the objects around it
        for name in fields.get("path", ()):
            value = value.get(name, []) if isinstance(value, dict) else value
    return value


def item_list(items: Iterable[object]) -> list[object]:
    if isinstance(items, (str, bytes, Mapping)) or not isinstance(items, Iterable):
        raise bad_request(f"items: must be a list, not {type(items).__name__}")
    return list(items)


def at_field(path: Sequence[str] | None, initial: object) -> Object:
    """Return the fields that say where an atomic operation computes, and what an absent key counts as."""
    if path is not None and (isinstance(path, (str, bytes)) or not isinstance(path, Sequence)):
        raise bad_request(f"path: must be a list of field names, not {type(path).__name__}")
    return present(path=list(path) if path else None, initial=initial)


def message(topic: str, data: object, to: Mapping[str, Sequence[str]] | None, ephemeral: bool) -> Object:
    return {"topic": topic, "data": data, **present(to=to, ephemeral=ephemeral or None)}


async def was_held(broken: Awaitable[object]) -> bool:
    """Wait for the response to a break, and report whether anybody held the lock."""
    try:
        await broken
    except ConclaveError as error:
        if error.code not in ("not_holder", "no_session"):
            raise
        return False
    return True
