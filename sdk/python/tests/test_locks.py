"""Fenced handles, lost locks, and locks in threads, processes and tasks."""

import asyncio
import contextlib
import contextvars
import multiprocessing
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from front import Front
from nodes import PATIENCE, Cluster, Proxy, until

import conclave
from conclave import ConclaveError, LockLost
from conclave._http_blocking import finish


@pytest.fixture(params=["room", "http"])
def fenced(request, room, http):
    """The `fenced` of an asyncio client. Over HTTP, a short TTL makes it notice a loss soon."""
    return room.fenced if request.param == "room" else lambda key, **options: http.fenced(key, ttl=6, **options)


async def test_only_the_handle_has_the_fence(fenced, room, http, backend):
    async with fenced("order") as held:
        await held.set("order", 1)
        assert await held.store("notes").add("n") == 1
        await held.transact(lambda tx: tx.delete_prefix("order"))
        await held.send("news", "sold")
        async with held.fenced("stock") as inner:
            await inner.transact(lambda tx: [tx.set(key, inner.fence > held.fence) for key in ("order", "stock")])
        for shared in (room, http):
            with pytest.raises(ConclaveError, match="locked"):
                await shared.set("order", "from another request")
    with pytest.raises(LockLost):
        await held.set("late", 1)
    assert backend.to_dict() == {"order": True, "stock": True}


@pytest.mark.parametrize(
    "write",
    [
        lambda held: held.set("stock", 1),
        lambda held: held.change("stock", lambda _: 1),
        lambda held: held.transact(lambda tx: tx.set("stock", 1)),
        lambda held: asyncio.sleep(0),
    ],
)
async def test_a_loss_that_the_client_has_not_seen_fails_the_block(node, fenced, backend, write):
    async def work():
        async with fenced("order") as held:
            node.break_lock(backend.name, "order")
            await write(held)

    with pytest.raises(LockLost):
        await work()
    assert backend.to_dict() == {}


@pytest.mark.parametrize("path", ["", "/peers/{peer}"], ids=["session ended", "peer removed"])
async def test_being_shut_out_just_before_the_release_fails_the_block(node, room, backend, path):
    with pytest.raises(LockLost):
        async with room.fenced("order"):
            node.request("DELETE", f"/v1/rooms/{backend.name}{path.format(peer=room.peer_id)}")


def test_the_blocking_handle(node, backend):
    def work():
        with backend.fenced("order", ttl=PATIENCE) as held:
            held.set("order", 1)
            with pytest.raises(ConclaveError, match="locked"):
                backend.set("order", 2)
            node.break_lock(backend.name, "order")
            with pytest.raises(LockLost):
                held.set("stock", 1)
            with pytest.raises(LockLost):
                held.transact(lambda tx: tx.set("stock", tx.get("stock", 0)))

    with pytest.raises(LockLost):
        work()
    assert backend.to_dict() == {"order": 1}


@pytest.mark.parametrize("in_child", [False, True])
async def test_a_swallowed_cancellation_is_repeated_but_finally_is_not_disturbed(node, fenced, backend, in_child):
    steps = []

    async def loop():
        try:
            for _ in range(3):
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()
                steps.append("swallowed")
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.2)
            steps.append("cleaned up")

    async def work():
        async with fenced("stage"):
            asyncio.get_running_loop().call_soon(node.break_lock, backend.name, "stage")
            await (asyncio.gather(loop()) if in_child else loop())

    with pytest.raises(LockLost):
        await work()
    assert steps == ["swallowed"] * 3 + ["cleaned up"]
    assert getattr(asyncio.current_task(), "cancelling", int)() == 0


async def test_a_loss_can_be_awaited(node, fenced, room, backend):
    with contextlib.suppress(LockLost):
        async with fenced("stage") as held:
            watcher = asyncio.create_task(held.wait_lost())
            await held.set("k", 1)
            assert not watcher.done()
            node.break_lock(backend.name, "stage")
            await asyncio.Event().wait()
    await watcher
    assert held.lost


async def test_the_loss_of_a_claim_can_be_awaited(node, name):
    node.client.room(name).open(grace=3)
    async with Proxy(node.ports[0]) as proxy, node.join(name, servers=proxy.url) as room:
        for lose in (lambda: node.client.room(name).delete("seat"), lambda: setattr(proxy, "lose", "requests")):
            while not await room.claim("seat").take():
                pass
            lost = asyncio.create_task(room.claim("seat").wait_lost())
            lose()
            await lost
            assert not room.claim("seat").mine


async def test_a_block_that_awaits_its_own_lock_through_a_task_fails(room, caplog):
    async def nested():
        async with room.fenced("stage"):
            return "had its turn"

    async with room.fenced("stage"):
        with pytest.raises(ConclaveError, match="not reentrant"):
            await asyncio.gather(nested())
        queued = asyncio.create_task(nested())
        await asyncio.sleep(0)
    assert await queued == "had its turn"
    assert "must not await it" in caplog.text


async def test_a_cancelled_wait_over_http_leaves_no_lock_behind(node, backend):
    async with Proxy(node.ports[0]) as proxy, conclave.AsyncClient(proxy.url, timeout=PATIENCE) as client:
        proxy.lose = "responses"
        wait = asyncio.create_task(client.room(backend.name).fenced("stage", ttl=600).__aenter__())
        await proxy.lost.get()
        proxy.lose = None
        wait.cancel()
        await asyncio.wait([wait])
    backend.set("stage", "free")


