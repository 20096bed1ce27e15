"""When the application is asked for a token, and whether a refused token ends the room."""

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
