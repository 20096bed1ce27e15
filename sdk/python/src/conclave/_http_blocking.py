"""Blocking HTTP requests. Any number of threads can share a `BlockingTransport`.

The HTTP clients share their logic, which is written as coroutines. On this transport those never suspend, so `finish`
runs them without an event loop.
"""

import contextlib
import http.client
import io
import os
import selectors
import socket
import ssl
import time
from collections.abc import Callable, Coroutine
from typing import Any
from urllib.parse import urlsplit

from ._errors import ConclaveError
from ._http import CONNECT_TIMEOUT, Transport
from ._http_kinds import Kind
from ._http_liveness import PATIENCE
from ._http_names import SLOW
from ._http_outcome import interpret, no_connection, no_response
from ._http_repeats import Attempts, ThreadAttempts
from ._http_rounds import RoundOver, Rounds
from ._json import Object
from ._time import now

_MAX_IDLE = 256  # a client has at most as many as it has had threads in a call at once


def finish[T](work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise RuntimeError("a blocking call has tried to await")


class _WatchedReader(io.RawIOBase):
    """Reads a response. While nothing arrives it calls `look`, which returns the next pause or raises an error."""

    def __init__(self, sock: socket.socket, timeout: float, look: Callable[[], float]) -> None:
        self._sock, self._timeout, self._look = sock, timeout, look
        self._file = sock.makefile("rb", 0)  # keeps the socket open for the body of a connection's last response

    def response(self, *args: Any, **options: Any) -> http.client.HTTPResponse:
        response = http.client.HTTPResponse(*args, **options)
        response.fp.close()
        response.fp = io.BufferedReader(self)
        return response

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        deadline, pause = now() + self._timeout, PATIENCE
        while (left := deadline - now()) > 0:
            self._sock.settimeout(min(pause, left))
            try:
                return self._sock.recv_into(buffer)
            except TimeoutError:
                pause = self._look()
        raise TimeoutError("timed out")

    def close(self) -> None:
        self._file.close()
        super().close()


def _hang_up(connection: http.client.HTTPConnection) -> bool:
    """Close a connection, and report whether a response has arrived on it."""
    with contextlib.closing(connection), contextlib.suppress(OSError):
        if connection.sock:
            connection.sock.settimeout(0)
            return bool(connection.sock.recv(1))
    return False


def _abort(connection: http.client.HTTPConnection) -> None:
    """End a request now. A traceback may keep the socket's readers open, and with them a wait for a lock."""
    with contextlib.closing(connection), contextlib.suppress(OSError):
        if connection.sock:
            connection.sock.shutdown(socket.SHUT_RDWR)


def _was_closed(idle: http.client.HTTPConnection) -> bool:
    """Report whether the server has closed a connection. A write on it would count as possibly applied."""
    with selectors.DefaultSelector() as selector:
        selector.register(idle.sock, selectors.EVENT_READ)
        return bool(selector.select(0))


class BlockingTransport(Transport):
    def __init__(
        self, servers: list[str], token: str | Callable[[], str] | None, timeout: float, tls: ssl.SSLContext | None
    ) -> None:
        super().__init__(servers, token, timeout, tls)
        # The idle connections, each after its server, moves and process. `append` and `pop` are atomic, so the list
        # needs no mutex, which an interruption or a fork could leave taken.
        self._idle: list[tuple[str, int, int, http.client.HTTPConnection]] = []
        self._connect_time = 0.0  # of the last new connection

    async def sleep(self, duration: float) -> None:
        time.sleep(duration)

    def _new_attempts(self) -> Attempts:
        return ThreadAttempts(finish)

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
        sent_at, moves = now(), self._moves
        connection = self._take_idle(server) or self._connect_unless_silent(server, min(timeout, CONNECT_TIMEOUT))

        def look() -> float:
            return self._look(server, sent_at, rounds, lambda: _hang_up(connection))

        try:
            connection.sock.settimeout(timeout)
            connection.request(method, urlsplit(server).path + path, data, headers)
            with _WatchedReader(connection.sock, timeout, look) as reader:
                connection.response_class = reader.response  # type: ignore[assignment]
                with connection.getresponse() as response:
                    content = response.read()
                del connection.response_class
        except RoundOver:
            raise
        except BaseException as error:
            _abort(connection)
            if isinstance(error, (OSError, http.client.HTTPException)):
                raise no_response(server, error) from error
            raise
        self._liveness.heard_from(server)
        if connection.sock and len(self._idle) < _MAX_IDLE:
            self._idle.append((server, moves, os.getpid(), connection))
        else:
            connection.close()
        return interpret(server, response.status, content, {k.lower(): v for k, v in response.headers.items()})

    def _take_idle(self, server: str) -> http.client.HTTPConnection | None:
        with contextlib.suppress(IndexError):  # another thread has taken the last one
            while self._idle:
                to, moves, pid, connection = self._idle.pop()
                # A forked worker must not share its parent's sockets.
                if (to, moves, pid) == (server, self._moves, os.getpid()) and not _was_closed(connection):
                    return connection
                connection.close()
        return None

    def _connect_unless_silent(self, server: str, timeout: float) -> http.client.HTTPConnection:
        """Connecting cannot be interrupted, so the first try is short. If it times out, the probes decide."""
        began, short = now(), max(PATIENCE, 2 * self._connect_time)
        if len(self._servers) < 2 or short >= timeout:
            return self._connect(server, timeout)
        try:
            return self._connect(server, short)
        except ConclaveError as error:
            self._connect_time = now() - began  # a link that is merely slow gets more time next
            while not self._liveness.heard_since(server, began):
                if not isinstance(error.__cause__, TimeoutError) or now() - began >= timeout:
                    raise
                time.sleep(self._fail_if_silent(server, began))
        return self._connect(server, max(0.001, began + timeout - now()))

    def _connect(self, server: str, timeout: float) -> http.client.HTTPConnection:
        connection, began = self._connection_to(server, timeout), now()
        connection._create_connection = self._create_connection  # type: ignore[attr-defined]
        try:
            connection.connect()
        except (OSError, UnicodeError) as error:
            connection.close()
            raise no_connection(server, error, isinstance(error, ssl.SSLCertVerificationError)) from error
        self._connect_time = now() - began
        return connection

    def _create_connection(self, address: tuple[str, int], timeout: float, _source: object) -> socket.socket:
        """Like `socket.create_connection`, which would always choose the first address that accepts connections."""
        lookup = self._names.look_up(address[0])
        if not lookup.wait(SLOW):
            self._names.look_up_all()
        *others, last = self._in_turn(lookup.result())
        for host in others:
            with contextlib.suppress(OSError):
                return socket.create_connection((host, address[1]), timeout)
        return socket.create_connection((last, address[1]), timeout)

    def close(self) -> None:
        self._seals.stop()
        with contextlib.suppress(IndexError):
            while self._idle:
                self._idle.pop()[-1].close()
