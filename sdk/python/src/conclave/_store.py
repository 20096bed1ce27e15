"""The keys of one store, for asyncio."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from types import EllipsisType, TracebackType
from typing import Any, Unpack

from ._arguments import check_prefix, present, segment
from ._batch import Write
from ._change import DELETE, KEEP, changed, in_place, returned
from ._claim import Claim
from ._draft import ABSENT, Draft, Operation
from ._errors import ConclaveError, bad_request
from ._json import Object, clone, dumps, same
from ._locks import Lock
from ._model import Change, Entry, Place, Tally, to_entry
from ._operations import (
    WriteOptions,
    at_field,
    check_change,
    computed,
    conditional,
    fence_to_break,
    item_list,
    lock_of,
    message,
    operation,
    replacing,
    was_held,
)
from ._scope import Scope
from ._streams import Stream
from ._transaction import Transaction, run_at_once
from ._watch import matches

_OWN_CODES = ("bad_request", "wrong_type", "limit_exceeded")  # that the client itself raises inside a function


class Store:
    """A named set of keys with JSON values.

    Reads use the local copy and never wait. They return copies, which the caller may modify. Writes take effect in the
    order in which they start, and the local copy includes a write when it returns. All writes take `WriteOptions`, and
    raise `ConclaveError`. A write that is cancelled or times out before it was sent is never sent.
    After a lost response, `update`, `append` and `remove` raise `unknown_result` if they were applied but the value
    that they would return has been overwritten.

    If the room was joined with a `Watch`, whatever needs the local copy of an unwatched key raises `bad_request`.
    """

    def __init__(self, scope: Scope, name: str) -> None:
        segment("store", name)
        self._scope = scope
        self._core = scope.core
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
        entry = (await Scope(self._core).submit(Write(request=body, concurrent=True))).get("entry")
        return to_entry(entry) if entry else None

    def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`, sorted by key."""
        check_prefix(prefix)
        self._watched(f"{prefix}*")
        return {key: self.get(key) for _, key in self._core.replica.under(self._store, prefix)}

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

        if pattern.endswith("*"):
            present = self._core.replica.under(self._store, pattern[:-1])
        else:
            present = [(self._store, pattern)] if pattern in self else []
        return self._core.changes.subscribe(select, lambda change: change.key, [present])

    def tally(self, prefix: str) -> Stream[Tally | None]:
        """Yield the counts by value of the keys under a prefix, and each change. The keys need not be watched.

        It yields None while the policy hides the counts. If the servers refuse the tally, the stream raises the error.
        """
        self._core.home.check("a tally")
        return self._core.tallies.follow(self._store, prefix)

    def tally_items(self, prefix: str) -> Stream[Tally | None]:
        """Like `tally`, but count by what follows the prefix and one segment: `up/ada/q7` counts for `q7`."""
        self._core.home.check("a tally")
        return self._core.tallies.follow(self._store, prefix, "item")

    async def set(self, key: str, value: object, **options: Unpack[WriteOptions]) -> None:
        """Replace the value."""
        await self._write("put", key, options, value=value)

    async def delete(self, key: str, **options: Unpack[WriteOptions]) -> bool:
        """Delete a key, and return whether it existed."""
        return bool((await self._write("delete", key, options)).get("existed"))

    async def update(self, key: str, value: object, **options: Unpack[WriteOptions]) -> Any:
        """Merge a dict into the stored one (one level deep) or extend a list, on the servers. Return the result."""
        return await self._compute("update", key, options, value=value)

    async def append(
        self,
        key: str,
        items: Iterable[object],
        *,
        unique: bool = False,
        max_length: int | None = None,
        path: Sequence[str] | None = None,
        initial: object = None,
        **options: Unpack[WriteOptions],
    ) -> Any:
        """Append items to a list, with `unique` only those that it lacks. Return the list."""
        fields = present(values=item_list(items), unique=unique or None, max_length=max_length)
        return await self._compute("append", key, options, **fields, **at_field(path, initial))

    async def remove(
        self,
        key: str,
        items: Iterable[object],
        *,
        path: Sequence[str] | None = None,
        initial: object = None,
        **options: Unpack[WriteOptions],
    ) -> Any:
        """Remove every occurrence of the items from a list. Return the list."""
        fields = {"values": item_list(items)}
        return await self._compute("remove", key, options, **fields, **at_field(path, initial))

    async def add(
        self,
        key: str,
        amount: float = 1,
        *,
        min: float | None = None,
        max: float | None = None,
        path: Sequence[str] | None = None,
        initial: object = None,
        **options: Unpack[WriteOptions],
    ) -> Any:
        """Add to a number, and return the sum. An absent key counts as `initial`, or else as 0.

        `path` names a field in nested dicts. A sum beyond `min` or `max` raises `conflict` with the reason `bound`, and
        so does a list that `append` would make longer than `max_length`.
        """
        fields = {"by": amount, **present(min=min, max=max)}
        return await self._compute("add", key, options, **fields, **at_field(path, initial))

    async def change(
        self, key: str, function: Callable[[Any], object], default: Any = None, **options: Unpack[WriteOptions]
    ) -> Any:
        """Replace the value with `function(value)` by compare-and-set, and return the new value.

        The function gets a copy of the value, or of `default` if the key is absent. It returns the new value, `DELETE`
        or `KEEP`. It may run several times, so it must have no side effects. If it raises an exception, nothing is
        written and `change` raises it. To edit a list or dict in place, use `mutate`. None is refused, because
        it is what a forgotten `return` gives: store it with `set`.

        The entry keeps its binding, and its deadline unless `ttl` sets a new one.
        """
        check_change(options)
        place, scope = self._watched(key), self._scope.under(lock_of(options))
        fence = scope.fences().get(place)
        put, delete = operation("put", place, options, fence, {}), operation("delete", place, {}, fence, {})
        value = None

        def build(draft: Draft) -> None:
            nonlocal value
            old = default if (stored := draft.read(place)) is ABSENT else stored
            result = changed(key, function, old)
            value = returned(result, old)
            if result is KEEP:
                return
            if result is DELETE:
                write = delete
            elif stored is not ABSENT and draft.may_end(place):
                write = {**put, "do": "patch", **replacing(result)}
            else:
                write = {**put, "value": result}
            draft.write(conditional(write, draft.keys.pop(place)) if place in draft.keys else write)

        await _run_function(scope, build, options.get("timeout"))
        return value

    async def mutate(
        self, key: str, function: Callable[[Any], object], default: Any = None, **options: Unpack[WriteOptions]
    ) -> Any:
        """Like `change`, but the function edits a list or dict in place, and what it returns is ignored.

        Without `ttl`, an unchanged value is not written. Any other type of value raises `wrong_type`.
        """
        return await self.change(key, in_place(key, function, options.get("ttl")), default, **options)

    async def transact[T](self, function: Callable[[Transaction], T], *, timeout: float | None = None) -> T:
        """Apply the writes of `function(tx)` together or not at all, and return its result.

        The function reads the local copy, and must not be async. It runs again if something that it has read has
        changed, so it must have no side effects. If that goes on until the timeout, `conflict` is raised.
        An exception of the function is raised once the local copy is known to be current, or that cannot be checked.
        """
        fences, results = self._scope.fences(), list[T]()

        def build(draft: Draft) -> None:
            results[:] = [run_at_once(function, Transaction(draft, self._store, fences))]

        await _run_function(self._scope, build, timeout)
        return results[0]

    def fenced(self, key: str, *, wait: float | None = None) -> Fencing:
        """Return a lock for `async with`, which gives the block a `Fenced` handle to write through.

        If the lock is lost, the block is cancelled and `async with` raises `LockLost`. It is not reentrant: a block
        that awaits its own lock gets `bad_request`.

        Args:
            key: The key to lock. It need not exist. While it is locked, only the handle can write it.
            wait: How many seconds to wait before `lock_timeout` is raised. With 0, a lock that is taken raises
                `locked`. By default, there is no limit.
        """
        return Fencing(self._scope, Lock(self._core, self._watched(key), wait, lends=False))

    def lock(self, key: str, *, wait: float | None = None) -> Lock:
        """Like `fenced`, but without a handle.

        All tasks that share the room can write the locked key, and other keys are protected only with `under=lock`.
        """
        return Lock(self._core, self._watched(key), wait)

    async def break_lock(self, key: str, *, fence: int | EllipsisType = ...) -> bool:
        """Take a lock away from its holders, so that the next waiter gets it. Return whether a grant was ended.

        With the `fence` of a holder, end only that grant, so that a late call cannot hit the next holder.
        """
        if self._scope.guards:
            raise bad_request("the handle of a lock cannot break locks; use the room")
        body = dumps({"do": "release", "store": self._store, "key": key, "break": True, **fence_to_break(fence)})
        return await was_held(self._scope.submit(Write(request=body)))

    def claim(self, key: str) -> Claim:
        """Return the claim on a key, without taking it."""
        return Claim(self._scope, self._watched(key))

    async def _compute(self, do: str, key: str, options: WriteOptions, **fields: object) -> Any:
        return computed(do, key, fields, await self._write(do, key, options, **fields))

    async def _write(self, do: str, key: str, options: WriteOptions, **fields: object) -> Object:
        place, scope = (self._store, key), self._scope.under(lock_of(options))
        fence = scope.fences().get(place) if isinstance(key, str) else None
        return await scope.submit(single(operation(do, place, options, fence, fields)), options.get("timeout"))


