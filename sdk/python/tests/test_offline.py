"""What a joined room tells the servers about silence, and what it does without a connection."""

import asyncio

import pytest
from nodes import PATIENCE, Cluster, Proxy

from conclave import BlockingRoom, ConclaveError, ConclaveRoom, Socket, Transaction
from conclave._socket import AiohttpSocket


async def test_heartbeat_timeout_is_sent_only_if_set(node: Cluster, name: str) -> None:
    async with node.join(name) as default, node.join(name, heartbeat_timeout=6) as short:
        assert "heartbeat_timeout_ms" not in default._core.connection._hello
        assert short._core.connection._hello["heartbeat_timeout_ms"] == 6000


async def until_shown(room: ConclaveRoom, key: str) -> None:
    async def poll() -> None:
        while room.get(key) is None:
            await asyncio.sleep(0.01)

    await asyncio.wait_for(poll(), PATIENCE)


@pytest.mark.parametrize("ends_offline", [False, True])
@pytest.mark.parametrize("live_at_hello", [False, True])
async def test_an_observers_write_belongs_to_the_session_of_its_copy(
    node: Cluster, backend: BlockingRoom, live_at_hello: bool, ends_offline: bool
) -> None:
    online = asyncio.Event()

    async def connect(url: str) -> Socket:
        await online.wait()
        return await AiohttpSocket.connect(url, None)

    if not live_at_hello:
        backend.end()
    online.set()
    async with (
        Proxy(node.ports[0]) as proxy,
        node.join(backend.name, servers=proxy.url, observe=True, connect=connect) as observer,
    ):
        if live_at_hello:
            backend.end()
        backend.open()
        backend.set("seen", True)
        await until_shown(observer, "seen")
        online.clear()
        proxy.cut()
        await observer._core.connection.changed.until(lambda: observer.status == "reconnecting")
        write = asyncio.ensure_future(observer.set("k", 1))
        await asyncio.sleep(0)
        if ends_offline:
            backend.end()
            backend.open()
        online.set()
        (outcome,) = await asyncio.gather(write, return_exceptions=True)
    assert (outcome.code if isinstance(outcome, ConclaveError) else None) == ("session_ended" if ends_offline else None)
    assert backend.get("k") == (None if ends_offline else 1)


@pytest.mark.parametrize("reads", [0, 1, 128])
async def test_an_observers_write_on_its_way_does_not_land_in_the_next_session(
    node: Cluster, backend: BlockingRoom, monkeypatch: pytest.MonkeyPatch, reads: int
) -> None:
    send = AiohttpSocket.send

    async def send_late(socket: AiohttpSocket, text: str) -> None:
        if '"late"' in text:
            monkeypatch.undo()
            backend.end()
            backend.open()
        await send(socket, text)

    def write(tx: Transaction) -> None:
        for n in range(reads):
            tx.get(f"absent/{n}")
        tx.set("late", 1)

    monkeypatch.setattr(AiohttpSocket, "send", send_late)
    async with node.join(backend.name, observe=True) as observer:
        assert await observer.add("count", 2) == 2
        with pytest.raises(ConclaveError) as refusal:
            await (observer.transact(write) if reads else observer.set("late", 1))
    assert (refusal.value.code, backend.get("late")) == ("session_ended", None)
