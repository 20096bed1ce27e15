"""HTTP requests with failover. A subclass makes the single exchanges, blocking or with asyncio."""

import abc
import contextvars
import http.client
import math
import random
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal
from urllib.parse import urlsplit

from ._arguments import query_text, token_text
from ._connection import AGENT
from ._credentials import Chances, Token, bearer, token_failure
from ._errors import ConclaveError, retry_after
from ._http_batch import Message, fits_batch
from ._http_guards import FENCES, KEY, naming_guards
from ._http_keys import Keys
from ._http_kinds import OF_LOCKS, Kind, kind_of, room_of
from ._http_liveness import Liveness, patience
from ._http_names import Names
from ._http_order import Candidate, Key, QueuedWrite, Turn
from ._http_outcome import SESSION, NotSentError, blames_node, is_final_refusal, is_silence, verdict, wrong_shape
from ._http_queue import Ticket, patience_for, too_many_calls
from ._http_repeats import Attempts, Renewal, Repeats
from ._http_request import OrderedBatch
from ._http_rounds import RoundOver, Rounds
from ._http_seals import Seal, Seals
from ._json import Object, dumps
from ._signals import is_from_signal
from ._time import backoff, now
lazy from ._http_blocking import BlockingTransport, finish

CONNECT_TIMEOUT = 3
_RESPONSE_TIMEOUT = 6  # a node gives up on a request after 4 s
_WHOLE_LIST_TIME = 60  # how much longer than the timeout its response may take
_REPEAT_LIMIT = 300  # the servers remember a response for ten minutes, and would apply a later copy again
_MISSED_TURNS: dict[object, str] = {
    "late": "the write timed out before its turn among the writes of its key",
    "overtaken": "the write was not retried, because a later one of its key has succeeded",
    "unsealed": "the write timed out behind one of its room whose outcome is unknown",
}


@dataclass(slots=True)
class Target:
    """Which session of a room a request is for."""

    session: str | None = None
    lasting: bool = False  # a write opens a persistent session
    sticky: bool = False  # the first read sets `session`
    fences: str = ""  # the header that names the locks on which a change depends

    def saw(self, session: str | None) -> None:
        if self.sticky:
            self.session = self.session or session


@dataclass(slots=True)
class Call:
    """The arguments of `Transport.request`."""

    method: str
    path: str
    body: Object | str | None
    timeout: float
    wait: float
    target: Target
    returns: str
    rounds: Rounds | None
    kind: Kind | None
    ticket: Ticket | None  # None if the call does not queue
    begun: float
    is_large: bool
    renewal: Renewal | None
    once: bool
    needs_key: bool
    rooms: tuple[str, ...]  # it waits for their seals, and gets one itself if it is abandoned; as in paths
    write: QueuedWrite | None = None  # None if the call has no order
    keys: Keys | None = None  # borrowed for the first attempt, so that calls in a queue need none
    token: str | None = None  # of the latest attempt that was sent
    may_be_applied: bool = False  # an attempt is unsure, or in flight
    lacks_memory: bool = False  # it was refused, because the cluster could not remember its response

    def left(self) -> float:
        return self.begun + self.timeout - now()

    def time_for_token(self) -> float:
        """A renewal's timeout limits only its retries, so a slow token may take as long as the lease."""
        return self.renewal.ttl if self.renewal else min(self.timeout, self.left() + self.wait)

    def next_key(self) -> dict[str, str]:
        self.keys = self.keys or Keys.borrow()
        return {KEY: self.keys.next_key()}

    async def take_slot(self, unsure: bool) -> None:
        """Wait for a slot. A write behind others of its key gets one only with its turn."""
        if not self.ticket or (self.write and self.write.must_wait):
            return
        if not await self.ticket.take_slot(self.left()):
            raise verdict(too_many_calls(), unsure)


def _missed_turn(turn: Turn | Literal["unsealed"], last: ConclaveError | None) -> ConclaveError:
    last = last or ConclaveError("unavailable", "the nodes may be slow or down", "safe")
    return ConclaveError(last.code, f"{_MISSED_TURNS[turn]}: {last.message}", last.retry, last.details)


