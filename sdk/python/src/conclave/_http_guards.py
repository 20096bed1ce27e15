"""Names a request's guards in its `Content-Type`, by the rule H16 of writing-a-client.md.

A proxy may drop the headers that it does not know, but not that one. A node refuses a request that lacks a named guard.
"""

from ._http_outcome import SESSION

FENCES, KEY = "Conclave-Fences", "Idempotency-Key"
_GUARDS = {FENCES: "fences", SESSION: "session", KEY: "idempotency-key"}


def naming_guards(headers: dict[str, str]) -> dict[str, str]:
    """Return the `Content-Type` of a request that has guards, and nothing for any other."""
    names = ".".join([name for header, name in _GUARDS.items() if header in headers])
    return {"Content-Type": f"application/json; guards={names}"} if names else {}
