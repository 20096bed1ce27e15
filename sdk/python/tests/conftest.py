import contextlib
import uuid

import pytest
from nodes import PATIENCE, Cluster, reserve_port

import conclave


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    """A node without tokens or TLS."""
    with Cluster(tmp_path_factory.mktemp("node")) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def secure(tmp_path_factory):
    """A node with tokens and TLS."""
    with Cluster(tmp_path_factory.mktemp("secure"), auth=True, tls=True) as cluster:
        yield cluster


@pytest.fixture
def name():
    return uuid.uuid4().hex


@pytest.fixture
def backend(node, name):
    """The test's room, through the blocking client."""
    room = node.client.room(name)
    room.open(grace=600)
    return room


@pytest.fixture
async def room(node, backend):
    async with node.join(backend.name, name="Ada") as joined:
        yield joined


@pytest.fixture
async def http(node, backend):
    """The test's room, through the async HTTP client."""
    async with conclave.AsyncClient(node.servers, timeout=PATIENCE) as client:
        yield client.room(backend.name)


@pytest.fixture
def dead_server():
    with contextlib.ExitStack() as stack:
        yield f"http://127.0.0.1:{reserve_port(stack)}"
