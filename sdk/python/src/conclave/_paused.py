"""Decorated generators that hold a lock between two steps.

A thread pool, such as FastAPI's, takes each step in whichever thread is free. If all its threads wait for the
generator's lock, the next step never comes, and the lease is renewed forever. A pool shows itself by using the thread
of the last step for other work, or by ending it. A consumer that is only slow does neither.
"""

import contextlib
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field

from ._http_lock import HttpLock, around_caller
from ._time import now


@dataclass(eq=False)
class _Pause:
    lock: HttpLock
    since: float = field(default_factory=now)
    thread: threading.Thread = field(default_factory=threading.current_thread)
    is_thread_reused: bool = False


_pauses: set[_Pause] = set()


@contextlib.contextmanager
def paused(lock: HttpLock) -> Iterator[None]:
    """Mark the time between two steps of the generator that holds a lock."""
    pause = _Pause(lock)
    try:
        _pauses.add(pause)
        lock._suspended = True
        yield
    finally:
        lock._suspended = False
        _pauses.discard(pause)


def is_holder_starved(waiter: HttpLock) -> bool:
    """Report whether a generator of this process has had the waiter's lock for a whole TTL without getting a thread."""
    starved = False
    for pause in _pauses.copy():
        holder = pause.lock
        if pause.thread is threading.current_thread() and holder not in around_caller():
            pause.is_thread_reused = True
        if (
            holder._path == waiter._path
            and now() - pause.since > holder._ttl
            and not (holder._is_forked or holder.lost)
        ):
            starved = starved or pause.is_thread_reused or not pause.thread.is_alive()
    return starved
