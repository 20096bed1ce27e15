"""The keys of one store, for asyncio."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import TYPE_CHECKING, Any, TypeVar

from ._arguments import present, seconds
from ._claim import Claim
from ._core import Core
from ._errors import ConclaveError, bad_request, maybe_applied
from ._json import Object, clone, dumps, same
from ._locks import Lock
from ._model import Change, Entry, Place, Tally, to_entry
from ._operations import WriteOptions, conditional, item_list, operation, transaction, transaction_result
from ._streams import Stream
from ._watch import matches
from ._writer import Write

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")


class Store:
    """A named set of keys with JSON values.

    Reads use the local copy and never wait. They return copies, which the caller may modify. Writes take effect in the
    order in which they start, and the local copy includes a write when it returns. All writes take `WriteOptions`, and
    raise `ConclaveError`. A write that is cancelled or times out before it was sent is never sent.

    If the room was joined with a `Watch`, whatever needs the local copy of an unwatched key raises `bad_request`.
    """

    def __init__(self, core: Core, name: str) -> None:
        self._core = core
        self._store = name

    def _watched(self, key: str) -> Place:
        return self._core.selection.check_key((self._store, key))

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or `default` if the key is absent."""
        entry = self._core.replica.entries.get(self._watched(key))
        return clone(entry["value"]) if entry else default

    def __getitem__(self, key: str) -> Any:
        if key not in self:
            raise KeyError(key)
        return self.get(key)

    def __contains__(self, key: str) -> bool:
        return self._watched(key) in self._core.replica.entries

    def entry(self, key: str) -> Entry | None:
        """Return a key's value with its revision and author, or None if the key is absent."""
        entry = self._core.replica.entries.get(self._watched(key))
        return to_entry(entry) if entry else None

    async def fetch(self, key: str) -> Entry | None:
        """Read an entry from the servers. The read is linearizable, and also works for a key that is not watched."""
        body = dumps({"do": "get", "store": self._store, "key": key})
        entry = (await self._submit(Write(lambda: body), {})).get("entry")
        return to_entry(entry) if entry else None

    def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`, sorted by key."""
        self._watched(f"{prefix}*")
        keys = [key for store, key in self._core.replica.entries if store == self._store and key.startswith(prefix)]
        return {key: self.get(key) for key in sorted(keys)}

    def watch(self, key: str, default: Any = None) -> Stream[Any]:
        """Yield the present value of a key, and then each different one. An absent key yields `default`."""

        def read() -> Any:
            entry = self._core.replica.entries.get(self._watched(key))
            return entry["value"] if entry else default

        return self._core.changes.follow(read, lambda a, b: a is b or same(a, b), clone)

    def changes(self, pattern: str = "*") -> Stream[Change]:
        """Yield the present entries that match, and then each change. A pattern is a key, or a prefix and `*`."""
        self._watched(pattern)

        def select(places: Collection[Place]) -> list[Change]:
            keys = [key for store, key in places if store == self._store and matches(pattern, key)]
            return [Change(key, self.entry(key)) for key in keys]

        return self._core.changes.subscribe(select, lambda change: change.key, [sorted(self._core.replica.entries)])

    def tally(self, prefix: str) -> Stream[Tally | None]:
        """Yield the counts by value of the keys under a prefix, and each change. The keys need not be watched.

        It yields None while the policy hides the counts. If the servers refuse the tally, the stream raises the error.
        """
        return self._core.tallies.follow(self._store, prefix)

    async def set(self, key: str, value: object, **options: Unpack[WriteOptions]) -> None:
        """Replace the value. Of several unconditional `set`s of one key that wait in a row, only the last is sent."""
        await self._write("put", key, options, value=value)

    async def delete(self, key: str, **options: Unpack[WriteOptions]) -> bool:
        """Delete a key, and return whether it existed."""
        return bool((await self._write("delete", key, options)).get("existed"))

    async def update(self, key: str, value: object, **options: Unpack[WriteOptions]) -> Any:
        """Merge a dict into the stored one (one level deep) or extend a list, on the servers. Return the result."""
        return await self._compute("update", key, options, value=value)

    async def append(
        self, key: str, items: Iterable[object], *, unique: bool = False, **options: Unpack[WriteOptions]
    ) -> Any:
        """Append items to a list, with `unique` only those that it lacks. Return the list."""
        return await self._compute("append", key, options, values=item_list(items), **present(unique=unique or None))

    async def remove(self, key: str, items: Iterable[object], **options: Unpack[WriteOptions]) -> Any:
        """Remove every occurrence of the items from a list. Return the list."""
        return await self._compute("remove", key, options, values=item_list(items))

    async def add(self, key: str, amount: float = 1, **options: Unpack[WriteOptions]) -> Any:
        """Add to a number, and return the sum. An absent key counts as 0."""
        return await self._compute("add", key, options, by=amount)

    async def change(
        self, key: str, function: Callable[[Any], T], default: Any = None, **options: Unpack[WriteOptions]
    ) -> T:
        """Replace the value with `function(value)` by compare-and-set, and return the new value.

        The function gets a copy of `default` if the key is absent. It runs again whenever somebody else was faster, so
        it must have no side effects. If it raises an exception, nothing is written and `change` raises it.
        """
        if options.get("if_rev") is not None:
            raise bad_request("if_rev: change sets its own condition")
        place = self._watched(key)
        put = operation("put", place, options, self._core.locks.fence(place), {})

        def build() -> str:
            entry = self._core.replica.entries.get(place)
            put["value"] = function(clone(entry["value"] if entry else default))
            return _encode(conditional(put, entry["rev"] if entry else 0), options)

        await self._submit(Write(build, rebuilds=True), options)
        value: T = put["value"]
        return value

    def lock(self, key: str, *, wait: float | None = None) -> Lock:
        """Return a lock for `async with`. While it is held, only this client can write the key.

        If the lock is lost, the block is cancelled and `async with` raises `LockLost`. To protect other keys, pass the
        lock to their writes as `under`. It is not reentrant: a task that already holds it gets `bad_request`.

        Args:
            key: The key to lock. It need not exist.
            wait: How many seconds to wait before `lock_timeout` is raised. With 0, a lock that is taken raises
                `locked`. By default, there is no limit.
        """
        return Lock(self._core, self._watched(key), wait)

    def claim(self, key: str) -> Claim:
        """Return the claim on a key, without taking it."""
        return Claim(self._core, self._watched(key))

    async def _compute(self, do: str, key: str, options: WriteOptions, **fields: object) -> Any:
        result = await self._write(do, key, options, **fields)
        if "value" in result:
            return result["value"]
        # The response to a repeat has no value if the entry has changed since.
        try:
            entry = self.entry(key) if self._core.selection.has((self._store, key)) else await self.fetch(key)
        except ConclaveError as error:
            raise maybe_applied(error) from error  # the caller must not repeat the write
        return entry.value if entry else None

    async def _write(self, do: str, key: str, options: WriteOptions, **fields: object) -> Object:
        place = self._store, key
        fence = self._core.locks.fence(place) if isinstance(key, str) else None
        body = _encode(operation(do, place, options, fence, fields), options)
        plain = do == "put" and options.keys() <= {"timeout"}
        return await self._submit(Write(lambda: body, collapse=(place, fence) if plain else None), options)

    async def _submit(self, write: Write, options: WriteOptions) -> Object:
        under, timeout = options.get("under"), options.get("timeout")
        if under and not (isinstance(under, Lock) and under._core is self._core and under.fence):
            raise bad_request("under: must be a lock that was acquired in this room")
        ok = await self._core.writer.submit(
            write, self._core.timeout if timeout is None else seconds("timeout", timeout)
        )
        return transaction_result(ok, under) if under else ok


def _encode(write: Object, options: WriteOptions) -> str:
    under = options.get("under")
    return dumps({"do": "txn", **transaction(write, under)} if under else write)
