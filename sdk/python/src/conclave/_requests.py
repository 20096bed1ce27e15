"""The requests that have no response yet. Each takes effect at most once, over any number of sockets."""

import asyncio
import itertools
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal

from ._errors import ConclaveError, from_wire, maybe_applied, retry_after
from ._json import Object
from ._tasks import quiet_future
from ._time import backoff, now
from ._uplink import Uplink

# What becomes of a request when something goes wrong:
#   write  is repeated after a reconnect. A safe refusal goes to the caller.
#   peer   is repeated for as long as the client is the same peer, and sent anew after a safe refusal.
#   once   is neither repeated nor sent anew.
Kind = Literal["write", "peer", "once"]

_MAX_LENGTH_WITH_FLOORS = 500_000  # floors must not make a request too large


@dataclass(eq=False)
class Request:
    body: str  # a JSON object without the id
    kind: Kind
    ids: int = 1  # one for each write that it has
    response: asyncio.Future[Object] = field(default_factory=quiet_future)
    id: int | None = None  # given when it is first sent, so that ids grow on the wire
    floors: str = ""  # the fields that go with this id, also in a repeat
    repeats: int = 0
    late_from: float = math.inf  # since when a response is expected
    waited: bool = False  # the servers have put this acquire into a queue
    abandoned: bool = False  # it must not be sent under a new id
    timer: asyncio.TimerHandle | None = None


class RedialError(Exception):
    """Ends the present socket. The next attempt follows after at least `pause` seconds."""

    def __init__(self, cause: ConclaveError, pause: float = 0) -> None:
        self.cause = cause
        self.pause = pause


def _is_shut_out(error: ConclaveError) -> bool:
    """The servers check that the user may be in the room before they look for an earlier copy, other rights after."""
    return error.code == "forbidden" and (error.details.get("action") == "join" or error.reason == "barred")


class Requests:
    def __init__(self) -> None:
        self.ids = itertools.count(1)
        self.uplink = Uplink()
        self._open: dict[Request, None] = {}  # in the order of the calls
        self._by_id: dict[int, Request] = {}
        self._send: Callable[[str], None] | None = None
        self._unavailable_up_to: int | None = None  # the last id that was sent before the server was unavailable

    @property
    def waits(self) -> bool:
        return bool(self._open)

    def add(self, request: Request) -> None:
        self._open[request] = None
        self._transmit(request)

    def connected(self, send: Callable[[str], None]) -> None:
        self._send, self._unavailable_up_to, self.uplink = send, None, Uplink()
        # Ids must grow, and `_by_id` is in their order.
        for request in [*self._by_id.values(), *(r for r in self._open if r.id is None and not r.timer)]:
            self._transmit(request)

    def disconnected(self, error: ConclaveError) -> None:
        self._send = None
        self.drop(error, "once")

    def _transmit(self, request: Request) -> None:
        request.timer = None
        if not self._send:
            return
        if request.id is None:
            request.id = min(itertools.islice(self.ids, request.ids))
            request.floors = self._floors(request, request.id)
            self._by_id[request.id] = request
        else:
            request.repeats += 1
        request.late_from = now()
        self._send(f'{{"id":{request.id},{request.floors}{request.body[1:]}')

    def _floors(self, request: Request, new_id: int) -> str:
        """Return the fields with which a new request acknowledges the responses so far (W14)."""
        if request.kind == "once" or len(request.body) > _MAX_LENGTH_WITH_FLOORS:
            return ""
        oldest = next((i for i, r in self._by_id.items() if r.kind != "once"), new_id)
        floor = next((i for i, r in self._by_id.items() if r.kind != "once" and r.late_from < math.inf), new_id)
        return f'"floor":{floor},' + (f'"wait_floor":{oldest},' if oldest < floor else "")

    def receive(self, frame: Object) -> None:
        request = self._by_id.get(frame["id"])
        if not request:
            return
        if "waiting" in frame:
            request.late_from, request.waited = math.inf, True
        elif "error" in frame:
            error = from_wire(frame["error"])
            self._refused(request, error)
            if error.code == "unavailable" and request.kind != "once":
                self._unavailable(frame["id"], error)
        elif "ok" in frame:
            if request.kind != "once":
                self._unavailable_up_to = None
            if request.kind == "write":
                self.uplink.measure(len(request.body), now() - request.late_from)
            self._remove(request)
            request.response.set_result(frame["ok"])

    def _unavailable(self, refused_id: int, error: ConclaveError) -> None:
        """Change the server if it is unavailable twice in a row: it may be cut off from the leader."""
        if self._unavailable_up_to is None:
            self._unavailable_up_to = max([refused_id, *self._by_id])
        elif refused_id > self._unavailable_up_to:
            raise RedialError(error)

    def _refused(self, request: Request, error: ConclaveError) -> None:
        # `safe` describes only this copy: an earlier one may have been applied. Only a repeat under the same id finds
        # that out, and a socket responds to each id once.
        unknown = error.code == "unknown_outcome" and error.retry == "unknown"
        if request.kind != "once" and (unknown or (error.retry == "safe" and request.repeats)):
            raise RedialError(error, retry_after(error) + backoff(request.repeats, 0.025, 1))
        if error.retry == "safe" and request.kind == "peer" and not request.abandoned:
            self._by_id.pop(request.id or 0)
            request.id, request.late_from = None, math.inf
            pause = retry_after(error) + backoff(0, 0.1, 0.1)
            request.timer = asyncio.get_running_loop().call_later(pause, self._transmit, request)
        elif request.kind == "write" and request.repeats and error.code == "bad_request":
            message = f"the write may be applied; its repeat was refused: {error.message}"
            self.fail(request, ConclaveError("unknown_outcome", message, "unknown"))
        else:
            self.fail(request, maybe_applied(error) if request.repeats and _is_shut_out(error) else error)

    def due_since(self) -> float:
        return min((request.late_from for request in self._open), default=math.inf)

    def backlog(self) -> float:
        """Return for how many seconds a ping may have to wait behind the requests."""
        return self.uplink.time_for(sum(len(r.body) for r in self._open if r.late_from < math.inf))

    def drop(self, error: ConclaveError, kind: Kind | None = None) -> None:
        """Fail all requests, or those of one kind."""
        for request in [r for r in self._open if kind in (None, r.kind)]:
            self.fail(request, maybe_applied(error) if request.kind == "write" and request.id else error)

    def fail(self, request: Request, error: ConclaveError) -> None:
        self._remove(request)
        request.response.set_exception(error)

    def _remove(self, request: Request) -> None:
        self._open.pop(request, None)
        self._by_id.pop(request.id or 0, None)
        if request.timer:
            request.timer.cancel()
