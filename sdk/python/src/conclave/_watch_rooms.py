"""The connections of a stream of events. Each resumes at the last id of the one before."""

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Iterable, Iterator
from typing import Protocol

import aiohttp
from yarl import URL

from ._connection import AGENT
from ._credentials import Chances
from ._errors import ConclaveError, log, retry_after
from ._event_stream import EVENT_STREAM, Lines
from ._http import CONNECT_TIMEOUT
from ._http_async import AsyncTransport
from ._http_liveness import PATIENCE
from ._http_outcome import interpret, is_final_refusal, no_response, verdict, wrong_shape
from ._json import Object, loads
from ._room_updates import RoomUpdate, Sessions
from ._time import backoff, now

# A node responds within its deadline of 4 s, and then sends a frame at least every 20 s.
_RESPONSE_TIMEOUT = CONNECT_TIMEOUT + 6
_LONGEST_SILENCE = 45
_MOST_UNREADABLE = 5  # connections that end at a frame which is not JSON, before the watch gives up
_PROMPT_RESUME = 2  # a watch that has not resumed after this long has an outage


class _SilenceError(ConclaveError):
    """A stream has stalled. That is an outage already, however promptly the watch resumes."""


class FrameReader[T](Protocol):
    """Turns the frames of a stream into what its watch yields."""

    def forget_pages(self) -> None:
        """Note that a new connection has begun."""

    def receive(self, frame: Object) -> Iterable[T]: ...


class EventWatch[T]:
    def __init__(self, transport: AsyncTransport, path: str, reader: FrameReader[T]) -> None:
        self._transport, self._path, self._reader = transport, path, reader
        self._last_id: str | None = None
        self._failures = self._unreadable = 0
        # From the end of a stream to the next frame: the latest failure, and the timer that logs it.
        self._cause = ""
        self._outage: asyncio.TimerHandle | None = None

    async def updates(self) -> AsyncGenerator[T]:
        try:
            async with contextlib.aclosing(self._follow_all()) as updates:
                async for update in updates:
                    yield update
        finally:
            self._end_outage()

    async def _follow_all(self) -> AsyncGenerator[T]:
        transport, begun, chances = self._transport, now(), Chances()
        while True:
            server, moves = transport._server, transport._moves
            try:
                async with contextlib.aclosing(self._frames(server)) as frames:
                    async for frame in frames:
                        chances.restore()
                        self._end_outage()
                        for update in self._reader.receive(frame):
                            yield update
                error = ConclaveError("unavailable", f"{server} has ended the stream", "safe")
            except ConclaveError as failure:
                error = failure
            until_token = chances.pause_after(error) if transport._source else None
            if until_token is None and is_final_refusal(error):
                raise error
            transport._leave(server, moves)
            pause = (until_token or retry_after(error)) + backoff(self._failures, 0.01, 1)
            self._failures += 1
            if not self._last_id and now() + pause >= begun + transport.timeout:
                raise verdict(error, unsure=False)
            self._note_outage(error)
            await asyncio.sleep(pause)

    def _note_outage(self, error: ConclaveError) -> None:
        """Start a timer, because the next attempt, or its token function, may hang."""
        self._cause = error.message
        delay = 0 if isinstance(error, _SilenceError) else _PROMPT_RESUME
        state = "is interrupted" if self._last_id else "cannot connect"
        self._outage = self._outage or asyncio.get_running_loop().call_later(
            delay, lambda: self._warn(f"{state}, and keeps trying: {self._cause!r}")
        )

    def _end_outage(self) -> None:
        if self._outage:
            self._outage.cancel()
            self._outage = None

    def _warn(self, text: str) -> None:
        log.warning("the watch of %s %s", self._path, text)

    async def _frames(self, server: str) -> AsyncGenerator[Object]:
        """Yield the frames of one connection."""
        transport = self._transport
        headers = {"User-Agent": AGENT, **await transport._authorization(None)}
        headers |= {"Last-Event-ID": self._last_id} if self._last_id else {}
        limits = aiohttp.ClientTimeout(sock_connect=CONNECT_TIMEOUT, sock_read=_LONGEST_SILENCE)
        url, tls = URL(server + self._path, encoded=True), transport._tls or True
        try:
            async with transport._pool().borrow(transport._moves) as session:
                request = session.get(url, headers=headers, timeout=limits, allow_redirects=False, ssl=tls)
                with (
                    contextlib.closing(await asyncio.wait_for(request, _RESPONSE_TIMEOUT)) as response,
                    self._probing(server, response),
                ):
                    if response.content_type != EVENT_STREAM:
                        raise _refusal(server, response, await response.read())
                    self._reader.forget_pages()
                    lines, event_id = Lines(), self._last_id  # not all frames have one
                    async for chunk in response.content.iter_any():
                        for line in lines.feed(chunk):
                            if line.startswith(b"id: "):
                                event_id = line.removeprefix(b"id: ").decode("ascii", "replace")
                            elif line.startswith(b"data: "):
                                frame = self._decode(server, line.removeprefix(b"data: "))
                                self._last_id, self._failures = event_id, 0
                                yield frame
        except aiohttp.SocketTimeoutError as error:
            raise _SilenceError("unavailable", f"{server} has sent nothing for {_LONGEST_SILENCE} s", "safe") from error
        except (TimeoutError, aiohttp.ClientError, OSError) as error:
            raise no_response(server, error) from error

    @contextlib.contextmanager
    def _probing(self, server: str, response: aiohttp.ClientResponse) -> Iterator[None]:
        """Break the stream off if its server falls silent while another one responds."""
        loop, began = asyncio.get_running_loop(), now()
        timer: asyncio.TimerHandle

        def look() -> None:
            nonlocal timer
            try:
                timer = loop.call_later(self._transport._fail_if_silent(server, began), look)
            except ConclaveError as error:
                response.content.set_exception(_SilenceError("unavailable", error.message, "safe"))

        timer = loop.call_later(PATIENCE, look)
        try:
            yield
        finally:
            timer.cancel()

    def _decode(self, server: str, data: bytes) -> Object:
        try:
            frame: Object = loads(data.decode())
        except ValueError as error:
            self._unreadable += 1
            message = f"the stream from {server} is garbled: {error}"
            if self._unreadable >= _MOST_UNREADABLE:
                raise ConclaveError("internal", message, "never") from error
            raise ConclaveError("unavailable", message, "safe") from error
        if "events" in frame:
            self._unreadable = 0
        return frame


class RoomsWatch(EventWatch[RoomUpdate]):
    def __init__(self, transport: AsyncTransport, query: str) -> None:
        super().__init__(transport, f"/v1/events?{query}", Sessions())


def _refusal(server: str, response: aiohttp.ClientResponse, content: bytes) -> ConclaveError:
    try:
        return wrong_shape(server, interpret(server, response.status, content, response.headers))
    except ConclaveError as error:
        return error
