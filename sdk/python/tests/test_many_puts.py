"""One client with 1,024 files starts thousands of calls at once. PUTS is the number of puts."""

import asyncio
import os
import resource
import socket
import time

import pytest
from nodes import PATIENCE, Cluster, token

import conclave

PUTS = int(os.environ.get("PUTS", "2000"))
TTL = 15 if "PUTS" in os.environ else PATIENCE  # in CI, other tests may starve the process for longer than the default


@pytest.fixture
def cluster(tmp_path):
    """Nodes with tokens. Only this process has the usual limit on files."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with Cluster(tmp_path, size=3 if "PUTS" in os.environ else 1, auth=True) as cluster:
        resource.setrlimit(resource.RLIMIT_NOFILE, (1024, limits[1]))
        cluster.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        yield cluster


@pytest.fixture
def connections(monkeypatch):
    """The addresses to which this process has connected."""
    addresses, connect = [], socket.socket.connect
    monkeypatch.setattr(socket.socket, "connect", lambda self, to: addresses.append(to) or connect(self, to))
    return addresses


async def test_many_puts_at_once_succeed_with_1024_files(cluster, connections):
    """Meanwhile, the client holds a lock for which one acquire for every 40 puts is waiting."""
    async with conclave.AsyncClient(cluster.servers, token=token(), timeout=240) as client:
        room, locked = client.room("import", lasting=True), asyncio.Event()

        async def wait_for_lock():
            await locked.wait()
            async with room.fenced("lock", ttl=TTL, wait=240):
                pass

        waiters = asyncio.gather(*(wait_for_lock() for _ in range(PUTS // 40)))
        async with room.fenced("lock", ttl=TTL):
            locked.set()
            while len(connections) < PUTS // 40:
                await asyncio.sleep(0.01)
            begun, before = time.monotonic(), len(connections)
            await asyncio.gather(*(room.set(f"key-{i}", "x" * 256) for i in range(PUTS)))
            opened = len(connections) - before
            print(f"{PUTS} puts took {time.monotonic() - begun:.1f} s, and opened {opened} connections")
        await waiters
        entries, _ = await room._remote.entries("key-")
    assert [entry["version"] for entry in entries] == [1] * PUTS
    assert 0 < opened < PUTS / 3


@pytest.mark.parametrize("batches", [True, False])
async def test_4000_locks_at_once_succeed_with_1024_files(
    cluster: Cluster, connections: list[object], monkeypatch: pytest.MonkeyPatch, batches: bool
) -> None:
    if not batches:
        monkeypatch.setattr("conclave._http_request.MAX_PARTS", 1)
    async with conclave.AsyncClient(cluster.servers, token=token(), timeout=240) as client:
        rooms = [client.room(f"orders-{i}", lasting=True) for i in range(64)]
        held = await asyncio.gather(*(rooms[i % 64].acquire(f"order-{i}", ttl=600) for i in range(4000)))
        await asyncio.gather(*(each._lock._renew(240) for each in held))
        await asyncio.gather(*(each.release() for each in held))
        assert not any(await asyncio.gather(*(rooms[i % 64].lock_holders(f"order-{i}") for i in range(4000))))
    assert len({each.fence for each in held}) == 4000
    assert len(connections) < 1000
