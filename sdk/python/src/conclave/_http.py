"""HTTP requests with failover. A subclass makes the single exchanges, blocking or with asyncio."""

from __future__ import annotations

import abc
import http.client
import random
import ssl
from dataclasses import dataclass
from urllib.parse import urlencode, urlsplit

from ._arguments import token_text
from ._connection import AGENT
from ._credentials import Token, token_failure
from ._errors import ConclaveError, describe, from_wire, maybe_applied, retry_after
from ._http_keys import Keys, borrowed_keys
from ._http_liveness import Liveness, patience
from ._json import Object, dumps, loads
from ._time import backoff, now

CONNECT_TIMEOUT = 3
_RESPONSE_TIMEOUT = 6  # a node gives up on a request after 4 s
# The servers check these before they look for an earlier copy of the request.
_NOT_REMEMBERED = ("unauthenticated", "forbidden", "no_session", "session_ended")
_NO_SESSION = "the room has no live session; use room(name, lasting=True) for a persistent one, or call open()"
SESSION = "Conclave-Session"


@dataclass
class Target:
    """Which session of a room a request is for."""

    session: str | None = None
    lasting: bool = False  # a write opens a persistent session
    sticky: bool = False  # the first read sets `session`

    def saw(self, session: str | None) -> None:
        if self.sticky:
            self.session = self.session or session


class Transport(abc.ABC):
    def __init__(self, servers: list[str], token: Token | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        self.timeout = timeout
        self._servers = list(dict.fromkeys(servers))
        self._server = random.choice(servers)  # used until it fails
        self._source = token if callable(token) else None
        self._token = None if token is None or callable(token) else token_text(token)
        self._tls = tls
        self._liveness = Liveness(self._servers)

    @abc.abstractmethod
    async def sleep(self, duration: float) -> None: ...

    @abc.abstractmethod
    async def _exchange(
        self, server: str, method: str, path: str, data: bytes | None, headers: dict[str, str], timeout: float
    ) -> Object: ...

    async def _resolve(self, token: object) -> object:
        """Return the token that the application's function has returned or promised."""
        return token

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
    ) -> Object:
        """Repeat a request until it has a final response. `wait` is that of an acquire.

        The response has `repeated` if an earlier copy of the request may have been applied.
        """
        timeout = self.timeout if timeout is None else timeout
        target = target or Target()
        if target.lasting and method == "POST":
            query = {**(query or {}), "lasting": "true"}
        path += f"?{urlencode(query)}" if query else ""
        if method == "GET" or idempotent:
            return await self._repeat(method, path, body, timeout=timeout, wait=wait, target=target, keys=None)
        with borrowed_keys() as keys:
            return await self._repeat(method, path, body, timeout=timeout, wait=wait, target=target, keys=keys)

    async def _repeat(
        self,
        method: str,
        path: str,
        body: Object | str | None,
        *,
        timeout: float,
        wait: float,
        target: Target,
        keys: Keys | None,
    ) -> Object:
        begun, retry_for = now(), max(timeout, wait + min(timeout, 1))
        until, deadline = begun + wait, begun + timeout + wait
        data = None if body is None else (body if isinstance(body, str) else dumps(body)).encode()
        headers = {"User-Agent": AGENT, **({"Content-Type": "application/json"} if data else {})}
        headers |= (keys.next() if keys else {}) | ({SESSION: target.session} if target.session else {})
        failures, uncertain, refreshed = 0, False, False
        untrusted: set[str] = set()
        while True:
            server = self._server
            try:
                limit = max(0.001, min(deadline - now(), _RESPONSE_TIMEOUT + wait))
                ok = await self._exchange(server, method, path, data, headers | await self._authorization(), limit)
                target.saw(ok.pop(SESSION, None))
                return ok | {"repeated": True} if uncertain else ok
            except ConclaveError as failure:
                error = failure
            target.saw(error.details.get(SESSION))
            if error.code == "unauthenticated" and self._source and not refreshed and error.retry == "never":
                self._token, refreshed = None, True
                continue
            if error.retry == "never":
                raise maybe_applied(error) if uncertain and error.code in _NOT_REMEMBERED else error
            if wait and is_silence(error):
                raise error  # the lock asks again
            uncertain |= error.retry == "unknown" and "Idempotency-Key" in headers
            if error.details.get("reason") == "certificate" and not uncertain:
                untrusted.add(server)
                if len(untrusted) == len(self._servers):  # waiting would not help
                    raise ConclaveError(error.code, error.message, "never", error.details) from error.__cause__
            if error.code != "rate_limited" and self._server == server:
                self._server = self._servers[(self._servers.index(server) + 1) % len(self._servers)]
            pause = retry_after(error) + backoff(failures, 0.01, 1)
            failures += 1
            if now() + pause >= begun + retry_for:
                message = f"no success within {retry_for:g} s: {error.message}"
                if uncertain:
                    raise ConclaveError("unknown_outcome", f"{message}; the write may have been applied", "unknown")
                raise ConclaveError(error.code, message, "safe", error.details) from error.__cause__
            await self.sleep(pause)
            if wait and keys and isinstance(body, dict):
                # A new request is as safe as a repeat: its owner gets the same grant, or the same place in the queue.
                wait = max(0.001, until - now())
                data, headers = dumps(body | {"wait_ms": round(wait * 1000)}).encode(), headers | keys.next()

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

    async def _authorization(self) -> dict[str, str]:
        token = self._token
        if self._source and not token:
            try:
                fresh = await self._resolve(self._source())
            except Exception as error:
                raise token_failure(error) from error
            token = self._token = token_text(fresh)
        return {"Authorization": f"Bearer {token}"} if token else {}


def is_silence(error: ConclaveError) -> bool:
    return error.details.get("reason") == "silent"


def no_connection(server: str, error: BaseException, untrusted: bool) -> ConclaveError:
    message = f"could not connect to {server}: {describe(error)}"
    return ConclaveError("unavailable", message, "safe", {"reason": "certificate"} if untrusted else {})


def no_response(server: str, error: BaseException) -> ConclaveError:
    return ConclaveError("unavailable", f"no response from {server}: {describe(error)}", "unknown")


def interpret(server: str, status: int, content: bytes, session: str | None = None) -> Object:
    found = {SESSION: session} if session else {}
    try:
        body = loads(content.decode())
    except ValueError:
        body = None
    if isinstance(body, dict) and status < 300:
        return body | found
    if isinstance(body, dict) and "code" in body and "retry" in body:
        advice = {"detail": _NO_SESSION} if body["code"] == "no_session" else {}
        raise from_wire(body | advice | {"details": (body.get("details") or {}) | found})
    message = f"{server} has responded with the status {status}, but not as a Conclave node does: {content[:80]!r}"
    # A proxy may report an error after it has forwarded the request.
    raise ConclaveError("unavailable", message, "unknown" if status >= 500 else "safe" if status == 429 else "never")
