import asyncio

import pytest
from aiohttp import web
from front import Front

import conclave


async def test_they_bypass_the_log_and_keep_their_order(node, backend):
    before = backend.info().rev
    async with Front(node.servers[0]) as front, conclave.AsyncClient(front.url) as client:
        room = client.room(backend.name)
        await asyncio.gather(*(room.send("text", i, ephemeral=True) for i in range(20)))
    assert [seen.parts[0]["body"]["data"] for seen in front.seen] == list(range(20))
    assert not any("Idempotency-Key" in seen.parts[0]["headers"] for seen in front.seen)
    assert backend.info().rev == before


def test_they_open_no_room_and_obey_the_fence(node, name):
    room = node.client.room(name, lasting=True)
    with pytest.raises(conclave.ConclaveError, match="no_session"):
        room.send("t", 1, ephemeral=True)
    held = room.acquire("owner")
    held.send("t", 1, ephemeral=True)
    room.break_lock("owner")
    with pytest.raises(conclave.LockLost):
        held.send("t", 1, ephemeral=True)
    with pytest.raises(conclave.LockLost):
        held.release()


async def test_they_are_repeated_only_if_they_were_not_sent(node, backend):
    statuses = [429, 502]

    async def refuse(_):
        return web.Response(status=statuses.pop(0))

    async with Front(node.servers[0]) as front, conclave.AsyncClient(front.url) as client:
        front.before = refuse
        with pytest.raises(conclave.ConclaveError, match="unknown_outcome"):
            await client.room(backend.name).send("t", 1, ephemeral=True)
    assert len(front.seen) == 2
