"""A store over HTTP. The blocking and the async client both call this, each with its own transport."""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import EllipsisType
from typing import Any
from urllib.parse import unquote

from ._arguments import millis, present, seconds, segment
from ._change import DELETE, KEEP, changed, returned
from ._draft import Draft, Operation
from ._errors import ConclaveError, bad_request, contention, is_stale, lock_lost
from ._http import Target, Transport
from ._http_blocking import finish
from ._http_kinds import room_of
from ._http_lock import HttpLock, held_in
from ._json import Object, check_size, dumps
from ._model import KeptMessage, LockHolder, Peer, Place, Tally, to_holder, to_kept, to_peer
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


@dataclass(frozen=True)
class Remote:
    transport: Transport
    room_path: str
    store: str = "default"
    guards: tuple[HttpLock, ...] = ()  # writes are applied only while these locks are held
    target: Target = field(default_factory=Target)
    may_be_empty: bool = False  # without a session, its keys read as absent

    @classmethod
    def room(cls, transport: Transport, name: str, session: str | EllipsisType, lasting: bool) -> Remote:
        if not session:
            raise bad_request(f"session: it is {session!r}; leave out the argument to use whichever session is live")
        target = Target(None if session is ... else segment("session", session), lasting)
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

    def _in_one_session(self) -> Remote:
        return replace(self, target=replace(self.target, sticky=True))

    def _is_absent(self, error: ConclaveError) -> bool:
        """Tell a missing key or store from a missing route, which means that the server's URL is wrong."""
        if error.code == "no_session":
            # In the room of a guard, the write that follows reports the loss.
            return self.target.lasting or self.may_be_empty or self._guard_in(self.room_path) is not None
        return error.code == "not_found" and ("key" in error.details or "store" in error.details)

    def _guard_in(self, room_path: str) -> HttpLock | None:
        return next((lock for lock in self.guards if lock._room_path == room_path), None)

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
        segment("key", key)
        place, remote = (self.store, key), self.under(lock_of(options))
        write = Operation.of(operation(do, place, options, remote.fences().get(place), fields))
        return await remote._write_one(write, self._timeout(options.get("timeout")))

    async def _write_one(self, write: Operation, timeout: float) -> Object:
        ok = await self._commit([write], [], timeout)
        return {**ok["results"][0], "repeated": ok.get("repeated")}

    async def compute(self, do: str, key: str, options: WriteOptions, **fields: object) -> Any:
        return computed(do, key, fields, await self.write(do, key, options, **fields))

    async def _commit(self, operations: list[Operation], conditions: list[Object], timeout: float) -> Object:
        """Send a transaction under the locks. It raises `conflict` if one of the conditions does not hold."""
        rooms = dict.fromkeys(op.room for op in operations)
        written = [
            lock
            for room in rooms
            for place, lock in (self.in_room(room) if room else self).locks().items()
            if any(op.room == room and op.affects(place) for op in operations)
        ]
        for lock in (*self.guards, *written):
            lock._check_write()
        owner = next((lock._named.name for lock in (*written, *reversed(self.guards))), None)
        # A request names one owner. Locks that could not share it (see HttpLock._begin) are confirmed just before.
        await _confirm([lock for lock in self.guards if lock._named.name != owner], timeout)
        guards = [lock for lock in self.guards if lock._named.name == owner]
        required = [*map(self._is_held, dict.fromkeys(guards)), *conditions]
        head = f'"if":{dumps(required)},' if required else ""
        body = check_size(f'{{{head}"then":[{",".join(op.text for op in operations)}]}}')
        send, path, query = self.transport.request, f"{self.room_path}/txn", present(owner=owner)
        target = Target(self.target.session, spans_rooms=True) if any(rooms) else self.target
        try:
            ok = await send(
                "POST", path, body, query, timeout=timeout, idempotent=not operations, target=target, returns="applied"
            )
        except ConclaveError as error:
            # A session's end takes its locks with it, but says nothing about those of other rooms.
            if error.code in ("no_session", "session_ended") and error.retry != "unknown":
                named = error.details.get("room")
                if gone := self._guard_in((self.in_room(named) if named else self).room_path):
                    raise lock_lost(gone.place[1], "the room's session has ended") from error
            raise
        if ok["applied"]:
            return ok
        if conditions or len(guards) > 1:
            await _confirm(guards, timeout)
        if not conditions:
            raise lock_lost(guards[-1].place[1], "the servers have refused a write under it")
        raise ConclaveError("conflict", "what the function has read has changed")

    def _is_held(self, lock: HttpLock) -> Object:
        """Return the condition that a lock is still held."""
        room = None if lock._room_path == self.room_path else unquote(room_of(lock._room_path))
        return present(room=room, store=lock.place[0], key=lock.place[1], fence=lock.fence)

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
                    await remote.write("delete", key, {**once, "ttl": None})
                elif may_end(entry):
                    await remote.write("patch", key, once, **replacing(result))
                else:
                    await remote.write("put", key, once, value=result)
            return returned(result, old)

        return await self._until_no_conflict(attempt, options.get("timeout"), f"the key {key!r}")

    async def transact[T](self, run: Callable[[Draft, Reads], Awaitable[T]], timeout: float | None) -> T:
        remote = self._in_one_session()

        async def attempt(left: Callable[[], float]) -> T:
            reads = Reads(remote, left)
            draft = Draft(reads)
            try:
                result = await run(draft, reads)
            except Exception as error:
                # The reads are separate requests, so the function may have failed on a state that never existed.
                if reads.all_requests > 1 and not isinstance(error, ConclaveError) and not is_from_signal(error):
                    try:
                        await remote._commit([], draft.conditions, left())
                    except ConclaveError as refusal:
                        if is_stale(refusal):
                            raise
                raise
            finally:
                draft.end()
            if draft.all_operations or reads.all_requests > 1:
                await remote._commit(draft.all_operations, draft.conditions, left())
            elif reads.all_requests and remote.guards:  # one linearizable read needs no confirmation, but a fence does
                await remote._commit([], [], left())
            return result

        return await self._until_no_conflict(attempt, timeout, "what the transaction reads")

    async def _until_no_conflict[T](
        self, attempt: Callable[[Callable[[], float]], Awaitable[T]], timeout: float | None, what: str
    ) -> T:
        deadline, conflicts = now() + self._timeout(timeout), itertools.count()
        overtime = 0.0

        def left() -> float:
            if now() >= deadline and overtime:
                raise contention(what)
            if now() >= deadline:
                raise ConclaveError("conflict", f"{what} could not be changed before the timeout", "safe")
            return max(0, deadline - now()) + overtime

        while True:
            try:
                return await attempt(left)
            except ConclaveError as error:
                if not is_stale(error):
                    raise
                overtime = OVERTIME
                pause = backoff(next(conflicts), 0.005, 0.3)
                if now() + pause >= deadline:
                    raise contention(what) from error
                await self.transport.sleep(pause)

    def _timeout(self, timeout: float | None) -> float:
        return self.transport.timeout if timeout is None else seconds("timeout", timeout)

    async def open(
        self,
        lasting: bool,
        idle_timeout: float | None,
        grace: float | None,
        linger: float | None,
        profile: str | None,
        state: Mapping[str, object] | None,
        silence: float | None,
    ) -> None:
        if state is not None and not isinstance(state, Mapping):
            raise bad_request(f"state: must be a dict, not {type(state).__name__}")
        body = present(lasting=lasting or None, profile=profile, idle_timeout_ms=millis("idle_timeout", idle_timeout))
        body |= present(grace_ms=millis("grace", grace), linger_ms=millis("linger", linger))
        body |= present(silence_ms=millis("silence", silence), stores={"default": dict(state)} if state else None)
        await self._request("PUT", self.room_path, body, returns="session")

    async def end(self) -> None:
        await self._request("DELETE", self.room_path)
        for lock in held_in(self.transport, self.room_path):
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
        if self.guards:
            raise bad_request("the handle of a lock cannot break locks; use the room")
        query = {"break": "true", **fence_to_break(fence)}
        return await was_held(self._request("DELETE", self._lock_path(key), query=query))

    async def peers(self) -> list[Peer]:
        peers = await self._all_pages(f"{self.room_path}/peers", "peers")
        return [to_peer(p) for p in sorted(peers, key=lambda p: p["joined_rev"])]

    async def send(self, topic: str, data: object, to: Mapping[str, Sequence[str]] | None) -> None:
        body = message(topic, data, to, ephemeral=False)
        if self.guards:
            await self._write_one(Operation.of({"do": "send", **body}), self.transport.timeout)
        else:
            await self._request("POST", f"{self.room_path}/messages", body)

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
        path = f"{self.room_path}/messages/{segment('topic', topic)}/{segment('message_id', message_id)}"
        return bool((await self._request("DELETE", path)).get("existed"))


