"""One client of a room over all its sockets: connecting, connected, reconnecting, closed."""

import asyncio
import random
import secrets
from typing import Protocol

from ._arguments import present
from ._clock import Clock
from ._credentials import Credentials, is_revoked
from ._errors import ConclaveError, describe, from_wire, log, retry_after, session_ended, unavailable
from ._json import Object, dumps, loads
from ._link import Link
from ._liveness import Liveness
from ._model import Status
from ._race import race
from ._requests import Kind, RedialError, Request, Requests
from ._socket import Connect, Socket, SocketClosed, is_misconfigured
from ._tasks import Signal, finishes
from ._time import backoff, now
from ._unreadable import GIVE_UP_AFTER, SNAPSHOT_AFTER, UNREADABLE, UnreadableFrames

VERSION = "0.19.0"
AGENT = f"python/{VERSION}"

_ATTEMPT_TIMEOUT = 10
_FIRST_HELLO_TIMEOUT = 5  # so that a join has time for a second server
_RESPONSE_TIMEOUT = 3
_PING_TIMEOUT = 2
_LEAVE, _GIVE_UP, _DRAINING, _UNAUTHENTICATED = 1000, 4000, 4002, 4100
# After the crash of a node, the holders of locks and claims reconnect first (C14).
_BYSTANDER_DELAY = 0.3
_HOLDER_BACKOFF = 0.26  # the jitter keeps it below 400 ms
_FINAL_CODES = {
    4100: "unauthenticated",
    4101: "forbidden",
    4102: "forbidden",
    4103: "session_ended",
    4104: "bad_request",
}


class Handler(Protocol):
    """What the connection tells the room."""

    def resume_rev(self) -> int | None: ...
    def holds(self) -> bool: ...
    def has_writes(self) -> bool: ...
    def on_welcome(self, welcome: Object) -> None: ...
    def on_frame(self, frame: Object) -> None: ...
    def on_tick(self) -> None: ...
    def on_disconnect(self, error: ConclaveError) -> None: ...
    def on_session_lost(self, error: ConclaveError) -> None: ...
    def on_close(self, error: ConclaveError | None) -> None: ...


def room_left() -> ConclaveError:
    return ConclaveError("unavailable", "the room was left")


