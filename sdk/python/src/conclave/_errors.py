"""The client's one error type."""

import logging
from collections.abc import Mapping
from typing import Any, Literal

Retry = Literal["never", "safe", "unknown"]

log = logging.getLogger("conclave")  # for errors that no caller is waiting for


class ConclaveError(Exception):
    """A call has failed.

    Attributes:
        code: What went wrong, such as `conflict`, `forbidden` or `limit_exceeded`. The API reference lists all codes.
        message: The cause, for people.
        retry: `never` if the call must not be repeated, `safe` if it was not applied, `unknown` if it may have been.
        details: More about the error, such as `limit`, `max` and `actual`.
        reason: The rule of the policy that has refused the call, such as `exists`, `value`, `own` or `every`.
        retry_after: How many seconds the servers ask the caller to wait, for example in slow mode (`every`).
    """

    def __init__(
        self, code: str, message: str, retry: Retry = "never", details: Mapping[str, Any] | None = None
    ) -> None:
        super().__init__(code, message, retry, details)  # task queues pickle exceptions by their arguments
        self.code = code
        self.message = message
        self.retry: Retry = retry
        self.details: Mapping[str, Any] = details or {}
        self.reason: str | None = self.details.get("reason")
        self.retry_after: float | None = retry_after(self) or None

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class LockLost(ConclaveError):  # noqa: N818
    """A lock has ended while it was in use, so somebody else may hold it. The code is `stale_fence`."""


def from_wire(error: Mapping[str, Any]) -> ConclaveError:
    """Convert the `error` of a socket's response, or the body of an HTTP error."""
    code, details = error["code"], error.get("details") or {}
    message = error.get("message") or error.get("detail") or code
    # A longer message has its own numbers, and ends with advice.
    if code == "limit_exceeded" and details.get("max") and message.endswith(str(details.get("limit"))):
        message += f" (at most {details['max']})"
    kind = LockLost if code == "stale_fence" else ConclaveError
    return kind(code, message, error.get("retry", "never"), details)


def bad_request(message: str) -> ConclaveError:
    return ConclaveError("bad_request", message)


def unavailable(message: str) -> ConclaveError:
    return ConclaveError("unavailable", message, "safe")


def session_ended() -> ConclaveError:
    return ConclaveError("session_ended", "the session of the room has ended")


def lock_lost(key: str, why: str) -> LockLost:
    return LockLost("stale_fence", f"the lock {key!r} was lost: {why}", details={"key": key})


def maybe_applied(error: ConclaveError) -> ConclaveError:
    """Return the same error for a write that the servers may have applied before."""
    return ConclaveError(error.code, error.message, "unknown", error.details)


def unknown_result(key: str, why: str) -> ConclaveError:
    """Return the error for a write that was applied, and that the caller therefore must not repeat."""
    message = f"the write of {key!r} was applied, but its result is unknown: {why}"
    return ConclaveError("unknown_result", message, details={"key": key, "applied": True})


def retry_after(error: ConclaveError) -> float:
    """Return how many seconds the servers have asked the client to wait."""
    return float(error.details.get("retry_after_ms", 0)) / 1000


def describe(error: BaseException) -> str:
    """Name an exception of another library. Some have no text."""
    return f"{type(error).__name__}: {error}".removesuffix(": ")


def is_stale(error: ConclaveError) -> bool:
    """Report whether a write was refused because what it has read has changed."""
    return (error.code, error.retry) == ("conflict", "never") and error.details.get("reason") != "bound"


def contention(what: str, details: Mapping[str, Any] | None = None) -> ConclaveError:
    remedies = "use an atomic operation such as add, or a lock, whose queue is fair"
    return ConclaveError("conflict", f"others kept changing {what}; {remedies}", "safe", details)


def is_hidden_conflict(error: ConclaveError) -> bool:
    """Report a conflict with an entry that the caller may not read. The local copy will never have it."""
    return error.code == "conflict" and bool(error.details.get("exists")) and error.details.get("rev") == 0
