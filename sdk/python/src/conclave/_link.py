"""One attempt to connect, and the life of the socket that results from it."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Coroutine
from typing import Any

from ._socket import Socket
from ._tasks import finishes, stop
from ._time import now


class Link:
    """Owns a socket and its tasks. The first exception of any of them ends the link."""

    def __init__(self) -> None:
        self.socket: Socket | None = None
        self.step = "connect"  # what the attempt is waiting for, for the error if that takes too long
        self.begun_at = self.heard_at = self.hello_at = now()
        self.pong_due = math.inf
        self.ended: asyncio.Future[BaseException | None] = asyncio.get_running_loop().create_future()
        self._outbox: asyncio.Queue[str] = asyncio.Queue()  # holds only requests whose callers are waiting
        self._tasks: list[asyncio.Task[None]] = []

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        task.add_done_callback(lambda done: self.end(None if done.cancelled() else done.exception()))
        self._tasks.append(task)

    def end(self, cause: BaseException | None) -> None:
        if not self.ended.done():
            self.ended.set_result(cause)

    def send(self, text: str) -> None:
        self._outbox.put_nowait(text)

    async def serve(self, socket: Socket, receive: Callable[[str], None]) -> None:
        self.socket = socket
        if self.ended.done():
            return
        self.start(self._write(socket))
        while True:
            text = await socket.receive()
            if self.ended.done():
                return
            self.heard_at, self.pong_due = now(), math.inf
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
                await finishes(closing, 0.5)  # a dead server never confirms
            finally:
                await stop(closing)