class _Age:
    """Measures time on two clocks, because a paused virtual machine stops even the one of `now`."""

    def __init__(self) -> None:
        self._steady, self._wall = now(), time.time()

    def seconds(self) -> float:
        return max(now() - self._steady, time.time() - self._wall)


class Transport(abc.ABC):
    def __init__(self, servers: list[str], token: Token | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        self.timeout = timeout
        self.waits: set[object] = set()  # the locks that have a waiting request
        self._servers = list(dict.fromkeys(servers))
        self._server = random.choice(servers)  # used until it fails
        self._source = token if callable(token) else None
        self._token = None if token is None or callable(token) else token_text(token)
        self._repeats = Repeats()
        self._tls = tls
        self._liveness = Liveness(self._servers)
        self._names = Names(urlsplit(server).hostname or "" for server in servers)
        # How often a failure has made this client move on. It then opens new connections, because behind a load
        # balancer the old ones may all lead to the node that has failed.
        self._moves = 0
        self._seals = Seals(self._post_seals)
        self._courier: BlockingTransport | None = None  # carries the seals

    @abc.abstractmethod
    async def sleep(self, duration: float) -> None: ...

    @abc.abstractmethod
    async def _exchange(
        self,
        server: str,
        method: str,
        path: str,
        data: bytes | None,
        headers: dict[str, str],
        timeout: float,
        rounds: Rounds | None,
        kind: Kind | None,
    ) -> Object: ...

    @abc.abstractmethod
    def _new_attempts(self) -> Attempts: ...

    async def _resolve(self, token: object, call: Call | None) -> object:
        """Return the token that the application's function has returned or promised."""
        return token

    def _token_for_threads(self) -> Callable[[float], str | None]:
        """Return a function with which another thread gets a token for the present caller, within a timeout."""
        context = contextvars.copy_context()
        return lambda _: context.copy().run(finish, self._token_for_caller(None))

    def _ticket_for(self, path: str, kind: Kind) -> Ticket | None:
        """Return None if the call does not queue. Blocking calls never do, because their threads bound them."""
        return None

    def _queue_write(self, key: Key, ticket: Ticket) -> QueuedWrite | None:
        """Put a write behind the earlier ones of its key. Return None if calls have no order."""
        return None

    def _ordered_batch(self, token: str | None, first: QueuedWrite) -> OrderedBatch | None:
        """Return None if the writes of a key must go one by one."""
        return None

    async def request(
        self,
        method: str,
        path: str,
        body: Object | str | None = None,
        query: Object | None = None,
        *,
        timeout: float | None = None,
        wait: float = 0,
        idempotent: bool = False,
        target: Target | None = None,
        returns: str = "rev",
        rounds: Rounds | None = None,
        kind: Kind | None = None,
        is_large: bool = False,
        renewal: Renewal | None = None,
        key: Key | None = None,
        rooms: tuple[str, ...] = (),
        once: bool = False,
    ) -> Object:
        """Repeat a request until it has a final response, by the rules H1 to H16 of writing-a-client.md.

        `returns` is a field that every success of this request has. `wait` and `rounds` are those of an acquire.
        `kind` replaces the one that the request has by its route. With `is_large`, the response is a whole list.
        With `renewal`, an attempt that goes unanswered is repeated at the next node.
        With `key`, the call writes that key, and keeps its place among the other such calls.
        `rooms` are those that a transaction writes, in place of the path's.
        With `once`, the servers remember no response, so an attempt that may have been applied is the last one.
        The response has `repeated` if an earlier copy of the request may have been applied.
        """
        timeout = self.timeout if timeout is None else timeout
        target = target or Target()
        whole_path = f"{path}?{query_text(query)}" if query else path
        if target.lasting and method == "POST":
            whole_path += "&lasting=true" if query else "?lasting=true"
        idempotent = idempotent or once or method == "GET"
        kind = kind or (None if wait else kind_of(method, path, query or {}, idempotent))
        ticket = self._ticket_for(path, kind) if kind else None
        call = Call(
            method,
            whole_path,
            body,
            timeout,
            wait,
            target,
            returns,
            rounds,
            None if is_large or once else kind,
            ticket,
            now(),
            is_large,
            renewal,
            once,
            not idempotent,
            () if idempotent or kind in OF_LOCKS or wait else rooms or (room_of(path),),
        )
        try:
            call.write = self._queue_write(key, ticket) if key and ticket else None
            if call.write and call.write.must_wait:
                if call.write.is_in_backlog and await call.write.wait(timeout) == "late":
                    raise _missed_turn("late", None)
            elif ticket and not ticket.take_free_slot():
                await call.take_slot(unsure=False)
            ok = await self._repeat(call)
            call.may_be_applied = False
            return ok
        except ConclaveError as error:
            call.may_be_applied = error.retry == "unknown"
            call.lacks_memory = error.details.get("limit") == "request_memory"
            raise
        finally:
            self._end(call)

    def _end(self, call: Call) -> None:
        """Give back what a call has taken. The seal of an abandoned write comes before the next write's turn."""
        keys, call.keys = call.keys, None
        if keys and call.rooms and call.may_be_applied:
            ask_for_token = self._token_for_threads() if self._source else None
            self._seals.add(Seal(call.rooms, keys, keys.seal_key(), call.token, ask_for_token))
        elif keys:
            keys.give_back(lacks_memory=call.lacks_memory)
        if call.ticket:
            call.ticket.end()
        if call.write:
            call.write.end()

    async def _repeat(self, call: Call) -> Object:
        body, wait, target, write = call.body, call.wait, call.target, call.write
        begun, retry_for = call.begun, max(call.timeout, wait + min(call.timeout, 1))
        until, deadline = begun + wait, begun + call.timeout + wait
        data = None if body is None else (body if isinstance(body, str) else dumps(body)).encode()
        headers = {"User-Agent": AGENT, **({"Content-Type": "application/json"} if data else {})}
        headers |= {SESSION: target.session} if target.session else {}
        headers |= {FENCES: target.fences} if target.fences else {}
        failures, chances = 0, Chances()
        unsure = False  # an attempt may have been applied
        first_sent: _Age | None = None  # of a write; even "not applied" may be the response to a proxy's own repeat
        untrusted: set[str] = set()
        previous: ConclaveError | None = None  # of the latest attempt
        while True:
            turn: Turn | Literal["unsealed"] = "first"
            if call.ticket and not call.ticket.has_slot:
                await call.take_slot(unsure)
            server, moves, sent, batch = self._server, self._moves, None, None
            try:
                token = await self._token_for_caller(call)
                own = None
                if write and not write.go_at_once():
                    is_small = not call.once and fits_batch(call.path, data)
                    own = Candidate(bearer(token).get("Authorization"), is_small)
                    turn = await write.wait(call.left(), own)
                    if turn == "again":
                        continue
                    if turn in _MISSED_TURNS:
                        break
                # The token was slow, or the write has waited for its turn.
                if call.ticket and not call.ticket.has_slot and not await call.ticket.take_slot(deadline - now()):
                    error = too_many_calls()
                    break
                # The first write of a batch has looked at the seals for all of them.
                if turn == "first" and self._seals.block(call.rooms):
                    if await self._wait_for_seals(call):
                        continue
                    turn = "unsealed"
                    break
                if first_sent and first_sent.seconds() >= _REPEAT_LIMIT:
                    retry_for = _REPEAT_LIMIT
                    break
                if write and own:
                    batch = self._batch_for(write, turn, own)
                    server, moves = batch.server if batch else self._server, self._moves
                if wait and previous and isinstance(body, dict):
                    # A new request is as safe as a repeat: its owner gets the same grant, or the same place in line.
                    wait = max(0.001, until - now())
                    data, headers = dumps(body | {"wait_ms": round(wait * 1000)}).encode(), headers | call.next_key()
                elif call.needs_key and KEY not in headers:
                    headers |= call.next_key()
                signed = headers | naming_guards(headers) | bearer(token)
                call.token, call.may_be_applied = token, True
                sent = _Age()
                limit = max(0.001, min(deadline - now(), _RESPONSE_TIMEOUT + wait))
                if call.is_large:
                    limit = max(0, deadline - now()) + _WHOLE_LIST_TIME
                if call.renewal:
                    ok = await self._renew(call, call.renewal, data, signed)
                elif write and batch:
                    carried = await batch.carry(write, Message(call.method, call.path, data, signed), now() + limit)
                    if carried is None:
                        write.landed("returned")
                        call.may_be_applied = unsure
                        continue
                    ok = carried
                else:
                    ok = await self._exchange(
                        server, call.method, call.path, data, signed, limit, call.rounds, call.kind
                    )
                if call.returns not in ok:
                    raise wrong_shape(server, ok)
                if write:
                    write.landed("applied")
                target.saw(ok.pop(SESSION, None))
                return ok | {"repeated": True} if unsure else ok
            except ConclaveError as failure:
                error = previous = failure
            if write:
                write.landed("failed")
            call.may_be_applied = unsure or error.retry == "unknown"
            if call.needs_key and not wait and not isinstance(error, NotSentError):
                first_sent = first_sent or sent
            target.saw(error.details.get(SESSION))
            pause = chances.pause_after(error, begun + retry_for - now()) if self._source else None
            if pause is not None:
                if pause:
                    await self._rest(call, pause)
                if write:
                    write.refresh_tokens()
                continue
            if error.retry == "never" and (is_final_refusal(error) or not (wait and unsure)):
                raise verdict(error, unsure)
            if (wait and is_silence(error)) or (call.renewal and call.renewal.is_over()):
                raise error  # the lock asks again, if it still has to
            if error.retry == "unknown" and call.once:
                raise verdict(error, unsure=True) from error.__cause__
            if error.retry == "unknown" and call.needs_key:
                unsure = True
            if error.details.get("reason") == "certificate" and not unsure:
                untrusted.add(server)
                if len(untrusted) == len(self._servers):  # waiting would not help
                    raise ConclaveError(error.code, error.message, "never", error.details) from error.__cause__
            if blames_node(error):
                self._leave(server, moves)
            # Only the first write of a batch backs off, so that the others are ready to share its next one.
            pause = retry_after(error) + (0 if batch and write and write.follows else backoff(failures, 0.01, 1))
            failures += 1
            # A retry with too little time could be cut off, which would turn a clear refusal into an unknown outcome.
            if now() + pause + min(call.timeout / 10, 0.5) >= begun + retry_for:
                break
            await self._rest(call, pause)
        if turn in _MISSED_TURNS:
            raise verdict(_missed_turn(turn, previous), unsure)
        message = f"no success within {retry_for:g} s: {error.message}"
        raise verdict(ConclaveError(error.code, message, error.retry, error.details), unsure) from error.__cause__

    async def _rest(self, call: Call, pause: float) -> None:
        if call.ticket:
            call.ticket.free_slot()
        await self.sleep(pause)

    async def _wait_for_seals(self, call: Call) -> bool:
        """Return False if the call's time is up first. It polls, because the seals belong to no event loop."""
        if call.write:
            call.write.landed("failed")  # it may have taken its turn already
        until, polls = now() + patience_for(call.left()), 0
        while self._seals.block(call.rooms):
            if now() >= until:
                return False
            self._seals.resume()
            step = 2 ** min(polls // 4, 7) / 512  # the writes wake together, so that they can share batches
            await self._rest(call, min(step - now() % step, max(0, until - now())))
            polls += 1
        return True

    def _post_seals(self, keys: list[str], token: str | None, timeout: float) -> None:
        """Make one blocking attempt at the node in use, on a connection that no call has to close."""
        courier = self._courier = self._courier or BlockingTransport(self._servers, None, timeout, self._tls)
        server, moves = self._server, self._moves
        courier._moves = moves
        headers = {"User-Agent": AGENT, "Content-Type": "application/json", **bearer(token)}
        data = dumps({"keys": keys}).encode()
        try:
            ok = finish(courier._exchange(server, "POST", "/v1/seals", data, headers, timeout, None, None))
            if "sealed" not in ok:
                raise wrong_shape(server, ok)
        except ConclaveError as error:
            if error.retry != "never" and blames_node(error):
                self._leave(server, moves)
            raise
        finally:
            courier.close()

    def _batch_for(self, write: QueuedWrite, turn: object, own: Candidate) -> OrderedBatch | None:
        """Return the batch in which a write's attempt travels with others of its key, if there is one."""
        if turn == "first":
            return write.lead(own, lambda first: self._ordered_batch(own.token, first))
        return turn if isinstance(turn, OrderedBatch) else None

    async def _renew(self, call: Call, renewal: Renewal, data: bytes | None, headers: dict[str, str]) -> Object:
        """Send an attempt of a single renewal, and each of its repeats to the next node. They share the call's slot."""
        server, moves = self._server, self._moves

        async def send(is_repeat: bool) -> Object:
            nonlocal server, moves
            if is_repeat:
                self._leave(server, moves)
                server, moves = self._server, self._moves
            return await self._exchange(
                server, call.method, call.path, data, headers, _RESPONSE_TIMEOUT, None, call.kind
            )

        return await self._repeats.until_answered(renewal, self._new_attempts(), send)

    def _leave(self, server: str, moves: int) -> None:
        """Move on after a failure, unless another call has done so since this attempt began."""
        if self._server == server:
            self._server = self._servers[(self._servers.index(server) + 1) % len(self._servers)]
        if self._moves == moves:
            self._moves += 1

    def _in_turn[T](self, addresses: list[T]) -> list[T]:
        """Order a name's addresses so that another one is first each time that the client comes back to a server."""
        first = self._moves // len(self._servers)
        if not first:
            return addresses
        addresses = sorted(addresses, key=repr)  # name servers shuffle them
        first %= len(addresses)
        return addresses[first:] + addresses[:first]

    def _look(self, server: str, sent_at: float, rounds: Rounds | None, hang_up: Callable[[], bool]) -> float:
        """Decide whether to go on waiting for a response, and return when to decide again."""
        if rounds and now() >= rounds.ends_at:
            if not rounds.leave_open(hang_up):
                self._leave(server, self._moves)
            raise RoundOver
        return min(self._fail_if_silent(server, sent_at), max(0.001, rounds.ends_at - now()) if rounds else math.inf)

    def _fail_if_silent(self, server: str, sent_at: float) -> float:
        """Check on the server of a request that has no response yet, and return when to check again."""
        if successor := self._liveness.successor(server, patience(sent_at), self._connection_to):
            self._server = successor
            raise ConclaveError("unavailable", f"{server} has fallen silent", "unknown", {"reason": "silent"})
        return patience(sent_at) / 8

    def _connection_to(self, server: str, timeout: float) -> http.client.HTTPConnection:
        """Return a blocking connection that is not open yet."""
        url = urlsplit(server)
        if url.scheme != "https":
            return http.client.HTTPConnection(url.netloc, timeout=timeout)
        self._tls = self._tls or ssl.create_default_context()
        return http.client.HTTPSConnection(url.netloc, timeout=timeout, context=self._tls)

    async def _authorization(self, call: Call | None) -> dict[str, str]:
        return bearer(await self._token_for_caller(call))

    async def _token_for_caller(self, call: Call | None) -> str | None:
        """Never reuse a result of the token function, which may take its tenant from anywhere."""
        if not self._source:
            return self._token
        try:
            fresh = await self._resolve(self._source(), call)
        except Exception as error:
            if is_from_signal(error):
                raise
            raise token_failure(error) from error
        return token_text(fresh)
