"""How the HTTP clients call a token function."""

import asyncio
import contextlib
import threading
from collections.abc import Awaitable, Callable

import pytest
from front import Front
from nodes import PATIENCE, Cluster

from conclave import AsyncClient, BlockingRoom, Client, ConclaveError


async def test_no_call_gets_the_token_of_another(node: Cluster, backend: BlockingRoom) -> None:
    request = threading.local()

    def read(client: Client, tenant: str) -> None:
        request.tenant = tenant
        client.room(backend.name).get("k")

    async with Front(node.servers[0]) as front:
        with Client(front.url, token=lambda: request.tenant, timeout=PATIENCE) as blocking:
            for tenant in "ab":
                await asyncio.to_thread(read, blocking, tenant)
        async with AsyncClient(front.url, token=lambda: request.tenant, timeout=PATIENCE) as client:
            for tenant in "cd":
                request.tenant = tenant
                await client.room(backend.name).get("k")
    assert [seen.token for seen in front.seen] == [f"Bearer {tenant}" for tenant in "abcd"]


async def _watch(client: AsyncClient) -> None:
    async with contextlib.aclosing(client.watch_rooms("r")) as updates:
        await anext(updates)


@pytest.mark.parametrize(
    "call",
    [lambda c: c.room("r").get("k"), lambda c: c.room("r").set("k", 1), lambda c: c.room("r").acquire("k"), _watch],
)
async def test_a_call_times_out_while_its_token_function_hangs(
    node: Cluster, call: Callable[[AsyncClient], Awaitable[object]]
) -> None:
    async with AsyncClient(node.servers, token=asyncio.Future, timeout=0.05) as client, asyncio.timeout(PATIENCE):
        with pytest.raises(ConclaveError, match="token function") as caught:
            await call(client)
    assert (caught.value.code, caught.value.retry) == ("unauthenticated", "safe")
