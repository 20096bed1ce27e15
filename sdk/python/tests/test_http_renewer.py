"""The repeats of a request that renews many locks."""

import asyncio
from unittest.mock import Mock

import pytest

from conclave._http_renewer import Renewer, _NodeUnavailableError


async def test_a_lock_that_has_ended_no_longer_sets_the_pace(monkeypatch: pytest.MonkeyPatch) -> None:
    renewer = Renewer(Mock(_servers=["a", "b"]))
    short, long = Mock(_ttl=1, _renewal=b"{}"), Mock(_ttl=60, _renewal=b"{}")
    renewer._waiting = {lock: asyncio.get_running_loop().create_future() for lock in (short, long)}
    ttls: list[float] = []

    async def attempt(_server: str, _body: bytes, ttl: float) -> None:
        ttls.append(ttl)
        if renewer._waiting.pop(short, None):
            raise _NodeUnavailableError

    monkeypatch.setattr(renewer, "_attempt", attempt)
    await renewer._repeat([short, long])
    assert ttls == [1, 60]