class Connection:
    def __init__(
        self, urls: list[str], hello: Object, credentials: Credentials, connect: Connect, handler: Handler
    ) -> None:
        self.status: Status = "connecting"
        self.error: ConclaveError | None = None  # why there is no connection
        self.requests = Requests()
        self.clock = Clock()
        self.changed = Signal()  # of the status, and of whatever else the room's tasks wait for
        self._urls = urls
        self._hello = {"do": "hello", "v": 1, "agent": AGENT, "client": secrets.token_urlsafe(12), **hello}
        self._hello["floors"] = True
        self._credentials = credentials
        self._connect = connect
        self._handler = handler
        self._resume: Object | None = None
        self._unanswered: Object | None = None  # the id and resume of a hello, kept so that it joins only once
        self._failures = 0
        self._misconfigured: set[str] = set()  # if all URLs are, the first join fails without waiting
        self._liveness = Liveness(self)
        self._unreadable = UnreadableFrames()
        self._leaving = False
        self._link = Link(random.randrange(len(urls)))
        self._woken: asyncio.Future[None] | None = None  # ends the pause between two attempts
        self._delay = 0.0  # of the next attempt, if the client holds nothing and waits for nothing
        self._is_delayed = False
        self._task = asyncio.create_task(self._run(), name="conclave connection")

    def request(self, body: str, kind: Kind, ids: int = 1) -> Request:
        request = Request(body, kind, ids)
        if self.status == "closed" or (kind == "once" and self.status != "connected"):
            self.requests.fail(request, self.error or room_left())
        else:
            self.requests.add(request)
            self.end_delay()
        return request

    def end_delay(self) -> None:
        """Stop letting the holders go first, because a request waits."""
        if self._is_delayed:
            self.wake()

    async def _run(self) -> None:
        try:
            while self.status != "closed":
                link = self._link = self._link.successor or Link(self._link.server + 1)
                try:
                    link.start(self._attempt(link))
                    await self._supervise(link)
                    pause = self._lost(link.ended.result(), self._urls_from(link.server)[0])
                    woken = self._woken = asyncio.get_running_loop().create_future()
                except asyncio.CancelledError:  # the event loop is shutting down
                    self.close(None)
                    raise
                finally:
                    await link.close(_LEAVE if self._is_closed() else _GIVE_UP)
                    if link.successor and self._is_closed():
                        await link.successor.close(_GIVE_UP)
                delay, self._delay = self._delay, 0
                if not self._is_closed() and not link.successor:
                    await finishes(woken, pause)
                    await self._let_holders_go_first(woken, delay)
        finally:
            self.close(None)

    async def _let_holders_go_first(self, woken: asyncio.Future[None], delay: float) -> None:
        if delay and not (self._handler.holds() or self._handler.has_writes() or self.requests.waits):
            self._is_delayed = True
            await finishes(woken, delay)
            self._is_delayed = False

    def _is_closed(self) -> bool:
        return self.status == "closed"

    def _urls_from(self, server: int) -> list[str]:
        first = server % len(self._urls)
        return self._urls[first:] + self._urls[:first]

    async def _attempt(self, link: Link) -> None:
        link.step = "get a token from the token function"
        token = await self._credentials.get(resumes=bool(self._resume and "key" in self._resume))
        if not link.socket:
            urls = self._urls_from(link.server)
            link.step = f"connect to {urls[0]}"
            await race(self._connect, urls, link.opened)
        link.step = f"get a response to hello from {self._urls_from(link.server)[0]}"
        if not self._unanswered:
            resume = self._resume and {**self._resume, **present(rev=self._handler.resume_rev())}
            self._unanswered = present(id=next(self.requests.ids), resume=resume)
        link.hello_at = now()
        if not self._failures:
            link.hello_due = link.hello_at + _FIRST_HELLO_TIMEOUT
        link.send(dumps({**self._unanswered, **self._hello, **present(token=token)}))
        await link.serve(self._receive)

    async def _supervise(self, link: Link) -> None:
        """Return when the link has ended. End it if it takes too long to connect."""
        checked_at = now()
        while not await finishes(link.ended, 1):
            time = now()
            slept, checked_at = time > checked_at + _RESPONSE_TIMEOUT, time
            self._handler.on_tick()
            if self.status != "connected":
                if time > min(link.begun_at + _ATTEMPT_TIMEOUT, link.hello_due):
                    link.end(unavailable(f"could not {link.step} within {time - link.begun_at:.0f} s"))
            elif slept:
                self.wake()

    def wake(self) -> None:
        if self.status == "connected":
            self._liveness.probe(_PING_TIMEOUT)
        elif self._woken and not self._woken.done():
            self._woken.set_result(None)

    def _send(self, text: str) -> None:
        self._link.send(text)
        self._liveness.expect()

    def round_trip(self) -> float:
        return self.clock.round_trip

    def due_since(self) -> float:
        return self.requests.due_since()

    def backlog(self) -> float:
        return self.requests.backlog()

    def search(self) -> asyncio.Task[None]:
        """Move to another server if its socket opens before the task is cancelled."""
        link = self._link
        first = link.server + 1 + self._servers_to_skip()

        def won(offset: int, socket: Socket) -> None:
            link.successor = Link(first + offset, socket)
            self._liveness.moved()
            self.give_up()

        return link.start_aside(race(self._connect, self._urls_from(first), won))

    def _servers_to_skip(self) -> int:
        """Spread the clients of a node over the others. Otherwise the next one would get every socket."""
        return random.randrange(max(1, len(self._urls) - 1))

    def give_up(self) -> None:
        self._link.end(unavailable("the server has stopped responding"))

    def ping(self) -> None:
        sent_at = now()

        def responded(pong: asyncio.Future[Object]) -> None:
            if not pong.exception() and self.clock.sample(pong.result()["now"], sent_at):
                self.ping()

        self.request('{"do":"ping"}', "once").response.add_done_callback(responded)

    def _receive(self, text: str) -> None:
        self._liveness.heard()
        try:
            frame = loads(text)
            if "id" not in frame:
                self._handler.on_frame(frame)
                return
        except Exception as error:
            raise SocketClosed(UNREADABLE, f"the server has sent an unreadable frame: {describe(error)}") from error
        if not self._unanswered or frame["id"] != self._unanswered["id"]:
            self.requests.receive(frame)
        elif "error" in frame:
            raise self._turned_away(from_wire(frame["error"]), resumed="resume" in self._unanswered)
        else:
            self._welcomed(frame["ok"])

    def _welcomed(self, ok: Object) -> None:
        if not ok["peer_resumed"]:
            message = "this peer was away for longer than the grace period"
            gone = ConclaveError("lock_timeout", message, details={"reason": "new_peer"})
            self.requests.drop(gone, "peer")
        key = ok.get("resume_key") or (self._resume or {}).get("key")
        peer = {"peer": ok["peer"], "key": key} if ok.get("peer") else {}
        self._resume = {"session": ok["session"], **peer} if ok["session"] else None  # observers need no session
        self._liveness.start(ok["ping_ms"] / 1000)
        self._credentials.accepted()
        self.status, self.error, self._unanswered, self._failures = "connected", None, None, 0
        self._delay = min(_BYSTANDER_DELAY, (ok.get("grace_ms") or 0) / 1000 / 50)
        self.requests.connected(self._send)
        self._handler.on_welcome(ok)
        self.clock.samples = 0
        if self.clock.sample(ok["now"], self._link.hello_at):
            self.ping()
        self.changed.notify()

    @property
    def observed_session(self) -> str | None:
        """The session that an observer's local copy shows. It is None for a peer."""
        return self._resume["session"] if self._resume and self._hello.get("observe") else None

    def observe_session(self, session: str | None) -> bool:
        """Make an observer resume the session that its local copy shows. Report whether an earlier one has ended."""
        if not self._hello.get("observe"):
            return False
        before, self._resume = self._resume, {"session": session} if session else None
        return before is not None and before != self._resume

    def _turned_away(self, error: ConclaveError, resumed: bool) -> Exception:
        """Decide what follows a refused hello: a `RedialError`, or the error that ends the room."""
        # After other refusals, an earlier copy of this hello may have joined, and only the same id gets that peer.
        if error.retry == "never" and error.code != "unauthenticated":
            self._unanswered = None
        barred = error.details.get("reason") == "barred"
        if resumed and (error.code == "session_ended" or (error.code == "forbidden" and not barred)):
            self._resume = None
            ended = session_ended()
            self.requests.drop(ended)
            self._handler.on_session_lost(ended)
            return RedialError(ended)
        refresh = error.code == "unauthenticated" and not is_revoked(error) and self._credentials.may_refresh()
        # A user who is back in the call may arrive before LiveKit's webhook does. Seven attempts take about 6 s.
        may_be_back = error.details.get("action") == "call" and not resumed and self._failures < 7
        if error.retry != "never" or refresh or may_be_back:
            return RedialError(error, retry_after(error))
        return error

    def _lost(self, cause: BaseException | None, url: str) -> float:
        """Handle the end of a link, and return the pause before the next attempt."""
        self._liveness.stop()
        if self.status == "closed" or self._leaving:
            self.close(None)
            return 0
        error, pause = _explain(cause, url), 0.0
        if self.status == "connecting" and is_misconfigured(cause):
            self._misconfigured.add(url)
            if self._misconfigured.issuperset(self._urls):
                error = ConclaveError(error.code, error.message)
        if self.status == "connected" and isinstance(cause, SocketClosed) and cause.code == UNREADABLE:
            count = self._unreadable.count(self._handler.resume_rev())
            if count >= GIVE_UP_AFTER:
                error = ConclaveError("internal", error.message)
            elif count >= SNAPSHOT_AFTER:
                self._handler.on_frame({"reset": "unreadable"})
        if isinstance(cause, RedialError):
            pause = cause.pause
        elif is_revoked(error) or error.details.get("close") == _UNAUTHENTICATED:
            pause = self._credentials.pause_after_revocation()
        if error.retry == "never" and not (pause or isinstance(cause, RedialError)):
            self.close(error)
            return 0
        log.debug("no connection: %s", error)
        self.error = error
        self.requests.disconnected(unavailable(error.message))
        if self.status == "connected":
            if isinstance(cause, SocketClosed) and cause.code == _DRAINING:
                self._delay = 0  # the node paces its clients itself
            self._link.server += self._servers_to_skip()
            self.status = "reconnecting"
            self._handler.on_disconnect(error)
            self.changed.notify()
        self._failures += 1
        return max(pause, backoff(self._failures - 1, 0.05, _HOLDER_BACKOFF if self._handler.holds() else 3.3))

    def waiting_for(self) -> ConclaveError:
        """Explain why the client has not joined yet."""
        if self.status == "connected":
            return unavailable("the room's snapshot has not arrived; in a large room, use watch or a longer timeout")
        return self.error or unavailable(f"could not {self._link.step}")

    async def leave(self) -> None:
        """Remove the peer from the room, and wait until the socket is closed."""
        self._leaving = True
        await finishes(self.request('{"do":"leave"}', "once").response, _RESPONSE_TIMEOUT)
        self.close(None)
        await finishes(self._task, None)

    def close(self, error: ConclaveError | None) -> None:
        """End the connection for good. Without an error, the application has left."""
        if self.status == "closed":
            return
        self.status, self.error = "closed", error
        self._liveness.stop()
        self._link.end(None)
        self.wake()
        self.requests.drop(error or room_left())
        self._handler.on_close(error)
        self.changed.notify()


def _explain(cause: BaseException | None, url: str) -> ConclaveError:
    if isinstance(cause, RedialError):
        return cause.cause
    if isinstance(cause, ConclaveError):
        return cause
    if isinstance(cause, SocketClosed):
        reason = cause.reason or f"the server has closed the connection with the code {cause.code}"
        if 4100 <= cause.code < 4200:
            return ConclaveError(_FINAL_CODES.get(cause.code, "unavailable"), reason, details={"close": cause.code})
        return unavailable(reason)
    return unavailable(f"the connection to {url} has failed: {describe(cause) if cause else 'it was cancelled'}")
