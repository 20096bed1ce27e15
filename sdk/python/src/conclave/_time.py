"""The clock for leases and timeouts, and the pauses between attempts."""

import random
import sys
import time

if sys.platform == "linux":

    def now() -> float:
        """Return seconds on a monotonic clock that also runs while the machine is suspended."""
        return time.clock_gettime(time.CLOCK_BOOTTIME)

elif sys.platform == "darwin":

    def now() -> float:
        """Return seconds on a monotonic clock that also runs while the machine is suspended."""
        return time.clock_gettime(time.CLOCK_MONOTONIC)

else:
    now = time.monotonic

# How long after its timeout a write that conflicts have held up waits for the response to its last attempt.
OVERTIME = 2.0


def backoff(failures: int, first: float, longest: float) -> float:
    """Return a random pause, whose mean doubles with each failure from `first` up to `longest`."""
    return min(longest, first * (1 << min(failures, 20))) * (0.5 + random.random())
