"""Many calls at once: the queue of the async client, and the idle connections of the blocking one."""

import asyncio
import contextlib
import errno
from concurrent.futures import ThreadPoolExecutor

import pytest
from aiohttp import web
from nodes import PATIENCE, stop_accepting, until

import conclave
from conclave import _http_async, _http_queue, _http_request

BOUND = 4
SUCCESS = {"applied": True, "rev": 1, "results": [{"version": 1}], "entries": [], "fence": 7, "expires_in_ms": 15_000}


class Crowded:
    """A server that holds each write of the key `held` until the test lets it go, and refuses those in `refused`."""

    def __init__(self):
        self.requests, self.sequences, self.connections = [], set(), set()
        self.refused, self.proceed, self.calls = {}, asyncio.Semaphore(0), []

    async def handle(self, request):
        body = await request.json() if request.can_read_body else {}
        key = body["then"][0]["key"] if body.get("then") else request.method
        self.requests.append(key)
        self.sequences.add(request.headers.get("Idempotency-Key", "").rpartition("~")[0])
        self.connections.add(request.transport)
        if key == "held":
            await self.proceed.acquire()
        if key in self.refused:
            return web.json_response({"detail": "no", **self.refused[key]}, status=503)
        return web.json_response(SUCCESS)

    @property
    def queue(self):
        return self.client._transport._pool().queue

    async def start(self, count, room, key):
        stores = [self.client.room(room).store(f"s{len(self.calls) + i}") for i in range(count)]
        self.calls += [asyncio.create_task(store.set(key, 1)) for store in stores]
        await asyncio.sleep(0)

    async def finish(self):
        for _ in self.calls:
            self.proceed.release()
        await asyncio.gather(*self.calls)
        self.proceed, self.calls = asyncio.Semaphore(0), []


@pytest.fixture
async def crowded(monkeypatch):
    monkeypatch.setattr(_http_queue, "MAX_IN_FLIGHT", BOUND)
    monkeypatch.setattr(_http_queue, "MAX_STARTED", 2 * BOUND)
    monkeypatch.setattr("conclave._http._RESPONSE_TIMEOUT", PATIENCE)
    monkeypatch.setattr(_http_request, "MAX_PARTS", 1)  # single calls show the order of the queue
    server = Crowded()
    runner = web.ServerRunner(web.Server(server.handle), shutdown_timeout=0.1)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    server.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
    async with conclave.AsyncClient(server.url, timeout=PATIENCE) as server.client:
        yield server
        await server.finish()
        assert (server.queue.in_flight, server.queue.rooms) == (0, {})
    await stop_accepting(site._server)
    await runner.cleanup()


@contextlib.asynccontextmanager
async def paused_retries(client):
    """Let the pauses between attempts last until the end of the block."""
    over = asyncio.Event()
    client._transport.sleep = lambda _: over.wait()
    yield
    over.set()


async def test_connections_and_sequences_are_bounded(crowded):
    for _ in range(2):
        await crowded.start(10 * BOUND, "r", "held")
        await until(lambda: len(crowded.requests) % (10 * BOUND) >= BOUND)
        await crowded.finish()
    assert (len(crowded.requests), len(crowded.connections), len(crowded.sequences)) == (20 * BOUND, BOUND, BOUND)


async def test_retries_go_first_and_then_the_rooms_take_turns(crowded):
    crowded.refused["retry"] = {"code": "rate_limited", "retry": "safe"}
    async with paused_retries(crowded.client):
        await crowded.start(1, "a", "retry")
        await crowded.start(BOUND, "a", "held")  # one of them takes the slot of the call that pauses
        await until(lambda: len(crowded.requests) == 1 + BOUND)
        for key in ["a1", "a2", "a3", "b1", "b2", "c1"]:
            await crowded.start(1, key[0], key)
    await until(lambda: crowded.queue.retries)
    crowded.refused.clear()
    crowded.proceed.release()
    await until(lambda: len(crowded.requests) == 8 + BOUND)
    assert crowded.requests[1 + BOUND :] == ["retry", "a1", "b1", "c1", "a2", "b2", "a3"]


async def test_reads_and_writes_under_a_lock_take_turns_with_the_other_writes(crowded: Crowded) -> None:
    room = crowded.client.room("r")
    async with room.fenced("k") as held:
        await crowded.start(BOUND, "r", "held")
        await until(lambda: crowded.requests.count("held") == BOUND)
        await crowded.start(3, "r", "import")
        confirmation = room._remote.txn([], {}, PATIENCE)  # the last request of a transaction that only reads
        calls = asyncio.gather(room.to_dict(), confirmation, held.set("k", 1), held.set("other", 1))
        await until(lambda: sum(len(queue.waiting) for queue in crowded.queue.rooms.values()) == 7)
        crowded.proceed.release()
        await until(lambda: crowded.requests.count("import") == 3)
        order = [key for key in crowded.requests if key not in ("held", "PUT")][1:]
        await crowded.finish()
        await calls
    assert order == ["import", "GET", "k", "import", "POST", "other", "import"]


