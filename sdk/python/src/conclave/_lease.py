"""How long this peer may trust its locks and claims.

The servers keep them for one grace period after they have seen the connection end, which may be long before this
client notices. So trust counts from the time at which the last confirmed request was sent, and ends a little before
the grace period does. While the peer holds something, probes renew the lease after each third of its term.
"""

import asyncio
import math
from collections.abc import Callable, Hashable

from ._deadlines import Deadlines
from ._errors import ConclaveError
from ._json import Object, dumps
from ._time import now
lazy from ._core import Core


class Lease:
    def __init__(self, core: Core) -> None:
        self._core = core
        self.deadlines = Deadlines(core)
        self._grace = 15.0
        self._until = self._asked_at = -math.inf
        self._probes: dict[Hashable, tuple[Object, Callable[[Object], None]]] = {}
        self._timer: asyncio.TimerHandle | None = None

    @property
    def _term(self) -> float:
        # Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does.
        return 3 if self._grace < 1 else self._grace * 0.9

    @property
    def over(self) -> bool:
        return now() >= self._until

    @property
    def holds(self) -> bool:
        return bool(self._probes) and not self.over

    def covers(self, sent_at: float) -> bool:
        """Report whether the response to a request that was sent at this time says enough about the present."""
        return now() - sent_at < self._term / 2

    def is_recent(self, sent_at: float) -> bool:
        """Report whether the grant of an acquire that was first sent at this time needs no confirmation (L3)."""
        return now() - sent_at <= self._term / 3

    def hold(self, name: Hashable, probe: Object, on_response: Callable[[Object], None]) -> None:
        """Keep the lease alive with a linearizable read, until `drop`."""
        # The request that got it counts as the first probe. Later writes do not: they do not show that a lock is held.
        if not self._probes:
            self._asked_at = max(self._asked_at, self._until - self._term)
        self._probes[name] = probe, on_response
        self.check()

    def drop(self, name: Hashable) -> None:
        self._probes.pop(name, None)

    def confirm(self, sent_at: float) -> None:
        """Note that the servers have served a request of this peer, which was sent at this time or later."""
        core = self._core
        if core.closed or core.replica.peers.get(core.peer or "", {}).get("state") == "detached":
            return
        lapsed = self.over
        self._until = max(self._until, sent_at + self._term)
        if lapsed:
            self.check()

    def connected(self, grace: float) -> None:
        """Probe at once, because what this peer holds may have been taken while it was away."""
        self._grace, self._asked_at = grace, -math.inf
        self.check()

    def disconnected(self) -> None:
        self._until = min(self._until, now() + self._grace)
        self.check()

    def end(self) -> None:
        self._until = -math.inf
        self._probes.clear()
        self.check()

    def check(self) -> None:
        if self._timer:
            self._timer.cancel()
        time = now()
        self._core.holdings.notify()
        if self._probes and time >= self._until:
            self._core.locks.lose_all("the servers have not confirmed it within the grace period")
        if not self._probes:
            return
        if time >= self._asked_at + self._term / 3:
            self._asked_at = time
            for body, on_response in self._probes.values():
                self._probe(body, on_response)
        due = min(self._asked_at + self._term / 3, self._until if self._until > time else math.inf)
        self._timer = asyncio.get_running_loop().call_later(min(due - time, self.deadlines.until_next()), self.check)

    def _probe(self, body: Object, on_response: Callable[[Object], None]) -> None:
        sent_at = now()

        def probed(response: asyncio.Future[Object]) -> None:
            try:
                on_response(response.result())
            except ConclaveError as error:
                if error.code == "forbidden" and body["do"] == "validate":
                    self._probe(body | {"do": "renew"}, on_response)  # this peer has lost its rights to the key
                elif error.code in ("forbidden", "not_holder"):
                    on_response({"valid": False})
            else:
                self.confirm(sent_at)

        self._core.connection.request(dumps(body), "once").response.add_done_callback(probed)
