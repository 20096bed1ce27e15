"""The blocking client, for web backends and scripts."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from ssl import SSLContext
from typing import TYPE_CHECKING, Any, TypeVar

from ._arguments import millis, present, seconds, segment, server_list
from ._blocking_lock import BlockingLock, held_in
from ._errors import ConclaveError, bad_request
from ._http import Transport
from ._json import Object, clone
from ._model import Entry, Peer, to_entry, to_peer
from ._operations import WriteOptions, item_list, message, operation, transaction, transaction_result
from ._time import backoff, now

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")


class BlockingStore:
    """A named set of keys with JSON values. Every method makes a request, and reads are linearizable.

    All writes take `WriteOptions`. All methods raise `ConclaveError`, with the code `no_session` if the room has no
    session: nobody has joined it, and it was not opened.
    """

    def __init__(self, transport: Transport, room_path: str, name: str) -> None:
        self._transport = transport
        self._room_path = room_path
        self._store = name
        self._path = f"{room_path}/stores/{segment('store', name)}"

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or `default` if the key is absent."""
        entry = self.entry(key)
        return entry.value if entry else default

    def entry(self, key: str, *, timeout: float | None = None) -> Entry | None:
        """Return a key's value with its revision and author, or None if the key is absent."""
        try:
            return to_entry(self._transport.request("GET", f"{self._path}/keys/{segment('key', key)}", timeout=timeout))
        except ConclaveError as error:
            if _is_absent(error):
                return None
            raise

    def to_dict(self, prefix: str = "") -> dict[str, Any]:
        """Return the values of all keys that start with `prefix`. A large store is read in pages, not atomically."""
        try:
            return {e["key"]: e["value"] for e in self._list(self._path, "entries", present(prefix=prefix or None))}
        except ConclaveError as error:
            if _is_absent(error):
                return {}
            raise

    def _list(self, path: str, field: str, query: Object) -> Iterator[Object]:
        while True:
            page = self._transport.request("GET", path, query=query)
            yield from page[field]
            if not page.get("next"):
                return
            query = {**query, "after": page["next"]}

    def set(self, key: str, value: object, **options: Unpack[WriteOptions]) -> None:
        """Replace the value."""
        self._write("put", key, options, value=value)

    def delete(self, key: str, **options: Unpack[WriteOptions]) -> bool:
        """Delete a key, and return whether it existed."""
        return bool(self._write("delete", key, options).get("existed"))

    def update(self, key: str, value: object, **options: Unpack[WriteOptions]) -> Any:
        """Merge a dict into the stored one (one level deep) or extend a list, on the servers. Return the result."""
        return self._compute("update", key, options, value=value)

    def append(
        self, key: str, items: Iterable[object], *, unique: bool = False, **options: Unpack[WriteOptions]
    ) -> Any:
        """Append items to a list, with `unique` only those that it lacks. Return the list."""
        return self._compute("append", key, options, values=item_list(items), **present(unique=unique or None))

    def remove(self, key: str, items: Iterable[object], **options: Unpack[WriteOptions]) -> Any:
        """Remove every occurrence of the items from a list. Return the list."""
        return self._compute("remove", key, options, values=item_list(items))

    def add(self, key: str, amount: float = 1, **options: Unpack[WriteOptions]) -> Any:
        """Add to a number, and return the sum. An absent key counts as 0."""
        return self._compute("add", key, options, by=amount)

    def change(self, key: str, function: Callable[[Any], T], default: Any = None, **options: Unpack[WriteOptions]) -> T:
        """Replace the value with `function(value)` by compare-and-set, and return the new value.

        The function gets a copy of `default` if the key is absent. It runs again whenever somebody else was faster, so
        it must have no side effects. If it raises an exception, nothing is written and `change` raises it.
        """
        if options.get("if_rev") is not None:
            raise bad_request("if_rev: change sets its own condition")
        deadline, conflicts = now() + self._timeout(options), itertools.count()
        while True:
            entry = self.entry(key, timeout=max(0, deadline - now()))
            value = function(entry.value if entry else clone(default))
            if now() >= deadline:
                raise ConclaveError("conflict", f"the key {key!r} could not be changed before the timeout", "safe")
            options.update({"if_rev": entry.rev if entry else 0, "timeout": max(0, deadline - now())})
            try:
                self.set(key, value, **options)
            except ConclaveError as error:
                if error.code != "conflict":
                    raise
                pause = backoff(next(conflicts), 0.005, 0.3)
                if now() + pause >= deadline:
                    raise ConclaveError("conflict", f"others kept changing the key {key!r}", "safe") from error
                time.sleep(pause)
            else:
                return value

    def lock(self, key: str, *, wait: float | None = None, ttl: float = 15) -> BlockingLock:
        """Return a lock for `with`. While it is held, only the thread in the block can write the key.

        A thread cannot be interrupted, so a lost lock does not stop the block. Instead, `check` and the end of the
        block raise `LockLost`, and so do writes of the key and writes that have the lock as `under`.

        Args:
            key: The key to lock. It need not exist.
            wait: How many seconds to wait before `lock_timeout` is raised. With 0, a lock that is taken raises
                `locked`. By default, there is no limit.
            ttl: How many seconds the lock outlives this process, at least 1. A background thread renews it.
        """
        return BlockingLock(self._transport, self._room_path, (self._store, key), ttl, wait)

    def _timeout(self, options: WriteOptions) -> float:
        timeout = options.get("timeout")
        return self._transport.timeout if timeout is None else seconds("timeout", timeout)

    def _compute(self, do: str, key: str, options: WriteOptions, **fields: object) -> Any:
        result = self._write(do, key, options, **fields)
        # The response to a repeat has no value if the entry has changed since.
        return result["value"] if "value" in result else self.get(key)

    def _write(self, do: str, key: str, options: WriteOptions, **fields: object) -> Object:
        segment("key", key)
        place, under = (self._store, key), options.get("under")
        lock = held = held_in(self._transport, self._room_path).get(place)
        if under:
            ours = isinstance(under, BlockingLock) and under._belongs_to(self._transport, self._room_path)
            if not (isinstance(under, BlockingLock) and ours and under.fence):
                raise bad_request("under: must be a lock that was acquired in this room")
            lock = under
        if lock:
            lock.check()
        body = transaction(operation(do, place, options, held.fence if held else None, fields), under)
        query = present(owner=lock._owner if lock else None)
        ok = self._transport.request("POST", f"{self._room_path}/txn", body, query, timeout=self._timeout(options))
        return transaction_result(ok, under)


