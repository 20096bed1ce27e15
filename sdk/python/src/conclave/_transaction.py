"""What the function of `transact` reads and writes through."""

import copy
import inspect
from collections.abc import Callable, Iterable, Mapping, Sequence
from types import EllipsisType
from typing import Any, Self

from ._arguments import present, segment
from ._draft import ABSENT, Draft
from ._errors import bad_request
from ._functions import not_generator
from ._model import Place
from ._operations import at_field, item_list, message, operation
lazy from ._http_reads import Reads


class _Writes:
    def __init__(self, draft: Draft, store: str, fences: Mapping[Place, int], reads: Reads | None = None) -> None:
        self._draft = draft
        self._store = store
        self._fences = fences
        self._reads = reads  # None in a joined room
        self._own_room = draft, reads

    def room(self, name: str, *, session: str | EllipsisType = ..., lasting: bool = False) -> Self:
        """Return the same transaction for the default store of another room. All rooms are committed together.

        A room without a session reads as empty. The token must be a server's or an operator's for all of the rooms, of
        which there can be 64. The options hold for the rest of the function's run.

        Args:
            name: The name of the room.
            session: Raise `session_ended` if this session has ended, even if the transaction only reads the room.
            lasting: If the transaction writes the room, it opens it as a persistent one, or makes it persistent.
        """
        draft, reads = self._own_room
        if not reads:
            raise bad_request("a joined room cannot use other rooms; use the transact of Client or AsyncClient")
        other = copy.copy(self)
        other._reads = reads.in_room(name, session, lasting)
        other._draft = draft if other._reads is reads else draft.in_room(name, other._reads)
        other._store, other._fences = "default", other._reads.fences()
        return other

    def store(self, name: str) -> Self:
        """Return the same transaction for another store."""
        segment("store", name)
        other = copy.copy(self)
        other._store = name
        return other

    def set(self, key: str, value: object, *, ttl: float | None = None) -> None:
        """Replace a value. With `ttl`, the entry is deleted after that many seconds."""
        place = self._place(key)
        self._draft.write(operation("put", place, {"ttl": ttl}, self._fences.get(place), {"value": value}))

    def delete(self, key: str) -> None:
        """Delete a key, if it exists."""
        place = self._place(key)
        self._draft.write(operation("delete", place, {}, self._fences.get(place), {}))

    def add(
        self,
        key: str,
        amount: float = 1,
        *,
        min: float | None = None,
        max: float | None = None,
        path: Sequence[str] | None = None,
        initial: object = None,
    ) -> None:
        """Add to a number, like `Store.add`, without depending on the key. It cannot be read afterwards."""
        fields = {"by": amount, **present(min=min, max=max)}
        self._compute("add", key, **fields, **at_field(path, initial))

    def append(
        self,
        key: str,
        items: Iterable[object],
        *,
        unique: bool = False,
        max_length: int | None = None,
        path: Sequence[str] | None = None,
        initial: object = None,
    ) -> None:
        """Append items to a list. See `add`."""
        fields = present(values=item_list(items), unique=unique or None, max_length=max_length)
        self._compute("append", key, **fields, **at_field(path, initial))

    def remove(
        self,
        key: str,
        items: Iterable[object],
        *,
        path: Sequence[str] | None = None,
        initial: object = None,
    ) -> None:
        """Remove every occurrence of the items from a list. See `add`."""
        fields = {"values": item_list(items)}
        self._compute("remove", key, **fields, **at_field(path, initial))

    def update(self, key: str, fields: object) -> None:
        """Set some fields of a dict, and keep the others. See `add`."""
        self._compute("update", key, value=fields)

    def delete_prefix(self, prefix: str) -> None:
        """Delete all keys that start with `prefix`."""
        if not isinstance(prefix, str):
            raise bad_request(f"prefix: must be a string, not {type(prefix).__name__}")
        fences = {key: n for (store, key), n in self._fences.items() if store == self._store and key.startswith(prefix)}
        self._draft.write({"do": "delete", "store": self._store, "prefix": prefix, **present(fences=fences or None)})

    def send(self, topic: str, data: object, *, to: Mapping[str, Sequence[str]] | None = None) -> None:
        """Send a message if the transaction commits."""
        self._draft.write({"do": "send", **message(topic, data, to, ephemeral=False)})

    def _compute(self, do: str, key: str, **fields: object) -> None:
        place = self._place(key)
        self._draft.write(operation(do, place, {}, self._fences.get(place), fields))

    def _place(self, key: str) -> Place:
        segment("key", key)
        return self._store, key


class Transaction(_Writes):
    """Reads include the transaction's own writes. It commits only if everything that it has read is unchanged."""

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or `default` if the key is absent."""
        value = self._draft.read(self._place(key))
        return default if value is ABSENT else value

    def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`. A key that is added meanwhile is a conflict, too."""
        return self._draft.read_all(self._store, prefix)


class AsyncTransaction(_Writes):
    """The `Transaction` of an `AsyncClient`. Its reads are requests, so they are awaited."""

    async def _load(self, place: Place, is_prefix: bool) -> None:
        if self._reads:
            await self._reads.load(place, is_prefix)

    async def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or `default` if the key is absent."""
        await self._load(self._place(key), False)
        value = self._draft.read(self._place(key))
        return default if value is ABSENT else value

    async def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`. A key that is added meanwhile is a conflict, too."""
        await self._load((self._store, prefix), True)
        return self._draft.read_all(self._store, prefix)


def run_at_once[T](function: Callable[[Transaction], T], tx: Transaction) -> T:
    """Run a function. Refuse an async one or a generator, whose writes would be lost in silence."""
    result = not_generator("transact", function, tx, function(tx))
    if inspect.iscoroutine(result):
        result.close()
        raise bad_request("the function of this transact must not be async")
    return result
