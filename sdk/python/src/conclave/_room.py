"""Joining a room with asyncio."""

import asyncio
import copy
import operator
from collections.abc import Callable, Generator, Mapping, Sequence
from datetime import datetime
from functools import partial
from ssl import SSLContext
from typing import Any

from ._arguments import millis, present, seconds, segment, server_list
from ._batch import Write
from ._connection import Connection, room_left
from ._core import Core
from ._credentials import Credentials, Token
from ._errors import ConclaveError
from ._json import Object, clone, dumps, loads, same
from ._model import KeptMessage, Message, Peer, Status, StatusChange, to_author, to_kept, to_peer
from ._operations import message
from ._scope import Scope
from ._socket import AiohttpSocket, Connect
from ._store import Store, single
from ._streams import Stream
from ._tasks import finishes, stop
from ._watch import Selection, Watch, matches


class ConclaveRoom(Store):
    """A room that this program has joined. It is also the room's `default` store. Create it with `join`.

    The room reconnects by itself. It belongs to the event loop that has joined it: other loops can only read, write and
    leave.

    Attributes:
        name: The name of the room.
    """

    def __init__(self, core: Core, name: str) -> None:
        super().__init__(Scope(core), "default")
        self.name = name
        self._leaving: asyncio.Task[None] | None = None

    def store(self, name: str) -> Store:
        """Return another store of the room. A store exists as soon as it has a key."""
        return Store(self._scope, name)

    @property
    def status(self) -> Status:
        """`connected`, `reconnecting` or `closed`."""
        return self._core.connection.status

    def status_changes(self) -> Stream[StatusChange]:
        """Yield each later change of the status. The last one is `closed`."""
        return self._core.statuses.subscribe(lambda change: [change], lambda c: (c.status, c.new_peer, c.new_session))

    @property
    def time(self) -> datetime:
        """The time on the servers' clock, which is the same for everybody in the room."""
        return self._core.connection.clock.time

    @property
    def peer_id(self) -> str | None:
        """The id of this client's peer. An observer has none."""
        return self._core.peer

    @property
    def peers(self) -> list[Peer]:
        """Everybody in the room, including this client, in the order in which they joined."""
        return [to_peer(p) for p in sorted(self._core.replica.peers.values(), key=lambda p: p["joined_rev"])]

    def watch_peers(self) -> Stream[list[Peer]]:
        """Yield `peers` now, and whenever it changes."""
        return self._core.peer_changes.follow(lambda: self.peers, operator.eq, copy.deepcopy)

    @property
    def peer_count(self) -> int:
        """The number of peers, including this one. It is also available with `Watch(peer_count=True)`."""
        return len(self._core.replica.peers) if self._core.peer_count is None else self._core.peer_count

    def watch_peer_count(self) -> Stream[int]:
        """Yield `peer_count` now, and whenever it changes."""
        return self._core.peer_changes.follow(lambda: self.peer_count, operator.eq, int)

    @property
    def presence(self) -> dict[str, Any]:
        """The presence values of the other peers, by peer id."""
        self._core.selection.check_presence()
        return {peer: clone(value) for peer, value in self._core.presence.others.items()}

    def watch_presence(self) -> Stream[dict[str, Any]]:
        """Yield `presence` now, and whenever it changes."""
        return self._core.presence_changes.follow(lambda: self.presence, same, clone)

    def set_presence(self, value: object) -> None:
        """Show a value to the other peers without storing it. The latest value is sent up to 20 times a second."""
        self._core.home.check("set_presence")
        self._core.presence.set(value)

    async def send(
        self, topic: str, data: object, *, to: Mapping[str, Sequence[str]] | None = None, ephemeral: bool = False
    ) -> None:
        """Send a message to the others.

        Args:
            topic: What the receivers pass to `messages`.
            data: Any JSON value.
            to: Lists of `peers`, `users`, `refs` or `roles`, such as `{"roles": ["host"]}`. By default, everybody.
            ephemeral: Bypass the log and the queue of writes. The message is dropped if there is no connection.
        """
        send = {"do": "send", **message(topic, data, to, ephemeral)}
        if ephemeral:
            await self._core.home.run(partial(self._cast, dumps(send)), self._core.timeout)
        else:
            await self._scope.submit(single(send))

    async def _cast(self, body: str) -> None:
        core = self._core
        if core.writer.ended:
            raise core.writer.ended
        if self.status == "connected":
            response = core.connection.request(body, "once").response
            try:
                if await finishes(response, core.timeout):
                    response.result()
            except ConclaveError as error:
                if error.code != "unavailable":
                    raise

    def messages(self, topic: str = "*") -> Stream[Message]:
        """Yield the later messages on a topic, or on all topics that match a prefix and `*`.

        Right after the join, it begins with the messages since the join, except those that their topic keeps.
        """
        if topic != "*":
            self._core.selection.check_topic(topic)

        def select(m: Object) -> list[Message]:
            return [Message(m["topic"], clone(m["data"]), to_author(m["from"]))] if matches(topic, m["topic"]) else []

        stream = self._core.messages.subscribe(select, None)
        self._core.early.replay(topic, stream)
        return stream

    def kept(self, topic: str) -> list[KeptMessage]:
        """Return the messages that a topic keeps, oldest first. They include this client's own."""
        return [to_kept(m) for m in self._kept(topic)]

    def watch_kept(self, topic: str) -> Stream[list[KeptMessage]]:
        """Yield `kept(topic)` now, and whenever it changes."""
        last: list[Object] | None = None
        self._kept(topic)

        def select(_: None) -> list[list[KeptMessage]]:
            nonlocal last
            before, last = last, list(self._core.replica.kept.get(topic, {}).values())
            return [] if before == last else [[to_kept(m) for m in last]]

        return self._core.kept_changes.subscribe(select, lambda _: None, [None])

    def _kept(self, topic: str) -> list[Object]:
        self._core.selection.check_topic(topic)
        return list(self._core.replica.kept.get(topic, {}).values())

    def has_older(self, topic: str) -> bool:
        """Report whether the servers may keep older messages than `kept(topic)` has, because of `Watch.messages`."""
        return topic in self._core.replica.older

    async def load_older(self, topic: str, limit: int = 50) -> None:
        """Add up to `limit` older messages, at most 1,000, to the start of `kept(topic)`.

        Calls that overlap add the same page once. After a long outage, the list has only the last messages again.
        """
        core, wait = self._core, object()
        core.home.check("load_older")
        while older := core.replica.older.get(topic):
            # A response is not ordered with the events, so it may have a message whose deletion has already arrived.
            before, older.waits[wait] = older.before, set()
            try:
                page = await self._call("messages", topic=topic, before=before, limit=min(limit, 1000))
            finally:
                deleted = older.waits.pop(wait)
            if core.replica.older.get(topic) is not older:
                continue  # a snapshot has replaced the list, so this page may not connect to it
            if older.before == before:
                core.replica.prepend(topic, page, deleted)
                core.kept_changes.publish(None)
            return

    async def delete_message(self, topic: str, message_id: str) -> bool:
        """Delete a kept message for everybody, and return whether it existed."""
        return bool((await self._call("delete_message", topic=topic, message=message_id)).get("existed"))

    async def remove_peer(self, peer_id: str, *, bar: bool = True) -> None:
        """Remove a peer from the room. Its user is also banned, unless `bar` is false."""
        await self._call("remove_peer", peer=peer_id, bar=bar)

    async def set_role(self, peer_id: str, role: str) -> None:
        """Give a peer another role."""
        await self._call("set_role", peer=peer_id, role=role)

    async def end(self) -> None:
        """End the session, which deletes its data and closes the room for everybody."""
        self._core.ends_session = True
        try:
            await self._call("end")
        except ConclaveError as error:
            self._core.ends_session = error.retry == "unknown"
            raise

    async def _call(self, do: str, **fields: object) -> Object:
        body = dumps({"do": do, **fields})
        return await self._scope.submit(Write(request=body))

    def wake(self) -> None:
        """Check the connection now, or end the pause between two attempts. Call it when the network has changed."""
        if self._core.home.is_current:
            self._core.connection.wake()
        elif not self._core.closed:
            self._core.home.loop.call_soon_threadsafe(self._core.connection.wake)

    async def leave(self) -> None:
        """Wait for earlier writes, and leave the room. Its locks and claims are released, and its streams end."""
        if self._core.home.is_current or not self._core.closed:
            await self._core.home.run(self._leave, 2 * self._core.timeout)

    async def _leave(self) -> None:
        self._core.writer.ended = self._core.writer.ended or room_left()
        self._leaving = self._leaving or asyncio.create_task(self._core.leave(), name="conclave leave")
        await asyncio.shield(self._leaving)


