"""JSON that keeps what other languages have written: the digits of numbers, and lone surrogates."""

import json
import math
from collections.abc import Mapping
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from json.encoder import encode_basestring as _quote
from typing import Any

from ._errors import ConclaveError, bad_request

Object = dict[str, Any]

MAX_REQUEST_BYTES = 2 << 20
_MAX_DEPTH = 128


class _Digits(float):
    """A number that a float would round. It is written back as it was read, and arithmetic gives a plain float."""

    __slots__ = ("text",)
    text: str

    def __repr__(self) -> str:
        return self.text


def _parse_float(text: str) -> float:
    number = float(text)
    with suppress(InvalidOperation):  # an exponent beyond Decimal's range
        if repr(number) == text or Decimal(repr(number)) == Decimal(text):
            return number
    digits = _Digits(number)
    digits.text = text
    return digits


def _parse_int(text: str) -> float:
    try:
        return int(text)
    except ValueError:
        return _parse_float(text)


_decode = json.JSONDecoder(parse_float=_parse_float).decode
_decode_long_integers = json.JSONDecoder(parse_float=_parse_float, parse_int=_parse_int).decode


def loads(text: str) -> Any:
    try:
        return _decode(text)
    except ValueError:  # Python refuses integers above 4,300 digits, and one such value must not block a room
        return _decode_long_integers(text)


def dumps(value: object) -> str:
    """Encode a value or a request. Raise `bad_request` if it is not JSON, and `limit_exceeded` above 2 MiB."""
    return check_size(_encode(value, 0))


def check_size(text: str) -> str:
    if text.isascii() and len(text) <= MAX_REQUEST_BYTES - 32:
        return text
    # A lone surrogate has no UTF-8 form. Python's escape for it is the same as JSON's.
    data = text.encode(errors="backslashreplace")
    if len(data) > MAX_REQUEST_BYTES - 32:  # leaves room for the id
        details = {"limit": "body_bytes", "max": MAX_REQUEST_BYTES, "actual": len(data)}
        raise ConclaveError(
            "limit_exceeded", f"a request can have at most 2 MiB, not {len(data)} bytes", "never", details
        )
    return data.decode()


def _encode(value: object, depth: int) -> str:
    if isinstance(value, str):
        return _quote(value)
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (int, float, Decimal)):
        return _encode_number(value)
    if depth > _MAX_DEPTH:
        raise bad_request(f"the value contains itself, or is nested more than {_MAX_DEPTH} levels deep")
    if isinstance(value, (list, tuple)):
        return "[" + ",".join([_encode(item, depth + 1) for item in value]) + "]"
    if isinstance(value, (dict, Mapping)):
        members = []
        for name, item in value.items():
            if not isinstance(name, str):
                raise bad_request(f"the keys of a JSON object must be strings, not {name!r}")
            members.append(f"{_quote(name)}:{_quote(item) if type(item) is str else _encode(item, depth + 1)}")
        return "{" + ",".join(members) + "}"
    raise bad_request(f"a value of type {type(value).__name__} is not JSON")


def _encode_number(number: float | Decimal) -> str:
    if isinstance(number, _Digits):
        return number.text
    if isinstance(number, int):
        try:
            return int.__repr__(number)
        except ValueError as error:
            raise bad_request(f"the integer is too long: {error}") from None
    if not (number.is_finite() if isinstance(number, Decimal) else math.isfinite(number)):
        raise bad_request(f"JSON has no NaN or infinity, and the value contains {number}")
    return str(number) if isinstance(number, Decimal) else float.__repr__(number)


def clone(value: Any) -> Any:
    """Copy a decoded value, so that the caller can modify it without changing the local copy."""
    if isinstance(value, dict):
        return {name: clone(item) for name, item in value.items()}
    if isinstance(value, list):
        return [clone(item) for item in value]
    return value


def same(a: object, b: object) -> bool:
    """Compare decoded values. `==` alone would take True for 1, and ignore the digits that a float cannot hold."""
    return a == b and repr(a) == repr(b)
