"""Tells an HTTP server that has fallen silent from a slow request or a slow link.

A server is silent if it ignores a liveness probe that another server, asked a little later, responds to. The probes
have their own threads, so they delay no request, outlive a cancelled one, and serve any number of event loops.
"""

import contextlib
import http.client
import math
import threading
from collections.abc import Callable
from dataclasses import dataclass
from urllib.parse import urlsplit

from ._time import now

PATIENCE = 0.4  # after this long without a response a server gets a probe, and after as long again the others do
_CHECK_LIMIT = 5  # how long a round of probes counts, and the longest pause between two


@dataclass
class _Check:
    """One round of probes."""

    began: float
    asked_others: bool = False
    successor: str | None = None  # it has responded while the checked server was silent


def patience(sent_at: float) -> float:
    """Return the silence after which a request causes a probe. A long wait causes fewer and fewer."""
    return min(max(PATIENCE, (now() - sent_at) / 2), _CHECK_LIMIT)


class Liveness:
    """It needs no mutex: a race between threads costs at most one more probe."""

    def __init__(self, servers: list[str]) -> None:
        self._heard = dict.fromkeys(servers, -math.inf)
        self._checks: dict[str, _Check] = {}

    def heard_from(self, server: str) -> None:
        self._heard[server] = now()
        self._checks.pop(server, None)

    def heard_since(self, server: str, moment: float) -> bool:
        return self._heard[server] > moment

    def successor(
        self, server: str, quiet: float, connection_to: Callable[[str, float], http.client.HTTPConnection]
    ) -> str | None:
        """Return the server to move to, if this one is known to be silent. Otherwise start the probes that are due."""
        check, due = self._checks.get(server), []
        if check is None or now() - check.began >= _CHECK_LIMIT:
            if len(self._heard) < 2 or now() - self._heard[server] < quiet:
                return None
            check = self._checks[server] = _Check(now())
            due = [server]
        elif not check.asked_others and now() - check.began >= PATIENCE:
            check.asked_others = True
            due = [other for other in self._heard if other != server]
        for target in due:
            args = target, connection_to(target, _CHECK_LIMIT), None if target == server else check
            with contextlib.suppress(RuntimeError):  # the interpreter is shutting down
                threading.Thread(target=self._probe, args=args, name="conclave probe", daemon=True).start()
        return check.successor

    def _probe(self, server: str, connection: http.client.HTTPConnection, check: _Check | None) -> None:
        with contextlib.suppress(OSError, UnicodeError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("GET", urlsplit(server).path + "/livez")
            with connection.getresponse() as response:
                self.heard_from(server)
                if check and response.status == http.client.OK:
                    check.successor = check.successor or server