def _is_absent(error: ConclaveError) -> bool:
    """Tell a missing key or store from a missing route, which means that the server's URL is wrong."""
    return error.code == "not_found" and ("key" in error.details or "store" in error.details)


class BlockingRoom(BlockingStore):
    """A room, used from outside: the caller is not a peer. It is also the room's `default` store.

    Attributes:
        name: The name of the room.
    """

    def __init__(self, transport: Transport, name: str) -> None:
        super().__init__(transport, f"/v1/rooms/{segment('room', name)}", "default")
        self.name = name

    def store(self, name: str) -> BlockingStore:
        """Return another store of the room. A store exists as soon as it has a key."""
        return BlockingStore(self._transport, self._room_path, name)

    def open(
        self,
        *,
        lasting: bool = False,
        idle_timeout: float | None = None,
        grace: float | None = None,
        linger: float | None = None,
        profile: str | None = None,
    ) -> None:
        """Start a session unless the room has one, so that it can be written before anybody joins.

        Until the first peer joins, the session ends after `idle_timeout` seconds without a write (300 by default). The
        other arguments are those of `join`.
        """
        body = present(lasting=lasting or None, profile=profile, idle_timeout_ms=millis("idle_timeout", idle_timeout))
        body |= present(grace_ms=millis("grace", grace), linger_ms=millis("linger", linger))
        self._transport.request("PUT", self._room_path, body)

    def end(self) -> None:
        """End the session, which deletes its data and disconnects its peers."""
        self._transport.request("DELETE", self._room_path)

    def peers(self) -> list[Peer]:
        """Return everybody in the room, in the order in which they joined."""
        peers = self._list(f"{self._room_path}/peers", "peers", {})
        return [to_peer(p) for p in sorted(peers, key=lambda p: p["joined_rev"])]

    def send(self, topic: str, data: object, *, to: Mapping[str, Sequence[str]] | None = None) -> None:
        """Send a message to everybody, or to the `peers`, `users`, `refs` or `roles` that `to` lists."""
        self._transport.request("POST", f"{self._room_path}/messages", message(topic, data, to, ephemeral=False))


class Client:
    """Makes blocking HTTP requests. Create one for the process: it is safe to share between threads and across a fork.

    A request that fails is repeated on the next node until its timeout. Writes carry an `Idempotency-Key`, so each is
    applied at most once.

    Args:
        servers: The URLs of the nodes, as a list or separated by commas.
        token: A token, or a function that returns a fresh one. It is called again when the servers refuse the token.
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
        self._transport = Transport(server_list(servers), token, seconds("timeout", timeout), ssl)

    def room(self, name: str) -> BlockingRoom:
        """Return a room. This makes no request."""
        return BlockingRoom(self._transport, name)

    def close(self) -> None:
        """Close the idle connections."""
        self._transport.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
