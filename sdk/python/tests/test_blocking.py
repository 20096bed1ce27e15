import asyncio
import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import PATIENCE, Cluster, Proxy, eventually, token

import conclave
from conclave import ConclaveError, LockLost
from conclave._http_blocking import BlockingTransport
from conclave._time import now


def test_reads_and_writes(backend):
    notes = backend.store("notes")
    assert (notes.get("a/b", 7), notes.entry("a/b"), notes.to_dict()) == (7, None, {})
    notes.set("a/b", None, ttl=600)
    assert notes.get("a/b", 7) is None
    assert notes.entry("a/b").expires_at > notes.entry("a/b").at
    assert notes.update("o", {"a": 1}) == {"a": 1}
    assert notes.append("l", [1, 2]) == [1, 2]
    assert notes.remove("l", [1]) == [2]
    assert notes.add("n", 2) == 2
    with pytest.raises(ConclaveError, match="conflict"):
        notes.set("n", 0, if_rev=0)
    assert [notes.delete("n"), notes.delete("n")] == [True, False]
    assert (notes.to_dict("a/"), backend.to_dict()) == ({"a/b": None}, {})
    backend.end()
    with pytest.raises(ConclaveError, match="no_session"):
        backend.get("k")


def test_to_dict_reads_all_pages(node, name):
    room = node.client.room(name)
    room.open(profile="large")
    values = {f"k{n}": n for n in range(2500)}
    node.request("PUT", f"/v1/rooms/{name}/stores/default", values)
    assert room.to_dict() == values


async def test_peers_and_messages(node, backend):
    async with node.join(backend.name, name="Ada") as room:
        messages = room.messages("chat")
        backend.send("chat", "hi", to={"peers": [room.peer_id]})
        assert (await anext(messages)).data == "hi"
        assert [peer.name for peer in backend.peers()] == ["Ada"]


def test_no_change_is_lost_or_doubled_when_the_leader_dies(tmp_path):
    with Cluster(tmp_path, size=3) as cluster, ThreadPoolExecutor(5) as threads:
        room = cluster.client.room("votes")
        room.open()
        leader = int(cluster.request("GET", "/v1/cluster")["leader"][1:])
        cluster.client._transport._server = cluster.servers[leader]

        def vote(n):
            if n == 10:
                cluster.processes[leader].kill()
            return room.change("n", lambda old: old + 1, 0)

        assert sorted(threads.map(vote, range(20))) == list(range(1, 21))
        assert room.get("n") == 20


async def test_a_write_whose_response_is_lost_is_applied_once(node, backend):
    async with Proxy(node.ports[0]) as proxy:
        with conclave.Client(proxy.url, timeout=PATIENCE) as client:
            proxy.lose = "responses"
            write = asyncio.create_task(asyncio.to_thread(client.room(backend.name).add, "n"))
            await proxy.lost.get()
            proxy.lose = None
            proxy.cut()
            assert (await write, backend.get("n")) == (1, 1)

            proxy.lose = "responses"
            with pytest.raises(ConclaveError) as caught:
                await asyncio.to_thread(client.room(backend.name).add, "n", timeout=0.5)
            assert caught.value.retry == "unknown"


def test_no_block_starts_if_the_machine_slept_before_it_read_the_confirmation(backend, monkeypatch):
    exchange, slept = BlockingTransport._exchange, 0

    async def exchange_and_sleep(*args):
        nonlocal slept
        response = await exchange(*args)
        slept += 600
        return response

    monkeypatch.setattr(BlockingTransport, "_exchange", exchange_and_sleep)
    for module in ("_http", "_http_lock", "_http_repeats"):
        monkeypatch.setattr(f"conclave.{module}.now", lambda: now() + slept)
    with pytest.raises(LockLost), backend.lock("job", ttl=600):
        pytest.fail("the block has started")
    monkeypatch.undo()
    with backend.lock("job", wait=0) as lock:
        assert not lock.lost


def test_a_refused_token_is_replaced_once(secure, name):
    tokens = iter(["not.a.token", token(), token()])
    with conclave.Client(secure.servers, token=tokens.__next__, ssl=secure.ssl, timeout=PATIENCE) as client:
        client.room(name).open()
        assert client.room(name).add("n") == 1


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_worker_has_its_own_connections(backend):
    backend.set("parent", 1)
    backend.set("child", 2)
    pid = os.fork()
    key, want = ("parent", 1) if pid else ("child", 2)
    correct = False
    try:
        correct = all(backend.get(key) == want for _ in range(50))
    finally:
        if not pid:
            os._exit(0 if correct else 1)
    assert (correct, os.waitpid(pid, 0)[1]) == (True, 0)


