"""Bad input gives a `ConclaveError` that names the cause, in all three clients."""

import asyncio
import pickle
from decimal import Decimal

import pytest
from nodes import PATIENCE

import conclave
from conclave import ConclaveError

CIRCULAR = []
CIRCULAR.append(CIRCULAR)


@pytest.fixture(params=["asyncio", "blocking", "async_http"])
def use(request):
    """Connect with one of the clients, and make a call."""

    async def call(servers, room, action=lambda room: room.set("k", 1), timeout=PATIENCE, **options):
        if request.param == "asyncio":
            async with conclave.join(room, servers=servers, timeout=timeout, **options) as joined:
                return await action(joined)
        if request.param == "async_http":
            async with conclave.AsyncClient(servers, timeout=timeout, **options) as client:
                return await action(client.room(room))
        with conclave.Client(servers, timeout=timeout, **options) as client:
            return await asyncio.to_thread(action, client.room(room))

    return call


@pytest.mark.parametrize(
    ("action", "message"),
    [
        (lambda r: r.set("k", [float("nan")]), "bad_request: .*NaN"),
        (lambda r: r.add("k", Decimal("Infinity")), "bad_request: .*infinity"),
        (lambda r: r.set("k", {1, 2}), "bad_request: .*type set"),
        (lambda r: r.set("k", {1: 2}), "bad_request: .*must be strings"),
        (lambda r: r.set("k", CIRCULAR), "bad_request: .*contains itself"),
        (lambda r: r.change("k", lambda _: b""), "bad_request: .*type bytes"),
        (lambda r: r.transact(lambda tx: tx.set("k", {1})), "bad_request: .*type set"),
        (lambda r: r.transact(lambda tx: tx.delete_prefix(None)), "bad_request: prefix"),
        (lambda r: r.to_dict("vote/*"), "bad_request: prefix: .*without"),
        (lambda r: r.transact(lambda tx: tx.to_dict("vote/*")), "bad_request: prefix: .*without"),
        (lambda r: r.transact(lambda tx: [tx.set(f"k{n}", n) for n in range(129)]), "128"),
        (lambda r: r.transact(lambda tx: [tx.set(k, "x" * (1 << 20)) for k in "ab"]), "limit_exceeded: .*2 MiB"),
        (lambda r: r.append("k", "text"), "bad_request: items"),
        (lambda r: r.set("k", "x" * 70_000), "limit_exceeded: .*65536"),
        (lambda r: r.set("k", "é" * (1 << 20)), "limit_exceeded: .*2 MiB"),
        (lambda r: r.set("a*", 1), "bad_request: .*key"),
        (lambda r: r.set(7, 1), "bad_request: key"),
        (lambda r: r.set("k", 1, ttl=-1), "bad_request: ttl"),
        (lambda r: r.set("k", 1, timeout=float("nan")), "bad_request: timeout"),
        (lambda r: r.set("k", 1, under=getattr(r, "lock", r.fenced)("never entered")), "bad_request: under"),
        (lambda r: r.set("k", 1, under="a key"), "bad_request: under"),
        (lambda r: r.store("no spaces").set("k", 1), "bad_request: .*store"),
    ],
)
async def test_writes(use, node, backend, action, message):
    with pytest.raises(ConclaveError, match=message):
        await use(node.servers, backend.name, action)
    assert backend.to_dict() == {}


@pytest.mark.parametrize("servers", ["", None, "127.0.0.1:1", "ws://127.0.0.1:1", "http://", "http://[", "http://a:b"])
async def test_malformed_urls(use, servers):
    with pytest.raises(ConclaveError, match="bad_request: servers"):
        await use(servers, "r")


@pytest.mark.parametrize("room", ["", "..", "a*", "\ud83d", "x" * 257, None])
async def test_malformed_rooms(use, node, room):
    with pytest.raises(ConclaveError, match="bad_request: room"):
        await use(node.servers, room)


async def test_a_server_that_is_down(use, dead_server):
    with pytest.raises(ConclaveError, match=f"unavailable: .*{dead_server.removeprefix('http://')}") as caught:
        await use(dead_server, "r", timeout=0.3)
    assert caught.value.retry == "safe"
    assert asyncio.all_tasks() == {asyncio.current_task()}


async def test_one_server_that_is_down_does_no_harm(use, node, backend, dead_server):
    await use([dead_server, *node.servers], backend.name)
    assert backend.get("k") == 1


async def test_a_wrong_path(use, node):
    with pytest.raises(ConclaveError, match=r"404|bad_request.*prefix"):
        await use(f"{node.servers[0]}/wrong", "r", lambda room: room.get("k"))


async def test_an_untrusted_certificate(use, secure):
    with pytest.raises(ConclaveError, match="CERTIFICATE_VERIFY_FAILED"):
        await use(secure.servers, "r")


@pytest.mark.parametrize(
    ("token", "message"),
    [
        (None, "unauthenticated"),
        (lambda: conclave.sign_token(key_id="app", secret="x" * 32, user="u", room="r", role="host"), "signature"),
        ("line\nbreak", "bad_request: token"),
        (lambda: None, "bad_request: token"),
    ],
)
async def test_refused_tokens(use, secure, token, message):
    with pytest.raises(ConclaveError, match=message):
        await use(secure.servers, "r", token=token, ssl=secure.ssl)


async def test_a_token_function_that_keeps_failing(use, node):
    with pytest.raises(ConclaveError, match=r"token function"):
        await use(node.servers, "r", token=lambda: 1 / 0, timeout=0.3)


def test_lasting_must_be_a_bool(node, backend):
    for call in (
        lambda: node.client.room("r", lasting="false"),
        lambda: conclave.AsyncClient(node.servers).room("r", lasting="false"),
        lambda: backend.open(lasting=0),
    ):
        with pytest.raises(ConclaveError, match="bad_request: lasting: must be True or False"):
            call()


def test_errors_can_be_pickled():
    error = pickle.loads(pickle.dumps(ConclaveError("locked", "taken", "safe", {"key": "k"})))
    assert (str(error), error.retry, error.details) == ("locked: taken", "safe", {"key": "k"})