async def test_a_call_with_too_little_time_left_fails_unsent(crowded):
    await crowded.start(BOUND, "r", "held")
    with pytest.raises(conclave.ConclaveError, match=r"too many calls were started at once.*slow or down") as failed:
        await crowded.client.room("r").set("late", 1, timeout=0.1)
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(crowded.client.room("r").set("cancelled", 1), 0.01)
    await crowded.finish()
    assert (failed.value.code, failed.value.retry, crowded.client._transport._moves) == ("unavailable", "safe", 0)
    assert crowded.requests == ["held"] * BOUND


async def test_a_retry_that_gets_no_slot_leaves_the_outcome_unknown(crowded, monkeypatch):
    crowded.refused["k"] = {"code": "unknown_outcome", "retry": "unknown"}
    async with paused_retries(crowded.client):
        write = asyncio.create_task(crowded.client.room("r").set("k", 1))
        await crowded.start(BOUND, "r", "held")
        await until(lambda: len(crowded.requests) == 1 + BOUND)
        later = conclave._http.now() + PATIENCE
        monkeypatch.setattr("conclave._http.now", lambda: later)
    with pytest.raises(conclave.ConclaveError, match="too many calls") as failed:
        await write
    assert failed.value.code == "unknown_outcome"


async def test_renewals_pass_stalled_writes_and_a_release_goes_first(crowded: Crowded) -> None:
    room = crowded.client.room("r")
    held = await room.acquire("k", ttl=PATIENCE)
    crowded.refused["retry"] = {"code": "rate_limited", "retry": "safe"}
    async with paused_retries(crowded.client):
        await crowded.start(1, "r", "retry")
        await crowded.start(BOUND, "r", "held")
        await until(lambda: crowded.requests.count("held") == BOUND)
    await until(lambda: crowded.queue.retries)
    crowded.refused.clear()
    await crowded.start(1, "r", "import")
    await held._lock._renew(PATIENCE)
    other, release = asyncio.create_task(room.acquire("other", ttl=PATIENCE)), asyncio.create_task(held.release())
    await until(lambda: sum(len(queue.waiting) for queue in crowded.queue.rooms.values()) == 3)
    crowded.proceed.release()
    await release
    await (await other).release()
    assert crowded.requests[2 + BOUND :] == ["PUT", "DELETE", "retry", "import", "POST", "DELETE"]


async def test_a_lock_that_is_cancelled_in_the_queue_sends_nothing(crowded: Crowded) -> None:
    await crowded.start(BOUND, "r", "held")
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(crowded.client.room("r").acquire("k"), 0.01)
    await crowded.finish()
    await until(lambda: not crowded.client._transport._cleanups)
    assert crowded.requests == ["held"] * BOUND


async def test_a_room_that_refuses_writes_gets_few_sequences_and_delays_no_other(crowded):
    crowded.refused["k"] = {"code": "rate_limited", "retry": "safe"}
    async with paused_retries(crowded.client):
        await crowded.start(10 * BOUND, "busy", "k")
        await until(lambda: not crowded.queue.in_flight)
        await crowded.client.room("quiet").set("other", 1)
        crowded.refused.clear()
    await crowded.finish()
    assert len(crowded.sequences) == 2 * BOUND + 1  # one is the quiet room's


async def test_the_token_is_fetched_after_the_slot_and_a_hanging_function_keeps_none(crowded, monkeypatch):
    monkeypatch.setattr(_http_async, "_SLOW_TOKEN", 0.01)
    asked, hang = [], asyncio.Event()

    async def token():
        asked.append(None)
        if len(asked) <= 2 * BOUND:
            await hang.wait()
        return "token"

    async with conclave.AsyncClient(crowded.url, token=token, timeout=PATIENCE) as client:
        first = [asyncio.create_task(client.room("r").store(f"s{i}").set("k", 1)) for i in range(2 * BOUND)]
        await asyncio.sleep(0)
        assert len(asked) == BOUND
        await until(lambda: len(asked) == 2 * BOUND)
        await client.room("r").set("later", 1)
        hang.set()
        await asyncio.gather(*first)
    assert crowded.requests == ["later"] + ["k"] * 2 * BOUND


async def test_a_lack_of_files_causes_no_change_of_node(crowded):
    async def fail_once(*_):
        del loop.sock_connect
        raise OSError(errno.EMFILE, "Too many open files")

    loop = asyncio.get_running_loop()
    loop.sock_connect = fail_once
    await crowded.client.room("r").set("k", 1)
    assert ("sock_connect" in vars(loop), crowded.client._transport._moves) == (False, 0)


async def test_the_blocking_client_keeps_a_connection_for_each_thread(crowded):
    threads, loop = 32, asyncio.get_running_loop()
    with conclave.Client(crowded.url, timeout=PATIENCE) as client, ThreadPoolExecutor(threads) as pool:
        for total in (threads, 2 * threads):
            crowded.calls += [loop.run_in_executor(pool, client.room("r").set, "held", 1) for _ in range(threads)]
            await until(lambda total=total: len(crowded.requests) == total)
            await crowded.finish()
    assert len(crowded.connections) == threads
