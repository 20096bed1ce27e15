"""The async client sends the calls of one turn of the event loop together."""

import asyncio
import math
import os
import random
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from front import DROP, Front, Seen
from nodes import PATIENCE, Cluster, token, until

from conclave import AsyncClient, AsyncRoom, BlockingRoom, ConclaveError

FIRST = int(os.environ.get("SEED") or 1)


@pytest.fixture
async def front(node: Cluster, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Front]:
    monkeypatch.setattr("conclave._http._RESPONSE_TIMEOUT", PATIENCE)
    monkeypatch.setattr("conclave._http_batch._FIRST_PAUSE", PATIENCE)
    async with Front(node.servers[0]) as front:
        yield front


@pytest.fixture
async def http(front: Front, backend: BlockingRoom) -> AsyncIterator[AsyncRoom]:
    async with AsyncClient(front.url, timeout=PATIENCE) as client:
        yield client.room(backend.name)


def hold_responses(front: Front) -> tuple[list[Seen], asyncio.Event]:
    """Return the requests that the node has applied, and the event that lets their responses pass."""
    applied, proceed = [], asyncio.Event()

    async def hold(seen: Seen) -> None:
        applied.append(seen)
        await proceed.wait()

    front.after = hold
    return applied, proceed


async def add_all(room: AsyncRoom, count: int) -> list[int]:
    """Add 1 to so many keys at once. The writes of one key would wait for each other."""
    return await asyncio.gather(*(room.add(f"n{i}") for i in range(count)))


async def test_a_lone_call_goes_alone_and_simultaneous_ones_share_requests(front: Front, http: AsyncRoom) -> None:
    await http.set("n", 0)
    assert await add_all(http, 100) == [1] * 100
    assert (front.seen[0].is_batch, sorted(front.sizes)) == (False, [1, 4, 32, 32, 32])


async def test_no_call_waits_for_a_batch_in_flight_and_releases_have_their_own(front: Front, http: AsyncRoom) -> None:
    held = [await http.acquire(key, ttl=PATIENCE) for key in "yz"]
    front.seen.clear()
    applied, proceed = hold_responses(front)
    calls = [asyncio.create_task(call) for call in (http.set("a", 1), http.set("b", 1))]
    await until(lambda: len(applied) == 1)
    calls += [asyncio.create_task(call) for call in (http.set("c", 1), http.set("d", 1), *(h.release() for h in held))]
    await until(lambda: len(applied) == 3)
    assert sorted(seen.parts[0]["method"] for seen in front.seen) == ["DELETE", "POST", "POST"]
    proceed.set()
    await asyncio.gather(*calls)
    assert front.sizes == [2, 2, 2]


async def test_each_call_has_its_own_outcome(front: Front, http: AsyncRoom, backend: BlockingRoom) -> None:
    backend.set("text", "a")
    deep: Any = 1
    for _ in range(127):
        deep = [deep]
    elsewhere = AsyncRoom(http._remote.in_room('no "such" room/é'))
    calls = [http.set("é/?\\", {'"': 10**30}), http.set("bad", object()), http.set("deep", deep), http.add("text")]
    calls += [http.set("text", "b", if_rev=0), elsewhere.set("k", 1), http.set("half", "\ud800"), http.add("n", 2)]
    outcomes = [getattr(each, "code", each) for each in await asyncio.gather(*calls, return_exceptions=True)]
    assert outcomes == [None, "bad_request", "bad_request", "wrong_type", "conflict", "no_session", None, 2]
    values = await asyncio.gather(http.get("é/?\\"), http.get("absent", 7), http.get("half"), http.to_dict("n"))
    assert (values, front.sizes) == ([{'"': 10**30}, 7, "\ud800", {"n": 2}], [6, 1, 4])


async def test_a_change_keeps_to_the_session_that_its_part_has_read(front: Front, http: AsyncRoom) -> None:
    await asyncio.gather(*(http.change(key, lambda n: n + 1, 0) for key in "ab"))
    assert front.sizes == [2, 2]
    assert all(part["headers"]["Conclave-Session"] for part in front.seen[1].parts)


async def test_large_values_go_alone(front: Front, http: AsyncRoom) -> None:
    large = "x" * 40_000
    await asyncio.gather(http.set("a", 1), http.set("large", large), http.set("b", 2))
    assert sorted(front.sizes) == [1, 2]
    assert await asyncio.gather(http.get("a"), http.get("large"), http.get("b")) == [1, large, 2]
    assert front.sizes[2:] == [3, 1]


