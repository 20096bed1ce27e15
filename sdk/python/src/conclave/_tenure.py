"""A replica's turn in one room, which decides when the handler must stop (O2 of writing-a-client.md)."""

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from dataclasses import dataclass, fields
from typing import Any, Literal, cast, override

from ._async_client import AsyncFenced, AsyncHeld, AsyncRoom
from ._errors import ConclaveError, LockLost, bad_request, log, session_ended
from ._http_async import AsyncTransport
from ._json import Object
from ._listen import HeardMessage, listen
from ._remote import Remote

OVERDUE_AFTER = 10  # when a room without a handler goes first, and when an obstacle is logged
_AFTER_OWN_END = 30  # how long a handler may go on after it has ended its room
_LONGEST_LOOKUP = 1  # of the read that tells an ended room from a lost lock
ROOM_ENDED = ("no_session", "session_ended")

type RoomHandler = Callable[[str, AsyncServed], Awaitable[object]]


def has_code(error: BaseException | None, *codes: str) -> bool:
    return isinstance(error, ConclaveError) and error.code in codes


class AsyncServed(AsyncFenced):
    """The handle of a handler of `serve_rooms`."""

    def listen(self, topic: str, *, after: str | None = None) -> AsyncGenerator[HeardMessage]:
        """Yield the messages of a topic, once each and in order, over a connection of its own.

        It begins with those that the topic keeps, or with those after the id `after`. Without kept messages, whatever
        was sent before the call is missed. Ephemeral ones are left out. It ends with the room and with the handler.
        """
        return cast(_ServedRemote, self._remote).tenure.listen(topic, after)


@dataclass(frozen=True, kw_only=True)
class _ServedRemote(Remote):
    """Passes each change of a handler through its tenure."""

    tenure: Tenure

    @classmethod
    def of(cls, remote: Remote, tenure: Tenure) -> _ServedRemote:
        return cls(**{field.name: getattr(remote, field.name) for field in fields(Remote)}, tenure=tenure)

    @override
    def in_room(self, *args: Any, **options: Any) -> Remote:
        return self.of(Remote.in_room(self, *args, **options), self.tenure)

    @override
    async def _change(self, method: str, path: str, *args: Any, **options: Any) -> Object:
        request = Remote._change(self, method, path, *args, **options)
        ends_room = (method, path) == ("DELETE", self.tenure.room._remote.room_path)
        return await self.tenure.change(self.tenure.end_room(request) if ends_room else request)

    @override
    async def txn(self, *args: Any, **options: Any) -> Object:
        return await self.tenure.change(Remote.txn(self, *args, **options))

    @override
    async def send(self, *args: Any, **options: Any) -> None:
        await self.tenure.change(Remote.send(self, *args, **options))


