"""The async client's writes of a key take effect in the order of the calls. See also the scenarios of H13."""

import asyncio
import contextvars
import json
from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp import web
from front import Front, Seen
from nodes import PATIENCE, Cluster, until

from conclave import AsyncClient, AsyncRoom, BlockingRoom, ConclaveError

TENANT: contextvars.ContextVar[str] = contextvars.ContextVar("tenant")


@pytest.fixture
async def front(node: Cluster) -> AsyncIterator[Front]:
    async with Front(node.servers[0]) as front:
        yield front


@pytest.fixture
async def http(front: Front, backend: BlockingRoom) -> AsyncIterator[AsyncRoom]:
    async with AsyncClient(front.url, timeout=PATIENCE) as client:
        yield client.room(backend.name)


def values_of(seen: Seen) -> list[Any]:
    operations = [part["body"]["then"][0] for part in seen.parts if "/txn" in part["path"]]
    return [operation.get("value", operation.get("by")) for operation in operations]


def sent(front: Front) -> list[list[Any]]:
    return [values for seen in front.seen if (values := values_of(seen))]


def hold(front: Front, value: object) -> asyncio.Event:
    """Return the event that lets the request with this value reach the node."""
    proceed = asyncio.Event()

    async def before(seen: Seen) -> None:
        if value in values_of(seen):
            await proceed.wait()

    front.before = before
    return proceed


async def test_writes_that_have_waited_go_in_full_batches(front: Front, http: AsyncRoom) -> None:
    await asyncio.gather(*(http.add("k", i) if i % 2 else http.set("k", i) for i in range(300)))
    assert [value for values in sent(front) for value in values] == list(range(300))
    assert front.sizes == [1, 64, 64, 64, 64, 43]
    assert await http.get("k") == 298 + 299
    assert not http._remote.transport._pool().writes  # type: ignore[attr-defined]


async def test_without_batches_they_go_one_by_one(node: Cluster, backend: BlockingRoom) -> None:
    async with Front(node.servers[0], has_batches=False) as front, AsyncClient(front.url, timeout=PATIENCE) as client:
        room = client.room(backend.name)
        await asyncio.gather(*(room.append("k", [i]) for i in range(20)))
    assert backend.get("k") == list(range(20))


async def test_a_large_write_keeps_its_place(front: Front, http: AsyncRoom) -> None:
    large = "x" * 40_000
    await asyncio.gather(*(http.set("k", value) for value in (0, 1, 2, large, 4, 5)))
    assert sent(front) == [[0], [1, 2], [large], [4, 5]]


async def test_adds_keep_their_place_and_other_keys_never_wait(front: Front, http: AsyncRoom) -> None:
    proceed = hold(front, 10)
    writes = [asyncio.create_task(http.add("n", 10))]
    await until(lambda: front.seen)
    writes += [asyncio.create_task(http.add("n", -10, min=0)), asyncio.create_task(http.add("n", 5))]
    await asyncio.gather(http.set("other", 2), http.store("s").set("n", 3), http.change("n", lambda n: n + 1, 0))
    proceed.set()
    assert await asyncio.gather(*writes) == [11, 1, 6]


async def test_a_fenced_handle_shares_the_order(front: Front, http: AsyncRoom) -> None:
    async with http.fenced("lock", ttl=PATIENCE) as held:
        await asyncio.gather(http.set("k", 0), held.set("k", 1), http.set("k", 2, ttl=PATIENCE), held.set("k", 3))
    assert sent(front) == [[0], [1, 2, 3]]


async def test_writes_that_give_up_waiting_are_never_sent(front: Front, http: AsyncRoom) -> None:
    proceed = hold(front, "first")
    first = asyncio.create_task(http.set("k", "first"))
    cancelled = [asyncio.create_task(http.set("k", "cancelled")) for _ in range(100)]
    late = [asyncio.create_task(http.set("k", "late", timeout=0.01)) for _ in range(100)]
    last = asyncio.create_task(http.set("k", "last"))
    errors = await asyncio.gather(*late, return_exceptions=True)
    assert {(e.code, e.retry) if isinstance(e, ConclaveError) else e for e in errors} == {("unavailable", "safe")}
    for task in cancelled:
        task.cancel()
    proceed.set()
    await asyncio.gather(first, last)
    assert sent(front) == [["first"], ["last"]]
    assert not http._remote.transport._pool().writes  # type: ignore[attr-defined]


async def test_a_refused_write_is_not_retried_after_a_later_one(front: Front, http: AsyncRoom) -> None:
    async def refuse_first_part(seen: Seen) -> web.Response | None:
        refusal = {"status": 429, "headers": {}, "body": {"code": "rate_limited", "retry": "safe", "detail": "no"}}
        success = {"status": 200, "headers": {}, "body": {"applied": True, "rev": 9, "results": [{}]}}
        return web.Response(text=json.dumps({"responses": [refusal, success]})) if seen.is_batch else None

    front.before = refuse_first_part
    outcomes = await asyncio.gather(*(http.set("k", i) for i in range(3)), return_exceptions=True)
    assert [getattr(each, "code", each) for each in outcomes] == [None, "rate_limited", None]
    assert sent(front) == [[0], [1, 2]]


async def test_each_write_has_its_token_and_a_slow_one_keeps_its_place(front: Front, backend: BlockingRoom) -> None:
    asked: list[str] = []

    async def token() -> str:
        asked.append(TENANT.get())
        if TENANT.get() == "slow":
            await until(lambda: "b" in asked)
        return TENANT.get()

    async def write(room: AsyncRoom, tenant: str, value: int) -> None:
        TENANT.set(tenant)
        await room.set("k", value)

    async with AsyncClient(front.url, token=token, timeout=PATIENCE) as client:
        room = client.room(backend.name)
        await asyncio.gather(*(write(room, tenant, i) for i, tenant in enumerate(["slow", "a", "a", "b"])))
    assert sent(front) == [[0, 1, 2, 3]]
    assert front.seen[0].token == "Bearer slow"
    own = [part["headers"].get("Authorization") for part in front.seen[0].parts]
    assert own == [None, "Bearer a", "Bearer a", "Bearer b"]


async def test_a_write_whose_token_comes_too_late_gives_up_its_place(front: Front, backend: BlockingRoom) -> None:
    hanging = asyncio.get_running_loop().create_future()
    tokens = iter([hanging, "t"])
    async with AsyncClient(front.url, token=lambda: next(tokens), timeout=PATIENCE) as client:
        room = client.room(backend.name)
        first = asyncio.create_task(room.set("k", "first", timeout=0.01))
        await asyncio.create_task(room.set("k", "last"))
        with pytest.raises(ConclaveError, match="token function"):
            await first
    assert sent(front) == [["last"]]
