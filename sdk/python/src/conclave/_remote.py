"""A store over HTTP. The blocking and the async client both call this, each with its own transport."""

import itertools
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import EllipsisType
from typing import Any
from urllib.parse import unquote

from ._arguments import flag, millis, present, seconds, segment, user_segment
from ._change import DELETE, KEEP, changed, returned
from ._draft import Draft, Operation
from ._errors import ConclaveError, bad_request, contention, is_stale
from ._http import Target, Transport
from ._http_kinds import room_of
from ._http_lock import HttpLock, fences_of, held_in
from ._http_order import Key
from ._http_reads import Known, Reads
from ._json import Object, check_size, dumps
from ._model import KeptMessage, LockHolder, Peer, Place, RoomInfo, Tally, to_holder, to_info, to_kept, to_peer
from ._operations import (
    WriteOptions,
    check_change,
    computed,
    fence_to_break,
    lock_of,
    may_end,
    message,
    operation,
    replacing,
    was_held,
)
from ._signals import is_from_signal
from ._time import OVERTIME, backoff, now

_QUICK_RETRIES = 2  # so many conflicts are bad luck, and cause no pause


@dataclass(frozen=True)
class Remote:
    transport: Transport
    room_path: str
    store: str = "default"
    guards: tuple[HttpLock, ...] = ()  # changes are applied only while these locks are held
    target: Target = field(default_factory=Target)
    may_be_empty: bool = False  # without a session, its keys read as absent

    @classmethod
    def room(cls, transport: Transport, name: str, session: str | EllipsisType, lasting: bool) -> Remote:
        if not session:
            raise bad_request(f"session: it is {session!r}; leave out the argument to use whichever session is live")
        target = Target(None if session is ... else segment("session", session), flag("lasting", lasting))
        return cls(transport, f"/v1/rooms/{segment('room', name)}", target=target)

    async def _request(
        self,
        method: str,
        path: str,
        body: Object | str | None = None,
        query: Object | None = None,
        timeout: float | None = None,
        returns: str = "rev",
    ) -> Object:
        send = self.transport.request
        return await send(method, path, body, query, timeout=timeout, target=self.target, returns=returns)

    async def _change(
        self, method: str, path: str, body: Object | None = None, query: Object | None = None, returns: str = "rev"
    ) -> Object:
        """Send a request that is applied only while the guards are held."""
        target = replace(self.target, fences=fences_of(self.guards))
        return await self.transport.request(method, path, body, query, target=target, returns=returns)

    def _in_one_session(self) -> Remote:
        return replace(self, target=replace(self.target, sticky=True))

    @property
    def name(self) -> str:
        return unquote(room_of(self.room_path))

    def _is_absent(self, error: ConclaveError) -> bool:
        """Tell a missing key or store from a missing route, which means that the server's URL is wrong."""
        if error.code == "no_session":
            # In the room of a guard, the write that follows reports the loss.
            return self.target.lasting or self.may_be_empty or bool(self._guards_here())
        return error.code == "not_found" and ("key" in error.details or "store" in error.details)

    def _guards_here(self) -> list[HttpLock]:
        return [lock for lock in self.guards if lock._room_path == self.room_path]

    def in_store(self, name: str) -> Remote:
        segment("store", name)
        return replace(self, store=name)

    def in_room(self, name: str, session: str | EllipsisType = ..., lasting: bool = False) -> Remote:
        """Return another room under the same guards."""
        return replace(Remote.room(self.transport, name, session, lasting), guards=self.guards)

    def under(self, lock: object) -> Remote:
        if lock is None:
            return self
        if not (isinstance(lock, HttpLock) and lock._transport is self.transport and lock.fence):
            raise bad_request("under: must be a lock that this client has acquired")
        return replace(self, guards=(*self.guards, lock))

    def locks(self) -> dict[Place, HttpLock]:
        """Return the locks whose fences the writes of their keys carry."""
        lent = [lock for lock in held_in(self.transport, self.room_path) if lock._lends]
        return {lock.place: lock for lock in (*lent, *self.guards) if lock._room_path == self.room_path}

    def fences(self) -> dict[Place, int]:
        return {place: lock.fence for place, lock in self.locks().items()}

    @property
    def _path(self) -> str:
        return f"{self.room_path}/stores/{segment('store', self.store)}"

    async def entry(self, key: str, timeout: float | None = None) -> Object | None:
        try:
            return await self._request("GET", f"{self._path}/keys/{segment('key', key)}", None, None, timeout, "value")
        except ConclaveError as error:
            if self._is_absent(error):
                return None
            raise

    async def entries(self, prefix: str, timeout: float | None = None) -> tuple[list[Object], int]:
        """Return the entries under a prefix, all of one revision (H10 of writing-a-client.md), and that revision."""
        query = present(prefix=prefix or None)
        try:
            page = await self._request("GET", self._path, None, query, timeout, "entries")
            if page.get("next"):
                send, query = self.transport.request, query | {"all": "true"}
                page = await send(
                    "GET",
                    self._path,
                    None,
                    query,
                    timeout=timeout,
                    target=self.target,
                    returns="entries",
                    is_large=True,
                )
        except ConclaveError as error:
            if self._is_absent(error):
                return [], 0
            raise
        return page["entries"], page["rev"]

    async def _all_pages(self, path: str, field: str) -> list[Object]:
        """Return the items of a list, whose pages may have different revisions."""
        pages = [await self._request("GET", path, returns=field)]
        while after := pages[-1].get("next"):
            pages.append(await self._request("GET", path, query={"after": after}, returns=field))
        return [item for page in pages for item in page[field]]

    async def tally_items(self, prefix: str) -> Tally:
        entries, rev = await self.entries(prefix)
        counts = Counter(entry["key"].removeprefix(prefix).partition("/")[2] for entry in entries)
        other = counts.pop("", 0)
        users = {entry["by"]["user"] for entry in entries if entry["by"].get("user")}
        return Tally(dict(counts), other, len(entries), rev, len(users))

    async def write(self, do: str, key: str, options: WriteOptions, **fields: object) -> Object:
        """Write a key, after the earlier such writes of it."""
        return await self._write(do, key, options, fields, is_ordered=True)

    def _write(self, do: str, key: str, options: WriteOptions, fields: Object, is_ordered: bool) -> Awaitable[Object]:
        segment("key", key)
        place, remote = (self.store, key), self.under(lock_of(options))
        write = Operation.of(operation(do, place, options, remote.fences().get(place), fields))
        ordered = (self.room_path, "key", self.store, key) if is_ordered else None
        return remote._write_one(write, self._timeout(options.get("timeout")), ordered)

    async def _write_one(self, write: Operation, timeout: float, key: Key | None = None) -> Object:
        ok = await self.txn([write], {}, timeout, key)
        return {**ok["results"][0], "repeated": ok.get("repeated")}

    async def compute(self, do: str, key: str, options: WriteOptions, **fields: object) -> Any:
        return computed(do, key, fields, await self.write(do, key, options, **fields))

    async def txn(
        self,
        operations: list[Operation],
        fields: Object,
        timeout: float,
        key: Key | None = None,
        gets: Sequence[Object] = (),
    ) -> Object:
        """Send a transaction under the locks. `fields` are the other fields of its body. `key` gives it an order.

        One without operations may have `gets` in their place.
        """
        rooms = {op.room: None for op in operations}
        written = [
            lock
            for room in rooms
            for place, lock in (self.in_room(room) if room else self).locks().items()
            if any(op.room == room and op.affects(place) for op in operations)
        ]
        own = self.target  # `replace` is slow
        target = Target(own.session, own.lasting, own.sticky, fences=fences_of(self.guards))
        for lock in written:
            lock._check_write()
        owning = written or self.guards[-1:]
        query = present(owner=owning[0]._named.name) if owning else None
        head = "".join([f'"{name}":{dumps(value)},' for name, value in fields.items() if value])
        steps = [op.text for op in operations] or [dumps(get) for get in gets]
        body = check_size(f'{{{head}"then":[{",".join(steps)}]}}')
        send, path = self.transport.request, f"{self.room_path}/txn"
        return await send(
            "POST",
            path,
            body,
            query,
            timeout=timeout,
            idempotent=not operations,
            target=target,
            returns="applied",
            key=key,
            rooms=tuple([segment("room", room) if room else room_of(self.room_path) for room in rooms]),
        )

    async def change(self, key: str, function: Callable[[Any], object], default: Any, options: WriteOptions) -> Any:
        check_change(options)
        remote = self._in_one_session()

        async def attempt(left: Callable[[], float]) -> Any:
            entry = await remote.entry(key, left())
            old = entry["value"] if entry else default
            result = changed(key, function, old)
            if result is not KEEP:
                once: WriteOptions = {**options, "if_rev": entry["rev"] if entry else 0, "timeout": left()}
                if result is DELETE:
                    await remote._write("delete", key, {**once, "ttl": None}, {}, is_ordered=False)
                elif may_end(entry):
                    await remote._write("patch", key, once, replacing(result), is_ordered=False)
                else:
                    await remote._write("put", key, once, {"value": result}, is_ordered=False)
            return returned(result, old)

        return await self._until_no_conflict(attempt, options.get("timeout"), f"the key {key!r}")

    async def transact[T](self, run: Callable[[Draft, Reads], Awaitable[T]], timeout: float | None) -> T:
        remote = self._in_one_session()
        known = Known()
        runs, has_written = itertools.count(1), False

        async def attempt(left: Callable[[], float]) -> T:
            nonlocal known, has_written
            # After a pause, old entries would cause the next conflict of a function that writes.
            is_fresh = next(runs) <= _QUICK_RETRIES + 1 or not has_written
            reads, known = Reads(remote, left, known if is_fresh else Known()), Known()
            draft = Draft(reads)
            try:
                result = await run(draft, reads)
            except Exception as error:
                # The reads are separate requests, so the function may have failed on a state that never existed.
                if not (reads.is_consistent or isinstance(error, ConclaveError) or is_from_signal(error)):
                    try:
                        await reads.commit([], draft.conditions, known)
                    except ConclaveError as refusal:
                        if is_stale(refusal):
                            raise
                raise
            finally:
                draft.end()
                has_written = bool(draft.all_operations)
            if draft.all_operations or not reads.is_consistent:
                await reads.commit(draft.all_operations, draft.conditions, known)
            elif remote.guards or reads.names_session:  # reads of one revision need no confirmation, but these do
                await reads.commit([], [], known)
            return result

        return await self._until_no_conflict(attempt, timeout, "what the transaction reads")

    async def _until_no_conflict[T](
        self, attempt: Callable[[Callable[[], float]], Awaitable[T]], timeout: float | None, what: str
    ) -> T:
        deadline, conflicts = now() + self._timeout(timeout), 0

        def is_bounded() -> bool:
            """A slow function may use up the client's timeout by itself, so that spares the first two runs (W15)."""
            return timeout is not None or conflicts > 1

        def left() -> float:
            if not is_bounded():
                return self.transport.timeout
            if now() >= deadline and conflicts:
                raise contention(what)
            if now() >= deadline:
                raise ConclaveError("conflict", f"{what} could not be changed before the timeout", "safe")
            return max(0, deadline - now()) + (OVERTIME if conflicts else 0)

        while True:
            try:
                return await attempt(left)
            except ConclaveError as error:
                if not is_stale(error):
                    raise
                conflicts += 1
                pause = backoff(conflicts - _QUICK_RETRIES - 1, 0.005, 0.3) if conflicts > _QUICK_RETRIES else 0
                if is_bounded() and now() + pause >= deadline:
                    raise contention(what) from error
                await self.transport.sleep(pause)

    def _timeout(self, timeout: float | None) -> float:
        return self.transport.timeout if timeout is None else seconds("timeout", timeout)

    async def open(
        self,
        lasting: bool | None,
        idle_timeout: float | None,
        grace: float | None,
        linger: float | None,
        profile: str | None,
        state: Mapping[str, object] | None,
        silence: float | None,
    ) -> None:
        if state is not None and not isinstance(state, Mapping):
            raise bad_request(f"state: must be a dict, not {type(state).__name__}")
        if self.target.lasting and (lasting is False or idle_timeout is not None or linger is not None):
            raise bad_request(
                "open: the handle declares the room persistent, but lasting=False, linger and idle_timeout are for a "
                "temporary one; leave them out, or use a handle without lasting"
            )
        body = present(lasting=flag("lasting", lasting) or self.target.lasting or None, profile=profile)
        body |= present(idle_timeout_ms=millis("idle_timeout", idle_timeout))
        body |= present(grace_ms=millis("grace", grace), linger_ms=millis("linger", linger))
        body |= present(silence_ms=millis("silence", silence), stores={"default": dict(state)} if state else None)
        await self._change("PUT", self.room_path, body, returns="session")

    async def info(self) -> RoomInfo | None:
        try:
            return to_info(await self._request("GET", self.room_path, returns="session"))
        except ConclaveError as error:
            if error.code == "no_session":
                return None
            raise

    async def end(self) -> None:
        await self._change("DELETE", self.room_path)
        for lock in (*held_in(self.transport, self.room_path), *self._guards_here()):
            lock._ended_room = True

    def _lock_path(self, key: str) -> str:
        return f"{self.room_path}/locks/{segment('store', self.store)}/{segment('key', key)}"

    async def lock_holders(self, key: str) -> list[LockHolder]:
        try:
            lock = await self._request("GET", self._lock_path(key), returns="holders")
        except ConclaveError as error:
            if self._is_absent(error):
                return []
            raise
        return [to_holder(holder) for holder in lock["holders"]]

    async def break_lock(self, key: str, fence: int | EllipsisType) -> bool:
        query = {"break": "true", **fence_to_break(fence)}
        return await was_held(self._change("DELETE", self._lock_path(key), query=query))

    async def peers(self) -> list[Peer]:
        peers = await self._all_pages(f"{self.room_path}/peers", "peers")
        return [to_peer(p) for p in sorted(peers, key=lambda p: p["joined_rev"])]

    async def set_peer(self, peer_id: str, **fields: object) -> None:
        """Change the fields that are not `...`."""
        body = {name: value for name, value in fields.items() if value is not ...}
        await self._change("PATCH", f"{self.room_path}/peers/{segment('peer_id', peer_id)}", body)

    async def remove_peer(self, peer_id: str, bar: bool) -> None:
        query = None if bar else {"bar": "false"}
        await self._change("DELETE", f"{self.room_path}/peers/{segment('peer_id', peer_id)}", query=query)

    async def set_banned(self, user: str, banned: bool) -> None:
        await self._change("PUT" if banned else "DELETE", f"{self.room_path}/barred/{user_segment(user)}")

    async def send(self, topic: str, data: object, to: Mapping[str, Sequence[str]] | None, ephemeral: bool) -> None:
        """Send a message, after the earlier ones of its topic."""
        body = message(topic, data, to, flag("ephemeral", ephemeral))
        key = (self.room_path, "ephemeral" if ephemeral else "message", segment("topic", topic))
        if not ephemeral:
            await self._write_one(Operation.of({"do": "send", **body}), self.transport.timeout, key)
            return
        target = Target(self.target.session, fences=fences_of(self.guards))  # it cannot open a room
        path = f"{self.room_path}/messages"
        await self.transport.request(
            "POST", path, check_size(dumps(body)), target=target, kind="writes", key=key, once=True
        )

    async def kept(self, topic: str, before: str | None, limit: int) -> list[KeptMessage]:
        path = f"{self.room_path}/messages/{segment('topic', topic)}"
        found: list[Object] = []
        cursor: str | None = before or "end"
        while cursor and len(found) < limit:  # the servers also limit a page's size in bytes
            query = {"before": cursor, "limit": min(limit - len(found), 1000)}
            page = await self._request("GET", path, query=query, returns="messages")
            found, cursor = page["messages"] + found, page.get("next")
        return [to_kept(m) for m in found]

    async def delete_message(self, topic: str, message_id: str) -> bool:
        segment("message_id", message_id)
        write = Operation.of({"do": "delete_message", "topic": topic, "message": message_id})
        key = (self.room_path, "message", segment("topic", topic))
        return bool(
            (await self._write_one(write, self.transport.timeout, key)).get("existed")
        )  # its route opens no room