class Reads:
    """What one run of a transaction's function has read. An async function loads before it reads."""

    def __init__(self, remote: Remote, left: Callable[[], float]) -> None:
        self.requests = 0  # each request may have read a different revision
        self._remote = remote
        self._left = left
        self._keys: dict[Place, Object | None] = {}
        self._lists: dict[Place, tuple[list[Object], int]] = {}
        self._others: dict[str, Reads] = {}

    @property
    def all_requests(self) -> int:
        return self.requests + sum(other.requests for other in self._others.values())

    def in_room(self, name: str) -> Reads:
        """Return the reads of the same run in a room."""
        remote = self._remote.in_room(name)
        if remote.room_path == self._remote.room_path:
            return self
        return self._others.setdefault(name, Reads(replace(remote, may_be_empty=True), self._left))

    def fences(self) -> dict[Place, int]:
        return self._remote.fences()

    async def load(self, place: Place, is_prefix: bool) -> None:
        (store, name), remote = place, self._remote.in_store(place[0])
        # The first result stays, also among concurrent reads: the conditions must be those of what the function saw.
        if is_prefix and place not in self._lists:
            listed = await remote.entries(name, self._left())
            self.requests += 1
            entries, _ = self._lists.setdefault(place, listed)
            for entry in entries:
                self._keys.setdefault((store, entry["key"]), entry)
        elif not is_prefix and place not in self._keys:
            found = None
            if not self._is_listed(place):
                found = await remote.entry(name, self._left())
                self.requests += 1
            self._keys.setdefault(place, None if self._is_listed(place) else found)

    def _is_listed(self, place: Place) -> bool:
        return any(store == place[0] and place[1].startswith(prefix) for store, prefix in self._lists)

    def entry(self, place: Place) -> Object | None:
        finish(self.load(place, is_prefix=False))
        return self._keys[place]

    def entries(self, store: str, prefix: str) -> tuple[list[Object], int]:
        finish(self.load((store, prefix), is_prefix=True))
        return self._lists[store, prefix]


async def _confirm(locks: list[HttpLock], timeout: float) -> None:
    for lock in locks:
        try:
            await lock._renew(timeout)
        except ConclaveError as error:
            if error.code in ("not_holder", "no_session", "session_ended"):
                raise lock_lost(lock.place[1], error.message) from error
            raise