async def _run_function(scope: Scope, build: Callable[[Draft], None], timeout: float | None) -> None:
    """Submit a write that runs the application's function.

    That may fail only because the local copy is outdated. So a failed run sends its reads without its writes.
    """
    failures: list[Exception] = []  # of the last run

    def run(draft: Draft) -> None:
        failures.clear()
        try:
            build(draft)
        except Exception as error:
            if (isinstance(error, ConclaveError) and error.code in _OWN_CODES) or not draft.conditions:
                raise
            failures.append(error)
            draft.operations.clear()

    try:
        await scope.submit(Write(run, rebuilds=True), timeout)
    except ConclaveError:
        if not failures:
            raise
    if failures:
        raise failures[0]


def single(write: Object) -> Write:
    encoded = Operation.of(write)
    return Write(lambda draft: draft.operations.append(encoded))


class Fenced(Store):
    """A store whose writes, to any key, are applied only while a lock is held. Otherwise they raise `LockLost`.

    Attributes:
        fence: The fencing token. It grows with each grant, so other systems can refuse the writes of an earlier holder.
    """

    def __init__(self, scope: Scope, name: str) -> None:
        super().__init__(scope, name)
        self._lock = scope.guards[-1]
        self.fence = self._lock.fence

    def store(self, name: str) -> Fenced:
        """Return another store of the room, under the same lock."""
        return Fenced(self._scope, name)

    async def send(self, topic: str, data: object, *, to: Mapping[str, Sequence[str]] | None = None) -> None:
        """Send a message, under the lock."""
        await self._scope.submit(single({"do": "send", **message(topic, data, to, ephemeral=False)}))

    @property
    def lost(self) -> bool:
        """Whether the lock was lost. Code that does not await for a long time can check this."""
        return self._lock.lost

    def check(self) -> None:
        """Raise `LockLost` unless the lock is still held."""
        self._scope.check()

    async def wait_lost(self) -> None:
        """Return when the lock is lost or its block has ended. This is for tasks beside the block."""
        await self._lock.wait_lost()


class Fencing:
    """The result of `Store.fenced`. Use it in `async with`."""

    def __init__(self, scope: Scope, lock: Lock) -> None:
        self._scope = scope
        self._lock = lock

    async def __aenter__(self) -> Fenced:
        self._scope.check()
        return Fenced(self._scope.under(await self._lock.__aenter__()), self._lock.place[0])

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._lock.__aexit__(kind, error, traceback)
