"""Checks of the arguments that the servers never see as they were given."""

import math
import re
from collections.abc import Sequence
from urllib.parse import quote, quote_plus, urlsplit

from ._errors import bad_request
from ._json import Object

_NAME = re.compile(r"[^*\x00-\x1f\x7f-\x9f\ud800-\udfff]+")
_PLAIN = re.compile(r"[\w-][\w.-]{0,255}", re.ASCII)  # a valid name that needs no escapes, as most are
_TOKEN = re.compile(r"[!-~]{0,8192}")


def server_list(servers: str | Sequence[str]) -> list[str]:
    """Return the base URLs in a list, or in a string with commas."""
    given = servers.split(",") if isinstance(servers, str) else servers or []
    urls = [url for server in given if (url := str(server).strip().rstrip("/"))]
    if not urls:
        raise bad_request("servers: give at least one URL, such as http://127.0.0.1:7400")
    for url in urls:
        if "@" in url:
            raise bad_request("servers: a URL must not contain a user or a password; pass a token instead")
        if re.search(r"[\r\n]", url):  # the other lines may have secrets
            raise bad_request("servers: a URL has several lines; if it is from an env file, save it with LF line ends")
        try:
            parts = urlsplit(url)
            valid = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
        except ValueError:
            valid = False
        if not valid or re.search(r"[^!-~]|[?#]", url):
            raise bad_request(f"servers: {url!r} is not a URL of the form http://host:port or https://host:port")
    return [url[:5].lower() + url[5:] for url in urls]


def segment(what: str, name: str) -> str:
    """Encode the name of a room, store or key for a path."""
    if type(name) is str and _PLAIN.fullmatch(name):
        return name
    if not isinstance(name, str) or not _NAME.fullmatch(name) or name in (".", "..") or len(name.encode()) > 256:
        raise bad_request(f"{what}: {name!r:.80} must be 1 to 256 bytes, without * and control characters, not . or ..")
    return quote(name, safe="")


def user_segment(user: str) -> str:
    """Encode the name of a user for a path. Unlike other names, it may have a `*`."""
    if not isinstance(user, str) or not _NAME.fullmatch(user.replace("*", "-")) or user in (".", ".."):
        raise bad_request(f"user: {user!r:.80} is not the name of a user")
    return quote(user, safe="")


def check_prefix(prefix: str) -> None:
    """Refuse a pattern, which no key would start with."""
    if isinstance(prefix, str) and "*" in prefix:
        raise bad_request(f"prefix: {prefix!r:.80} must be the beginning of keys, without *")


def query_text(query: Object) -> str:
    """Encode a query. `urlencode` is slow, and most values need no escapes."""
    fields = [(name, str(value)) for name, value in query.items()]
    return "&".join([f"{name}={text if _PLAIN.fullmatch(text) else quote_plus(text)}" for name, text in fields])


def seconds(what: str, duration: float) -> float:
    if not isinstance(duration, (int, float)) or not 0 <= duration < math.inf:
        raise bad_request(f"{what}: {duration!r} is not a number of seconds")
    return duration


def millis(what: str, duration: float | None) -> int | None:
    return None if duration is None else math.ceil(round(seconds(what, duration) * 1000, 3))


def flag(what: str, value: object) -> bool:
    """Refuse a value such as "false", which would count as true."""
    if value is not None and not isinstance(value, bool):
        raise bad_request(f"{what}: must be True or False, not {value!r}")
    return bool(value)


def token_text(token: object) -> str:
    """Check a token without ever showing it."""
    if not isinstance(token, str):
        raise bad_request(f"token: must be a string, not {type(token).__name__}")
    if not _TOKEN.fullmatch(token.strip()):
        raise bad_request("token: must be at most 8 KiB of ASCII without spaces")
    return token.strip()


def present(**fields: object) -> Object:
    """Leave out the options that are not set, because the servers refuse null for them."""
    return {name: value for name, value in fields.items() if value is not None}
