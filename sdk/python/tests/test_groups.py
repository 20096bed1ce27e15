"""Reads and releases of a peer, which are in flight together."""

import asyncio
import json

import pytest

from conclave._socket import AiohttpSocket


class Gate:
    """A socket that records its requests, and passes on no frame from the servers while it is shut."""

    def __init__(self):
        self.sent, self.is_open = [], asyncio.Event()
        self.is_open.set()

    async def connect(self, url):
        self._socket = await AiohttpSocket.connect(url, None)
        return self

    async def send(self, text):
        self.sent.append(json.loads(text)["do"])
        await self._socket.send(text)

    async def receive(self):
        text = await self._socket.receive()
        await self.is_open.wait()
        return text

    async def close(self, code):
        await self._socket.close(code)

    async def sent_without_a_response(self, *calls):
        """Start the calls, and return the requests that need no response before them, and then the calls' results."""
        self.is_open.clear()
        self.sent.clear()
        running = asyncio.gather(*calls)
        for _ in range(50):
            await asyncio.sleep(0)
        early = [verb for verb in self.sent if verb not in ("ping", "validate")]
        self.is_open.set()
        return early, await running


@pytest.fixture
async def gated(node, backend):
    gate = Gate()
    async with node.join(backend.name, connect=gate.connect) as room:
        yield gate, room


async def test_up_to_128_reads_are_in_flight(gated):
    gate, room = gated
    await room.set("k", 1)
    early, entries = await gate.sent_without_a_response(*(room.fetch("k") for _ in range(130)))
    assert early == ["get"] * 128
    assert [entry.value for entry in entries] == [1] * 130


async def test_reads_wait_for_earlier_writes_and_later_writes_for_them(gated):
    gate, room = gated
    early, (_, entry) = await gate.sent_without_a_response(room.set("k", 1), room.fetch("k"))
    assert (early, entry.value) == (["put"], 1)
    calls = room.fetch("k"), room.fetch("k"), room.set("k", 2), room.fetch("k")
    early, entries = await gate.sent_without_a_response(*calls)
    assert (early, [entry and entry.value for entry in entries]) == (["get", "get"], [1, 1, None, 2])


async def test_an_acquire_waits_for_earlier_releases_but_does_not_split_them(gated):
    gate, room = gated
    a, b = await room.lock("a").__aenter__(), await room.lock("b").__aenter__()
    again = room.lock("a", wait=0)
    calls = a.__aexit__(None, None, None), again.__aenter__(), b.__aexit__(None, None, None)
    early, _ = await gate.sent_without_a_response(*calls)
    assert early == ["release", "release"]
    assert again.fence > b.fence
    await again.__aexit__(None, None, None)


async def test_a_refused_read_leaves_its_neighbours_alone(room):
    await room.set("k", 1)
    first, refused, last = await asyncio.gather(*map(room.fetch, ["k", "x" * 9999, "k"]), return_exceptions=True)
    assert (first.value, refused.code, last.value) == (1, "bad_request", 1)
