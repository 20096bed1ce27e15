"""What the scenarios leave open about choosing what to watch, kept messages, tallies and a host's calls."""

import asyncio
import dataclasses

import pytest
from nodes import token

from conclave import ConclaveError, Watch


async def first(stream, condition):
    async for item in stream:
        if condition(item):
            return item
    raise AssertionError("the stream has ended")


async def test_unwatched_keys_are_refused_or_fetched(node, backend):
    watch = Watch(keys=["q/*"], stores={"notes": ["a"]}, topics=["chat"], own_locks=True)
    async with node.join(backend.name, watch=watch) as room:
        assert await room.add("n", 2) == 2
        assert ((await room.fetch("n")).value, await room.fetch("absent")) == (2, None)
        reads = [room.get, room.entry, room.watch, room.changes, room.to_dict, room.__contains__, room.__getitem__]
        others = [room.lock, room.claim, room.messages, room.kept, room.store("notes").get, lambda _: room.presence]
        for call in reads + others:
            with pytest.raises(ConclaveError, match="not watched"):
                call("n")
        with pytest.raises(ConclaveError, match="not watched"):
            await room.change("n", lambda n: n + 1, 0)
        async with room.lock("q/1"):
            await room.set("q/1", 1)
        assert room.to_dict("q/") == {"q/1": 1}
        assert await room.store("notes").claim("a").take()


def test_a_string_is_not_a_list_of_patterns(node):
    with pytest.raises(ConclaveError, match=r"watch\.keys"):
        node.join("r", watch=Watch(keys="question"))


async def test_kept_messages_with_chosen_topics(node, name):
    async with node.join(name, name="Ada", keep={"chat": 5}, watch=Watch(topics=["chat"])) as room:
        lists = room.watch_kept("chat")
        await room.send("chat", "hello")
        [message] = await first(lists, bool)
        assert (message.data, message.name) == ("hello", "Ada")
        assert [await room.delete_message("chat", message.id) for _ in range(2)] == [True, False]
        assert await anext(lists) == []


async def test_pages_of_messages(node, backend, http):
    async with node.join(backend.name, keep={"chat/1": 10}) as sender:
        for n in range(7):
            await sender.send("chat/1", n)
    async with node.join(backend.name, watch=Watch(messages=2)) as room:
        await asyncio.gather(room.load_older("chat/1", 2), room.load_older("chat/1", 2))
        assert [message.data for message in room.kept("chat/1")] == [3, 4, 5, 6]
        assert backend.kept("chat/1", limit=4) == room.kept("chat/1")
    older = await http.kept("chat/1", before=room.kept("chat/1")[0].id)
    assert [message.data for message in older] == [0, 1, 2]
    assert backend.delete_message("chat/1", older[0].id)
    assert not await http.delete_message("chat/1", older[0].id)


async def test_a_backend_counts_items_as_the_servers_do(secure, name):
    async with secure.join(name) as ada, secure.join(name, token=token("host", "bob")) as bob:
        for key in ("up/ada/q1", "up/ada/q7", "up/ada/x/q7", "up/ada"):
            await ada.set(key, True)
        await bob.set("up/bob/q7", True)
        live = await first(bob.tally_items("up/"), bool)
        assert (live.counts, live.other, live.users) == ({"q1": 1, "q7": 2, "x/q7": 1}, 1, 2)
        assert dataclasses.replace(secure.client.room(name).tally_items("up/"), rev=live.rev) == live


async def test_tallies_end_with_their_streams(node, backend):
    async with node.join(backend.name) as room:
        for n in range(40):  # more than one connection may have
            tally = room.tally(f"{n}/")
            assert (await anext(tally)).counts == {}
            tally.close()
        with pytest.raises(ConclaveError, match="bad_request"):
            await anext(room.tally("*"))


async def test_a_host_manages_the_room(secure, name):
    async with secure.join(name) as host, secure.join(name, token=token("guest")) as guest:
        await host.set_role(guest.peer_id, "host")
        assert [peer.role for peer in host.peers if peer.id == guest.peer_id] == ["host"]
        await host.remove_peer(guest.peer_id, bar=False)
        assert host.peer_count == 1
        statuses = host.status_changes()
        await host.end()
        assert (await first(statuses, lambda s: s.status == "closed")).error.code == "session_ended"
