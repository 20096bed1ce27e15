import asyncio
import contextlib
import time

import pytest
from nodes import PATIENCE, Proxy, token, until

import conclave
from conclave._http_async import AsyncTransport
from conclave._room_updates import Sessions


def summary(update: conclave.RoomUpdate, prefix: str) -> str:
    room = update.room.removeprefix(prefix)
    if update.type == "state":
        return f"{room} {update.reset or 'state'} {[e.value for e in update.stores['default'].values()]}"
    return " ".join([room, update.type, *(str(e.state or e.value) for e in update.events)]).strip()


async def test_a_watch_yields_states_and_changes_and_resumes(node, name):
    prefix = f"{name} ä/"

    def room(suffix: str) -> conclave.BlockingRoom:
        return node.client.room(prefix + suffix)

    for suffix in ("busy", "ends", "quiet"):
        room(suffix).open(state={"price": 1, "other": 0})
    async with (
        Proxy(node.ports[0]) as proxy,
        conclave.AsyncClient(proxy.url, timeout=PATIENCE) as client,
        contextlib.aclosing(client.watch_rooms(prefix, keys=["price"])) as updates,
    ):

        async def expect(*lines: str) -> None:
            assert [summary(await asyncio.wait_for(anext(updates), PATIENCE), prefix) for _ in lines] == list(lines)

        await expect("busy state [1]", "ends state [1]", "quiet state [1]", "synced")
        room("new").open(state={"price": 2})
        room("new").end()
        await expect("new events started 2", "new events ended", "new ended")

        proxy.cut()
        room("busy").set("price", 3)
        for i in range(20):
            room("busy").set("other", str(i % 10) * 60_000)
        room("ends").end()
        room("ends").open()
        await expect("ends events ended", "ends ended", "busy compacted [3]", "ends events started")
        room("quiet").set("price", 4)
        await expect("quiet events 4")


async def test_a_watch_has_every_kind_of_state_and_event(node, name):
    room = node.client.room(f"{name}/1")
    state = {f"k{i}": "é" * 30_000 for i in range(12)}  # several pages
    room.open(state=state)
    async with node.join(room.name, name="Ada") as peer, conclave.AsyncClient(node.servers, timeout=PATIENCE) as client:
        held = room.acquire("job", data="mine")
        async with contextlib.aclosing(client.watch_rooms(f"{name}/")) as updates:
            first = await anext(updates)
            assert {key: entry.value for key, entry in first.stores["default"].items()} == state
            assert [p.name for p in first.peers] == ["Ada"]
            assert [holder.data for holder in first.locks["default", "job"]] == ["mine"]
            held.release()
            room.send("bid", 7)
            room.delete("k0")
            await peer.leave()
            assert (await anext(updates)).type == "synced"
            lock, message, delete, left = [(await anext(updates)).events[0] for _ in range(4)]
    assert (lock.key, lock.state, lock.fence) == ("job", "released", held.fence)
    assert (message.message.topic, message.message.data) == ("bid", 7)
    assert (delete.type, delete.key, delete.value) == ("delete", "k0", None)
    assert (left.peer.name, left.state) == ("Ada", "left")


async def test_a_watch_asks_for_a_fresh_token(secure, name):
    users = iter([f"{name}-first", f"{name}-second"])
    options = {"ssl": secure.ssl, "timeout": PATIENCE}
    async with (
        conclave.AsyncClient(secure.servers, token=lambda: token(user=next(users)), **options) as client,
        contextlib.aclosing(client.watch_rooms(f"{name}/")) as updates,
    ):
        assert (await anext(updates)).type == "synced"
        secure.request("POST", "/v1/policy/revoke", {"user": f"{name}-first"})
        secure.client.room(f"{name}/1").open()
        assert (await anext(updates)).events[0].state == "started"
    async with conclave.AsyncClient(secure.servers, token="a.b.c", **options) as stranger:
        with pytest.raises(conclave.ConclaveError) as refused:
            await anext(stranger.watch_rooms(conclave.ALL_ROOMS))
        assert refused.value.code == "unauthenticated"


async def test_leaving_the_loop_closes_the_connection(secure, name):
    async with conclave.AsyncClient(secure.servers, token=secure.token, ssl=secure.ssl, timeout=PATIENCE) as client:
        for _ in range(300):  # more than a node serves
            async for _update in client.watch_rooms(name):
                break


async def test_the_first_connection_has_the_timeout(dead_server):
    async with conclave.AsyncClient(dead_server, timeout=0.2) as client:
        with pytest.raises(conclave.ConclaveError) as failure:
            await anext(client.watch_rooms("a/"))
    assert failure.value.code == "unavailable"


async def test_a_list_has_the_chosen_keys_across_pages(node, name):
    text = "x" * 60_000
    for i in range(10, 50):
        node.client.room(f"{name}/{i}").open(state={"i": i, "text": text, "other": 0})
    rooms = node.client.rooms(f"{name}/", keys=["i", "te*"])
    assert [room.values for room in rooms] == [{"i": i, "text": text} for i in range(10, 50)]
    async with conclave.AsyncClient(node.servers, timeout=PATIENCE) as client:
        assert {room.name for room in await client.rooms(conclave.ALL_ROOMS)} >= {room.name for room in rooms}