async def test_a_batch_has_one_kind(front: Front, http: AsyncRoom) -> None:
    held = [await http.acquire(key, ttl=PATIENCE) for key in "abcd"]
    front.seen.clear()
    await asyncio.gather(
        *(call for key in "xy" for call in (http.set(key, 1), http.get(key))),
        *(each._lock._renew(PATIENCE) for each in held[:2]),
        *(each.release() for each in held[2:]),
    )
    methods = sorted([part["method"] for part in seen.parts] for seen in front.seen)
    assert methods == [["DELETE"] * 2, ["GET"] * 2, ["POST"] * 2, ["PUT"] * 2]
    await asyncio.gather(*(each.release() for each in held))


async def test_a_batch_has_one_token(front: Front, backend: BlockingRoom) -> None:
    tokens = iter("abc")

    async def fresh() -> str:
        mine = next(tokens)
        await asyncio.sleep(0)
        return mine

    async with AsyncClient(front.url, token=fresh, timeout=PATIENCE) as client:
        await asyncio.gather(*(client.room(backend.name).set(key, 1) for key in "abc"))
    sent = sorted((seen.token, [part["body"]["then"][0]["key"] for part in seen.parts]) for seen in front.seen)
    assert sent == [(f"Bearer {key}", [key]) for key in "abc"]


async def test_a_batch_with_a_refused_token_gets_a_fresh_one(tmp_path: Path) -> None:
    tokens = iter(["outdated"] * 3)
    fresh = token()
    with Cluster(tmp_path, auth=True) as cluster:
        async with (
            Front(cluster.servers[0]) as front,
            AsyncClient(front.url, token=lambda: next(tokens, fresh), timeout=PATIENCE) as client,
        ):
            assert await add_all(client.room("r", lasting=True), 3) == [1] * 3
            assert await add_all(client.room("r"), 3) == [2] * 3
    assert front.sizes[0] == front.sizes[-1] == 3


async def test_a_call_that_is_cancelled_before_it_is_sent_is_withdrawn(http: AsyncRoom, backend: BlockingRoom) -> None:
    calls = [asyncio.create_task(http.set(key, 1)) for key in "abc"]
    await asyncio.sleep(0)
    calls[0].cancel()
    await asyncio.gather(*calls[1:])
    assert backend.to_dict() == {"b": 1, "c": 1}


