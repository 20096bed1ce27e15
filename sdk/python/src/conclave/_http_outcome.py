"""What an HTTP response, or the lack of one, says about a request."""

import errno
from collections.abc import Mapping

from ._errors import ConclaveError, describe, from_wire
from ._json import Object, loads

SESSION = "Conclave-Session"
# The servers give these refusals only after they have looked for an earlier copy of the request.
_REMEMBERED = (
    "conflict",
    "locked",
    "stale_fence",
    "not_holder",
    "lock_timeout",
    "wrong_type",
    "not_found",
    "no_session",
)


class NotSentError(ConclaveError):
    """An attempt had no connection, so it has reached neither a node nor a proxy."""


def verdict(last: ConclaveError, unsure: bool) -> ConclaveError:
    """Return the error of a call whose last attempt has failed, and so decide between "not applied" and "unknown".

    After an attempt that may have been applied (`unsure`), only a remembered response says what became of it.
    """
    if unsure and is_final_refusal(last) and last.code in _REMEMBERED:
        return last
    if unsure:
        return ConclaveError("unknown_outcome", f"{last.message}; the write may have been applied", "unknown")
    if last.retry == "unknown":  # the call changes nothing
        code = "unavailable" if last.code == "unknown_outcome" else last.code
        return ConclaveError(code, last.message, "safe", last.details)
    return last


def is_final_refusal(error: ConclaveError) -> bool:
    """Report whether a node itself has refused a request for good. A proxy's own page has the code `unavailable`."""
    return error.retry == "never" and error.code != "unavailable"


def is_silence(error: ConclaveError) -> bool:
    return error.details.get("reason") == "silent"


def blames_node(error: ConclaveError) -> bool:
    """Report whether another node may do better. Without free files, a move would only lose the open connections."""
    return error.code != "rate_limited" and getattr(error.__cause__, "errno", None) not in (errno.EMFILE, errno.ENFILE)


def no_connection(server: str, error: BaseException, untrusted: bool) -> ConclaveError:
    message = f"could not connect to {server}: {describe(error)}"
    return NotSentError("unavailable", message, "safe", {"reason": "certificate"} if untrusted else {})


def no_response(server: str, error: BaseException) -> ConclaveError:
    return ConclaveError("unavailable", f"no response from {server}: {describe(error)}", "unknown")


def wrong_shape(server: str, body: Object) -> ConclaveError:
    message = f"{server} has reported a success, but not as a Conclave node does: {body!r:.80}"
    return ConclaveError("unavailable", message, "unknown")


def interpret(server: str, status: int, content: bytes, headers: Mapping[str, str]) -> Object:
    """Return the body of a success, or raise the error. `headers` have lower-case names, or ignore case."""
    return interpret_body(server, status, decode(content), content, headers)


def decode(content: bytes) -> object:
    """Return None unless the content is JSON."""
    try:
        return loads(content.decode())
    except ValueError:
        return None


def _no_session(details: Object) -> str:
    """Only a transaction of several rooms says which room it means."""
    which, handle = (f"room {details['room']!r}", "tx.room") if "room" in details else ("room", "room")
    return f"the {which} has no live session; use {handle}(name, lasting=True) for a persistent one, or call open()"


def interpret_body(server: str, status: int, body: object, content: bytes, headers: Mapping[str, str]) -> Object:
    """Like `interpret`, for content that is decoded already."""
    found = {SESSION: session} if (session := headers.get(SESSION.lower())) else {}
    if isinstance(body, dict) and status < 300:
        return body | found
    if isinstance(body, dict) and "code" in body and "retry" in body:
        advice = {"detail": _no_session(body.get("details") or {})} if body["code"] == "no_session" else {}
        raise from_wire(body | advice | {"details": (body.get("details") or {}) | found})
    message = f"{server} has responded with the status {status}, but not as a Conclave node does: {content[:80]!r}"
    if location := headers.get("location"):
        message = f"{server} redirects to {location!r}: use that server address"
    # A proxy refuses a request before it forwards it, but it may fail afterwards.
    if status < 300 or status >= 500:
        raise ConclaveError("unavailable", message, "unknown")
    raise ConclaveError("unavailable", message, "safe" if status == 429 else "never")
