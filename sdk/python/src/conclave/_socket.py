"""The WebSocket, which an application can replace."""

from collections.abc import Awaitable, Callable
from ssl import SSLContext
from typing import Any, Protocol

import aiohttp
from yarl import URL

from ._http_names import Names
from ._resolver import Resolver
from ._unreadable import UNREADABLE

_MAX_FRAME_BYTES = 128 << 20  # one revision can replace a whole session


class SocketClosed(Exception):  # noqa: N818
    """Raised by `Socket.receive` when the server has closed the socket, with the code of its close frame."""

    def __init__(self, code: int = 1006, reason: str = "") -> None:
        super().__init__(code, reason)
        self.code = code
        self.reason = reason


class Socket(Protocol):
    """What the client needs of a WebSocket. Any exception makes the client close it and reconnect."""

    async def send(self, text: str) -> None:
        """Send a text frame."""

    async def receive(self) -> str:
        """Return the next text frame, or raise `SocketClosed`."""

    async def close(self, code: int) -> None:
        """Close with this code. Never send 1000 unasked, because that code makes the peer leave the room."""


Connect = Callable[[str], Awaitable[Socket]]


def is_misconfigured(error: BaseException | None) -> bool:
    """Report whether a failure to connect points to a wrong URL or certificate authority, rather than an outage."""
    if isinstance(error, aiohttp.WSServerHandshakeError):
        return error.status < 500 and error.status not in (408, 429)
    return isinstance(error, aiohttp.ClientConnectorCertificateError)


class AiohttpSocket:
    def __init__(self, session: aiohttp.ClientSession, socket: aiohttp.ClientWebSocketResponse[Any]) -> None:
        self._session = session
        self._socket = socket

    @classmethod
    async def connect(cls, url: str, ssl: SSLContext | None) -> Socket:
        session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(resolver=Resolver(Names([]), order=list)))
        try:
            # With autoclose, aiohttp would respond to every close frame with 1000.
            socket = await session.ws_connect(
                URL(url, encoded=True), ssl=ssl or True, autoclose=False, max_msg_size=_MAX_FRAME_BYTES
            )
        except BaseException:
            await session.close()
            raise
        return cls(session, socket)

    async def send(self, text: str) -> None:
        await self._socket.send_str(text)

    async def receive(self) -> str:
        frame = await self._socket.receive()
        if frame.type is aiohttp.WSMsgType.TEXT:
            return str(frame.data)
        if frame.type is aiohttp.WSMsgType.CLOSE:
            raise SocketClosed(frame.data, frame.extra or "")
        if frame.type is aiohttp.WSMsgType.BINARY or isinstance(frame.data, aiohttp.WebSocketError):
            raise SocketClosed(UNREADABLE, "the server has sent a frame that is too large, or is not text")
        raise SocketClosed(reason="the connection has broken")

    async def close(self, code: int) -> None:
        try:
            await self._socket.close(code=code)
        finally:
            await self._session.close()