class Joining:
    """The result of `join`. Use it in `async with`, or await it and call `leave` yourself."""

    def __init__(self, create: Callable[[], ConclaveRoom]) -> None:
        self._create = create
        self._entered: list[ConclaveRoom] = []

    def __await__(self) -> Generator[Any, None, ConclaveRoom]:
        return self._join().__await__()

    async def __aenter__(self) -> ConclaveRoom:
        self._entered.append(await self)
        return self._entered[-1]

    async def __aexit__(self, *_: object) -> None:
        await self._entered.pop().leave()

    async def _join(self) -> ConclaveRoom:
        room = self._create()
        core = room._core
        joined = asyncio.create_task(core.connection.changed.until(lambda: core.complete or core.closed))
        try:
            if not await finishes(joined, core.timeout):
                cause = core.connection.waiting_for()
                text = f"could not join {room.name!r} within {core.timeout:g} s: {cause.message}"
                raise ConclaveError(cause.code, text, "never" if cause.retry == "never" else "safe", cause.details)
            if core.closed:
                raise core.connection.error or room_left()
        except BaseException:
            core.connection.close(None)
            await stop(joined)
            await room.leave()
            raise
        return room


def join(
    room: str,
    *,
    servers: str | Sequence[str],
    token: Token | None = None,
    name: str | None = None,
    ref: str | None = None,
    data: object = None,
    observe: bool = False,
    lasting: bool = False,
    grace: float | None = None,
    linger: float | None = None,
    profile: str | None = None,
    keep: Mapping[str, int] | None = None,
    watch: Watch | None = None,
    timeout: float = 10,
    heartbeat_timeout: float | None = None,
    ssl: SSLContext | None = None,
    connect: Connect | None = None,
) -> Joining:
    """Join a room, and wait until the local copy is complete.

    Args:
        room: The name of the room. Its session starts when the first peer joins.
        servers: The URLs of the nodes, as a list or separated by commas.
        token: A token, or a function (plain or async) that returns a fresh one. Reconnects normally do not call it.
        name: The name that the other peers see.
        ref: Your application's own id for this peer.
        data: A JSON value that the other peers see.
        observe: Watch the room without becoming a peer. Observers cannot hold locks or claims.
        lasting: Make the room persistent, so that it keeps its data when everybody has left.
        grace: How many seconds a peer without a connection keeps its place and its locks.
        linger: How many seconds the session lasts after the last peer has left.
        profile: The limits of the session. Like `grace` and `linger`, it applies only if this client starts it.
        keep: How many messages each topic keeps for late joiners, such as `{"chat": 100}`. It needs the right `open`.
        watch: Limits what this client receives. By default, it receives everything.
        timeout: How many seconds joining may take, and the default for each write.
        heartbeat_timeout: The seconds of silence after which a node closes the connection, and `grace` begins: from 6
            to the default of 60. Blocking the event loop for two thirds of that time can cause a reconnect.
        ssl: The TLS settings, for example with a private certificate authority.
        connect: Opens a `Socket` to a `ws://` or `wss://` URL, in place of aiohttp.

    Raises:
        ConclaveError: The servers have refused the client, or could not be reached in time.
    """
    urls = [f"ws{server[4:]}/v1/rooms/{segment('room', room)}/socket" for server in server_list(servers)]
    hello = present(name=name, ref=ref, data=data, observe=observe or None, lasting=lasting or None, profile=profile)
    hello |= present(grace_ms=millis("grace", grace), linger_ms=millis("linger", linger), keep=keep)
    hello |= present(heartbeat_timeout_ms=millis("heartbeat_timeout", heartbeat_timeout) or None)
    selection = Selection(Watch() if watch is None else watch)
    hello |= selection.hello
    hello = loads(dumps(hello))  # a repeated hello must be the same, even if the caller modifies `data`
    seconds("timeout", timeout)
    open_socket = connect or partial(AiohttpSocket.connect, ssl=ssl)

    def create() -> ConclaveRoom:
        connection = partial(Connection, urls, hello, Credentials(token), open_socket)
        return ConclaveRoom(Core(connection, timeout, selection), room)

    return Joining(create)
