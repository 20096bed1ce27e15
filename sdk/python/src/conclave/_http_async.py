"""HTTP requests with aiohttp."""

import asyncio
import contextlib
import contextvars
import inspect
import socket
import ssl
from collections import Counter
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import CancelledError
from typing import Any
from weakref import WeakSet

import aiohttp
from yarl import URL

from ._credentials import Token, token_failure
from ._errors import ConclaveError
from ._http import CONNECT_TIMEOUT, Call, Transport
from ._http_batch import Message, Pauses
from ._http_kinds import Kind
from ._http_names import Names
from ._http_order import Key, KeyQueue, QueuedWrite
from ._http_outcome import NotSentError, no_connection, no_response
from ._http_queue import CallQueue, Ticket
from ._http_renewer import Renewer
from ._http_repeats import Attempts, TaskAttempts
from ._http_request import OrderedBatch, Request, Response
from ._http_rounds import Rounds
from ._json import Object
from ._resolver import Order, Resolver
from ._time import now

_SLOW_TOKEN = 1  # a token function that takes longer may hang, so its call gives up its slot
_WITHDRAWAL_AT_CLOSE = 5  # longer than a node may take, because calls are mostly cancelled when it is slow

_connected: WeakSet[asyncio.Task[Any]] = WeakSet()  # the requests that have had a connection, and so may have been sent


class _Connector(aiohttp.TCPConnector):
    """Notes its sockets, because asyncio cannot close them once their event loop is closed."""

    def __init__(self, names: Names, order: Order, sockets: WeakSet[socket.socket]) -> None:
        # With a limit, waits for locks could take all connections, and keep the holder from releasing.
        super().__init__(limit=0, resolver=Resolver(names, order))
        self._noted = sockets

    async def connect(self, *args: Any, **options: Any) -> aiohttp.connector.Connection:
        connection = await super().connect(*args, **options)
        if request := asyncio.current_task():
            _connected.add(request)
        wrapper = connection.transport and connection.transport.get_extra_info("socket")
        if raw := getattr(wrapper, "_sock", None):
            self._noted.add(raw)
        return connection


class _Pool:
    """The connections of one event loop. aiohttp cannot drop the idle ones, so each move starts a new session."""

    def __init__(self, names: Names, order: Order, renewer: Renewer) -> None:
        self._names, self._order, self.renewer = names, order, renewer
        self._newest: aiohttp.ClientSession | None = None
        self._moves = 0
        self.queue = CallQueue()
        self.renewals = CallQueue()  # they bypass the log, so they must get through while all writes are stalled
        self.writes: dict[Key, KeyQueue] = {}  # only the keys with unfinished writes
        self.newest: dict[Kind, Request] = {}  # the request that the next call of a kind tries to join
        self.sockets: WeakSet[socket.socket] = WeakSet()
        self._requests: Counter[aiohttp.ClientSession] = Counter()  # has all open sessions

    @contextlib.asynccontextmanager
    async def borrow(self, moves: int) -> AsyncIterator[aiohttp.ClientSession]:
        if self._newest is None or moves != self._moves:
            connector = _Connector(self._names, self._order, self.sockets)
            self._newest, self._moves = aiohttp.ClientSession(connector=connector), moves
            self._newest._retry_connection = False  # its own repeat of a DELETE would hide an unknown outcome
        session = self._newest
        self._requests[session] += 1
        try:
            yield session
        finally:
            self._requests[session] -= 1
            await self._close([s for s, count in self._requests.items() if not count and s is not self._newest])

    async def close(self) -> None:
        await self._close(list(self._requests))

    async def _close(self, sessions: list[aiohttp.ClientSession]) -> None:
        for session in sessions:
            await session.close()
            del self._requests[session]


