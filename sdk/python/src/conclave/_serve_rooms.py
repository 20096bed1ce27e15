"""One call of `AsyncClient.serve_rooms` (O1 to O4 of writing-a-client.md)."""

import asyncio
import contextlib
import contextvars
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from ._arguments import segment
from ._errors import ConclaveError, LockLost, bad_request, log
from ._http_lock import SESSION_OVER
from ._list_rooms import AllRooms
from ._tasks import stop
from ._vacancies import SharedRoom, TurnOutcome, Vacancies
lazy from ._async_client import AsyncClient, AsyncFenced, AsyncHeld

_OWNER_TTL = 3  # how long a room waits for a replica that has died
# Hundreds of requests for locks at once would delay the renewals of the held ones, and most would go to rooms that
# another replica has just taken.
_MOST_ASKING = 16

type RoomHandler = Callable[[str, AsyncFenced], Awaitable[object]]


class RoomServer:
    def __init__(
        self, client: AsyncClient, handler: RoomHandler, capacity: int, key: str, drain: asyncio.Event | None
    ) -> None:
        if not callable(handler):
            raise bad_request("handler: must be an async function")
        if not isinstance(capacity, int) or capacity < 1:
            raise bad_request(f"capacity: must be an integer of at least 1, not {capacity!r}")
        segment("key", key)
        if "*" in key:
            raise bad_request('key: must not have a "*"')
        if not isinstance(drain, asyncio.Event | None):
            raise bad_request("drain: must be an asyncio.Event")
        self._client, self._handler, self._capacity, self._key = client, handler, capacity, key
        self._drain = drain or asyncio.Event()
        self._is_stopped = False
        self._context = contextvars.copy_context()  # so that no turn inherits the locks of the one that starts it
        self._rooms = Vacancies(self._fill)
        self._turns: set[asyncio.Task[None]] = set()  # of the rooms whose lock this replica holds or asks for
        self._asking = 0

    async def run(self, prefix: str | AllRooms) -> None:
        watch, drained = asyncio.create_task(self._follow(prefix)), asyncio.create_task(self._until_drained())
        try:
            done, _ = await asyncio.wait([watch, drained], return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            self._is_stopped = True
            self._rooms.stop_turns()
            watch.cancel()
            drained.cancel()
            try:  # another cancellation cuts the handlers' goodbyes short, but this still waits for them
                await asyncio.gather(watch, drained, *self._turns, return_exceptions=True)
            finally:
                self._rooms.end_pauses()

    async def _follow(self, prefix: str | AllRooms) -> None:
        async with contextlib.aclosing(self._client.watch_rooms(prefix, keys=[self._key])) as updates:
            async for update in updates:
                self._rooms.note(update)
                self._fill()

    async def _until_drained(self) -> None:
        await self._drain.wait()
        self._drain = asyncio.Event()  # the application may clear its own
        self._drain.set()
        if self._turns:
            await asyncio.wait(self._turns)

    @property
    def _takes_rooms(self) -> bool:
        return not (self._is_stopped or self._drain.is_set())

    def _fill(self) -> None:
        """Ask for vacant rooms while there is space."""
        while self._rooms and len(self._turns) < self._capacity and self._asking < _MOST_ASKING and self._takes_rooms:
            self._start_turn()

    def _start_turn(self) -> None:
        told = asyncio.Event()
        room = self._rooms.take(told)

        async def take_turn() -> None:
            outcome: TurnOutcome = "stopped"
            try:
                outcome = await self._serve(room, told)
            except asyncio.CancelledError:  # the event loop is ending, so nothing new may start
                self._is_stopped = True
                raise
            finally:
                self._turns.discard(turn)
                self._rooms.give_back(room, outcome)
                self._fill()

        self._asking += 1
        turn = asyncio.get_running_loop().create_task(take_turn(), context=self._context.copy())
        self._turns.add(turn)

    async def _serve(self, room: SharedRoom, told: asyncio.Event) -> TurnOutcome:
        """Run the handler under the room's lock, unless another replica was faster."""
        held = await _until(self._ask(room), told.wait())
        self._asking -= 1
        if not held:
            return "refused"
        try:
            self._fill()
            if told.is_set() or not self._takes_rooms:
                return "stopped"
            await _until(self._handle(room.name, held, told), told.wait(), held.wait_lost())
            return "stopped" if told.is_set() or held.lost else "passed"
        finally:
            try:
                await held.release()
            except LockLost as loss:
                if not (told.is_set() or loss.message.endswith(SESSION_OVER)):
                    log.warning("lost the room %r: %s", room.name, loss.message)

    async def _ask(self, room: SharedRoom) -> AsyncHeld | None:
        try:
            handle = self._client.room(room.name, session=room.session)
            return await handle.acquire(self._key, passive=True, ttl=_OWNER_TTL, wait=0)
        except Exception as error:
            if not (isinstance(error, ConclaveError) and error.code in ("locked", "no_session", "session_ended")):
                log.warning("cannot take the room %r: %r", room.name, error)
            return None

    async def _handle(self, name: str, held: AsyncFenced, told: asyncio.Event) -> None:
        try:
            await self._handler(name, held)
        except (Exception, asyncio.CancelledError) as error:
            task = asyncio.current_task()
            is_stopped = told.is_set() or held.lost or (task and task.cancelling())
            if not (is_stopped and isinstance(error, LockLost | asyncio.CancelledError)):
                log.exception("the handler of the room %r has failed", name)


async def _until[T](work: Coroutine[Any, Any, T], *signals: Coroutine[Any, Any, object]) -> T | None:
    """Run work in its own task, cancel that once if a signal returns, and wait for its end.

    Whatever the work does with the cancellation, it does not reach the caller.
    """
    task = asyncio.create_task(work)
    all_tasks = [task, *map(asyncio.create_task, signals)]
    try:
        await asyncio.wait(all_tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        await stop(*all_tasks)
    return None if task.cancelled() else task.result()
