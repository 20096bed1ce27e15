"""The rounds of a long wait for a lock.

Each round has a request of its own, because behind a proxy nothing else tells a silent node from a busy lock. A new
request gets its owner's grant, or its owner's place in the queue. The rounds overlap, so that the lock cannot pass the
waiter by between two of them.
"""

import asyncio
import math
from collections.abc import Callable

from ._json import Object


class RoundOver(Exception):  # noqa: N818
    """It is time to ask again. The request stays open, and if it still gets the lock, so does the next one."""


class Rounds:
    def __init__(self) -> None:
        self.ends_at = math.inf  # of the present round
        self.queued = False  # a round has passed
        # For an async acquire that is cancelled: the last request that was sent for it, and the grant in its response.
        self.request: asyncio.Task[None] | None = None
        self.grant: Object | None = None
        self._hang_up: Callable[[], bool] = lambda: True

    def leave_open(self, hang_up: Callable[[], bool]) -> bool:
        """Keep the request of a round that is over, in place of the one before. Report whether that had a response.

        `hang_up` ends the request, and reports the same of it.
        """
        responded = self._hang_up()
        self._hang_up, self.queued = hang_up, True
        return responded

    def close(self) -> None:
        self._hang_up()
