"""When the application is asked for a token, and whether a refused token ends the room."""

import inspect
import math
from collections.abc import Awaitable, Callable

from ._arguments import token_text
from ._errors import ConclaveError, describe
from ._time import now

Token = str | Callable[[], str | Awaitable[str]]

# A revocation covers the tokens of its whole second, so only one that is signed this much later is accepted (C15).
REVOKED_FOR = 1.0


def is_revoked(error: ConclaveError) -> bool:
    return error.code == "unauthenticated" and error.reason == "revoked"


class Chances:
    """The fresh tokens that a call or a watch still tries after a refusal: one at once, and one after a revocation."""

    _has_refreshed = _has_waited = False

    def restore(self) -> None:
        self._has_refreshed = self._has_waited = False

    def pause_after(self, error: ConclaveError, longest: float = math.inf) -> float | None:
        """Return when to ask for the next token, or None if none would help within `longest` seconds."""
        if (error.code, error.retry) != ("unauthenticated", "never") or self._has_waited:
            return None
        if is_revoked(error) and longest > REVOKED_FOR:
            self._has_waited = True
            return REVOKED_FOR
        has_refreshed, self._has_refreshed = self._has_refreshed, True
        return None if has_refreshed else 0


def token_failure(error: Exception) -> ConclaveError:
    """Return the error of a call whose token function has raised. Only `forbidden` is final."""
    if isinstance(error, ConclaveError) and error.code == "forbidden":
        return ConclaveError(error.code, error.message, "never", error.details)
    return ConclaveError("unauthenticated", f"the token function has failed: {describe(error)}", "safe")


def bearer(token: str | None) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"} if token else {}


class Credentials:
    def __init__(self, source: Token | None) -> None:
        self._source = source if source is None or callable(source) else token_text(source)
        self._needed = True  # false while the peer's resume key is enough
        self._refused_once = False
        self._revoked_at: float | None = None  # the first such refusal since a hello was accepted

    async def get(self, resumes: bool) -> str | None:
        if not callable(self._source):
            return self._source or None
        if resumes and not self._needed:
            return None
        self._needed = True
        try:
            token = self._source()
            if inspect.isawaitable(token):
                token = await token
        except Exception as error:
            raise token_failure(error) from error
        return token_text(token) or None

    def accepted(self) -> None:
        self._needed = self._refused_once = False
        self._revoked_at = None

    def pause_after_revocation(self) -> float:
        """Note a revocation, and return when a fresh token may be accepted. 0 means that the client gives up."""
        self._revoked_at = self._revoked_at or now()
        self._needed = True
        return max(0, self._revoked_at + REVOKED_FOR - now()) if callable(self._source) else 0

    def may_refresh(self) -> bool:
        """Note a refusal as `unauthenticated`, and report whether a fresh token is worth another attempt."""
        if not callable(self._source) or self._refused_once:
            return False
        self._refused_once, self._needed = self._needed, True
        return True
