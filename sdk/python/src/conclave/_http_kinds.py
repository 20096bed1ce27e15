"""The kinds of calls that queue and share batches. Each has its own queue, so none waits for another's fault."""

import re
from typing import Literal

from ._json import Object

Kind = Literal["stale reads", "reads", "writes", "locked writes", "acquires", "renewals", "releases"]

_ROUTE = re.compile(r"/v1/rooms/[^/]+/(txn$|stores/|locks/)")
_OF_LOCKS: dict[str, Kind] = {"POST": "acquires", "PUT": "renewals", "DELETE": "releases"}
OF_LOCKS = frozenset(_OF_LOCKS.values())


def kind_of(method: str, path: str, query: Object, idempotent: bool) -> Kind | None:
    """Return the kind of a call that does not wait, or None unless it is about keys or a lock."""
    route = _ROUTE.match(path)
    if not route:
        return None
    if route[1] == "locks/" and method in _OF_LOCKS:
        return _OF_LOCKS[method]
    if idempotent:
        return "stale reads" if query.get("consistency") == "stale" else "reads"
    return "locked writes" if "owner" in query else "writes"


def room_of(path: str) -> str:
    return path.removeprefix("/v1/rooms/").partition("/")[0]
