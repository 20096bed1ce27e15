"""One backend in Python, for "bench languages". It prints the rate and its own CPU time for each operation as JSON.

Usage: load.py CLIENT SERVERS CALLERS VALUE_BYTES WARM_UP_SECONDS SECONDS
"""

import asyncio
import contextlib
import importlib.metadata
import itertools
import json
import os
import platform
import random
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from urllib.parse import urlsplit

Operation = Callable[[int], Awaitable[object]]  # the argument is the caller's index

orders = itertools.count()


@contextlib.asynccontextmanager
async def on_conclave(client: str, servers: str, value: str) -> AsyncIterator[dict[str, Operation]]:
    import conclave

    def token() -> str:
        secret = os.environ["CONCLAVE_SECRET"]
        return conclave.sign_token(key_id="app", secret=secret, user="backend", room="*", role="server")

    async def lock(_: int) -> None:
        async with room.fenced(f"order-{next(orders)}"):
            pass

    room: conclave.ConclaveRoom | conclave.AsyncRoom
    async with contextlib.AsyncExitStack() as stack:
        if client == "join":
            room = await stack.enter_async_context(conclave.join(client, servers=servers, token=token, lasting=True))
        else:
            http = await stack.enter_async_context(conclave.AsyncClient(servers, token=token))
            room = http.room(client, lasting=True)
        read = room.fetch if isinstance(room, conclave.ConclaveRoom) else room.entry
        yield {"put": lambda i: room.set(f"key-{i}", value), "get": lambda i: read(f"key-{i}"), "lock": lock}


@contextlib.asynccontextmanager
async def on_etcd(servers: str, value: bytes) -> AsyncIterator[dict[str, Operation]]:
    import aetcd

    async def lock(_: int) -> None:
        async with etcd.lock(b"order-%d" % next(orders)):
            pass

    node = urlsplit(random.choice(servers.split(",")))  # as Conclave's clients choose theirs
    async with aetcd.Client(node.hostname, node.port) as etcd:
        yield {"put": lambda i: etcd.put(b"key-%d" % i, value), "get": lambda i: etcd.get(b"key-%d" % i), "lock": lock}


async def measure(operation: Operation, callers: int, seconds: float) -> dict[str, float]:
    """Let each caller repeat an operation without a pause."""
    begun, cpu_before, count = time.monotonic(), time.process_time(), 0

    async def repeat(caller: int) -> None:
        nonlocal count
        while time.monotonic() - begun < seconds:
            await operation(caller)
            count += 1

    await asyncio.gather(*map(repeat, range(callers)))
    return figures_of(count, begun, cpu_before)


async def burst(put: Operation) -> dict[str, float]:
    """Start 4,000 puts at once. With the default timeouts, all must succeed."""
    begun, cpu_before, count = time.monotonic(), time.process_time(), 4_000
    await asyncio.gather(*map(put, range(count)))
    return figures_of(count, begun, cpu_before)


def figures_of(count: int, begun: float, cpu_before: float) -> dict[str, float]:
    took, cpu = time.monotonic() - begun, time.process_time() - cpu_before
    return {"rate": count / took, "client_cpu_us": cpu / count * 1e6}


async def main(client: str, servers: str, callers: str, value_bytes: str, warm_up: str, seconds: str) -> None:
    value = "x" * int(value_bytes)
    async with on_etcd(servers, value.encode()) if client == "aetcd" else on_conclave(client, servers, value) as calls:
        for operation in calls.values():
            await measure(operation, int(callers), float(warm_up))
        figures = {name: await measure(call, int(callers), float(seconds)) for name, call in calls.items()}
        print(json.dumps(figures | {"burst": await burst(calls["put"])}))


if sys.argv[1] == "version":
    print(f"Python {platform.python_version()}, aetcd {importlib.metadata.version('aetcd')}")
else:
    asyncio.run(main(*sys.argv[1:]))
