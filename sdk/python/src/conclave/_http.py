"""HTTP requests with failover. A subclass makes the single exchanges, blocking or with asyncio."""

from __future__ import annotations

import abc
import http.client
import random
import secrets
import ssl
from urllib.parse import urlencode, urlsplit

from ._arguments import token_text
from ._connection import AGENT
from ._credentials import Token, token_failure
from ._errors import ConclaveError, describe, from_wire, maybe_applied, retry_after
from ._http_liveness import Liveness, patience
from ._json import Object, dumps, loads
from ._time import backoff, now

CONNECT_TIMEOUT = 3
_RESPONSE_TIMEOUT = 6  # a node gives up on a request after 4 s
# The servers check these before they look for an earlier copy of the request.
_NOT_REMEMBERED = ("unauthenticated", "forbidden", "no_session", "session_ended")


class Transport(abc.ABC):
    def __init__(self, servers: list[str], token: Token | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        self.timeout = timeout
        self.reached = False  # a server has responded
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
    ) -> Object:
        """Repeat a request until it has a final response. `wait` is how long the servers may hold it on purpose.

        The response has `repeated` if an earlier copy of the request may have been applied.
        """
        timeout = self.timeout if timeout is None else timeout
        deadline = now() + timeout + wait
        data = None if body is None else (body if isinstance(body, str) else dumps(body)).encode()
        path += f"?{urlencode(query)}" if query else ""
        headers = {"User-Agent": AGENT, **({"Content-Type": "application/json"} if data else {})}
        if method != "GET" and not idempotent:
            headers["Idempotency-Key"] = secrets.token_urlsafe(16)
        failures, uncertain, refreshed = 0, False, False
        untrusted: set[str] = set()
        while True:
            server = self._server
            try:
                limit = max(0.001, min(deadline - now(), _RESPONSE_TIMEOUT + wait))
                ok = await self._exchange(server, method, path, data, headers | await self._authorization(), limit)
                self.reached = True
                return ok | {"repeated": True} if uncertain else ok
            except ConclaveError as failure:
                error = failure
            if error.code == "unauthenticated" and self._source and not refreshed and error.retry == "never":
                self._token, refreshed = None, True
                continue
            if error.retry == "never":
                self.reached |= error.code != "unavailable"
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
            if now() + pause >= deadline:
                message = f"no success within {timeout + wait:g} s: {error.message}"
                if uncertain:
                    raise ConclaveError("unknown_outcome", f"{message}; the write may have been applied", "unknown")
                raise ConclaveError(error.code, message, "safe", error.details) from error.__cause__
            await self.sleep(pause)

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


def interpret(server: str, status: int, content: bytes) -> Object:
    try:
        body = loads(content.decode())
    except ValueError:
        body = None
    if isinstance(body, dict) and status < 300:
        return body
    if isinstance(body, dict) and "code" in body and "retry" in body:
        raise from_wire(body)
    message = f"{server} has responded with the status {status}, but not as a Conclave node does: {content[:80]!r}"
    # A proxy may report an error after it has forwarded the request.
    raise ConclaveError("unavailable", message, "unknown" if status >= 500 else "safe" if status == 429 else "never")
