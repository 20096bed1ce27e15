"""One attempt to connect, and the life of the socket that results from it."""

import asyncio
import math
from collections.abc import Callable, Coroutine
from typing import Any

from ._socket import Socket
from ._tasks import finishes, stop
from ._time import now


class Link:
    """Owns a socket and its tasks. The first exception of any of them ends the link."""

    def __init__(self, server: int, socket: Socket | None = None) -> None:
        self.server = server  # counts on through the list of URLs
        self.socket = socket
        self.successor: Link | None = None  # its socket has opened while this one was silent
        self.step = "connect"  # what the attempt is waiting for, for the error if that takes too long
        self.begun_at = self.hello_at = now()
        self.hello_due = math.inf
        self.ended: asyncio.Future[BaseException | None] = asyncio.get_running_loop().create_future()
        self._outbox: asyncio.Queue[str] = asyncio.Queue()  # holds only requests whose callers are waiting
        self._tasks: list[asyncio.Task[None]] = []

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        task.add_done_callback(lambda done: self.end(None if done.cancelled() else done.exception()))
        self._tasks.append(task)

    def start_aside(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a task whose end, or failure, does not end the link."""
        task = asyncio.create_task(work)
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        self._tasks = [*(other for other in self._tasks if not other.done()), task]
        return task

    def opened(self, offset: int, socket: Socket) -> None:
        self.server, self.socket = self.server + offset, socket

    def end(self, cause: BaseException | None) -> None:
        if not self.ended.done():
            self.ended.set_result(cause)

    def send(self, text: str) -> None:
        self._outbox.put_nowait(text)

    async def serve(self, receive: Callable[[str], None]) -> None:
        socket = self.socket
        if not socket or self.ended.done():
            return
        self.start(self._write(socket))
        while True:
            text = await socket.receive()
            if self.ended.done():
                return
            receive(text)

    async def _write(self, socket: Socket) -> None:
        try:
            while True:
                await socket.send(await self._outbox.get())
        except Exception:
            await asyncio.sleep(1)  # the reader may still find a close code, which says whether to reconnect
            raise

    async def close(self, code: int) -> None:
        self.end(None)
        await stop(*self._tasks)
        if self.socket:
            closing = asyncio.create_task(self.socket.close(code))
            try:
                await finishes(closing, 0.01 if self.successor else 0.5)  # a dead server never confirms
            finally:
                await stop(closing)
