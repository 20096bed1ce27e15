"""Seeded storms through the public API, in Python's own idioms. SEED is the first seed, and ROUNDS their number."""

import asyncio
import contextlib
import multiprocessing
import os
import random
import time

import pytest
from nodes import PATIENCE, Proxy

import conclave
from conclave import ConclaveError, LockLost

FIRST = int(os.environ.get("SEED") or 1)


@pytest.fixture(params=range(FIRST, FIRST + int(os.environ.get("ROUNDS") or 1)))
def dice(request):
    return random.Random(request.param)


def increment_slowly(room, pauses):
    """Without mutual exclusion, workers overwrite each other's increments. The key is not the locked one."""
    for pause in pauses:
        with room.lock("inner", ttl=PATIENCE):
            n = room.get("n", 0)
            time.sleep(pause)
            room.set("n", n + 1)


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
async def test_threads_and_forks_inside_a_lock_exclude_each_other(backend, dice):
    work = [(backend, [dice.uniform(0, 0.03) for _ in range(3)]) for _ in range(8)]
    with backend.lock("outer", ttl=PATIENCE):
        forks = [multiprocessing.get_context("fork").Process(target=increment_slowly, args=w) for w in work[:4]]
        for fork in forks:
            fork.start()
        await asyncio.gather(*(asyncio.to_thread(increment_slowly, *w) for w in work[4:]))
        for fork in forks:
            fork.join()
    assert backend.get("n") == 24


async def test_no_block_that_loops_over_wait_for_outlives_its_lock(node, room, dice):
    async def work(key, held, steps):
        async with room.lock(key) as lock:
            held.set()
            lost_at = None
            while not lost_at or time.monotonic() < lost_at + 10:
                lost_at = lost_at or (lock.lost and time.monotonic())
                await asyncio.wait_for(spin(steps), PATIENCE)
                if dice.random() < 0.01:
                    time.sleep(0.005)  # a busy event loop
            raise AssertionError("the block has run on without its lock")

    async def one(key):
        held = asyncio.Event()
        task = asyncio.create_task(work(key, held, dice.randrange(1, 3)))
        await held.wait()
        await asyncio.to_thread(node.break_lock, room.name, key)
        with pytest.raises(LockLost):
            await task

    for _ in range(4):
        await asyncio.gather(*(one(f"lock{n}") for n in range(5)))


async def spin(steps):
    for _ in range(steps):
        await asyncio.sleep(0)


async def test_cancellations_cuts_and_bad_consumers_break_no_promise(node, name, dice):
    backend = node.client.room(name)
    backend.open(grace=600, linger=600, profile="large")
    tickets, appended, inside, seen = [], [], [], []
    counts = {"confirmed": 0, "possible": 0}

    async def counted(call):
        counts["possible"] += 1
        await call
        counts["confirmed"] += 1

    async def ticket(client, _):
        tickets.append(await client.add("ticket"))

    async def append(_, n):
        try:
            await room.append("log", [n])
        except ConclaveError as error:
            if error.code != "unknown_result":  # it was applied, but a cut has taken its list
                raise
        appended.append(n)

    async def change(client, _):
        await counted(client.mutate("count", lambda d: d.update(n=d["n"] + 1), {"n": 0, "newer": "field"}))

    async def transfer(_, n):
        await room.transact(lambda tx: (tx.set("a", tx.get("a", 0) + n), tx.set("b", tx.get("b", 0) - n)))

    async def refused(client, _):
        with pytest.raises(ConclaveError, match="limit_exceeded"):
            await client.set("large", "x" * 600_000)

    async def critical(client, n):
        async with client.fenced("stage", **({"ttl": 10} if client is http else {})) as held:
            inside.append(n)
            try:
                await held.set("stage", n)
                assert inside == [n]
            finally:
                inside.remove(n)

    async def call(action, n):
        task = asyncio.create_task(action(http if dice.random() < 0.2 else room, n))
        if dice.random() < 0.4:  # at one of its first suspensions, or while it waits for the network
            await (spin(dice.randrange(8)) if dice.random() < 0.5 else asyncio.sleep(dice.uniform(0, 0.05)))
            task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task

    async def consume(pause):
        async for _ in room.changes():
            seen.append(room.get("a", 0) + room.get("b", 0))
            await asyncio.sleep(pause)  # None raises

    async with (
        Proxy(node.ports[0]) as proxy,
        conclave.AsyncClient(proxy.url, timeout=PATIENCE) as client,
        node.join(name, servers=proxy.url) as room,
    ):
        http = client.room(name)
        consumers = asyncio.gather(*map(consume, (0, 0.01, None)), return_exceptions=True)
        calls = []
        for n in range(300):
            [action] = dice.choices([ticket, append, change, transfer, refused, critical], [10, 10, 10, 10, 1, 3])
            calls.append(asyncio.create_task(call(action, n)))
            if dice.random() < 0.2:
                await asyncio.sleep(dice.uniform(0, 0.03))
            if dice.random() < 0.02:
                proxy.cut()
        await asyncio.gather(*calls)
        async with room.fenced("stage", wait=60):
            pass
    await consumers
    state = backend.to_dict()
    assert len(set(tickets)) == len(tickets) > 0
    assert state["log"] == sorted(set(state["log"]))
    assert set(appended) <= set(state["log"])
    assert counts["confirmed"] <= state["count"]["n"] <= counts["possible"]
    assert (state["count"]["newer"], set(seen)) == ("field", {0})