class AsyncTransport(Transport):
    def __init__(self, servers: list[str], token: Token | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        super().__init__(servers, token, timeout, tls)
        self._sessions: dict[asyncio.AbstractEventLoop, tuple[_Pool, asyncio.Task[None]]] = {}
        self._cleanups: set[asyncio.Task[None]] = set()
        self._withdrawals: WeakSet[asyncio.Task[None]] = WeakSet()  # those of the cleanups that `close` may cut short
        self._pauses = Pauses()

    async def sleep(self, duration: float) -> None:
        await asyncio.sleep(duration)

    def _new_attempts(self) -> Attempts:
        return TaskAttempts()

    async def _resolve(self, token: object, call: Call | None) -> object:
        if isinstance(token, str) or not inspect.isawaitable(token):
            return token
        with contextlib.ExitStack() as stack:
            if call and call.ticket and call.ticket.has_slot:
                stack.callback(asyncio.get_running_loop().call_later(_SLOW_TOKEN, call.ticket.end).cancel)
            try:
                async with asyncio.timeout(call.time_for_token() if call else self.timeout) as limit:
                    return await token
            except TimeoutError:
                if limit.expired():
                    raise TimeoutError("it has not returned in time") from None
                raise

    def _token_for_threads(self) -> Callable[[float], str | None]:
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()

        def ask(timeout: float) -> str | None:
            asking = self._token_for_caller(None)
            try:
                token = context.copy().run(asyncio.run_coroutine_threadsafe, asking, loop)
            except RuntimeError as error:
                asking.close()
                raise ConclaveError("unauthenticated", "the event loop of the token function is closed") from error
            try:
                return token.result(timeout)
            except (TimeoutError, CancelledError) as error:
                token.cancel()
                raise token_failure(error) from error

        return ask

    def _ticket_for(self, path: str, kind: Kind) -> Ticket:
        pool = self._pool()
        return Ticket(pool.renewals if kind == "renewals" else pool.queue, path, kind)

    def _queue_write(self, key: Key, ticket: Ticket) -> QueuedWrite:
        return QueuedWrite(self._pool().writes, key, ticket)

    def _ordered_batch(self, token: str | None, first: QueuedWrite) -> OrderedBatch | None:
        server = self._server
        if self._pauses.applies(server, "writes"):
            return None
        return OrderedBatch(server, first, lambda count: self._request_for(server, token, "writes", count))

    def _request_for(self, server: str, token: str | None, kind: Kind, count: int) -> Request:
        """Return a request that has not been sent, and has room for so many calls."""
        newest = self._pool().newest
        if kind not in newest or not newest[kind].takes(server, token, count):
            newest[kind] = Request(self, server, token, kind)
        return newest[kind]

    async def _exchange(
        self,
        server: str,
        method: str,
        path: str,
        data: bytes | None,
        headers: dict[str, str],
        timeout: float,
        rounds: Rounds | None,
        kind: Kind | None,
    ) -> Object:
        message, began, token = Message(method, path, data, headers), now(), headers.get("Authorization")
        ok = None
        # A batch is as slow as its slowest part. Every POST goes through the log, even one that only reads.
        kind = "writes" if kind and method == "POST" else kind
        if kind and message.is_small and not self._pauses.applies(server, kind):
            ok = await self._request_for(server, token, kind, 1).carry(message, began + timeout, rounds)
        while ok is None:
            ok = await Request(self, server, token).carry(message, began + timeout, rounds)
        return ok

    def _has_connected(self, sending: asyncio.Task[None]) -> bool:
        return sending in _connected

    async def _send(self, server: str, message: Message, timeout: float) -> Response:
        connect = min(timeout, CONNECT_TIMEOUT)  # `sock_connect` begins after the lookup, and `connect` before it
        limits = aiohttp.ClientTimeout(connect + timeout, connect=timeout, sock_connect=connect, sock_read=timeout)
        url = URL(server + message.path, encoded=True)
        await self._close_abandoned()
        try:
            async with (
                self._pool().borrow(self._moves) as session,
                session.request(
                    message.method,
                    url,
                    data=message.data,
                    headers=message.headers,
                    timeout=limits,
                    allow_redirects=False,
                    ssl=self._tls or True,
                ) as response,
            ):
                content = await response.read()
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError, aiohttp.InvalidURL) as error:
            if self._names.is_pending(url.raw_host or ""):
                why = f"cannot look up {url.host}: the name servers are slow or do not respond"
                raise NotSentError("unavailable", why, "safe") from error
            raise no_connection(server, error, isinstance(error, aiohttp.ClientConnectorCertificateError)) from error
        except (TimeoutError, aiohttp.ClientError, OSError) as error:
            raise no_response(server, error) from error
        self._liveness.heard_from(server)
        return response.status, content, response.headers

    def renewer(self) -> Renewer:
        """Return the renewer of the present event loop."""
        return self._pool().renewer

    def _pool(self) -> _Pool:
        """Return the connections of the present event loop. Some frameworks start a loop for each request."""
        loop = asyncio.get_running_loop()
        if loop not in self._sessions:
            pool = _Pool(self._names, self._in_turn, Renewer(self))
            self._sessions[loop] = pool, loop.create_task(self._keep(pool), name="conclave connections")
        return self._sessions[loop][0]

    async def _keep(self, pool: _Pool) -> None:
        """Close the connections when this task is cancelled: by `close`, or at the end of `asyncio.run`."""
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            del self._sessions[asyncio.get_running_loop()]
            await pool.close()
            raise

    async def _close_abandoned(self) -> None:
        """Close the connections of the event loops that were closed without cancelling their tasks."""
        for loop in list(self._sessions):
            if loop.is_closed() and (abandoned := self._sessions.pop(loop, None)):  # threads may race
                pool, keeper = abandoned
                keeper._log_destroy_pending = False  # type: ignore[attr-defined]
                for raw in list(pool.sockets):
                    raw.close()
                await pool.close()

    def clean_up(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start work that must finish even if its caller is cancelled."""
        task = asyncio.create_task(work, name="conclave cleanup")
        self._cleanups.add(task)
        task.add_done_callback(self._cleanups.discard)
        return task

    def withdraw(self, work: Coroutine[Any, Any, None]) -> None:
        """Like `clean_up`, for work that may take as long as a lease."""
        self._withdrawals.add(self.clean_up(work))

    async def close(self) -> None:
        loop = asyncio.get_running_loop()
        self._seals.stop()
        await self._close_abandoned()
        if cleanups := [task for task in list(self._cleanups) if task.get_loop() is loop]:
            _, unfinished = await asyncio.wait(cleanups, timeout=_WITHDRAWAL_AT_CLOSE)
            for task in unfinished:
                if task in self._withdrawals:
                    task.cancel()
            await asyncio.wait(cleanups)
        if loop in self._sessions:
            keeper = self._sessions[loop][1]
            await asyncio.sleep(0)  # a task that is cancelled before it has started cannot clean up
            keeper.cancel()
            await asyncio.wait([keeper])