async def test_a_call_that_times_out_before_the_connection_is_not_applied(
    http: AsyncRoom, backend: BlockingRoom, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, proceed = asyncio.get_running_loop(), asyncio.Event()
    connect = loop.sock_connect

    async def slowly(*args: Any) -> None:
        await proceed.wait()
        await connect(*args)

    monkeypatch.setattr(loop, "sock_connect", slowly)
    others = asyncio.gather(http.set("a", 1), http.set("b", 1))
    with pytest.raises(ConclaveError) as failed:
        await asyncio.create_task(http.set("late", 1, timeout=0.05))
    proceed.set()
    await others
    assert (failed.value.retry, backend.to_dict()) == ("safe", {"a": 1, "b": 1})


async def test_a_call_keeps_its_own_timeout_and_cancellation(front: Front, http: AsyncRoom) -> None:
    await http.set("n", 0)  # opens the connection
    applied, proceed = hold_responses(front)
    hasty, cancelled, patient = (
        asyncio.create_task(http.add(f"n{i}", timeout=t)) for i, t in enumerate((0.2, PATIENCE, PATIENCE))
    )
    with pytest.raises(ConclaveError, match="unknown_outcome"):
        await hasty
    await until(lambda: applied)
    cancelled.cancel()
    await asyncio.wait([cancelled])
    proceed.set()
    assert await patient == 1
    await http.set("n", 1)  # waits for the seals
    assert await add_all(http, 2) == [2, 2]
    assert [len(seen.parts) for seen in front.seen if seen.path != "/v1/seals"] == [1, 3, 1, 2]


async def test_a_grant_that_arrives_after_its_call_was_cancelled_is_released(
    front: Front, http: AsyncRoom, backend: BlockingRoom
) -> None:
    applied, proceed = hold_responses(front)
    cancelled, other = (asyncio.create_task(http.acquire(key, ttl=600)) for key in "ab")
    await until(lambda: applied)
    cancelled.cancel()
    await asyncio.wait([cancelled])
    assert backend.lock_holders("a")
    proceed.set()
    held = await other
    await until(lambda: not backend.lock_holders("a"))
    assert [[part["method"] for part in seen.parts] for seen in front.seen] == [["POST", "POST"], ["DELETE"]]
    await held.release()


async def test_a_read_passes_an_import(front: Front, http: AsyncRoom) -> None:
    writes, proceed = [], asyncio.Semaphore(0)

    async def hold_writes(seen: Seen) -> None:
        if seen.parts[0]["method"] == "POST":
            writes.extend(seen.parts)
            await proceed.acquire()

    front.before = hold_writes
    imported = asyncio.gather(*(http.set(f"key-{i}", i) for i in range(1000)))
    await until(lambda: len(writes) == 256)
    read = asyncio.create_task(http.get("absent", "read"))
    await asyncio.sleep(0)
    proceed.release()
    assert await read == "read"
    assert len(writes) <= 256 + 64
    for _ in range(1000):
        proceed.release()
    await imported


async def test_a_stale_read_works_without_a_quorum(tmp_path: Path) -> None:
    with Cluster(tmp_path, size=3) as cluster:
        async with Front(cluster.servers[0]) as front, AsyncClient(front.url, timeout=PATIENCE) as client:
            room = client.room("r", lasting=True)
            await room.set("k", 1)
            assert await room.get("k") == 1
            for process in cluster.processes[1:]:
                process.kill()
                process.wait()
            front.seen.clear()
            path, query = "/v1/rooms/r/stores/default/keys/k", {"consistency": "stale"}
            stalled = [asyncio.create_task(call) for _ in range(2) for call in (room.set("k", 2), room.get("k"))]
            entries = await asyncio.gather(*(client._transport.request("GET", path, query=query) for _ in range(3)))
            assert [entry["value"] for entry in entries] == [1, 1, 1]
            assert [len(seen.parts) for seen in front.seen if "stale" in seen.parts[0]["path"]] == [3]
            assert not any(write.done() for write in stalled[::2])
            for call in stalled:
                call.cancel()
            await asyncio.wait(stalled)


@pytest.mark.parametrize("status", [200, 302, 401, 403, 404, 405, 413, 429, 502, None])
async def test_calls_go_singly_behind_a_proxy_that_refuses_batches(
    front: Front, http: AsyncRoom, status: int | None
) -> None:
    async def refuse(seen: Seen) -> web.Response | None:
        if not seen.is_batch:
            return None
        return web.Response(status=status, text="a page") if status else DROP

    front.before = refuse
    assert await add_all(http, 5) + await add_all(http, 5) == [1] * 5 + [2] * 5
    assert front.sizes == [5] + [1] * 10


async def test_a_batch_without_memory_goes_singly_and_causes_no_pause(front: Front, http: AsyncRoom) -> None:
    async def refuse(seen: Seen) -> web.Response | None:
        problem = {"code": "limit_exceeded", "retry": "never", "details": {"limit": "batch_bytes"}}
        return web.json_response(problem, status=413) if seen.is_batch else None

    front.before = refuse
    assert await add_all(http, 2) + await add_all(http, 2) == [1, 1, 2, 2]
    assert front.sizes == [2, 1, 1] * 2


async def test_only_the_node_without_batches_gets_single_calls_and_only_for_a_while(
    node: Cluster, front: Front, backend: BlockingRoom, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with (
        Front(node.servers[0], has_batches=False) as old,
        AsyncClient([old.url, front.url], timeout=PATIENCE) as client,
    ):
        room, transport = client.room(backend.name), client._transport
        for server in (old.url, front.url, old.url):
            transport._server = server
            await add_all(room, 3)
        monkeypatch.setattr("conclave._http_batch.now", lambda: math.inf)
        assert await add_all(room, 3) == [4] * 3
    assert (old.sizes, front.sizes, transport._moves) == ([3, 1, 1, 1, 1, 1, 1, 3, 1, 1, 1], [3], 0)


@pytest.mark.parametrize("seed", range(FIRST, FIRST + int(os.environ.get("ROUNDS") or 1)))
async def test_a_storm_with_lost_batches_applies_each_call_once(
    front: Front, http: AsyncRoom, backend: BlockingRoom, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    """The one address also leads to nodes without batches, as a load balancer's does during an upgrade."""
    monkeypatch.setattr("conclave._http_batch._FIRST_PAUSE", 0)
    dice, lost, tickets, inside = random.Random(seed), [], [], set()

    async def lose_request(seen: Seen) -> web.Response | None:
        if seen.is_batch and dice.random() < 0.1:
            return web.json_response({"code": "not_found", "retry": "never"}, status=404)
        return DROP if dice.random() < 0.05 else None

    async def lose_response(seen: Seen) -> web.Response | None:
        if dice.random() >= (0.3 if seen.is_batch else 0.05):
            return None
        lost.append(seen)
        return dice.choice([DROP, web.Response(status=502)])

    async def work(worker: int) -> None:
        key = f"lock-{worker % 32}"
        tickets.append(await http.add("ticket"))
        await http.set(f"key-{worker}", 1)
        async with http.fenced(key, ttl=600) as held:
            assert key not in inside
            inside.add(key)
            tickets.append(await held.add("ticket"))
            inside.remove(key)

    front.before, front.after = lose_request, lose_response
    for _ in range(6):
        await asyncio.gather(*map(work, range(48)))
    assert sorted(tickets) == list(range(1, 6 * 48 * 2 + 1))
    assert [entry["version"] for entry in (await http._remote.entries("key-"))[0]] == [6] * 48
    assert not any(backend.lock_holders(f"lock-{n}") for n in range(32))
    assert any(seen.is_batch for seen in lost)
