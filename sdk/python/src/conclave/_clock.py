"""The room's clock: the servers' time, estimated from the fastest response that had it."""

import math
import time
from datetime import UTC, datetime

from ._model import to_time
from ._time import now

_GOOD_ROUND_TRIP = 0.5
_MAX_SAMPLES = 4  # for each connection
_DRIFT = 2e-4  # how fast a sample ages, as seconds of round trip for each second


class Clock:
    def __init__(self) -> None:
        self.samples = 0  # on the present connection
        self._offset = time.time() - now()
        self.round_trip, self._taken_at = math.inf, now()

    @property
    def time(self) -> datetime:
        return datetime.fromtimestamp(now() + self._offset, UTC)

    def sample(self, server_time: str, sent_at: float) -> bool:
        """Take the time from a response, and report whether another sample is worth a ping."""
        received_at = now()
        self.samples += 1
        if received_at - sent_at < self.round_trip + _DRIFT * (received_at - self._taken_at):
            self._offset = to_time(server_time).timestamp() - (sent_at + received_at) / 2
            self.round_trip, self._taken_at = received_at - sent_at, received_at
        return self.round_trip > _GOOD_ROUND_TRIP and self.samples < _MAX_SAMPLES
