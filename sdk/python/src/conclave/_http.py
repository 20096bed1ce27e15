"""Blocking HTTP requests with failover. Any number of threads can share a `Transport`."""

from __future__ import annotations

import http.client
import os
import random
import secrets
import ssl
import threading
import time
from collections.abc import Callable
from urllib.parse import urlencode, urlsplit

from ._arguments import token_text
from ._connection import AGENT
from ._credentials import token_failure
from ._errors import ConclaveError, describe, from_wire, maybe_applied, retry_after
from ._json import Object, dumps, loads
from ._time import backoff, now

_CONNECT_TIMEOUT = 3
_RESPONSE_TIMEOUT = 6  # a node gives up on a request after 4 s
_MAX_IDLE = 16
# The servers check these before they look for an earlier copy of the request.
_NOT_REMEMBERED = ("unauthenticated", "forbidden", "no_session", "session_ended")


class Transport:
    def __init__(
        self, servers: list[str], token: str | Callable[[], str] | None, timeout: float, tls: ssl.SSLContext | None
    ) -> None:
        self.timeout = timeout
        self._servers = list(dict.fromkeys(servers))
        self._server = random.choice(servers)  # used until it fails
        self._source = token if callable(token) else None
        self._token = None if token is None or callable(token) else token_text(token)
        self._tls = tls
        self._mutex = threading.Lock()
        self._idle: list[tuple[str, http.client.HTTPConnection]] = []  # guarded by _mutex
        self._pid = os.getpid()

    def request(
        self,
        method: str,
        path: str,
        body: Object | None = None,
        query: Object | None = None,
        *,
        timeout: float | None = None,
        wait: float = 0,
        idempotent: bool = False,
    ) -> Object:
        """Repeat a request until it has a final response. `wait` is how long the servers may hold it on purpose."""
        timeout = self.timeout if timeout is None else timeout
        deadline = now() + timeout + wait
        data = None if body is None else dumps(body).encode()
        path += f"?{urlencode(query)}" if query else ""
        headers = {"User-Agent": AGENT, **({"Content-Type": "application/json"} if data else {})}
        if method != "GET" and not idempotent:
            headers["Idempotency-Key"] = secrets.token_urlsafe(16)
        failures, uncertain, refreshed = 0, False, False
        untrusted: set[str] = set()
        while True:
            server = self._server
            try:
                patience = max(0.001, min(deadline - now(), _RESPONSE_TIMEOUT + wait))
                return self._exchange(server, method, path, data, headers | self._authorization(), patience)
            except ConclaveError as failure:
                error = failure
            if error.code == "unauthenticated" and self._source and not refreshed and error.retry == "never":
                self._token, refreshed = None, True
                continue
            if error.retry == "never":
                raise maybe_applied(error) if uncertain and error.code in _NOT_REMEMBERED else error
            uncertain |= error.retry == "unknown" and "Idempotency-Key" in headers
            if error.details.get("reason") == "certificate" and not uncertain:
                untrusted.add(server)
                if len(untrusted) == len(self._servers):  # waiting would not help
                    raise ConclaveError(error.code, error.message, "never", error.details) from error.__cause__
            if error.code != "rate_limited":
                self._server = self._servers[(self._servers.index(server) + 1) % len(self._servers)]
            pause = retry_after(error) + backoff(failures, 0.01, 1)
            failures += 1
            if now() + pause >= deadline:
                message = f"no success within {timeout + wait:g} s: {error.message}"
                if uncertain:
                    raise ConclaveError("unknown_outcome", f"{message}; the write may have been applied", "unknown")
                raise ConclaveError(error.code, message, "safe", error.details) from error.__cause__
            time.sleep(pause)

    def _authorization(self) -> dict[str, str]:
        token = self._token
        if self._source and not token:
            try:
                token = self._source()
            except Exception as error:
                raise token_failure(error) from error
            token = self._token = token_text(token)
        return {"Authorization": f"Bearer {token}"} if token else {}

    def _exchange(
        self, server: str, method: str, path: str, data: bytes | None, headers: dict[str, str], timeout: float
    ) -> Object:
        connection = self._take_idle(server) or self._connect(server, min(timeout, _CONNECT_TIMEOUT))
        try:
            connection.sock.settimeout(timeout)
            connection.request(method, urlsplit(server).path + path, data, headers)
            response = connection.getresponse()
            content = response.read()
        except BaseException as error:
            connection.close()
            if isinstance(error, (OSError, http.client.HTTPException)):
                raise ConclaveError(
                    "unavailable", f"no response from {server}: {describe(error)}", "unknown"
                ) from error
            raise
        with self._mutex:
            if connection.sock and len(self._idle) < _MAX_IDLE:
                self._idle.append((server, connection))
            else:
                connection.close()
        return _interpret(server, response.status, content)

    def _take_idle(self, server: str) -> http.client.HTTPConnection | None:
        if self._pid != os.getpid():  # a forked worker must not share its parent's sockets
            self._pid, self._mutex = os.getpid(), threading.Lock()
            self.close()
        with self._mutex:
            while self._idle:
                to, connection = self._idle.pop()
                if to == server:
                    return connection
                connection.close()
        return None

    def _connect(self, server: str, timeout: float) -> http.client.HTTPConnection:
        url = urlsplit(server)
        connection = http.client.HTTPConnection(url.netloc, timeout=timeout)
        if url.scheme == "https":
            self._tls = self._tls or ssl.create_default_context()
            connection = http.client.HTTPSConnection(url.netloc, timeout=timeout, context=self._tls)
        try:
            connection.connect()
        except (OSError, UnicodeError) as error:
            connection.close()
            untrusted = isinstance(error, ssl.SSLCertVerificationError)
            message = f"could not connect to {server}: {describe(error)}"
            raise ConclaveError(
                "unavailable", message, "safe", {"reason": "certificate"} if untrusted else {}
            ) from error
        return connection

    def close(self) -> None:
        with self._mutex:
            while self._idle:
                self._idle.pop()[1].close()


def _interpret(server: str, status: int, content: bytes) -> Object:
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
