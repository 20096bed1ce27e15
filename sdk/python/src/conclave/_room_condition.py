"""The option `when` of `serve_rooms`."""

import math
from collections.abc import Mapping

from ._arguments import segment
from ._errors import bad_request
lazy from ._async_client import AsyncRoom
lazy from ._transaction import AsyncTransaction

_MOST_KEYS = 8  # as in a policy's `while`


class RoomCondition:
    """Without keys, it holds in every room."""

    def __init__(self, when: Mapping[str, object] | None) -> None:
        if not isinstance(when, Mapping | None):
            raise bad_request("when: must be a dict of keys and their values")
        self._values = dict(when or {})
        if len(self._values) > _MOST_KEYS:
            raise bad_request(f"when: can name at most {_MOST_KEYS} keys, not {len(self._values)}")
        for key, value in self._values.items():
            segment("when", key)
            if not (isinstance(value, str | int | None) or (isinstance(value, float) and math.isfinite(value))):
                raise bad_request(f"when: the value of {key!r} must be a string, a number, a bool or None")
        self.keys = list(self._values)

    def unmet_in(self, values: Mapping[str, object]) -> set[str]:
        """Return the keys that have another value."""
        return {key for key in self.keys if not self.allows(key, values.get(key))}

    def allows(self, key: str, value: object) -> bool:
        """Compare a key's value, which is None if the key is absent. In JSON, true is not 1."""
        wanted = self._values.get(key, value)
        return value == wanted and isinstance(value, bool) == isinstance(wanted, bool)

    async def holds_now(self, room: AsyncRoom) -> bool:
        """Read the keys at one revision, because the watch may be behind."""

        async def read(tx: AsyncTransaction) -> dict[str, object]:
            return {key: await tx.get(key) for key in self.keys}

        return not (self.keys and self.unmet_in(await room.transact(read)))
