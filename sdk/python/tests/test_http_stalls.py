"""The async client's locks while writes are slow or lost, or files are scarce."""

import asyncio

import pytest
from aiohttp import web
from front import DROP, Front, Seen
from nodes import PATIENCE, Cluster, until

from conclave import AsyncClient, AsyncRoom, BlockingRoom, ConclaveError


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
        await asyncio.gather(*(room.add(key) for key in "abc"))
        assert await asyncio.gather(*(room.get(key) for key in "abc")) == [1, 1, 1]
    assert front.sizes == [3, 1, 1, 1, 3]


async def test_waits_leave_files_for_the_holders(http: AsyncRoom, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("os.sysconf", lambda _: 4, raising=False)
    async with await http.acquire("a"):
        waits = [asyncio.create_task(http.acquire("a")) for _ in range(4)]
        [refused], waiting = await asyncio.wait(waits, timeout=PATIENCE, return_when=asyncio.FIRST_COMPLETED)
        with pytest.raises(ConclaveError, match=r"already waits for 3 locks.*ulimit -n"):
            await refused
        for wait in waiting:
            wait.cancel()
        await asyncio.wait(waiting)