def test_threads_that_share_a_client_exclude_each_other(backend):
    def increment(_):
        with backend.lock("n", ttl=PATIENCE):
            backend.set("n", backend.get("n", 0) + 1)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(increment, range(12)))
        with backend.lock("n", ttl=PATIENCE):
            assert threads.submit(backend.set, "n", 0).exception().code == "locked"
            assert threads.submit(backend.lock("n", wait=0).__enter__).exception().code == "locked"
            assert threads.submit(backend.lock("n", wait=0.05).__enter__).exception().code == "lock_timeout"
            with pytest.raises(ConclaveError, match="not reentrant"):
                backend.lock("n").__enter__()
    assert backend.get("n") == 12


def test_a_lock_is_renewed_beyond_its_ttl(backend):
    with backend.lock("outer", ttl=6) as outer, backend.lock("inner", ttl=PATIENCE):
        time.sleep(6.5)
        backend.set("inner", 1, under=outer)


def test_writes_under_a_broken_lock_are_refused(node, backend):
    lock = backend.lock("worker", ttl=PATIENCE).__enter__()
    node.break_lock(backend.name, "worker")
    for key, options in [("worker", {}), ("other", {"under": lock})]:
        with pytest.raises(LockLost):
            backend.set(key, "late", **options)
    with pytest.raises(LockLost):
        lock.__exit__(None, None, None)
    assert backend.to_dict() == {}


def test_a_lock_is_lost_when_it_cannot_be_renewed(tmp_path):
    with Cluster(tmp_path) as cluster:
        room = cluster.client.room("r")
        room.open()
        lock = room.lock("worker", ttl=1).__enter__()
        cluster.processes[0].kill()
        eventually(lambda: lock.lost)
        with pytest.raises(LockLost):
            lock.__exit__(None, None, None)


@pytest.mark.parametrize("wait", [0, PATIENCE])
async def test_a_lock_is_requested_again_if_its_unseen_grant_has_ended(node, backend, wait):
    def write(room):
        with room.lock("stage", ttl=PATIENCE, wait=wait):
            room.set("stage", 1)

    async with Proxy(node.ports[0]) as proxy:
        with conclave.Client(proxy.url, timeout=PATIENCE) as client:
            proxy.lose = "responses"
            work = asyncio.create_task(asyncio.to_thread(write, client.room(backend.name)))
            await proxy.lost.get()
            node.break_lock(backend.name, "stage")
            proxy.lose = None
            proxy.cut()
            await work
    assert backend.get("stage") == 1


async def test_add_returns_its_own_sum_after_a_lost_response(node, backend):
    async with Proxy(node.ports[0]) as proxy:
        with conclave.Client(proxy.url, timeout=PATIENCE) as client:
            proxy.lose = "responses"
            write = asyncio.create_task(asyncio.to_thread(client.room(backend.name).add, "ticket"))
            await proxy.lost.get()
            second = backend.add("ticket")
            proxy.lose = None
            proxy.cut()
            assert (await write, second) == (1, 2)


async def test_an_applied_write_whose_result_cannot_be_read_is_not_safe(node, backend, monkeypatch):
    async def unavailable(*_):
        raise ConclaveError("unavailable", "the read has failed", "safe")

    monkeypatch.setattr("conclave._remote.Remote.entry", unavailable)
    async with Proxy(node.ports[0]) as proxy:
        with conclave.Client(proxy.url, timeout=PATIENCE) as client:
            proxy.lose = "responses"
            write = asyncio.create_task(asyncio.to_thread(client.room(backend.name).append, "list", [1]))
            await proxy.lost.get()
            backend.append("list", [2])
            proxy.lose = None
            proxy.cut()
            with pytest.raises(ConclaveError, match=r"unknown_result: .*was applied") as caught:
                await write
            assert caught.value.retry == "never"


def test_the_async_client_serves_one_event_loop_after_the_other(node, backend):
    room = conclave.AsyncClient(node.servers, timeout=PATIENCE).room(backend.name)
    assert [asyncio.run(room.add("n")) for _ in range(2)] == [1, 2]