def test_open_takes_a_silence(node, name):
    node.client.room(name).open(lasting=True, silence=3600)
    assert node.request("GET", f"/v1/rooms/{name}")["silence_ms"] == 3_600_000
    assert [room.lasting for room in node.client.rooms(name)] == [True]


@pytest.mark.parametrize(
    ("prefix", "keys"), [("", None), (None, None), ("*", None), ("\ud800", None), ("a/", []), ("a/", "price")]
)
def test_a_missing_prefix_and_an_empty_filter_are_refused(node, prefix, keys):
    for call in (node.client.rooms, conclave.AsyncClient(node.servers).watch_rooms):
        with pytest.raises(conclave.ConclaveError) as refused:
            call(prefix, keys=keys)
        assert refused.value.code == "bad_request"


async def test_a_watch_logs_why_it_cannot_resume(node, name, caplog, monkeypatch):
    monkeypatch.setattr("conclave._watch_rooms._PROMPT_RESUME", 0.2)
    failures = []

    def sealed():
        failures.append(None)
        raise RuntimeError("the vault is sealed")

    async with (
        Proxy(node.ports[0]) as proxy,
        conclave.AsyncClient(proxy.url, timeout=PATIENCE) as client,
        contextlib.aclosing(client.watch_rooms(f"{name}/")) as updates,
    ):
        assert (await anext(updates)).type == "synced"
        client._transport._source = sealed
        proxy.cut()
        waiting = asyncio.ensure_future(anext(updates))
        await until(lambda: caplog.records and len(failures) > 6)
        waiting.cancel()
        await asyncio.wait([waiting])
    assert ["the vault is sealed" in record.getMessage() for record in caplog.records] == [True]


async def test_a_watch_logs_a_silent_node_even_if_it_then_resumes_at_once(node, name, caplog, monkeypatch):
    monkeypatch.setattr("conclave._watch_rooms._PROMPT_RESUME", PATIENCE)
    monkeypatch.setattr("conclave._watch_rooms._LONGEST_SILENCE", 1)
    async with (
        conclave.AsyncClient(f"http://127.0.0.1:{node.ports[0]}", timeout=PATIENCE) as client,
        contextlib.aclosing(client.watch_rooms(f"{name}/")) as updates,
    ):
        assert (await anext(updates)).type == "synced"
        waiting = asyncio.ensure_future(anext(updates))
        await until(lambda: caplog.records)  # bookmarks are rarer than that silence
        await client.room(f"{name}/later").open()
        assert (await waiting).room == f"{name}/later"
    assert "has sent nothing for 1 s" in caplog.records[0].getMessage()


async def test_a_watch_leaves_a_node_that_has_fallen_silent(node, name, caplog):
    async with (
        Proxy(node.ports[0]) as proxy,
        conclave.AsyncClient([proxy.url, f"http://127.0.0.1:{node.ports[0]}"], timeout=PATIENCE) as client,
        contextlib.aclosing(client.watch_rooms(f"{name}/")) as updates,
    ):
        client._transport._server = proxy.url
        assert (await anext(updates)).type == "synced"
        proxy.lose = "responses"
        node.client.room(f"{name}/later").open()
        assert (await anext(updates)).room == f"{name}/later"
    assert f"{proxy.url} has fallen silent" in caplog.records[0].getMessage()


async def test_a_watch_logs_that_it_cannot_connect_before_its_timeout(dead_server, caplog, monkeypatch):
    monkeypatch.setattr("conclave._watch_rooms._PROMPT_RESUME", 0.2)
    async with conclave.AsyncClient(dead_server, timeout=10 * PATIENCE) as client:
        waiting = asyncio.ensure_future(anext(client.watch_rooms("a/")))
        await until(lambda: caplog.records)
        waiting.cancel()
        await asyncio.wait([waiting])
    assert ["cannot connect, and keeps trying" in record.getMessage() for record in caplog.records] == [True]


async def test_a_replica_asks_for_many_rooms_in_full_batches(node, name, monkeypatch):
    sizes, started = [], []
    send = AsyncTransport._send

    async def counting(self, server, message, timeout):
        sizes.append((message.data or b"").count(b'"passive"'))
        return await send(self, server, message, timeout)

    async def handler(room, held):
        time.sleep(0.02)
        started.append(room)
        await held.set("owner", 1)  # the watch reports this while other starts are queued
        await asyncio.Event().wait()

    async with conclave.AsyncClient(node.servers, timeout=PATIENCE) as client:
        await asyncio.gather(*(client.room(f"{name}/{i}").open() for i in range(70)))
        monkeypatch.setattr(AsyncTransport, "_send", counting)
        serving = asyncio.create_task(client.serve_rooms(f"{name}/", handler, capacity=48, ttl=600))
        await until(lambda: len(started) == 48)
        serving.cancel()
        await asyncio.wait([serving])
    assert len([size for size in sizes if size]) <= 8  # three, or more if the rooms arrive in several chunks


def test_each_gap_is_an_update():
    frames = [
        {"live": {}, "more": False, "missed": True},
        {"room": "a/1", "reset": "compacted"},
        {"room": "a/1", "snapshot": {"session": None}, "rev": 5, "more": False},
    ]
    sessions = Sessions()
    assert [update.type for frame in frames for update in sessions.receive(frame)] == ["missed", "missed"]
