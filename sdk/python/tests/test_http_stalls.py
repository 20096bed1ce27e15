"""The async client's locks while writes are slow or lost."""

import asyncio

from aiohttp import web
from front import DROP, Front, Seen
from nodes import PATIENCE, Cluster, until

from conclave import AsyncClient, BlockingRoom


async def test_a_slow_grant_is_released_after_its_call_was_cancelled(node: Cluster, backend: BlockingRoom) -> None:
    async def delay_grants(seen: Seen) -> None:
        if seen.parts[0]["method"] == "POST":
            await asyncio.sleep(1.5)

    async with Front(node.servers[0]) as front:
        front.after = delay_grants
        async with AsyncClient(front.url, timeout=PATIENCE) as client:
            call = asyncio.create_task(client.room(backend.name).acquire("a", ttl=600))
            await until(lambda: backend.lock_holders("a"))
            call.cancel()
            await asyncio.wait([call])
    assert not backend.lock_holders("a")


async def test_a_lost_batch_of_writes_does_not_make_other_kinds_go_singly(node: Cluster, backend: BlockingRoom) -> None:
    async def lose_writes(seen: Seen) -> web.Response | None:
        return DROP if seen.is_batch and seen.parts[0]["method"] == "POST" else None

    async with Front(node.servers[0]) as front, AsyncClient(front.url, timeout=PATIENCE) as client:
        room, front.before = client.room(backend.name), lose_writes
        await asyncio.gather(*(room.add("n") for _ in range(3)))
        assert await asyncio.gather(*(room.get("n") for _ in range(3))) == [3, 3, 3]
    assert front.sizes == [3, 1, 1, 1, 3]
