"""Several calls as the parts of one `POST /v1/batch`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from json.encoder import encode_basestring_ascii as quoted

from ._errors import ConclaveError
from ._http_outcome import SESSION, decode, interpret_body, wrong_shape
from ._json import Object

# A node takes 256 parts. With fewer, the client prepares the next batch while the node works on this one.
MAX_PARTS = 64
_MAX_PART_BYTES = 8 << 10  # so a batch stays below 1 MiB, at which nginx refuses a body by default
_OF_BATCH = ("User-Agent", "Authorization", "Content-Type")


@dataclass(slots=True)
class Message:
    """What a request says."""

    method: str
    path: str
    data: bytes | None
    headers: dict[str, str]

    @property
    def is_small(self) -> bool:
        return len(self.path) + len(self.data or b"") <= _MAX_PART_BYTES


def join(parts: Sequence[Message]) -> Message:
    """Return the batch of some requests that have the same token."""
    headers = {name: value for name, value in parts[0].headers.items() if name in _OF_BATCH}
    data = b'{"requests":[%b]}' % b",".join([_encode(part) for part in parts])
    return Message("POST", "/v1/batch", data, headers | {"Content-Type": "application/json"})


def _encode(part: Message) -> bytes:
    own = ",".join([f'"{name}":{quoted(value)}' for name, value in part.headers.items() if name not in _OF_BATCH])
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


def is_route_refused(error: ConclaveError) -> bool:
    """Report whether no part of a batch has run, for a reason that its calls would not meet alone.

    A node of 0.15.0 responds with `not_found`, and a proxy with a page or a redirect.
    """
    return error.retry == "never" and error.code != "unauthenticated"
