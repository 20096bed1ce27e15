"""What the recipes for backends need of the HTTP clients, and the example that has them."""

import asyncio
import contextlib
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import PACKAGE, SECRET, eventually, start

from conclave import ConclaveError, LockLost, _http_keys


def test_threads_use_only_as_many_sequences_as_they_have_concurrent_writes():
    def write(_):
        keys = _http_keys.Keys.borrow()
        taken = [keys.next_key() for _ in range(100)]
        keys.give_back()
        return taken

    with ThreadPoolExecutor(8) as threads:
        keys = [key for some in threads.map(write, range(32)) for key in some]
    assert len(set(keys)) == len(keys)
    assert len({key.split("~")[1] for key in keys}) <= 8


async def test_a_shared_lock_has_many_holders_with_their_data(http, backend):
    assert await http.lock_holders("api") == backend.lock_holders("api") == []
    async with http.fenced("api", shared=True, data={"port": 1}) as first:
        with backend.lock("api", shared=True, data=0) as second:
            holders = await http.lock_holders("api")
        assert [(h.fence, h.data) for h in holders] == [(first.fence, {"port": 1}), (second.fence, 0)]
        with pytest.raises(ConclaveError, match="locked"), backend.fenced("api", wait=0):
            pass
        await first.set("still", "held")


async def test_a_semaphore_admits_as_many_callers_as_it_has_permits(http):
    async def enter():
        async with http.fenced("pool", permits=2, wait=0):
            await done.wait()

    done = asyncio.Event()
    callers = [asyncio.create_task(enter()) for _ in range(3)]
    [refused], admitted = await asyncio.wait(callers, return_when=asyncio.FIRST_COMPLETED)
    assert refused.exception().code == "locked"
    done.set()
    await asyncio.gather(*admitted)


async def test_the_delay_keeps_an_expired_lock_from_the_next_caller(http, backend, monkeypatch):
    monkeypatch.setattr("conclave._blocking_lock.BlockingLock._keep", lambda _: None)
    with pytest.raises(LockLost), backend.fenced("leader", ttl=1, delay=60):
        eventually(lambda: not backend.lock_holders("leader"))
    with pytest.raises(ConclaveError, match="locked"):
        async with http.fenced("leader", wait=0):
            pass


def test_the_example_service(secure):
    def instance():
        variables = {"CONCLAVE_SERVER": secure.servers[0], "CONCLAVE_KEY": "app", "CONCLAVE_SECRET": SECRET}
        variables |= {"SSL_CERT_FILE": str(secure.ca_file), "PYTHONPATH": str(PACKAGE / "src")}
        command = [sys.executable, "-u", PACKAGE / "examples/service.py"]
        return start(stack, command, env=os.environ | variables, stdout=subprocess.PIPE, text=True)

    def fence_of(leader):
        return int(leader.stdout.readline().removeprefix("leading with the fence "))

    services = secure.client.room("services")
    with contextlib.ExitStack() as stack:
        first = instance()
        first_fence = fence_of(first)
        assert json.loads(first.stdout.readline())["allowed"]
        eventually(lambda: services.lock_holders("api"))
        second = instance()
        secure.client.room("flags").set("checkout", True)
        report = {"instances": [f"process {first.pid}", f"process {second.pid}"], "checkout": True, "allowed": False}
        eventually(lambda: json.loads(first.stdout.readline()) == report)
        assert [holder.data for holder in services.lock_holders("leader")] == [f"process {first.pid}"]

        first.kill()
        services.break_lock("leader")  # instead of waiting for its TTL and its delay
        assert fence_of(second) > first_fence

        secure.client.room("flags").end()  # as a restore does
        assert second.wait(timeout=60) == 1
