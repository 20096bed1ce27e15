"""The lock of the blocking client, which a background thread renews.

A time limit or Ctrl-C can raise an exception at any line of the caller's thread. So the renewals depend only on
`_ended`, which needs at most one assignment, and everything else at the end of a lock only frees it sooner.
"""

import contextlib
import contextvars
import threading
from collections.abc import Callable
from types import TracebackType

from ._errors import ConclaveError
from ._http import Transport
from ._http_blocking import finish
from ._http_lock import HttpLock
from ._model import Place
from ._paused import is_holder_starved
from ._with_statement import Statement, Watched, watched


class BlockingLock(HttpLock, Watched):
    """A lock that is held for the duration of a `with` block. See `BlockingStore.lock`.

    Attributes:
        place: The store and the key.
        fence: The fencing token. It grows with each grant, so other systems can refuse the writes of an earlier holder.
    """

    def __init__(
        self, transport: Transport, room_path: str, place: Place, ttl: float, wait: float | None, lends: bool = True
    ) -> None:
        super().__init__(transport, room_path, place, ttl, wait, lends)
        self._wake = threading.Lock()  # released to wake the renewer; an interrupted `Event.set` could keep its mutex
        self._wake.acquire()
        self._releasing = threading.Lock()  # taken for good by the first call of `_release_once`
        self._context = contextvars.Context()  # in which the token function runs for renewals
        self._renewer = threading.Thread(
            target=lambda: self._context.run(self._keep), name="conclave lock", daemon=True
        )

    def __enter__(self) -> BlockingLock:
        return self._enter(self._statement(), lambda: self)

    @watched
    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._left = True
        self._release_once(error)

    def _enter[T](self, statement: Statement | None, handle: Callable[[], T]) -> T:
        """Acquire the lock, and return what the application gets for it."""
        self._begin()
        self._in_statement, self._context = statement, contextvars.copy_context()
        try:
            finish(self._acquire())
            self._renewer.start()
            return handle()
        except ConclaveError:
            raise
        except BaseException:
            self._give_up()
            raise

    def _starves_holder(self) -> bool:
        return is_holder_starved(self)

    def _release_once(self, error: BaseException | None) -> None:
        if not self._releasing.acquire(blocking=False):
            return
        try:
            self._stop()
            if self._is_forked:  # the parent is still in the block
                return
            self._renewer.join()
            finish(self._release())
        except BaseException:
            self._give_up()
            raise
        if error is None:
            self.check()

    def _stop(self) -> None:
        self._end()
        with contextlib.suppress(RuntimeError):  # it was released before
            self._wake.release()

    def _give_up(self) -> None:
        """End the lock after an interruption. A grant whose fence has not arrived ends with its TTL."""
        self._stop()
        self._retire_owner()
        if self.fence and not self._is_forked:
            finish(self._release(hurry=True))

    def _keep(self) -> None:
        pause = self._ttl / 3
        while not (self._wake.acquire(timeout=pause) or self._ended or self.lost):
            pause = finish(self._keep_once())
