"""Locks over HTTP: leases that a background thread renews."""

from __future__ import annotations

import math
import secrets
import threading
from contextvars import ContextVar
from types import TracebackType

from ._arguments import millis, seconds, segment
from ._errors import ConclaveError, bad_request, lock_lost
from ._http import Transport
from ._model import Place
from ._time import now

_LONGEST_WAIT = 20  # of one request. An owner that asks again keeps its place in the queue.

# The locks whose blocks the present thread is in. Threads that share a client must not share its fences.
_held: ContextVar[tuple[BlockingLock, ...]] = ContextVar("conclave_locks", default=())


def held_in(transport: Transport, room_path: str) -> dict[Place, BlockingLock]:
    return {lock.place: lock for lock in _held.get() if lock._belongs_to(transport, room_path)}


class BlockingLock:
    """A lock that is held for the duration of a `with` block. See `BlockingStore.lock`.

    Attributes:
        place: The store and the key.
        fence: The fencing token. It grows with each grant, so other systems can refuse the writes of an earlier holder.
    """

    def __init__(self, transport: Transport, room_path: str, place: Place, ttl: float, wait: float | None) -> None:
        self.place = place
        self.fence = 0
        self._transport = transport
        self._room_path = room_path
        self._path = f"{room_path}/locks/{segment('store', place[0])}/{segment('key', place[1])}"
        self._ttl = seconds("ttl", ttl)
        self._wait = math.inf if wait is None else seconds("wait", wait)
        self._owner = ""
        self._trusted_until = math.inf
        self._loss: str | None = None
        self._leaving = threading.Event()
        self._renewer = threading.Thread(target=self._keep, name="conclave lock", daemon=True)

    @property
    def lost(self) -> bool:
        """Whether the lock was lost. Without a connection, this turns true before anybody else can get the lock."""
        if now() >= self._trusted_until:
            self._loss = self._loss or "it could not be renewed within its TTL"
        return self._loss is not None

    def check(self) -> None:
        """Raise `LockLost` if the lock was lost. Call it between the steps of long work."""
        if self.lost:
            raise lock_lost(self.place[1], str(self._loss))

    def _belongs_to(self, transport: Transport, room_path: str) -> bool:
        return self._transport is transport and self._room_path == room_path

    def __enter__(self) -> BlockingLock:
        outer = held_in(self._transport, self._room_path)
        if self._owner or self.place in outer:
            raise bad_request(f"the lock {self.place[1]!r} is not reentrant, and each lock() can be entered only once")
        # A request names one owner, so nested locks share theirs.
        self._owner = next((lock._owner for lock in outer.values()), secrets.token_urlsafe(16))
        self._acquire()
        self._renewer.start()
        _held.set((*_held.get(), self))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        _held.set(tuple(lock for lock in _held.get() if lock is not self))
        lost = self.lost
        self._leaving.set()
        self._renewer.join()
        self._trusted_until = math.inf
        try:
            query = {"fence": self.fence, "owner": self._owner}
            self._transport.request("DELETE", self._path, query=query, timeout=1 if lost else None)
        except ConclaveError as failure:  # if the servers cannot be reached, the TTL frees the lock
            if failure.code == "not_holder":
                self._loss = self._loss or failure.message
        if error is None:
            self.check()

    def _acquire(self) -> None:
        until = now() + self._wait
        while True:
            sent_at = now()
            wait = min(_LONGEST_WAIT, max(0.001 if self._wait else 0, until - sent_at))
            body = {"owner": self._owner, "ttl_ms": millis("ttl", self._ttl), "wait_ms": millis("wait", wait)}
            try:
                self.fence = self._transport.request("POST", self._path, body, wait=wait)["fence"]
                # After a wait, the response does not say how old the grant is.
                if now() - sent_at > self._ttl / 6:
                    self._renew(self._transport.timeout)
                else:
                    self._trust(sent_at)
            except ConclaveError as error:
                if error.code not in ("lock_timeout", "not_holder") or now() >= until:
                    raise
            else:
                return

    def _trust(self, sent_at: float) -> None:
        self._trusted_until = sent_at + 0.9 * self._ttl

    def _renew(self, timeout: float) -> None:
        sent_at, body = now(), {"fence": self.fence, "owner": self._owner}
        self._transport.request("PUT", self._path, body, timeout=timeout, idempotent=True)
        self._trust(sent_at)

    def _keep(self) -> None:
        pause = self._ttl / 3
        while not self._leaving.wait(pause) and not self.lost:
            try:
                self._renew(min(self._ttl / 5, 2))  # short, so that a silent node leaves time to try another
                pause = self._ttl / 3
            except ConclaveError as error:
                pause = 0.05
                if error.retry == "never":
                    self._loss = error.message
