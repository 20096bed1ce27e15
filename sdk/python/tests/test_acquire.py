"""Handles that are acquired and released in separate calls."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import PATIENCE, Cluster

from conclave import AsyncClient, AsyncRoom, BlockingRoom, ConclaveError, LockLost, join


def test_another_thread_releases_a_handle(backend: BlockingRoom) -> None:
    held = backend.acquire("job")
    held.set("job", held.fence)
    with pytest.raises(ConclaveError) as second:
        backend.acquire("job", wait=0)
    assert second.value.code == "locked"
    with pytest.raises(ConclaveError, match="not reentrant"), held.fenced("job"):
        pass
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda _: held.release(), range(2)))
    with pytest.raises(LockLost, match="released"):
        held.set("job", 0)
    with backend.acquire("job", wait=0) as again:
        assert again.fence > backend.get("job")
    assert backend.lock_holders("job") == []


async def test_the_renewals_of_a_handle_find_its_loss(backend: BlockingRoom, http: AsyncRoom) -> None:
    blocking, held = backend.acquire("a", ttl=3), await http.acquire("b", ttl=3)
    for key in "ab":
        backend.break_lock(key)
    await asyncio.wait_for(held.wait_lost(), PATIENCE)  # the loss cancels no task
    while not blocking.lost:
        await asyncio.sleep(0.05)
    with pytest.raises(LockLost, match="does not hold"):
        await held.release()
    with pytest.raises(LockLost, match="does not hold"), blocking:
        pass


async def test_another_event_loop_releases_a_handle(http: AsyncRoom, caplog: pytest.LogCaptureFixture) -> None:
    held = await asyncio.create_task(http.acquire("job"))
    await held.set("job", 1)
    await asyncio.to_thread(asyncio.run, held.release())
    async with await http.acquire("job", wait=0) as again:
        assert again.fence > held.fence
    assert await http.lock_holders("job") == []
    assert "no longer renewed" not in caplog.text


def test_a_handle_whose_event_loop_has_ended_reports_its_loss(
    node: Cluster, backend: BlockingRoom, caplog: pytest.LogCaptureFixture
) -> None:
    room = AsyncClient(node.servers, timeout=PATIENCE).room(backend.name)
    short, long = asyncio.run(room.acquire("a", ttl=3)), asyncio.run(room.acquire("b", ttl=600))
    assert caplog.text.count("use conclave.Client") == 2
    asyncio.run(asyncio.wait_for(short.wait_lost(), PATIENCE))
    assert short.lost
    asyncio.run(long.set("b", 1))
    asyncio.run(long.release())
    asyncio.run(asyncio.wait_for(long.wait_lost(), PATIENCE))


async def test_no_client_needs_a_thread_of_the_executor(node: Cluster, backend: BlockingRoom) -> None:
    loop, done, server = asyncio.get_running_loop(), threading.Event(), f"http://localhost:{node.ports[0]}"
    loop.set_default_executor(ThreadPoolExecutor(1))
    busy = loop.run_in_executor(None, done.wait)
    try:
        backend.acquire("job").release()
        async with AsyncClient(server, timeout=PATIENCE) as client, client.room(backend.name).fenced("job"):
            pass
        async with join(backend.name, servers=server, timeout=PATIENCE) as room, room.fenced("job"):
            pass
    finally:
        done.set()
        await busy
