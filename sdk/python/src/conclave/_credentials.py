"""When the application is asked for a token, and whether a refused token ends the room."""

from __future__ import annotations

import contextvars
import inspect
from collections.abc import Awaitable, Callable

from ._arguments import token_text
from ._errors import ConclaveError, describe

Token = str | Callable[[], str | Awaitable[str]]


def token_failure(error: Exception) -> ConclaveError:
    """Return the error of a call whose token function has raised. Only `forbidden` is final."""
    if isinstance(error, ConclaveError) and error.code == "forbidden":
        return ConclaveError(error.code, error.message, "never", error.details)
    return ConclaveError("unauthenticated", f"the token function has failed: {describe(error)}", "safe")


def bearer(token: str | None) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"} if token else {}


def _variables() -> dict[object, object]:
    """Return the application's context variables. This package's own change with each lock."""
    return {var: value for var, value in contextvars.copy_context().items() if not var.name.startswith("conclave_")}


class FetchedToken:
    """A result of the token function.

    The function may have read a tenant from context variables, so this serves only calls in which they are the same.
    """

    def __init__(self, text: str) -> None:
        self.text = text
        self._variables = _variables()

    def fits_caller(self) -> bool:
        here, there = _variables(), self._variables
        return here.keys() == there.keys() and all(value is there[var] for var, value in here.items())


class Credentials:
    def __init__(self, source: Token | None) -> None:
        self._source = source if source is None or callable(source) else token_text(source)
        self._needed = True  # false while the peer's resume key is enough
        self._refused_once = False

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

    def may_refresh(self) -> bool:
        """Note a refusal as `unauthenticated`, and report whether a fresh token is worth another attempt."""
        if not callable(self._source) or self._refused_once:
            return False
        self._refused_once, self._needed = self._needed, True
        return True
