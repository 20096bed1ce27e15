"""What is particular to Python in the asyncio client. The conformance suite covers the protocol."""

import asyncio
import gc

import pytest
from nodes import token

from conclave import ConclaveError, LockLost


async def test_reads_return_copies(room):
    await room.set("k", {"list": [1]})
    room["k"]["list"].append(2)
    room.entry("k").value.clear()
    assert room.to_dict() == {"k": {"list": [1]}}
    assert (room.get("absent", 7), "absent" in room, room.entry("k").by.peer) == (7, False, room.peer_id)
    with pytest.raises(KeyError):
        room["absent"]


async def test_writes_return_their_results(room):
    assert await room.update("o", {"a": 1}) == {"a": 1}
    assert await room.append("l", (1, 1, 2), unique=True) == [1, 2]
    assert await room.remove("l", [1]) == [2]
    assert await room.add("n", 2) == 2
    assert await room.change("n", lambda n: n * 5) == 10
    assert [await room.delete("n"), await room.delete("n")] == [True, False]


async def test_conditions_and_ttl(room):
    await room.set("k", 1, if_rev=0)
    with pytest.raises(ConclaveError, match="conflict"):
        await room.set("k", 2, if_rev=0)
    changes = room.changes("k")
    await room.set("k", 3, if_rev=room.entry("k").rev, ttl=0.05)
    assert [(await anext(changes)).value for _ in range(3)] == [1, 3, None]


async def test_an_exception_in_change_reaches_its_caller_only(room):
    results = await asyncio.gather(room.change("k", lambda _: 1 / 0), room.set("k", 1), return_exceptions=True)
    assert [type(r) for r in results] == [ZeroDivisionError, type(None)]


async def test_neighbouring_sets_are_all_applied_and_fail_alone(room):
    await asyncio.gather(*(room.set("k", n) for n in range(50)))
    assert (room["k"], room.entry("k").version) == (49, 50)
    small, large = await asyncio.gather(room.set("k", "small"), room.set("k", "x" * 70_000), return_exceptions=True)
    assert (small, large.code, room["k"]) == (None, "limit_exceeded", "small")


async def test_a_write_that_is_cancelled_in_the_queue_is_never_sent(room):
    first, second = asyncio.create_task(room.add("n")), asyncio.create_task(room.set("late", 1))
    await asyncio.sleep(0)
    second.cancel()
    await asyncio.gather(first, room.add("n"))
    assert room.to_dict() == {"n": 2}


async def test_streams_tell_true_from_1_and_end_with_the_room(room):
    values, changes, statuses = room.watch("a/1"), room.changes("a/*"), room.status_changes()
    for key, value in [("a/1", 1), ("b", 1), ("a/1", 1), ("a/1", True)]:
        await room.set(key, value)
    await room.leave()
    assert [repr(value) async for value in values] == ["None", "1", "True"]
    assert [change.key async for change in changes] == ["a/1"] * 3
    assert [(s.status, s.error) async for s in statuses] == [("closed", None)]


async def test_streams_raise_the_error_that_ends_the_room(room, backend):
    messages = room.messages()
    backend.end()
    with pytest.raises(ConclaveError, match="session_ended"):
        await anext(messages)


async def test_break_unsubscribes(room):
    async for _ in room.watch("k"):
        break
    gc.collect()
    assert not room._core.changes.streams


async def test_peers_presence_and_messages(node, room):
    peers, presence, messages = room.watch_peers(), room.watch_presence(), room.messages("chat/*")
    async with node.join(room.name, name="Bob", data={"seat": 2}) as bob:
        bob.set_presence({"x": 1})
        await bob.send("chat/other", "not for Ada", to={"peers": ["nobody"]})
        await bob.send("chat/all", "hi")
        message = await anext(messages)
        assert (message.data, message.sender.peer) == ("hi", bob.peer_id)
        assert [await anext(presence), await anext(presence)] == [{}, {bob.peer_id: {"x": 1}}]
    assert [[p.name for p in await anext(peers)] for _ in range(3)] == [["Ada"], ["Ada", "Bob"], ["Ada"]]
    assert await anext(presence) == {}


async def test_an_observer_follows_one_session_after_the_other(node, name):
    backend = node.client.room(name)
    async with node.join(name, observe=True) as observer:
        values = observer.watch("k")
        assert (await anext(values), observer.peer_id) == (None, None)
        for n in (1, 2):
            backend.open()
            backend.set("k", n)
            assert await anext(values) == n
            backend.end()
            assert await anext(values) is None


async def test_a_lost_lock_cancels_its_block(node, room):
    async def work():
        async with room.lock("stage"):
            node.break_lock(room.name, "stage")
            await asyncio.Event().wait()

    with pytest.raises(LockLost, match="'stage' was lost"):
        await work()
    assert asyncio.current_task().cancelling() == 0


async def test_cancelling_the_holder_releases_the_lock(room, backend):
    held = asyncio.Event()

    async def work():
        async with room.lock("stage"):
            held.set()
            await asyncio.Event().wait()

    task = asyncio.create_task(work())
    await held.wait()
    with pytest.raises(ConclaveError, match="locked"):
        await room.lock("stage", wait=0).__aenter__()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    backend.set("stage", "free")


async def test_a_task_cannot_wait_for_its_own_lock(room):
    async with room.lock("stage") as lock:
        with pytest.raises(ConclaveError, match="not reentrant"):
            await room.lock("stage", wait=1).__aenter__()
        await room.set("k", 1, under=lock)


async def test_under_protects_other_keys(room):
    async with room.lock("worker") as old:
        assert await room.store("notes").append("log", [1], under=old) == [1]
    async with room.lock("worker") as new:
        assert await room.change("n", lambda n: n + 1, 0, under=new) == 1
        for key in ("n", "worker"):
            with pytest.raises(LockLost):
                await room.set(key, "late", under=old)
    assert room.to_dict() == {"n": 1}


async def test_leave_ends_every_task(secure, name):
    async def fresh_token():
        return token("host")

    before = asyncio.all_tasks()
    async with secure.join(name, token=fresh_token) as room:
        room.set_presence(1)
        assert await room.claim("seat").take()
    assert asyncio.all_tasks() == before
    assert secure.client.room(name).peers() == []


async def test_another_event_loop_can_write_at_once_but_not_lock(room):
    async def elsewhere():
        with pytest.raises(ConclaveError, match="event loop that has joined"):
            await room.lock("k").__aenter__()
        with pytest.raises(ConclaveError, match="event loop that has joined"):
            await anext(room.messages())
        room.wake()
        return await room.add("n", timeout=3600)

    assert await asyncio.to_thread(asyncio.run, elsewhere()) == 1
