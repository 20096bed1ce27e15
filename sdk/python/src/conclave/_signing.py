"""What a backend does with its secrets: sign tokens, and verify webhook deliveries."""

import base64
import functools
import hmac
import re
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Protocol

from ._arguments import present, seconds
from ._errors import ConclaveError, bad_request
from ._json import dumps, loads

_LONGEST_TTL = 24 * 60 * 60


def sign_token(
    *,
    key_id: str,
    secret: str | bytes,
    user: str,
    room: str | Sequence[str],
    role: str,
    ttl: float = 600,
    name: str | None = None,
    ref: str | None = None,
    variables: Mapping[str, str] | None = None,
    profile: str | None = None,
    audience: str | None = None,
) -> str:
    """Sign a token (a JWT with HS256) that lets a user into a room.

    Args:
        key_id: The `id` of the key in the nodes' keys file.
        secret: That key's secret, of at least 32 bytes. Surrounding whitespace is ignored.
        user: Your application's id of the user.
        room: A room, a prefix followed by `*`, or a list of those.
        role: A role of the room's policy. A backend uses `server`.
        ttl: For how many seconds the token can be used, at most a day. A peer stays in the room after it expires.
        name: The name that the other peers see.
        ref: Your application's own id for the peer.
        variables: Values for the variables of the policy, such as `{"group": "red"}`.
        profile: The limits of a session that this user starts.
        audience: The key's `audience`, if it has one.
    """
    key = secret.encode() if isinstance(secret, str) else secret
    if not isinstance(key, bytes) or len(key := key.strip()) < 32:
        raise bad_request("secret: must have at least 32 bytes")
    if key.startswith(b"whsec_"):
        raise bad_request("secret: one that starts with whsec_ signs webhooks, not tokens")
    if not isinstance(user, str) or not user:
        raise bad_request(f"user: must be a string that is not empty, not {user!r}")
    if not 1 <= seconds("ttl", ttl) <= _LONGEST_TTL:
        raise bad_request(f"ttl: must be from 1 to {_LONGEST_TTL} seconds")
    issued = int(time.time())
    claims = {"sub": user, "room": room, "role": role, "iat": issued, "exp": issued + int(ttl)}
    claims |= present(name=name, ref=ref, vars=variables, profile=profile, aud=audience)
    return _sign(key, key_id, dumps(claims))


@functools.lru_cache(maxsize=64)  # a backend signs the same token for each request of one second
def _sign(key: bytes, key_id: str, claims: str) -> str:
    header = dumps({"alg": "HS256", "typ": "JWT", "kid": key_id})
    signed = ".".join(_base64url(part.encode()) for part in (header, claims))
    return f"{signed}.{_base64url(hmac.digest(key, signed.encode(), 'sha256'))}"


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Headers(Protocol):
    def items(self) -> Iterable[tuple[str, Any]]: ...


def verify_webhook(
    body: bytes, headers: Headers, *, secret: str | Sequence[str], tolerance: float = 300
) -> dict[str, Any]:
    """Verify a webhook delivery by the rules of Standard Webhooks, and return its event.

    A delivery can arrive twice. Both copies have the same `webhook-id` header.

    Args:
        body: The raw body: `request.body` in Django, `request.get_data()` in Flask.
        headers: The request's headers.
        secret: The webhook's secret (`whsec_…`), or several while you rotate it.
        tolerance: By how many seconds the delivery's timestamp may differ from this machine's clock.

    Raises:
        ConclaveError: With the code `unauthenticated` if the delivery is not genuine, or is too old.
    """
    keys = [_webhook_key(text) for text in ([secret] if isinstance(secret, str) else secret or [""])]
    if not isinstance(body, (bytes, bytearray)):
        raise bad_request(f"body: must be the raw bytes of the request, not {type(body).__name__}")
    found = {name.lower(): str(value) for name, value in headers.items()}
    for name in ("webhook-id", "webhook-timestamp", "webhook-signature"):
        if not found.get(name):
            raise _refused("missing", f"the header {name} is missing")
        if not found[name].isascii():
            raise _refused("malformed", f"the header {name} is not ASCII")
    timestamp = found["webhook-timestamp"]
    if not re.fullmatch(r"\d{1,12}", timestamp):
        raise _refused("malformed", "the header webhook-timestamp is not a Unix time")
    signed = f"{found['webhook-id']}.{timestamp}.".encode() + body
    expected = [f"v1,{base64.b64encode(hmac.digest(key, signed, 'sha256')).decode()}" for key in keys]
    if not any(hmac.compare_digest(got, want) for got in found["webhook-signature"].split() for want in expected):
        raise _refused("signature", "the signature does not match the secret and the body")
    if abs(time.time() - int(timestamp)) > seconds("tolerance", tolerance):
        raise _refused("expired", f"the delivery's timestamp is more than {tolerance:g} s away from this clock")
    try:
        return dict(loads(body.decode()))
    except ValueError, TypeError:
        raise bad_request("body: is signed correctly, but is not a JSON object") from None


def _webhook_key(secret: str) -> bytes:
    try:
        key = base64.b64decode(secret.strip().removeprefix("whsec_"), validate=True)
    except ValueError:
        key = b""
    if not key:
        raise bad_request("secret: must be whsec_ followed by base64, as `conclave webhook secret` prints it")
    return key


def _refused(reason: str, message: str) -> ConclaveError:
    return ConclaveError("unauthenticated", message, details={"reason": reason})
