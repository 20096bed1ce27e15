"""Looks up the servers' host names.

A lookup has its own thread, so it outlives the attempt that began it, and serves any number of event loops. The answer
of a slow lookup is cached for a while. That of a quick one is not, so each connection looks the name up again.
"""

import ipaddress
import math
import os
import socket
import threading
from collections.abc import Iterable
from concurrent.futures import Future
from dataclasses import dataclass, field

from ._time import now

SLOW = 0.25  # when a lookup takes this long, the other servers' lookups begin too, so that a failover waits only once
_LATE_ANSWER_AGE = 10


@dataclass(eq=False)
class Lookup:
    """Event loops wait for `addresses`, which cannot be cancelled.

    Threads use `wait` and `result` instead, because an interruption could leave the future's mutex taken.
    """

    addresses: Future[list[str]] = field(default_factory=Future)
    usable_until: float = math.inf
    pid: int = field(default_factory=os.getpid)  # a forked child lacks the thread
    _outcome: list[str] | Exception | None = None
    _waiters: list[threading.Lock] = field(default_factory=list)

    def wait(self, timeout: float = -1) -> bool:
        """Report whether the lookup has ended within the timeout."""
        ended = threading.Lock()
        ended.acquire()
        self._waiters.append(ended)
        return self._outcome is not None or ended.acquire(timeout=timeout)

    def result(self) -> list[str]:
        self.wait()
        if isinstance(self._outcome, Exception):
            raise self._outcome
        return self._outcome or []

    def run(self, host: str) -> None:
        began = now()
        try:
            found = [entry[4] for entry in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]
        except Exception as error:
            self.usable_until, self._outcome = -math.inf, error
            self.addresses.set_exception(error)
        else:
            self.usable_until = now() + _LATE_ANSWER_AGE if now() - began >= SLOW else -math.inf
            self._outcome = [f"{a[0]}%{a[-1]}" if len(a) > 2 and a[-1] else str(a[0]) for a in found]
            self.addresses.set_result(self._outcome)
        for waiter in self._waiters:
            waiter.release()


class Names:
    """The lookups of one client. Threads share it without a mutex, because a race costs only one more lookup."""

    def __init__(self, hosts: Iterable[str]) -> None:
        self._hosts = set(hosts)
        self._lookups: dict[str, Lookup] = {}

    def look_up(self, host: str) -> Lookup:
        """Start to look up the IP addresses of a host, unless a lookup is under way or cached."""
        lookup = self._lookups.get(host)
        if lookup and lookup.pid == os.getpid() and now() < lookup.usable_until:
            return lookup
        lookup = Lookup()
        lookup.addresses.set_running_or_notify_cancel()
        if _is_address(host):
            lookup.run(host)
            return lookup
        try:
            threading.Thread(target=lookup.run, args=(host,), name="conclave lookup", daemon=True).start()
        except RuntimeError:  # the interpreter is shutting down
            lookup.run(host)
        self._lookups[host] = lookup  # only now is it certain to end
        return lookup

    def look_up_all(self) -> None:
        for host in self._hosts:
            self.look_up(host)

    def is_pending(self, host: str) -> bool:
        return host in self._lookups and not self._lookups[host].addresses.done()


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
