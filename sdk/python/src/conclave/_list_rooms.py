"""Rooms that are chosen by a prefix, and their list."""

import enum
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final
from urllib.parse import urlencode

from ._errors import bad_request
from ._http import Transport
from ._json import Object
from ._model import Entry, to_entry, to_time


class AllRooms(enum.Enum):
    """The type of `ALL_ROOMS`."""

    ALL_ROOMS = enum.auto()


ALL_ROOMS: Final = AllRooms.ALL_ROOMS
"""In place of a prefix, it selects all rooms that the token is for."""


@dataclass(frozen=True)
class ListedRoom:
    """A room with a live session.

    Attributes:
        peers: The number of its peers.
        entries: Those of the chosen entries that exist, by key.
    """

    name: str
    session: str
    started_at: datetime
    peers: int
    lasting: bool
    entries: dict[str, Entry]

    @property
    def values(self) -> dict[str, Any]:
        """The values of `entries`, by key."""
        return {key: entry.value for key, entry in self.entries.items()}


def selection(prefix: str | AllRooms, store: str | None, **lists: Iterable[str] | None) -> str:
    """Return the query for some rooms and a filter. The names of `lists` are the plurals of their parameters."""
    if prefix is not ALL_ROOMS and (not isinstance(prefix, str) or not prefix or "*" in prefix):
        raise bad_request(f"prefix: {prefix!r:.80} must be a string without * that is not empty, or conclave.ALL_ROOMS")
    query = [("prefix", "" if prefix is ALL_ROOMS else prefix)]
    if store is not None:
        query.append(("store", store))
    for name, given in lists.items():
        if given is None:
            continue
        items = list(given) if isinstance(given, Iterable) and not isinstance(given, str) else []
        if not items or not all(isinstance(item, str) for item in items):
            raise bad_request(f"{name}: must be a list of one or more strings")
        query += [(name.removesuffix("s"), item) for item in items]
    try:
        return urlencode(query)
    except UnicodeError as error:
        raise bad_request(f"a name is not valid Unicode: {error}") from None


async def list_rooms(
    transport: Transport, prefix: str | AllRooms, keys: Iterable[str] | None, store: str | None
) -> list[ListedRoom]:
    first = f"/v1/rooms?{selection(prefix, store, keys=keys)}"
    path, rooms = first, list[ListedRoom]()
    while True:
        page = await transport.request("GET", path, returns="rooms")
        rooms += map(_to_listed, page["rooms"])
        if not page.get("next"):
            return rooms
        path = f"{first}&{urlencode({'after': page['next']})}"


def _to_listed(r: Object) -> ListedRoom:
    entries = {e["key"]: to_entry(e) for e in r.get("entries", ())}
    return ListedRoom(r["room"], r["session"], to_time(r["started_at"]), r["peers"], r.get("lasting", False), entries)