class Tenure:
    def __init__(self, room: AsyncRoom, session: str) -> None:
        self.room, self._session = room, session
        self.held: AsyncHeld | None = None
        self.is_stopped = False
        self._state: Literal["held", "lost", "room ended", "ended by handler"] = "held"
        self._ending = 0  # the handler's own requests to end the room that are in flight
        self._saw_end = False  # the room has ended meanwhile
        self._work: asyncio.Task[Any] | None = None  # what a stop cancels: a request, or the handler
        self._is_running = False  # the handler
        self._timer: asyncio.TimerHandle | None = None
        self._failure: BaseException | None = None
        self._loss_watch: asyncio.Task[None] | None = None
        self._returned = asyncio.Event()

    @property
    def has_room_ended(self) -> bool:
        return self._state in ("room ended", "ended by handler")

    async def until_stop[T](self, work: Coroutine[Any, Any, T]) -> T | None:
        """Run work in its own task, which a stop cancels once, and wait for its end.

        Whatever the work does with the cancellation, it does not reach the caller.
        """
        task = self._work = asyncio.create_task(work)
        if self.is_stopped:
            task.cancel()
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            self.is_stopped = True
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)
            raise
        return None if task.cancelled() else task.result()

    async def acquire(self, key: str, ttl: float, data: object) -> None:
        self.held = await self.room.acquire(key, passive=True, ttl=ttl, wait=0, data=data)
        self._loss_watch = asyncio.create_task(self._watch_for_loss(self.held))

    async def _watch_for_loss(self, held: AsyncHeld) -> None:
        await held.wait_lost()
        self._note_loss(held)

    async def run(self, handler: RoomHandler) -> None:
        held = cast(AsyncHeld, self.held)
        self._is_running = True
        try:
            await handler(self.room.name, AsyncServed(_ServedRemote.of(held._remote, self), held._lock))
        except (Exception, BaseExceptionGroup, asyncio.CancelledError) as error:
            task = asyncio.current_task()
            if not (isinstance(error, asyncio.CancelledError) and (self.is_stopped or (task and task.cancelling()))):
                self._failure = error
        finally:
            self._is_running = False
            self._returned.set()
            if self._timer:
                self._timer.cancel()

    async def finish(self) -> None:
        """Release the lock, and log the handler's failure.

        Only the release may show that a read has failed because the room had ended.
        """
        if not (self.held and self._loss_watch):
            return
        self._loss_watch.cancel()
        with contextlib.suppress(LockLost):
            await self.held.release()
        self._note_loss(self.held)
        if self._failure and not (self._state in ("lost", "room ended") and _reports_stop(self._failure)):
            log.error("the handler of the room %r has failed", self.room.name, exc_info=self._failure)

    def stop(self) -> None:
        if self.is_stopped:
            return
        self.is_stopped = True
        self._set_timer(OVERDUE_AFTER, self._warn, "its handler still runs 10 s after its stop, and keeps its place")
        if self._work:
            self._work.cancel()

    def room_ended(self) -> None:
        """Stop the handler, unless the end may be its own."""
        self._saw_end = True
        if self._state == "held" and not self._ending:
            self._state = "room ended"
            self._tell_handle(session_ended())
            self.stop()

    def _tell_handle(self, cause: ConclaveError) -> None:
        if self.held and not self.held._lock._ended:
            self.held._lock._lose(cause)
            self.held._lock._check_lease()

    def _note_loss(self, held: AsyncHeld) -> None:
        if held._lock._loss_code in ROOM_ENDED:
            self.room_ended()
        elif self._state == "held" and held.lost:
            self._state = "lost"
            log.warning("lost the room %r: %s", self.room.name, held._lock._loss)
            self.stop()

    async def change[T](self, request: Awaitable[T]) -> T:
        """Send a change of the handler. If it shows that the lock is gone, the handler is cancelled."""
        was_stopped = self.is_stopped
        try:
            return await request
        except LockLost as error:
            if self._state == "held" and not self._ending:
                await self._note_stale_fence(error)
            if self.is_stopped and not was_stopped:
                await asyncio.sleep(0)  # or the cancellation would arrive during the handler's clean-up
            raise

    async def _note_stale_fence(self, error: LockLost) -> None:
        held = cast(AsyncHeld, self.held)
        named = tuple(error.details.get(field) for field in ("room", "store", "key"))
        if not held.lost and named == (self.room.name, *held._lock.place):
            if await self._has_session_ended():
                self.room_ended()
                return
            self._tell_handle(error)
        self._note_loss(held)

    async def _has_session_ended(self) -> bool:
        try:
            return not await asyncio.wait_for(self.room.info(), _LONGEST_LOOKUP)
        except (ConclaveError, TimeoutError) as error:
            return has_code(error, *ROOM_ENDED)

    async def end_room[T](self, request: Awaitable[T]) -> T:
        """Send the handler's own request to end its room."""
        self._ending += 1
        try:
            result = await request
            if self._state == "held":
                self._state = "ended by handler"
                self._tell_handle(session_ended())
                if not self.is_stopped:
                    self._set_timer(_AFTER_OWN_END, self._stop_after_own_end)
            return result
        finally:
            self._ending -= 1
            if self._saw_end:
                self.room_ended()

    def _stop_after_own_end(self) -> None:
        self._warn("stopping its handler, which still runs 30 s after it has ended the room")
        self.stop()

    def listen(self, topic: str, after: str | None) -> AsyncGenerator[HeardMessage]:
        if self._returned.is_set():
            raise bad_request("listen: the handler has returned")
        remote = self.room._remote
        transport = cast(AsyncTransport, remote.transport)
        return listen(transport, remote.room_path, self._session, topic, after, self._returned, self.room_ended)

    def _set_timer(self, delay: float, ring: Callable[..., None], *args: object) -> None:
        """Replace the timer of a handler that is running."""
        if self._timer:
            self._timer.cancel()
        if self._is_running:
            self._timer = asyncio.get_running_loop().call_later(delay, ring, *args)

    def _warn(self, text: str) -> None:
        log.warning("the room %r: %s", self.room.name, text)


def _reports_stop(error: BaseException) -> bool:
    if isinstance(error, BaseExceptionGroup):
        return all(map(_reports_stop, error.exceptions))
    return isinstance(error, asyncio.CancelledError) or has_code(error, "stale_fence", *ROOM_ENDED)
