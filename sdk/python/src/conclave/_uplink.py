"""How fast requests reach the server. A ping waits behind them, so a thin link must not be taken for a dead one."""

from dataclasses import dataclass

_SLOWEST, _FASTEST = 8_000, 128_000  # characters a second


@dataclass
class Uplink:
    _rate: float = _SLOWEST

    def measure(self, length: int, took: float) -> None:
        self._rate = min(_FASTEST, max(_SLOWEST, length / max(took, 0.001)))

    @property
    def frame_length(self) -> float:
        """How long a request with several writes may be: what the link carries in two seconds."""
        return 2 * self._rate

    def time_for(self, length: int) -> float:
        """Return how many seconds to allow for so many characters, even if the link has become half as fast."""
        return min(30, length / max(_SLOWEST, self._rate / 2))
