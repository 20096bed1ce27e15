"""What the scenarios of H15 cannot show: cancellations, interruptions, and the limits and tokens of seals."""

import asyncio
import contextvars
import subprocess
import sys
import threading

import aiohttp
import pytest
from aiohttp import web
from front import Front
from nodes import PACKAGE, PATIENCE, eventually

import conclave
from conclave import _http_seals
from conclave._http_blocking import BlockingTransport
from conclave._http_keys import Keys
from conclave._http_seals import MAX_SEALS, Seal, Seals


async def cancel_in_flight(front, write):
    """Cancel a write that the proxy holds, and return its request."""
    held = asyncio.get_running_loop().create_future()

    async def hold(seen):
        front.before = previous
        held.set_result(seen.parts[0])
        await asyncio.Event().wait()

    previous, front.before = front.before, hold
    task = asyncio.create_task(write)
    request = await held
    task.cancel()
    await asyncio.wait([task])
    return request


async def test_cancelled_writes_are_not_applied_after_a_later_one(node, backend):
    async with Front(node.servers[0]) as front, conclave.AsyncClient(front.url, timeout=PATIENCE) as client:
        room = client.room(backend.name)
        late = await cancel_in_flight(front, room.set("status", "running"))
        await room.set("other", 1)
    assert [seen.path.rpartition("/")[2] for seen in front.seen] == ["txn", "seals", "txn"]
    async with (
        aiohttp.ClientSession() as session,
        session.post(node.servers[0] + late["path"], json=late["body"], headers=late["headers"]) as response,
    ):
        assert (await response.json())["details"]["reason"] == "forgotten"
    assert backend.get("status") is None


async def test_an_expired_token_is_replaced_in_the_context_of_the_write(node, backend):
    tenant, signed = contextvars.ContextVar("tenant"), []

    async def token():
        signed.append(tenant.get())
        return f"{tenant.get()}-{signed.count(tenant.get())}"

    async def refuse_first_token(seen):
        if seen.token == "Bearer a-1":
            return web.json_response({"code": "unauthenticated", "retry": "never"}, status=401)
        return None

    async with (
        Front(node.servers[0]) as front,
        conclave.AsyncClient(front.url, token=token, timeout=PATIENCE) as client,
    ):
        front.before = refuse_first_token
        tenant.set("a")
        await cancel_in_flight(front, client.room(backend.name).set("k", 1))
        tenant.set("b")
        await client.room(backend.name).set("k", 2)
    assert [seen.token for seen in front.seen if seen.path == "/v1/seals"] == ["Bearer a-1", "Bearer a-2"]


def test_an_interrupted_blocking_write_is_sealed(node, backend, monkeypatch):
    exchange, paths = BlockingTransport._exchange, []

    async def interrupt_first(self, server, method, path, *rest):
        paths.append(path.rpartition("/")[2])
        if len(paths) == 1:
            raise KeyboardInterrupt
        return await exchange(self, server, method, path, *rest)

    monkeypatch.setattr(BlockingTransport, "_exchange", interrupt_first)
    with conclave.Client(node.servers, timeout=PATIENCE) as client:
        with pytest.raises(KeyboardInterrupt):
            client.room(backend.name).set("k", 1)
        client.room(backend.name).set("k", 2)
    assert paths == ["txn", "seals", "txn"]


def test_a_client_keeps_a_bounded_number_of_seals_for_ten_minutes(monkeypatch):
    sizes, proceed = [], threading.Event()

    def post(keys, _token, _timeout):
        proceed.wait(PATIENCE)
        sizes.append(len(keys))
        raise conclave.ConclaveError("unavailable", "no leader", "safe")

    seals = Seals(post)
    for number in range(MAX_SEALS + 1):
        seals.add(Seal((str(number),), Keys(), "key", None, None))
    assert (seals.block(("0",)), seals.block(("1",))) == (False, True)
    proceed.set()
    eventually(lambda: 256 in sizes)
    later = _http_seals.now() + 600
    monkeypatch.setattr(_http_seals, "now", lambda: later)
    eventually(lambda: not seals.block((str(MAX_SEALS),)))
    assert max(sizes) == 256


def test_a_pending_seal_keeps_no_process_from_exiting():
    program = """if True:
        import asyncio, socket, conclave

        async def main(silent):
            client = conclave.AsyncClient(f"http://127.0.0.1:{silent.getsockname()[1]}", timeout=300)
            write = asyncio.create_task(client.room("r").set("k", 1))
            connection, _ = await asyncio.to_thread(silent.accept)
            return client, write, connection  # the end of the loop cancels the write

        with socket.create_server(("127.0.0.1", 0)) as silent:
            client, _, connection = asyncio.run(main(silent))
            assert client._transport._seals.block(("r",))
    """
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=PACKAGE / "src", capture_output=True, timeout=PATIENCE, check=False
    )
    assert (done.returncode, done.stderr) == (0, b"")


async def test_a_sequence_that_got_no_memory_is_lent_last(node, backend):
    arrived, written = asyncio.Event(), asyncio.Event()

    async def refuse(seen):
        if "/full/" not in seen.path:
            return None
        arrived.set()
        await written.wait()
        refusal = {"code": "limit_exceeded", "retry": "never", "details": {"limit": "request_memory"}}
        return web.json_response(refusal, status=413)

    async with Front(node.servers[0]) as front, conclave.AsyncClient(front.url, timeout=PATIENCE) as client:
        front.before = refuse
        refused = asyncio.create_task(client.room("full").set("k", 1))
        await arrived.wait()
        await client.room(backend.name).set("k", 1)
        written.set()
        with pytest.raises(conclave.ConclaveError):
            await refused
        await client.room(backend.name).set("k", 2)
    names = [seen.parts[0]["headers"]["Idempotency-Key"].split("~")[1] for seen in front.seen]
    assert names[0] != names[1] == names[2]
