"""The renewals of locks over HTTP: their repeats, their tokens and their responses."""

import asyncio
import contextvars
from unittest.mock import Mock

import pytest
from aiohttp import web
from front import Front, Seen
from nodes import PATIENCE, until

import conclave
from conclave._http_renewer import Renewer, _NodeUnavailableError
from conclave._http_repeats import Repeats


async def test_a_lock_that_has_ended_no_longer_sets_the_pace(monkeypatch: pytest.MonkeyPatch) -> None:
    renewer = Renewer(Mock(_servers=["a", "b"], _repeats=Repeats()))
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


def test_repeats_are_no_faster_than_the_last_response() -> None:
    repeats = Repeats()
    assert (repeats.pause(20, was_repeated=False), repeats.pause(20, was_repeated=True)) == (4, 1)
    repeats.round_trip = 3
    assert repeats.pause(20, was_repeated=True) == 3
    repeats.round_trip = 9
    assert repeats.pause(20, was_repeated=True) == 4


_tenant: contextvars.ContextVar[str] = contextvars.ContextVar("tenant")


def _renewals(front: Front) -> set[tuple[str | None, str]]:
    """Return the token of each renewal, and the last part of its path."""
    renewals = [s for s in front.seen if s.path == "/v1/renewals" or s.parts[0]["method"] == "PUT"]
    return {(seen.token, seen.path.rpartition("/")[2]) for seen in renewals}


async def test_a_renewal_has_the_token_of_the_context_that_took_its_lock(node, backend) -> None:
    async with (
        Front(node.servers[0]) as front,
        conclave.AsyncClient(front.url, token=_tenant.get, timeout=PATIENCE) as client,
    ):

        async def acquire(key: str) -> conclave.AsyncHeld:
            _tenant.set(key[0])
            return await client.room(backend.name).acquire(key, ttl=3)

        locks = await asyncio.gather(*map(acquire, ["a1", "a2", "a3", "b1", "b2", "b3", "c1"]))
        wanted = {("Bearer a", "renewals"), ("Bearer b", "renewals"), ("Bearer c", "c1")}
        await until(lambda: _renewals(front) >= wanted)
        _tenant.set("x")
        await asyncio.gather(*(lock.release() for lock in locks))
    for seen in front.seen:
        if seen.path == "/v1/renewals":
            assert {f"Bearer {lock['key'][0]}" for lock in seen.parts[0]["body"]["locks"]} == {seen.token}


async def test_the_thread_of_a_blocking_lock_has_the_context_that_took_it(node, backend) -> None:
    async with Front(node.servers[0]) as front:
        with conclave.Client(front.url, token=_tenant.get, timeout=PATIENCE) as client:
            locks = []
            for key in "ab":
                _tenant.set(key)
                locks.append(await asyncio.to_thread(client.room(backend.name).acquire, key, ttl=3))
            await until(lambda: len(_renewals(front)) >= 2)
            for lock in locks:
                await asyncio.to_thread(lock.release)
    assert _renewals(front) == {("Bearer a", "a"), ("Bearer b", "b")}


async def test_a_response_with_the_index_of_no_lock_renews_none(node, backend) -> None:
    async def garble(seen: Seen) -> web.Response | None:
        return web.json_response({"not_renewed": [9]}) if seen.path == "/v1/renewals" else None

    async with Front(node.servers[0], has_batches=False) as front, conclave.AsyncClient(front.url) as client:
        front.before = garble
        locks = await asyncio.gather(*(client.room(backend.name).acquire(key, ttl=3) for key in "abc"))
        await until(lambda: _renewals(front) >= {(None, key) for key in ("renewals", "a", "b", "c")})
        await asyncio.gather(*(lock.release() for lock in locks))
