"""Sessions, persistent rooms and waits of the HTTP clients."""

import asyncio

import pytest
from front import DROP, Front
from nodes import PATIENCE, until

import conclave
from conclave import ConclaveError, LockLost


def test_a_first_lock_opens_a_persistent_room(node, name):
    with conclave.Client(node.servers, timeout=PATIENCE) as client:
        with pytest.raises(ConclaveError, match="lasting=True"):
            client.room(name).set("n", 1)
        room = client.room(name, lasting=True)
        assert room.get("n") is None
        with room.fenced("n") as held:
            assert held.add("n") == 1
            room.end()  # its own end is no loss
        with pytest.raises(LockLost), room.fenced("n", ttl=600):
            node.request("DELETE", f"/v1/rooms/{name}")


def test_nothing_is_written_into_the_next_session(node, backend):
    session = node.request("GET", f"/v1/rooms/{backend.name}")["session"]

    def late(tx):
        tx.get("scores")
        backend.end()
        backend.open()
        tx.set("scores", 1)

    with conclave.Client(node.servers, timeout=PATIENCE) as client:
        last = client.room(backend.name, session=session)
        for call in (lambda: backend.transact(late), lambda: last.set("a", 1), last.lock("a").__enter__, last.end):
            with pytest.raises(ConclaveError, match="session_ended"):
                call()
    assert backend.to_dict() == {}


async def test_break_lock(room, http, backend):
    assert not backend.break_lock("stage")
    for moderator in (room, http):
        assert not await moderator.break_lock("stage")
        with pytest.raises(LockLost):
            async with http.fenced("stage", ttl=600):
                assert await moderator.break_lock("stage")


@pytest.mark.parametrize("kind", ["joined", "async", "blocking"])
async def test_break_lock_with_a_fence_spares_the_next_holder(room, http, backend, kind):
    async def break_lock(fence):
        if kind == "blocking":
            return backend.break_lock("stage", fence=fence)
        return await (room if kind == "joined" else http).break_lock("stage", fence=fence)

    first = backend.acquire("stage", ttl=600)
    assert await break_lock(first.fence)
    with pytest.raises(LockLost):
        first.release()
    with backend.fenced("stage", ttl=600):
        assert not await break_lock(first.fence)
        for empty in (0, None, "", False):
            with pytest.raises(ConclaveError, match="not the fencing token"):
                await break_lock(empty)


async def test_the_write_of_another_task_depends_on_the_outer_lock(node, http, backend, monkeypatch):
    transport = http._remote.transport
    exchange = transport._exchange

    async def overtaken(server, method, path, *rest):
        if "/txn" in path:
            node.break_lock(backend.name, "outer")
        return await exchange(server, method, path, *rest)

    async def nested(outer):
        async with outer.fenced("inner") as inner:
            await inner.set("stock", 1)

    monkeypatch.setattr(transport, "_exchange", overtaken)
    with pytest.raises(LockLost):
        async with http.fenced("outer", ttl=600) as outer:
            await asyncio.create_task(nested(outer))
    assert backend.to_dict() == {}


async def test_a_first_wait_has_no_limit(dead_server, monkeypatch):
    monkeypatch.setattr("conclave._http_lock._LONGEST_WAIT", 0.01)
    async with conclave.AsyncClient(dead_server, timeout=0.01) as client:
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(client.room("jobs").fenced("a").__aenter__(), 0.5)


async def test_a_retry_of_a_wait_has_the_next_number_and_the_rest_of_the_wait(node, backend):
    async def lose_waits(seen):
        if seen.parts[0]["body"]["wait_ms"]:
            await asyncio.sleep(0.01)
            return DROP

    async with Front(node.servers[0]) as front, conclave.AsyncClient(front.url) as client:
        front.before = lose_waits
        with backend.fenced("a", ttl=PATIENCE):
            working = asyncio.create_task(client.room(backend.name).acquire("a", wait=14))
            await until(lambda: len(front.seen) >= 3)
        front.before = None
        await (await working).release()
    first, wait, retry = (seen.parts[0] for seen in front.seen[:3])
    sequence, _, number = wait["headers"]["Idempotency-Key"].rpartition("~")
    assert retry["headers"]["Idempotency-Key"] == f"{sequence}~{int(number) + 1}"
    assert first["body"]["wait_ms"] == 0 < retry["body"]["wait_ms"] < wait["body"]["wait_ms"]
