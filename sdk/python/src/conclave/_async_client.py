"""The async HTTP client, for backends that use asyncio."""

import asyncio
import contextlib
import inspect
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from ssl import SSLContext
from types import EllipsisType, TracebackType
from typing import Any, Unpack, cast

from ._arguments import present, seconds, server_list
from ._async_lock import AsyncLock
from ._change import in_place
from ._credentials import Token
from ._decorators import async_locked
from ._draft import Draft
from ._functions import not_generator
from ._http_async import AsyncTransport
from ._http_lock import lock_terms
from ._http_reads import Reads
from ._json import Object
from ._list_rooms import AllRooms, ListedRoom, list_rooms, selection
from ._model import Entry, KeptMessage, LockHolder, Peer, RoomInfo, Tally, to_entry
from ._operations import WriteOptions, at_field, item_list
from ._remote import Remote
from ._room_updates import RoomUpdate
from ._serve_rooms import Load, RoomServer
from ._transaction import AsyncTransaction
from ._watch_rooms import RoomsWatch
lazy from ._tenure import AsyncServed


class AsyncStore:
    """A named set of keys with JSON values. Every method makes a request, and reads are linearizable.

    All writes take `WriteOptions`. All methods raise `ConclaveError`, with the code `no_session` if the room has no
    session: nobody has joined it, and it was not opened.
    """

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    async def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or `default` if the key is absent."""
        entry = await self._remote.entry(key)
        return entry["value"] if entry else default

    async def entry(self, key: str, *, timeout: float | None = None) -> Entry | None:
        """Return a key's value with its revision and author, or None if the key is absent."""
        entry = await self._remote.entry(key, timeout)
        return to_entry(entry) if entry else None

    async def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`. They are all of one revision."""
        entries, _ = await self._remote.entries(prefix)
        return {entry["key"]: entry["value"] for entry in entries}

    async def tally_items(self, prefix: str) -> Tally:
        """Count keys by what follows the prefix and one segment: `up/ada/q7` counts for `q7`.

        It reads the entries as `to_dict` does, so it counts only those that the caller may read.
        """
        return await self._remote.tally_items(prefix)

    async def set(self, key: str, value: object, **options: Unpack[WriteOptions]) -> None:
        """Replace the value."""
        await self._remote.write("put", key, options, value=value)

    async def delete(self, key: str, **options: Unpack[WriteOptions]) -> bool:
        """Delete a key, and return whether it existed."""
        result = await self._remote.write("delete", key, options)
        return bool(result.get("existed"))

    async def update(self, key: str, value: object, **options: Unpack[WriteOptions]) -> Any:
        """Merge a dict into the stored one (one level deep) or extend a list, on the servers. Return the result."""
        return await self._remote.compute("update", key, options, value=value)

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
        return await self._remote.compute("append", key, options, **fields, **at_field(path, initial))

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
        return await self._remote.compute("remove", key, options, **fields, **at_field(path, initial))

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
        """Add to a number, and return the sum. An absent key counts as 0. See `Store.add`."""
        fields = {"by": amount, **present(min=min, max=max)}
        return await self._remote.compute("add", key, options, **fields, **at_field(path, initial))

    async def change(
        self, key: str, function: Callable[[Any], object], default: Any = None, **options: Unpack[WriteOptions]
    ) -> Any:
        """Replace the value with `function(value)` by compare-and-set, and return the new value. See `Store.change`."""
        return await self._remote.change(key, function, default, options)

    async def mutate(
        self, key: str, function: Callable[[Any], object], default: Any = None, **options: Unpack[WriteOptions]
    ) -> Any:
        """Edit a list or dict in place by compare-and-set, and return the new value. See `Store.mutate`."""
        return await self.change(key, in_place(key, function, options.get("ttl")), default, **options)

    async def transact[T](
        self, function: Callable[[AsyncTransaction], Awaitable[T] | T], *, timeout: float | None = None
    ) -> T:
        """Apply the writes of `await function(tx)` together or not at all, and return its result.

        The function runs again if something that it has read has changed, so it must have no side effects. If that
        goes on until the timeout, `conflict` is raised. It can read 128 keys or lists, and make 128 writes.
        """

        async def run(draft: Draft, reads: Reads) -> T:
            tx = AsyncTransaction(draft, self._remote.store, self._remote.fences(), reads)
            returned = function(tx)
            result = await returned if inspect.isawaitable(returned) else returned
            return cast(T, not_generator("transact", function, tx, result))

        return await self._remote.transact(run, timeout)

    def fenced(
        self,
        key: str,
        *,
        wait: float | None = None,
        ttl: float = 15,
        shared: bool = False,
        permits: int = 1,
        data: object = None,
        delay: float | None = None,
        passive: bool = False,
    ) -> AsyncFencedBlock:
        """Hold a lock for an `async with` block, which gets a handle to write through.

        If the lock is lost, the block is cancelled and `async with` raises `LockLost`. The arguments are those of
        `BlockingStore.fenced`.
        """
        return AsyncFencedBlock(lambda: self._block(key, ttl, wait, lock_terms(shared, permits, data, delay, passive)))

    @contextlib.asynccontextmanager
    async def _block(self, key: str, ttl: float, wait: float | None, terms: Object) -> AsyncIterator[AsyncFenced]:
        lock = self._fenced_lock(key, ttl, wait)._on_terms(terms)
        await lock.enter()
        try:
            yield AsyncFenced(self._remote.under(lock), lock)
        except BaseException as error:
            await lock.exit(error)
            raise
        await lock.exit(None)

    async def acquire(
        self,
        key: str,
        *,
        wait: float | None = None,
        ttl: float = 15,
        shared: bool = False,
        permits: int = 1,
        data: object = None,
        delay: float | None = None,
        passive: bool = False,
    ) -> AsyncHeld:
        """Like `fenced`, for frameworks that acquire and release in separate calls. See `BlockingStore.acquire`.

        A task on the present event loop renews the lock. A loss cancels nothing: the handle reports it.
        """
        lock = (
            self._fenced_lock(key, ttl, wait)
            ._on_terms(lock_terms(shared, permits, data, delay, passive))
            ._without_block()
        )
        await lock.enter()
        return AsyncHeld(self._remote.under(lock), lock)

    def _fenced_lock(self, key: str, ttl: float, wait: float | None) -> AsyncLock:
        remote = self._remote
        lock = AsyncLock(cast(AsyncTransport, remote.transport), remote.room_path, (remote.store, key), ttl, wait)
        return lock._through(remote.target, remote.guards)

    async def lock_holders(self, key: str) -> list[LockHolder]:
        """Return who holds a lock, in the order of their grants. The list is empty if nobody does."""
        return await self._remote.lock_holders(key)

    async def break_lock(self, key: str, *, fence: int | EllipsisType = ...) -> bool:
        """Take a lock away from its holders, so that the next waiter gets it. Return whether a grant was ended.

        With the `fence` of a holder, end only that grant, so that a late call cannot hit the next holder.
        """
        return await self._remote.break_lock(key, fence)


class AsyncRoom(AsyncStore):
    """A room, used from outside: the caller is not a peer. It is also the room's `default` store.

    Attributes:
        name: The name of the room.
    """

    def __init__(self, remote: Remote) -> None:
        super().__init__(remote)
        self.name = remote.name

    def store(self, name: str) -> AsyncStore:
        """Return another store of the room. A store exists as soon as it has a key."""
        return AsyncStore(self._remote.in_store(name))

    async def open(
        self,
        *,
        lasting: bool | None = None,
        idle_timeout: float | None = None,
        grace: float | None = None,
        linger: float | None = None,
        profile: str | None = None,
        state: Mapping[str, object] | None = None,
        silence: float | None = None,
    ) -> None:
        """Start a session unless the room has one, so that it can be written before anybody joins.

        Until the first peer joins, the session ends after `idle_timeout` seconds without a write (300 by default).
        `state` is the first content of the default store, and is ignored if the room has a session. With `lasting`,
        `silence` is the inactivity in seconds that ends the session. It is the profile's by default, and 0 means never.
        A handle with `lasting` implies it, and refuses `False`, `idle_timeout` and `linger`. The other arguments are
        those of `join`.
        """
        await self._remote.open(lasting, idle_timeout, grace, linger, profile, state, silence)

    async def info(self) -> RoomInfo | None:
        """Describe the live session, or return None if there is none."""
        return await self._remote.info()

    async def end(self) -> None:
        """End the session, which deletes its data and disconnects its peers."""
        await self._remote.end()

    async def kept(self, topic: str, *, before: str | None = None, limit: int = 50) -> list[KeptMessage]:
        """Return the last `limit` messages that a topic keeps, or the last before the id `before`, oldest first."""
        return await self._remote.kept(topic, before, limit)

    async def delete_message(self, topic: str, message_id: str) -> bool:
        """Delete a kept message for everybody, and return whether it existed."""
        return await self._remote.delete_message(topic, message_id)

    async def peers(self) -> list[Peer]:
        """Return everybody in the room, in the order in which they joined."""
        return await self._remote.peers()

    async def set_peer(
        self, peer_id: str, *, name: str | EllipsisType = ..., ref: str | EllipsisType = ..., data: object = ...
    ) -> None:
        """Change what others see of a peer. What you leave out stays as it is."""
        await self._remote.set_peer(peer_id, name=name, ref=ref, data=data)

    async def set_role(self, peer_id: str, role: str) -> None:
        """Give a peer's user another role until the session ends."""
        await self._remote.set_peer(peer_id, role=role)

    async def remove_peer(self, peer_id: str, *, bar: bool = True) -> None:
        """Remove a peer, and ban its user unless `bar` is false."""
        await self._remote.remove_peer(peer_id, bar)

    async def ban(self, user: str) -> None:
        """Ban a user, who need not be in the room, until the session ends, or for 24 hours in a persistent room."""
        await self._remote.set_banned(user, True)

    async def unban(self, user: str) -> None:
        """Let a user who was banned or removed come back."""
        await self._remote.set_banned(user, False)

    async def send(
        self, topic: str, data: object, *, to: Mapping[str, Sequence[str]] | None = None, ephemeral: bool = False
    ) -> None:
        """Send a message to everybody, or to the `peers`, `users`, `refs` or `roles` that `to` lists.

        An `ephemeral` one bypasses the log, opens no room, and is never repeated after an unknown outcome.
        """
        await self._remote.send(topic, data, to, ephemeral)


class AsyncFenced(AsyncRoom):
    """A room and one of its stores, whose changes are applied only while a lock is held.

    Otherwise they raise `LockLost`. That covers writes to any key, and all other calls, such as `end` and `ban`.

    Attributes:
        fence: The fencing token. It grows with each grant, so other systems can refuse the writes of an earlier holder.
    """

    def __init__(self, remote: Remote, lock: AsyncLock) -> None:
        super().__init__(remote)
        self._lock = lock
        self.fence = lock.fence

    def store(self, name: str) -> AsyncFenced:
        """Return another store of the room, under the same lock."""
        return AsyncFenced(self._remote.in_store(name), self._lock)

    def room(self, name: str, *, session: str | EllipsisType = ..., lasting: bool = False) -> AsyncFenced:
        """Return the default store of another room, under the same lock. See `BlockingFenced.room`."""
        return AsyncFenced(self._remote.in_room(name, session, lasting), self._lock)

    @property
    def lost(self) -> bool:
        """Whether the lock was lost. Without a connection, this turns true before anybody else can get the lock."""
        return self._lock.lost

    def check(self) -> None:
        """Raise `LockLost` if the lock was lost. Call it between the steps of long work."""
        self._lock.check()

    async def wait_lost(self) -> None:
        """Return when the lock is lost or its block has ended. This is for tasks beside the block."""
        await self._lock.wait_over()


class AsyncFencedBlock:
    """The context manager that `fenced` returns. It also decorates async functions and async generators."""

    def __init__(self, new_block: Callable[[], contextlib.AbstractAsyncContextManager[AsyncFenced]]) -> None:
        self._new_block, self._block = new_block, new_block()

    async def __aenter__(self) -> AsyncFenced:
        return await self._block.__aenter__()

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> bool | None:
        return await self._block.__aexit__(kind, error, traceback)

    def __call__[F: Callable[..., Any]](self, function: F) -> F:
        return cast(F, async_locked(self._new_block, function))


class AsyncHeld(AsyncFenced):
    """The handle that `acquire` returns."""

    async def release(self) -> None:
        """Release the lock, and raise `LockLost` if it was lost before. Further calls do nothing."""
        await self._lock.release_once(None)

    async def __aenter__(self) -> AsyncHeld:
        return self

    async def __aexit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        await self._lock.release_once(error)


class AsyncClient:
    """Like `Client`, but its calls are awaited, and its token function may be async. Create one for the process.

    A call that is cancelled makes no further attempt, but a write that it has already sent may still be applied.

    Simultaneous calls share requests, but each has its own outcome. The writes of a key take effect in the order in
    which their calls begin to run, except for `change`, `mutate` and `transact`.

    Each event loop has about 256 calls in flight. The others wait in a queue, which counts towards their timeouts. A
    call that runs out of time there is not sent. Renewals and the waits for taken locks bypass that queue.
    """

    def __init__(
        self,
        servers: str | Sequence[str],
        *,
        token: Token | None = None,
        timeout: float = 10,
        ssl: SSLContext | None = None,
    ) -> None:
        self._transport = AsyncTransport(server_list(servers), token, seconds("timeout", timeout), ssl)

    def room(self, name: str, *, session: str | EllipsisType = ..., lasting: bool = False) -> AsyncRoom:
        """Return a room. This makes no request. The arguments are those of `Client.room`."""
        return AsyncRoom(Remote.room(self._transport, name, session, lasting))

    async def rooms(
        self, prefix: str | AllRooms, *, keys: Iterable[str] | None = None, store: str | None = None
    ) -> list[ListedRoom]:
        """Return the live rooms, sorted by name. The arguments are those of `Client.rooms`."""
        return await list_rooms(self._transport, prefix, keys, store)

    def watch_rooms(
        self,
        prefix: str | AllRooms,
        *,
        keys: Iterable[str] | None = None,
        store: str | None = None,
        topics: Iterable[str] | None = None,
        types: Iterable[str] | None = None,
    ) -> AsyncGenerator[RoomUpdate]:
        """Yield the state of each live room with a prefix, and then the changes of all such rooms.

        Each event comes once, and each room's events come in order. The first connection must succeed within the
        client's timeout. From then on, the watch resumes on any node, with a fresh token, and raises only if a node
        refuses it. Leaving an `async for` over this call closes the connection.

        Args:
            prefix: The beginning of the rooms' names, which must not be empty, or `ALL_ROOMS`.
            keys: Watch only these keys, or prefixes followed by `*`.
            store: The store of `keys`, instead of `default`. Without `keys`, watch all of its keys.
            topics: Watch the messages with these topics, or prefixes followed by `*`.
            types: Watch only these types of events. The start and end of a session always arrive.
        """
        return RoomsWatch(self._transport, selection(prefix, store, keys=keys, topics=topics, types=types)).updates()

    async def serve_rooms(
        self,
        prefix: str | AllRooms,
        handler: Callable[[str, AsyncServed], Awaitable[object]],
        *,
        capacity: int,
        key: str = "owner",
        when: Mapping[str, str | float | bool | None] | None = None,
        ttl: float | None = None,
        name: str | None = None,
        on_load: Callable[[Load], object] | None = None,
        drain: asyncio.Event | None = None,
    ) -> None:
        """Share the live rooms with a prefix among all replicas that call this.

        Each room has one handler, which runs under a `passive` lock. If a replica dies or pauses, one with space takes
        over within the TTL and 2 s. The call never ends a room: a handler does that with `held.end()`, and then has
        30 s to finish.

        A handler is cancelled, once, when somebody else ends its room, its lock is lost, or this call is cancelled.
        `held.lost` is true in the first two cases. A handler that returns or raises before that passes the room on, and
        this replica waits for 1 to 30 s before it takes that room again. Errors, and whatever keeps a room from being
        served for 10 s, go to the logger `conclave`.

        The call runs until it is drained or cancelled, its watch raises as `watch_rooms` would, or the cluster lacks
        the rules for passive locks. In any case, all handlers have returned by then, and their locks are released.

        Args:
            prefix: The beginning of the rooms' names, which must not be empty, or `ALL_ROOMS`.
            handler: Gets a room's name, and the handle through which it makes all its changes.
            capacity: The maximum number of rooms that this replica serves at once.
            key: The key of the lock in each room. Nobody else can write that key while the room is served.
            when: Take only rooms in which these keys of the default store have these values, as in a policy's `while`:
                up to 8 keys, and no dicts or lists. None also matches an absent key. It stops no running handler.
            ttl: The lease of each lock in seconds, 7 by default. A shorter one lets a shorter outage stop handlers.
            name: Names this replica in the data of its locks, which guests can read. The default is a random id.
            on_load: Is called whenever the number of served or waiting rooms changes. It must not be async.
            drain: Once it is set, the replica takes no more rooms, and the call returns when its handlers have.
        """
        await RoomServer(self, handler, capacity, key, drain, when, ttl, name, on_load).run(prefix)

    async def close(self) -> None:
        """Wait for the releases of locks that are under way, and close the connections of this event loop."""
        await self._transport.close()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
