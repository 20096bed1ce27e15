"""Blocking HTTP requests. Any number of threads can share a `BlockingTransport`.

The HTTP clients share their logic, which is written as coroutines. On this transport those never suspend, so `finish`
runs them without an event loop.
"""

from __future__ import annotations

import http.client
import os
import selectors
import ssl
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar
from urllib.parse import urlsplit

from ._errors import ConclaveError
from ._http import CONNECT_TIMEOUT, PATIENCE, Attempt, Transport, interpret, no_connection, no_response
from ._json import Object
from ._time import now

T = TypeVar("T")

_MAX_IDLE = 16
_PROBING = 3 * PATIENCE  # the first wait, and a probe of two servers


def finish(work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise RuntimeError("a blocking call has tried to await")


class BlockingTransport(Transport):
    def __init__(
        self, servers: list[str], token: str | Callable[[], str] | None, timeout: float, tls: ssl.SSLContext | None
    ) -> None:
        super().__init__(servers, token, timeout, tls)
        self._mutex = threading.Lock()
        self._idle: list[tuple[str, http.client.HTTPConnection]] = []  # guarded by _mutex
        self._pid = os.getpid()

    async def sleep(self, duration: float) -> None:
        time.sleep(duration)

    async def _exchange(self, attempt: Attempt) -> Object:
        server = attempt.server
        may_move = attempt.may_move and attempt.timeout > _PROBING
        if not (connection := self._take_idle(server)) and may_move:
            connection = await self._connect_unless_silent(server)
        connection = connection or self._connect(server, min(attempt.timeout, CONNECT_TIMEOUT))
        try:
            connection.sock.settimeout(attempt.timeout)
            connection.request(attempt.method, urlsplit(server).path + attempt.path, attempt.data, attempt.headers)
            if may_move:
                await self._fail_if_silent(server, connection, now() + attempt.timeout)
            response = connection.getresponse()
            content = response.read()
        except BaseException as error:
            connection.close()
            if isinstance(error, (OSError, http.client.HTTPException)):
                raise no_response(server, error) from error
            raise
        with self._mutex:
            if connection.sock and len(self._idle) < _MAX_IDLE:
                self._idle.append((server, connection))
            else:
                connection.close()
        return interpret(server, response.status, content)

    async def _connect_unless_silent(self, server: str) -> http.client.HTTPConnection | None:
        """Return None if the link needs more time."""
        try:
            return self._connect(server, PATIENCE)
        except ConclaveError as error:
            if not isinstance(error.__cause__, TimeoutError) or await self._responds(self._after(server)):
                raise
        return None

    async def _fail_if_silent(self, server: str, connection: http.client.HTTPConnection, deadline: float) -> None:
        with selectors.DefaultSelector() as response:
            response.register(connection.sock, selectors.EVENT_READ)
            pause, silent = PATIENCE, None
            while silent is None and now() + _PROBING < deadline:
                if response.select(pause if pause > 0 else PATIENCE):
                    break
                if (pause := self._until_probe(server)) <= 0:
                    silent = await self._is_silent(server)
            if silent and not response.select(0):
                raise TimeoutError("it has fallen silent")
        connection.sock.settimeout(max(0.001, deadline - now()))

    def _take_idle(self, server: str) -> http.client.HTTPConnection | None:
        if self._pid != os.getpid():  # a forked worker must not share its parent's sockets
            self._pid, self._mutex = os.getpid(), threading.Lock()
            self.close()
        with self._mutex:
            while self._idle:
                to, connection = self._idle.pop()
                if to == server:
                    return connection
                connection.close()
        return None

    def _connect(self, server: str, timeout: float) -> http.client.HTTPConnection:
        url = urlsplit(server)
        connection = http.client.HTTPConnection(url.netloc, timeout=timeout)
        if url.scheme == "https":
            self._tls = self._tls or ssl.create_default_context()
            connection = http.client.HTTPSConnection(url.netloc, timeout=timeout, context=self._tls)
        try:
            connection.connect()
        except (OSError, UnicodeError) as error:
            connection.close()
            raise no_connection(server, error, isinstance(error, ssl.SSLCertVerificationError)) from error
        return connection

    def close(self) -> None:
        with self._mutex:
            while self._idle:
                self._idle.pop()[1].close()
