"""HTTP requests with aiohttp."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import ssl
from collections.abc import Coroutine
from typing import Any

import aiohttp
from yarl import URL

from ._credentials import Token
from ._errors import ConclaveError
from ._http import CONNECT_TIMEOUT, SESSION, Transport, interpret, no_connection, no_response
from ._http_liveness import PATIENCE
from ._json import Object
from ._time import now


class AsyncTransport(Transport):
    def __init__(self, servers: list[str], token: Token | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        super().__init__(servers, token, timeout, tls)
        self._sessions: dict[asyncio.AbstractEventLoop, tuple[aiohttp.ClientSession, asyncio.Task[None]]] = {}
        self._cleanups: set[asyncio.Task[None]] = set()

    async def sleep(self, duration: float) -> None:
        await asyncio.sleep(duration)

    async def _resolve(self, token: object) -> object:
        return await token if inspect.isawaitable(token) else token

    async def _exchange(
        self, server: str, method: str, path: str, data: bytes | None, headers: dict[str, str], timeout: float
    ) -> Object:
        sent_at, pause = now(), PATIENCE
        sending = asyncio.create_task(self._send(server, method, path, data, headers, timeout), name="conclave request")
        try:
            while not (await asyncio.wait([sending], timeout=pause))[0]:
                pause = self._fail_if_silent(server, sent_at)
        except asyncio.CancelledError:
            with contextlib.suppress(ConclaveError):  # so that callers with a short timeout move too
                self._fail_if_silent(server, sent_at)
            raise
        finally:
            sending.cancel()
        return sending.result()

    async def _send(
        self, server: str, method: str, path: str, data: bytes | None, headers: dict[str, str], timeout: float
    ) -> Object:
        connect = min(timeout, CONNECT_TIMEOUT)
        limits = aiohttp.ClientTimeout(total=connect + timeout, connect=connect, sock_read=timeout)
        url = URL(server + path, encoded=True)
        try:
            async with self._session().request(
                method, url, data=data, headers=headers, timeout=limits, allow_redirects=False, ssl=self._tls or True
            ) as response:
                content = await response.read()
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError, aiohttp.InvalidURL) as error:
            raise no_connection(server, error, isinstance(error, aiohttp.ClientConnectorCertificateError)) from error
        except (aiohttp.ClientError, asyncio.TimeoutError, OSError) as error:
            raise no_response(server, error) from error
        self._liveness.heard_from(server)
        return interpret(server, response.status, content, response.headers.get(SESSION))

    def _session(self) -> aiohttp.ClientSession:
        """Return the connections of the present event loop. Some frameworks start a loop for each request."""
        loop = asyncio.get_running_loop()
        if loop not in self._sessions:
            # With a limit, waits for locks could take all connections, and keep the holder from releasing.
            session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))
            self._sessions[loop] = session, loop.create_task(self._keep(session), name="conclave connections")
        return self._sessions[loop][0]

    async def _keep(self, session: aiohttp.ClientSession) -> None:
        """Close the connections when this task is cancelled: by `close`, or at the end of `asyncio.run`."""
        try:
            await asyncio.Event().wait()
        finally:
            del self._sessions[asyncio.get_running_loop()]
            await session.close()

    def clean_up(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start work that must finish even if its caller is cancelled."""
        task = asyncio.create_task(work, name="conclave cleanup")
        self._cleanups.add(task)
        task.add_done_callback(self._cleanups.discard)
        return task

    async def close(self) -> None:
        loop = asyncio.get_running_loop()
        if cleanups := [task for task in list(self._cleanups) if task.get_loop() is loop]:
            await asyncio.wait(cleanups)
        if loop in self._sessions:
            keeper = self._sessions[loop][1]
            await asyncio.sleep(0)  # a task that is cancelled before it has started runs no finally
            keeper.cancel()
            await asyncio.wait([keeper])
