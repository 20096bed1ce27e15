"""The snapshot with which a stream of events begins. Unlike the pages of a list, it is of one revision."""

from __future__ import annotations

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


class SnapshotReader:
    def __init__(self) -> None:
        self._frames: list[bytes] = []
        self._lines = Lines()
        self._is_last = False

    def feed(self, chunk: bytes) -> bytes | None:
        """Take the next bytes. Once the snapshot is complete, return its frames as `{"frames":[…]}`."""
        if not chunk:
            raise ConnectionError("the stream has ended before its snapshot")
        for line in self._lines.feed(chunk):
            if line.startswith(b"id:"):  # of the pages of a snapshot, only the last one has an id
                self._is_last = True
            elif line.startswith(b'data: {"reset"'):
                self._frames.clear()
            elif line.startswith(b'data: {"snapshot"'):
                self._frames.append(line.removeprefix(b"data: "))
                if self._is_last:
                    return b'{"frames":[%b]}' % b",".join(self._frames)
        return None
