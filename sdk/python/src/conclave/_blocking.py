"""The blocking client, for web backends and scripts."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from ssl import SSLContext
from types import EllipsisType
from typing import Any, Unpack, cast

from ._arguments import present, seconds, server_list
from ._blocking_lock import BlockingLock
from ._change import in_place
from ._decorators import locked
from ._draft import Draft
from ._http_blocking import BlockingTransport, finish
from ._http_lock import lock_terms
from ._http_reads import Reads
from ._list_rooms import AllRooms, ListedRoom, list_rooms
from ._model import Entry, KeptMessage, LockHolder, Peer, RoomInfo, Tally, to_entry
from ._operations import WriteOptions, at_field, item_list
from ._remote import Remote
from ._transaction import Transaction, run_at_once
from ._with_statement import Watched, watched


class BlockingStore:
    """A named set of keys with JSON values. Every method makes a request, and reads are linearizable.

    All writes take `WriteOptions`. All methods raise `ConclaveError`, with the code `no_session` if the room has no
    session: nobody has joined it, and it was not opened.
    """

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or `default` if the key is absent."""
        entry = finish(self._remote.entry(key))
        return entry["value"] if entry else default

    def entry(self, key: str, *, timeout: float | None = None) -> Entry | None:
        """Return a key's value with its revision and author, or None if the key is absent."""
        entry = finish(self._remote.entry(key, timeout))
        return to_entry(entry) if entry else None

    def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`. They are all of one revision."""
        entries, _ = finish(self._remote.entries(prefix))
        return {entry["key"]: entry["value"] for entry in entries}

    def tally_items(self, prefix: str) -> Tally:
        """Count keys by what follows the prefix and one segment: `up/ada/q7` counts for `q7`.

        It reads the entries as `to_dict` does, so it counts only those that the caller may read.
        """
        return finish(self._remote.tally_items(prefix))

    def set(self, key: str, value: object, **options: Unpack[WriteOptions]) -> None:
        """Replace the value."""
        finish(self._remote.write("put", key, options, value=value))

    def delete(self, key: str, **options: Unpack[WriteOptions]) -> bool:
        """Delete a key, and return whether it existed."""
        result = finish(self._remote.write("delete", key, options))
        return bool(result.get("existed"))

    def update(self, key: str, value: object, **options: Unpack[WriteOptions]) -> Any:
        """Merge a dict into the stored one (one level deep) or extend a list, on the servers. Return the result."""
        return finish(self._remote.compute("update", key, options, value=value))

    def append(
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
        return finish(self._remote.compute("append", key, options, **fields, **at_field(path, initial)))

    def remove(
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
        return finish(self._remote.compute("remove", key, options, **fields, **at_field(path, initial)))

    def add(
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
        return finish(self._remote.compute("add", key, options, **fields, **at_field(path, initial)))

    def change(
        self, key: str, function: Callable[[Any], object], default: Any = None, **options: Unpack[WriteOptions]
    ) -> Any:
        """Replace the value with `function(value)` by compare-and-set, and return the new value. See `Store.change`."""
        return finish(self._remote.change(key, function, default, options))

    def mutate(
        self, key: str, function: Callable[[Any], object], default: Any = None, **options: Unpack[WriteOptions]
    ) -> Any:
        """Edit a list or dict in place by compare-and-set, and return the new value. See `Store.mutate`."""
        return self.change(key, in_place(key, function, options.get("ttl")), default, **options)

    def transact[T](self, function: Callable[[Transaction], T], *, timeout: float | None = None) -> T:
        """Apply the writes of `function(tx)` together or not at all, and return its result.

        The function runs again if something that it has read has changed, so it must have no side effects. If that
        goes on until the timeout, `conflict` is raised. It can read 128 keys or lists, and make 128 writes.
        """

        async def run(draft: Draft, reads: Reads) -> T:
            return run_at_once(function, Transaction(draft, self._remote.store, self._remote.fences(), reads))

        return finish(self._remote.transact(run, timeout))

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
    ) -> FencedBlock:
        """Hold a lock for a `with` block, which gets a handle to write through.

        A thread cannot be interrupted, so a lost lock does not stop the block. Instead, the handle's writes, its
        `check` and the end of the block raise `LockLost`.

        Args:
            key: The key to lock. It need not exist. While it is locked, only the handle can write it.
            wait: How many seconds to wait before `lock_timeout` is raised. With 0, a lock that is taken raises
                `locked`. By default, there is no limit.
            ttl: How many seconds the lock outlives this process, at least 1. A background thread renews it.
            shared: Any number of callers can hold a shared lock at once. They exclude only those in another mode.
            permits: How many callers can hold the lock at once, as in a semaphore.
            data: A small JSON value that `lock_holders` shows while the lock is held, such as this process's address.
            delay: If the lock expires, nobody gets it for this many seconds, so that the holder's last work can end.
            passive: The lock is no use of its room. It opens none, and neither restarts nor suspends the room's idle
                timeout or linger. It is lost when the room ends. It cannot be combined with `delay`.
        """
        return FencedBlock(
            self._remote,
            lambda: self._fenced_lock(key, ttl, wait)._on_terms(lock_terms(shared, permits, data, delay, passive)),
        )

    def acquire(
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
    ) -> BlockingHeld:
        """Like `fenced`, for frameworks that acquire and release in separate calls.

        The lock is renewed until the handle's `release`, which any thread may call, or until the end of a `with` block
        on the handle. Each call is a holder of its own, so a second one waits for the first.
        """
        lock = (
            self._fenced_lock(key, ttl, wait)
            ._on_terms(lock_terms(shared, permits, data, delay, passive))
            ._without_block()
        )
        return lock._enter(None, lambda: BlockingHeld(self._remote.under(lock), lock))

    def _fenced_lock(self, key: str, ttl: float, wait: float | None) -> BlockingLock:
        remote = self._remote
        lock = BlockingLock(remote.transport, remote.room_path, (remote.store, key), ttl, wait, lends=False)
        return lock._through(remote.target, remote.guards)

    def lock(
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
    ) -> BlockingLock:
        """Like `fenced`, but without a handle.

        The code in the block can write the locked key, and other keys are protected only with `under=lock`.
        """
        lock = BlockingLock(self._remote.transport, self._remote.room_path, (self._remote.store, key), ttl, wait)
        terms = lock_terms(shared, permits, data, delay, passive)
        return lock._through(self._remote.target, self._remote.guards)._on_terms(terms)

    def lock_holders(self, key: str) -> list[LockHolder]:
        """Return who holds a lock, in the order of their grants. The list is empty if nobody does."""
        return finish(self._remote.lock_holders(key))

    def break_lock(self, key: str, *, fence: int | EllipsisType = ...) -> bool:
        """Take a lock away from its holders, so that the next waiter gets it. Return whether a grant was ended.

        With the `fence` of a holder, end only that grant, so that a late call cannot hit the next holder.
        """
        return finish(self._remote.break_lock(key, fence))


class BlockingRoom(BlockingStore):
    """A room, used from outside: the caller is not a peer. It is also the room's `default` store.

    Attributes:
        name: The name of the room.
    """

    def __init__(self, remote: Remote) -> None:
        super().__init__(remote)
        self.name = remote.name

    def store(self, name: str) -> BlockingStore:
        """Return another store of the room. A store exists as soon as it has a key."""
        return BlockingStore(self._remote.in_store(name))

    def open(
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
        finish(self._remote.open(lasting, idle_timeout, grace, linger, profile, state, silence))

    def info(self) -> RoomInfo | None:
        """Describe the live session, or return None if there is none."""
        return finish(self._remote.info())

    def end(self) -> None:
        """End the session, which deletes its data and disconnects its peers."""
        finish(self._remote.end())

    def kept(self, topic: str, *, before: str | None = None, limit: int = 50) -> list[KeptMessage]:
        """Return the last `limit` messages that a topic keeps, or the last before the id `before`, oldest first."""
        return finish(self._remote.kept(topic, before, limit))

    def delete_message(self, topic: str, message_id: str) -> bool:
        """Delete a kept message for everybody, and return whether it existed."""
        return finish(self._remote.delete_message(topic, message_id))

    def peers(self) -> list[Peer]:
        """Return everybody in the room, in the order in which they joined."""
        return finish(self._remote.peers())

    def set_peer(
        self, peer_id: str, *, name: str | EllipsisType = ..., ref: str | EllipsisType = ..., data: object = ...
    ) -> None:
        """Change what others see of a peer. What you leave out stays as it is."""
        finish(self._remote.set_peer(peer_id, name=name, ref=ref, data=data))

    def set_role(self, peer_id: str, role: str) -> None:
        """Give a peer's user another role until the session ends."""
        finish(self._remote.set_peer(peer_id, role=role))

    def remove_peer(self, peer_id: str, *, bar: bool = True) -> None:
        """Remove a peer, and ban its user unless `bar` is false."""
        finish(self._remote.remove_peer(peer_id, bar))

    def ban(self, user: str) -> None:
        """Ban a user, who need not be in the room, until the session ends, or for 24 hours in a persistent room."""
        finish(self._remote.set_banned(user, True))

    def unban(self, user: str) -> None:
        """Let a user who was banned or removed come back."""
        finish(self._remote.set_banned(user, False))

    def send(
        self, topic: str, data: object, *, to: Mapping[str, Sequence[str]] | None = None, ephemeral: bool = False
    ) -> None:
        """Send a message to everybody, or to the `peers`, `users`, `refs` or `roles` that `to` lists.

        An `ephemeral` one bypasses the log, opens no room, and is never repeated after an unknown outcome.
        """
        finish(self._remote.send(topic, data, to, ephemeral))


class BlockingFenced(BlockingRoom):
    """A room and one of its stores, whose changes are applied only while a lock is held.

    Otherwise they raise `LockLost`. That covers writes to any key, and all other calls, such as `end` and `ban`.

    Attributes:
        fence: The fencing token. It grows with each grant, so other systems can refuse the writes of an earlier holder.
    """

    def __init__(self, remote: Remote, lock: BlockingLock) -> None:
        super().__init__(remote)
        self._lock = lock
        self.fence = lock.fence

    def store(self, name: str) -> BlockingFenced:
        """Return another store of the room, under the same lock."""
        return BlockingFenced(self._remote.in_store(name), self._lock)

    def room(self, name: str, *, session: str | EllipsisType = ..., lasting: bool = False) -> BlockingFenced:
        """Return the default store of another room, under the same lock. The arguments are those of `Client.room`.

        The token must be a server's or an operator's for both rooms. That room's `no_session` says nothing about the
        lock.
        """
        return BlockingFenced(self._remote.in_room(name, session, lasting), self._lock)

    @property
    def lost(self) -> bool:
        """Whether the lock was lost. Without a connection, this turns true before anybody else can get the lock."""
        return self._lock.lost

    def check(self) -> None:
        """Raise `LockLost` if the lock was lost. Call it between the steps of long work."""
        self._lock.check()


class FencedBlock(Watched):
    """The context manager that `fenced` returns.

    As a decorator, it holds the lock during each call, and for a generator from its first step until it is closed.
    """

    def __init__(self, remote: Remote, new_lock: Callable[[], BlockingLock]) -> None:
        self._remote, self._new_lock = remote, new_lock
        self._lock = new_lock()

    def __enter__(self) -> BlockingFenced:
        return self._lock._enter(self._statement(), lambda: BlockingFenced(self._remote.under(self._lock), self._lock))

    @watched
    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        self._lock._left = True
        self._lock._release_once(error)

    def __call__[F: Callable[..., Any]](self, function: F) -> F:
        return cast(F, locked(lambda: FencedBlock(self._remote, self._new_lock), function))


class BlockingHeld(BlockingFenced, Watched):
    """The handle that `acquire` returns."""

    def release(self) -> None:
        """Release the lock, and raise `LockLost` if it was lost before. Further calls do nothing."""
        self._lock._left = True
        self._lock._release_once(None)

    def __enter__(self) -> BlockingHeld:
        try:
            self._lock._in_statement = self._lock._in_statement or self._statement()
            return self
        except BaseException:
            self._lock._give_up()
            raise

    @watched
    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        self._lock._left = True
        self._lock._release_once(error)


class Client:
    """Makes blocking HTTP requests. Create one for the process: it is safe to share between threads and across a fork.

    A request that fails is repeated on the next node until its timeout. Writes carry an `Idempotency-Key`, so each is
    applied at most once.

    Args:
        servers: The URLs of the nodes, as a list or separated by commas.
        token: A token, or a function that returns a fresh one. It is called for each request, so a slow one
            should cache its result. A lock's renewals call it in another thread, with the context variables of the
            call that took the lock. To end a call or a lock, it raises a `ConclaveError` with the code `forbidden`.
        timeout: How many seconds a call may take.
        ssl: The TLS settings, for example with a private certificate authority.
    """

    def __init__(
        self,
        servers: str | Sequence[str],
        *,
        token: str | Callable[[], str] | None = None,
        timeout: float = 10,
        ssl: SSLContext | None = None,
    ) -> None:
        self._transport = BlockingTransport(server_list(servers), token, seconds("timeout", timeout), ssl)

    def room(self, name: str, *, session: str | EllipsisType = ..., lasting: bool = False) -> BlockingRoom:
        """Return a room. This makes no request.

        Args:
            name: The name of the room.
            session: Use only this session, such as a webhook's. Once it has ended, calls raise `session_ended`.
            lasting: `open`, a write or a lock opens a persistent session if the room has none, and makes a live one
                persistent. Until then, its keys read as absent.
        """
        return BlockingRoom(Remote.room(self._transport, name, session, lasting))

    def rooms(
        self, prefix: str | AllRooms, *, keys: Iterable[str] | None = None, store: str | None = None
    ) -> list[ListedRoom]:
        """Return the live rooms, sorted by name. It takes one request for up to 1,000 rooms.

        Args:
            prefix: The beginning of their names, which must not be empty, or `ALL_ROOMS`.
            keys: Also read these entries of each room: keys, or prefixes followed by `*`.
            store: The store of `keys`, instead of `default`. Without `keys`, read all of its entries.
        """
        return finish(list_rooms(self._transport, prefix, keys, store))

    def close(self) -> None:
        """Close the idle connections."""
        self._transport.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
