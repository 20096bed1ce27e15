"""A stream of Server-Sent Events."""

EVENT_STREAM = "text/event-stream"


class Lines:
    """Splits the chunks of a stream into lines."""

    def __init__(self) -> None:
        self._rest = bytearray()

    def feed(self, chunk: bytes) -> list[bytes]:
        *lines, rest = chunk.split(b"\n")
        if lines:
            lines[0], self._rest = bytes(self._rest + lines[0]), bytearray()
        self._rest += rest
        return lines