async def test_a_blocking_wait_without_a_limit_outlasts_an_outage(node, backend):
    def work(room):
        with room.fenced("stage", ttl=PATIENCE) as held:
            return held.fence

    async with Proxy(node.ports[0]) as proxy:
        with conclave.Client(proxy.url, timeout=PATIENCE) as client:
            await asyncio.to_thread(client.room(backend.name).get, "k")
            client._transport.timeout, proxy.lose = 0.2, "requests"
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr("conclave._http_lock._LONGEST_WAIT", 0.1)
                wait = asyncio.create_task(asyncio.to_thread(work, client.room(backend.name)))
                await asyncio.sleep(1.5)
                client._transport.timeout, proxy.lose = PATIENCE, None
                assert await wait


def test_workers_keep_the_fences_that_they_inherit(node, backend):
    def worker(outer):
        with backend.lock("inner", ttl=PATIENCE):
            backend.add("outer")
            backend.add("other", under=outer)
            backend.add("inner", under=outer)
            node.break_lock(backend.name, "outer")
            for key in ("inner", "other", "outer"):
                with pytest.raises(LockLost):
                    backend.add(key, under=outer)

    with contextlib.suppress(LockLost), backend.lock("outer", ttl=PATIENCE) as outer, ThreadPoolExecutor() as threads:
        failure = threads.submit(contextvars.copy_context().run, worker, outer).exception()
    assert (failure, backend.to_dict()) == (None, {"inner": 1, "other": 1, "outer": 1})


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_fork_that_leaves_the_block_does_not_release_the_lock(backend):
    with backend.lock("stage", ttl=PATIENCE) as lock:
        child = multiprocessing.get_context("fork").Process(target=lock.__exit__, args=(None, None, None))
        child.start()
        child.join()
        backend.set("stage", child.exitcode)
    assert backend.get("stage") == 0


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_fork_sees_the_renewals_and_the_end_of_its_parents_lock(backend, monkeypatch):
    ours, theirs = multiprocessing.Pipe()

    def report():
        for _ in range(2):
            time = theirs.recv()
            monkeypatch.setattr("conclave._http_lock.now", lambda time=time: time)
            theirs.send(lock.lost)

    def is_lost_in_fork(time):
        ours.send(time)
        assert ours.poll(PATIENCE)
        return ours.recv()

    with backend.lock("stage", ttl=PATIENCE) as lock:
        child = multiprocessing.get_context("fork").Process(target=report, daemon=True)
        child.start()
        end_of_first_lease = lock._trusted_until
        finish(lock._keep_once())
        assert not is_lost_in_fork(end_of_first_lease)
    assert is_lost_in_fork(end_of_first_lease)
    child.join()


async def test_a_restarted_app_takes_back_its_own_claim(node, backend):
    async with (
        node.join(backend.name, ref="ada") as before,
        node.join(backend.name, ref="ada") as after,
        node.join(backend.name, ref="bob") as other,
        node.join(backend.name) as nameless,
        node.join(backend.name) as stranger,
    ):
        assert await before.claim("seat").take(ttl=600)
        assert await nameless.claim("stool").take()
        await before.set("booked", True)
        deadline = before.entry("seat").expires_at
        assert not await after.claim("seat").take()
        assert not await other.claim("seat").take(take_over=True)
        assert not await stranger.claim("stool").take(take_over=True)
        assert not await after.claim("booked").take(take_over=True)
        assert await after.claim("seat").take(take_over=True)
        assert abs((after.entry("seat").expires_at - deadline).total_seconds()) < 60
        await before.claim("seat").wait_lost()


@pytest.mark.parametrize("kind", [conclave.AsyncClient, conclave.Client])
async def test_only_a_lock_that_is_taken_is_waited_for_and_the_waits_are_bounded(
    node: Cluster, backend: conclave.BlockingRoom, monkeypatch: pytest.MonkeyPatch, kind: Any
) -> None:
    async def run(function: Any, *args: object) -> Any:
        return await (asyncio.to_thread(function, *args) if kind is conclave.Client else function(*args))

    async def work(key: str) -> None:
        await run((await run(room.acquire, key)).release)

    def waits() -> list[bool]:
        return [s.parts[0]["body"]["wait_ms"] > 0 for s in front.seen if s.parts[0]["method"] == "POST"]

    monkeypatch.setattr("conclave._http_lock.MAX_WAITS", 1)
    async with Front(node.servers[0]) as front:
        client = kind(front.url, timeout=PATIENCE)
        room = client.room(backend.name)
        for _ in range(2):  # the first wait has given its slot back
            front.seen.clear()
            with backend.fenced("taken", ttl=PATIENCE):
                waiter = asyncio.create_task(work("taken"))
                await until(lambda: len(front.seen) >= 2)
                with pytest.raises(ConclaveError, match=r"limit_exceeded.*start fewer of them"):
                    await work("taken")
                await work("free")
                assert waits() == [False, True, False, False]
            await waiter
        await run(client.close)
