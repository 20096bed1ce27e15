"""HTTP requests with failover. A subclass makes the single exchanges, blocking or with asyncio."""

from __future__ import annotations

import abc
import math
import random
import secrets
import ssl
from dataclasses import dataclass, field
from urllib.parse import urlencode

from ._arguments import token_text
from ._connection import AGENT
from ._credentials import Token, token_failure
from ._errors import ConclaveError, describe, from_wire, maybe_applied, retry_after
from ._json import Object, dumps, loads
from ._time import backoff, now

CONNECT_TIMEOUT = 3
PATIENCE = 0.4  # after this long without a response, a server gets a liveness probe, and as long to respond to that
_RESPONSE_TIMEOUT = 6  # a node gives up on a request after 4 s
# The servers check these before they look for an earlier copy of the request.
_NOT_REMEMBERED = ("unauthenticated", "forbidden", "no_session", "session_ended")


@dataclass
class Attempt:
    """One copy of a request."""

    server: str
    method: str
    path: str
    timeout: float
    data: bytes | None = None
    headers: dict[str, str] = field(default_factory=lambda: {"User-Agent": AGENT})
    may_move: bool = False  # it ends early if its server has fallen silent


class Transport(abc.ABC):
    def __init__(self, servers: list[str], token: Token | None, timeout: float, tls: ssl.SSLContext | None) -> None:
        self.timeout = timeout
        self.reached = False  # a server has responded
        self._servers = list(dict.fromkeys(servers))
        self._server = random.choice(servers)  # used until it fails
        self._source = token if callable(token) else None
        self._token = None if token is None or callable(token) else token_text(token)
        self._tls = tls
        self._heard = dict.fromkeys(servers, -math.inf)  # when each server has last responded

    @abc.abstractmethod
    async def sleep(self, duration: float) -> None: ...

    @abc.abstractmethod
    async def _exchange(self, attempt: Attempt) -> Object: ...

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
        # A wait for a lock stays: if its node woke up later, that copy would take over the retry's place in the queue.
        may_move = not wait and len(self._servers) > 1
        while True:
            server = self._server
            try:
                patience = max(0.001, min(deadline - now(), _RESPONSE_TIMEOUT + wait))
                signed = headers | await self._authorization()
                ok = await self._exchange(Attempt(server, method, path, patience, data, signed, may_move))
                self.reached, self._heard[server] = True, now()
                return ok | {"repeated": True} if uncertain else ok
            except ConclaveError as failure:
                error = failure
            if error.code == "unauthenticated" and self._source and not refreshed and error.retry == "never":
                self._token, refreshed = None, True
                continue
            if error.retry == "never":
                self.reached |= error.code != "unavailable"
                raise maybe_applied(error) if uncertain and error.code in _NOT_REMEMBERED else error
            uncertain |= error.retry == "unknown" and "Idempotency-Key" in headers
            if error.details.get("reason") == "certificate" and not uncertain:
                untrusted.add(server)
                if len(untrusted) == len(self._servers):  # waiting would not help
                    raise ConclaveError(error.code, error.message, "never", error.details) from error.__cause__
            if error.code != "rate_limited":
                self._server = self._after(server)
            pause = retry_after(error) + backoff(failures, 0.01, 1)
            failures += 1
            if now() + pause >= deadline:
                message = f"no success within {timeout + wait:g} s: {error.message}"
                if uncertain:
                    raise ConclaveError("unknown_outcome", f"{message}; the write may have been applied", "unknown")
                raise ConclaveError(error.code, message, "safe", error.details) from error.__cause__
            await self.sleep(pause)

    def _after(self, server: str) -> str:
        return self._servers[(self._servers.index(server) + 1) % len(self._servers)]

    def _until_probe(self, server: str) -> float:
        """Responses to other requests show that a server lives, so a busy one gets no probes."""
        return self._heard[server] + PATIENCE - now()

    async def _is_silent(self, server: str) -> bool | None:
        """Whether a server ignores a probe that the next one responds to. None means that neither responds in time."""
        return False if await self._responds(server) else await self._responds(self._after(server)) or None

    async def _responds(self, server: str) -> bool:
        try:
            await self._exchange(Attempt(server, "GET", "/livez", PATIENCE))
        except ConclaveError as error:
            return error.code != "unavailable"
        self._heard[server] = now()
        return True

    async def _authorization(self) -> dict[str, str]:
        token = self._token
        if self._source and not token:
            try:
                fresh = await self._resolve(self._source())
            except Exception as error:
                raise token_failure(error) from error
            token = self._token = token_text(fresh)
        return {"Authorization": f"Bearer {token}"} if token else {}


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
