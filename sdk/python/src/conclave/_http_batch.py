"""Several calls as the parts of one `POST /v1/batch`, by the rule H8 of writing-a-client.md."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from json.encoder import encode_basestring_ascii as quoted

from ._errors import ConclaveError
from ._http_kinds import Kind
from ._http_outcome import SESSION, decode, interpret_body, wrong_shape
from ._json import Object
from ._time import now

# A node takes 256 parts. With fewer, the client prepares the next batch while the node works on this one.
MAX_PARTS = 32
MAX_ORDERED_PARTS = 64  # of one key, whose batches cannot overlap
_MAX_PART_BYTES = 8 << 10  # so a batch stays below 1 MiB, at which nginx refuses a body by default
_FIRST_PAUSE = 0.25
_LONGEST_PAUSE = 60.0
_NEVER_OF_PART = ("User-Agent", "Content-Type")
_OF_BATCH = (*_NEVER_OF_PART, "Authorization")


@dataclass(slots=True)
class Message:
    """What a request says."""

    method: str
    path: str
    data: bytes | None
    headers: dict[str, str]

    @property
    def is_small(self) -> bool:
        return fits_batch(self.path, self.data)


def fits_batch(path: str, data: bytes | None) -> bool:
    return len(path) + len(data or b"") <= _MAX_PART_BYTES


def join(parts: Sequence[Message]) -> Message:
    """Return the batch of some requests. It has the token of the first, and a part with another carries its own."""
    headers = {name: value for name, value in parts[0].headers.items() if name in _OF_BATCH}
    data = b'{"requests":[%b]}' % b",".join([_encode(part, headers.get("Authorization")) for part in parts])
    return Message("POST", "/v1/batch", data, headers | {"Content-Type": "application/json"})


def _encode(part: Message, authorization: str | None) -> bytes:
    shared = _OF_BATCH if part.headers.get("Authorization") == authorization else _NEVER_OF_PART
    own = ",".join([f'"{name}":{quoted(value)}' for name, value in part.headers.items() if name not in shared])
    head = f'{{"method":"{part.method}","path":{quoted(part.path)},"headers":{{{own}}}'.encode()
    return b'%b,"body":%b}' % (head, part.data) if part.data else head + b"}"


def split(
    server: str, status: int, content: bytes, headers: Mapping[str, str], count: int
) -> list[Object | ConclaveError | None]:
    """Return the outcome of each part, which is None if it must be sent alone. Raise the error of the whole batch."""
    body = interpret_body(server, status, decode(content), content, headers)
    responses = body.get("responses")
    if not isinstance(responses, list) or len(responses) != count or not all(map(_is_response, responses)):
        raise wrong_shape(server, body)
    return [_outcome(server, response) for response in responses]


def _is_response(item: object) -> bool:
    return isinstance(item, dict) and isinstance(item.get("status"), int) and isinstance(item.get("headers"), dict)


def _outcome(server: str, response: Object) -> Object | ConclaveError | None:
    headers = {SESSION.lower(): response["headers"].get(SESSION)}
    try:
        return interpret_body(server, response["status"], response.get("body"), b"", headers)
    except ConclaveError as error:
        return None if error.details.get("limit") == "batch_bytes" else error


def shows_working_route(error: ConclaveError) -> bool:
    """Report whether a node itself has refused a whole batch, for a reason that the next one need not meet."""
    return error.code == "unauthenticated" or error.details.get("limit") == "batch_bytes"


class Pauses:
    """After a batch has failed, calls of its server and kind go singly, for longer with each failure in a row."""

    def __init__(self) -> None:
        self._last: dict[tuple[str, Kind | None], tuple[float, float]] = {}  # the end and the length

    def applies(self, server: str, kind: Kind | None) -> bool:
        pause = self._last.get((server, kind))
        return pause is not None and now() < pause[0]

    def begin(self, server: str, kind: Kind | None) -> None:
        if not self.applies(server, kind):  # batches that fail together count once
            _, previous = self._last.get((server, kind), (0, 0))
            length = min(max(4 * previous, _FIRST_PAUSE), _LONGEST_PAUSE)
            self._last[server, kind] = now() + length, length

    def reset(self, server: str, kind: Kind | None) -> None:
        self._last.pop((server, kind), None)
