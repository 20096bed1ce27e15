"""One call of `AsyncClient.serve_rooms` (O1 to O6 of writing-a-client.md)."""

import asyncio
import contextlib
import contextvars
import inspect
import math
import secrets
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from ._arguments import seconds, segment
from ._errors import ConclaveError, bad_request, log
from ._list_rooms import AllRooms
from ._room_condition import RoomCondition
from ._starts import Starts
lazy from ._async_client import AsyncClient
lazy from ._tenure import ROOM_ENDED, RoomHandler, Tenure, has_code
lazy from ._vacancies import SharedRoom, TurnOutcome, Vacancies

_DEFAULT_TTL = 7  # it outlasts the slowest election
_LONGEST_TTL = 86_400
_LONGEST_NAME = 128
# Hundreds of requests for locks at once would delay the renewals of the held ones, and most would go to rooms that
# another replica has just taken.
_MOST_ASKING = 16


@dataclass(frozen=True)
class Load:
    """What a fleet of replicas can scale by.

    Attributes:
        serving: The rooms whose handlers run in this replica.
        waiting: The rooms that no replica serves, so all replicas report about the same number.
    """

    serving: int
    waiting: int


class RoomServer:
    def __init__(
        self,
        client: AsyncClient,
        handler: RoomHandler,
        capacity: int,
        key: str,
        drain: asyncio.Event | None,
        when: Mapping[str, object] | None = None,
        ttl: float | None = None,
        name: str | None = None,
        on_load: Callable[[Load], object] | None = None,
    ) -> None:
        if not callable(handler):
            raise bad_request("handler: must be an async function")
        if not isinstance(capacity, int) or capacity < 1:
            raise bad_request(f"capacity: must be an integer of at least 1, not {capacity!r}")
        segment("key", key)
        if not isinstance(drain, asyncio.Event | None):
            raise bad_request("drain: must be an asyncio.Event")
        self._ttl = _DEFAULT_TTL if ttl is None else seconds("ttl", ttl)
        if not 1 <= self._ttl <= _LONGEST_TTL:
            raise bad_request(f"ttl: must be from 1 to {_LONGEST_TTL} seconds, not {ttl!r}")
        if not isinstance(name, str | None) or len((name or "").encode(errors="replace")) > _LONGEST_NAME:
            raise bad_request(f"name: must be a string of at most {_LONGEST_NAME} bytes")
        if on_load is not None and (not callable(on_load) or inspect.iscoroutinefunction(on_load)):
            raise bad_request("on_load: must be a function that is not async")
        self._client, self._handler, self._capacity, self._key = client, handler, capacity, key
        self._when, self._name, self._on_load = RoomCondition(when), name or secrets.token_hex(4), on_load
        self._drain = drain or asyncio.Event()
        self._is_stopped = False
        self._fatal = asyncio.Queue[ConclaveError]()  # refusals that end the call
        self._context = contextvars.copy_context()  # so that no turn inherits the locks of the one that starts it
        self._rooms = Vacancies(key, self._when, self._update, self._log_overdue)
        self._turns: dict[Tenure, asyncio.Task[None]] = {}  # of the rooms whose lock this replica holds or asks for
        self._serving = 0  # the turns whose handlers have started
        self._starts = Starts()
        self._wake: asyncio.TimerHandle | None = None  # ends the shortest wait before a request
        self._load: Load | None = None  # what was last reported; None until the watch has shown all rooms
        self._obstacles: set[str] = set()  # to all rooms, which were logged since none was overdue

    async def run(self, prefix: str | AllRooms) -> None:
        log.info("serving rooms as the replica %r", self._name)
        ends = [
            asyncio.create_task(end) for end in (self._follow(prefix), self._until_drained(), self._until_refused())
        ]
        try:
            done, _ = await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            self._is_stopped = True
            for turn in self._turns:
                turn.stop()
            for task in ends:
                task.cancel()
            try:  # another cancellation cuts the handlers' goodbyes short, but this still waits for them
                await asyncio.gather(*ends, *self._turns.values(), return_exceptions=True)
            finally:
                self._rooms.stop_timers()
                if self._wake:
                    self._wake.cancel()

    async def _follow(self, prefix: str | AllRooms) -> None:
        async with contextlib.aclosing(self._client.watch_rooms(prefix, keys=[self._key, *self._when.keys])) as updates:
            async for update in updates:
                if update.type == "synced":
                    self._load = Load(-1, -1)
                self._rooms.note(update)
                self._update()

    async def _until_drained(self) -> None:
        await self._drain.wait()
        self._drain = asyncio.Event()  # the application may clear its own
        self._drain.set()
        if self._turns:
            await asyncio.wait(self._turns.values())

    async def _until_refused(self) -> None:
        raise await self._fatal.get()

    @property
    def _takes_rooms(self) -> bool:
        return not (self._is_stopped or self._drain.is_set())

    def _update(self) -> None:
        """Ask for vacant rooms while there is space, and report the load."""
        # The requests wait for the last queued start, so that they share a batch.
        may_ask = self._takes_rooms and not self._starts.queued
        while may_ask and len(self._turns) < min(self._capacity, self._serving + _MOST_ASKING):
            room = self._rooms.choose(len(self._turns) / self._capacity)
            if not isinstance(room, SharedRoom):
                self._wake_in(room)
                break
            turn = Tenure(self._client.room(room.name, session=room.session), room.session)
            self._rooms.take(room, turn)
            self._turns[turn] = asyncio.create_task(self._take_turn(room, turn), context=self._context.copy())
        if not self._rooms.waiting_long:
            self._obstacles.clear()
        load = Load(self._serving, self._rooms.waiting)
        if self._on_load and self._load not in (None, load):
            self._load = load
            try:
                self._on_load(load)
            except Exception:
                log.exception("on_load has failed")

    def _wake_in(self, delay: float) -> None:
        if self._wake:
            self._wake.cancel()
        self._wake = asyncio.get_running_loop().call_later(delay, self._update) if delay < math.inf else None

    async def _take_turn(self, room: SharedRoom, turn: Tenure) -> None:
        outcome: TurnOutcome = "stopped"
        refusal = None
        try:
            try:
                outcome = await self._serve(room, turn)
            except Exception as error:  # the events of a grant would end the pause after a refusal
                outcome, refusal = "passed" if turn.held else "refused", error
            finally:
                await turn.finish()
        except asyncio.CancelledError:  # the event loop is ending, so nothing new may start
            self._is_stopped = True
            raise
        finally:
            if turn.has_room_ended or has_code(refusal, *ROOM_ENDED):
                outcome, refusal = "ended", None
            self._serving -= room.started_at is not None
            del self._turns[turn]
            self._rooms.give_back(room, outcome, refusal)
            if isinstance(refusal, ConclaveError) and refusal.reason == "rules":
                self._fatal.put_nowait(refusal)
            elif refusal and not has_code(refusal, "locked"):
                _log_refusal(room)
            self._update()

    async def _serve(self, room: SharedRoom, turn: Tenure) -> TurnOutcome:
        """Run the handler under the room's lock. Raise if another replica was faster."""

        async def ask() -> bool:
            await turn.acquire(self._key, self._ttl, {"replica": self._name})
            return await self._when.holds_now(turn.room)

        if not await turn.until_stop(ask()):
            return "stopped" if turn.is_stopped else "refused"
        await self._starts.wait()
        if turn.is_stopped or not self._takes_rooms:
            return "stopped"
        self._serving += 1
        self._rooms.start(room)
        self._update()
        await turn.until_stop(turn.run(self._handler))
        return "stopped" if turn.is_stopped else "passed"

    def _log_overdue(self, room: SharedRoom) -> None:
        """Say why a room has had no handler for a while."""

        def log_once(logged: set[str], cause: str) -> None:
            if cause not in logged:
                logged.add(cause)
                log.warning("the room %r has had no handler for 10 s: %s", room.name, cause)

        if self._is_stopped:
            return
        if not self._takes_rooms:
            log_once(self._obstacles, "this replica is draining")
        elif room.refusal:
            _log_refusal(room)
        elif room.pause:
            log_once(room.logged, "its handler keeps returning or failing")
        elif not room.turn and len(self._turns) >= self._capacity:
            log_once(self._obstacles, "this replica is full")
        elif self._starts.queued:
            log_once(self._obstacles, "handlers block the event loop as they start")
        else:
            log_once(self._obstacles, "the requests for locks are slow, or the event loop is blocked")


def _log_refusal(room: SharedRoom) -> None:
    if "refusal" not in room.logged:
        room.logged.add("refusal")
        log.warning("cannot take the room %r: %r", room.name, room.refusal)
