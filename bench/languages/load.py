"""One backend in Python, for "bench languages". It runs the steps on its input, as languages_generator.go describes.

Usage: load.py CLIENT SERVERS ROOMS VALUE_BYTES TTL_SECONDS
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
from typing import Any
from urllib.parse import urlsplit

# The argument is a number that no other call has. The operation "acquire" returns a Release.
Operation = Callable[[int], Awaitable[Any]]
Release = Callable[[], Awaitable[object]]


def key_of(call: int) -> str:
    """Puts and gets go round these keys. The warm-up writes them all."""
    return f"key-{call % 256}"


ACCOUNTS: list[str] = []  # the step "bank" fills it


def account(call: int) -> str:
    return ACCOUNTS[call % len(ACCOUNTS)]


@contextlib.asynccontextmanager
async def on_conclave(
    client: str, servers: str, room_count: int, value: str, ttl: int
) -> AsyncIterator[dict[str, Operation]]:
    import conclave

    def token() -> str:
        secret = os.environ["CONCLAVE_SECRET"]
        return conclave.sign_token(key_id="app", secret=secret, user="backend", room="*", role="server")

    def room(call: int) -> Any:
        return rooms[call % len(rooms)]

    async def lock(call: int) -> None:
        async with room(call).fenced(f"order-{call}"):
            pass

    async def acquire(call: int) -> Release:
        held = contextlib.AsyncExitStack()
        await held.enter_async_context(room(call).fenced(f"order-{call}", ttl=ttl))
        return held.aclose

    async def lead(_: int) -> None:
        leader.append(await stack.enter_async_context(room(0).fenced("leader")))

    async def transfer(_: int) -> None:
        payer, payee = random.sample(ACCOUNTS, 2)

        async def function(tx: conclave.AsyncTransaction) -> None:
            other = tx.room(payee)
            mine, theirs = await tx.get("balance"), await other.get("balance")
            tx.set("balance", mine - 1)
            other.set("balance", theirs + 1)

        await http.room(payer).transact(function)

    async def move(_: int) -> None:
        payer, payee = random.sample(ACCOUNTS, 2)

        def function(tx: conclave.AsyncTransaction) -> None:
            tx.add("balance", -1)
            tx.room(payee).add("balance", 1)

        await http.room(payer).transact(function)

    leader: list[conclave.AsyncFenced] = []
    rooms: list[conclave.ConclaveRoom | conclave.AsyncRoom]
    async with contextlib.AsyncExitStack() as stack:
        if client == "join":
            rooms = [await stack.enter_async_context(conclave.join(client, servers=servers, token=token, lasting=True))]
        else:
            http = await stack.enter_async_context(conclave.AsyncClient(servers, token=token))
            rooms = [http.room(f"{client}-{i}", lasting=True) for i in range(room_count)]
        yield {
            "put": lambda call: room(call).set(key_of(call), value),
            "get": lambda call: room(call).entry(key_of(call)),
            "open": lambda call: http.room(account(call), lasting=True).set("balance", 0),
            "lead": lead,
            "transfer": transfer,
            "move": move,
            "fenced": lambda call: leader[0].room(account(call)).set("state", value),
            "lock": lock,
            "acquire": acquire,
        }


@contextlib.asynccontextmanager
async def on_etcd(servers: str, value: bytes, ttl: int) -> AsyncIterator[dict[str, Operation]]:
    import aetcd

    async def lock(call: int) -> None:
        async with etcd.lock(b"order-%d" % call):
            pass

    async def acquire(call: int) -> Release:
        held = etcd.lock(b"order-%d" % call, ttl)

        async def renew() -> None:  # aetcd leaves this to its caller
            while True:
                await asyncio.sleep(ttl / 3)
                await held.refresh()

        async def release() -> None:
            renewals.cancel()
            if not await held.release():
                raise RuntimeError("a lock was lost")
            await held.lease.revoke()

        await held.acquire()
        renewals = asyncio.create_task(renew())
        return release

    async def lead(_: int) -> None:
        lease = await etcd.lease(3600)
        leader.append((await etcd.put(b"python-leader", b"", lease=lease)).header.revision)

    async def transfer(_: int) -> None:
        keys, tx = [f"{name}/balance".encode() for name in random.sample(ACCOUNTS, 2)], etcd.transactions
        gets = [tx.get(key) for key in keys]
        applied, read = False, (await etcd.transaction([], gets, []))[1]
        while not applied:
            (mine, payer), (theirs, payee) = read[0][0], read[1][0]
            unchanged = [tx.mod(keys[0]) == payer.mod_revision, tx.mod(keys[1]) == payee.mod_revision]
            puts = [tx.put(keys[0], b"%d" % (int(mine) - 1)), tx.put(keys[1], b"%d" % (int(theirs) + 1))]
            applied, read = await etcd.transaction(unchanged, puts, gets)

    async def fenced(call: int) -> None:
        held, put = etcd.transactions.create(b"python-leader") == leader[0], f"{account(call)}/state".encode()
        if not (await etcd.transaction([held], [etcd.transactions.put(put, value)], []))[0]:
            raise RuntimeError("the lock was lost")

    leader: list[int] = []
    node = urlsplit(random.choice(servers.split(",")))  # as Conclave's clients choose theirs
    async with aetcd.Client(node.hostname, node.port) as etcd:
        yield {
            "put": lambda call: etcd.put(key_of(call).encode(), value),
            "get": lambda call: etcd.get(key_of(call).encode()),
            "open": lambda call: etcd.put(f"{account(call)}/balance".encode(), b"0"),
            "lead": lead,
            "transfer": transfer,
            "move": transfer,
            "fenced": fenced,
            "lock": lock,
            "acquire": acquire,
        }


class Steps:
    """Has a method for each kind of step."""

    def __init__(self, operations: dict[str, Operation]) -> None:
        self.operations = operations
        self.calls = itertools.count()
        self.latencies: list[float] = []
        self.releases: list[Release] = []

    async def run(self, step: dict[str, Any]) -> dict[str, object]:
        self.latencies = []
        begun, cpu_before = time.monotonic(), time.process_time()
        try:
            await getattr(self, step["do"])(**step)
        except Exception as error:
            return {"error": repr(error)}
        seconds, cpu = time.monotonic() - begun, time.process_time() - cpu_before
        return {"seconds": seconds, "cpu_seconds": cpu, "latencies_ms": sorted(self.latencies)}

    async def timed(self, operation: str, due: float) -> None:
        """Make one call, whose latency counts from when it was due."""
        await self.operations[operation](next(self.calls))
        self.latencies.append((time.monotonic() - due) * 1000)

    async def repeat(self, operation: str, callers: int, seconds: float, **_: object) -> None:
        end = time.monotonic() + seconds

        async def caller() -> None:
            while time.monotonic() < end:
                await self.timed(operation, time.monotonic())

        await asyncio.gather(*(caller() for _ in range(callers)))

    async def arrive(self, operation: str, rate: int, seconds: float, **_: object) -> None:
        due = time.monotonic()
        end, started = due + seconds, []
        while due < end:
            if due > time.monotonic():
                await asyncio.sleep(due - time.monotonic())
            started.append(asyncio.create_task(self.timed(operation, due)))
            due += random.expovariate(rate)
        await asyncio.gather(*started)

    async def burst(self, operation: str, callers: int, **_: object) -> None:
        await asyncio.gather(*(self.timed(operation, time.monotonic()) for _ in range(callers)))

    async def bank(self, rooms: int, **_: object) -> None:
        ACCOUNTS[:] = (f"account-{i}" for i in range(rooms))
        await asyncio.gather(*map(self.operations["open"], range(rooms)))
        await self.operations["lead"](0)

    async def acquire(self, callers: int, locks: int, seconds: float, **_: object) -> None:
        calls, begun = enumerate(itertools.islice(self.calls, locks)), time.monotonic()

        async def caller() -> None:
            for number, call in calls:
                await asyncio.sleep(begun + seconds * number / locks - time.monotonic())
                self.releases.append(await self.operations["acquire"](call))

        await asyncio.gather(*(caller() for _ in range(callers)))

    async def idle(self, seconds: float, **_: object) -> None:
        await asyncio.sleep(seconds)

    async def release(self, callers: int, **_: object) -> None:
        async def caller() -> None:
            while self.releases:
                await self.releases.pop()()

        await asyncio.gather(*(caller() for _ in range(callers)))


async def main(client: str, servers: str, rooms: str, value_bytes: str, ttl: str) -> None:
    value = "x" * int(value_bytes)
    if client == "aetcd":
        connected = on_etcd(servers, value.encode(), int(ttl))
    else:
        connected = on_conclave(client, servers, int(rooms), value, int(ttl))
    async with connected as operations:
        steps = Steps(operations)
        while line := await asyncio.to_thread(sys.stdin.readline):
            print(json.dumps(await steps.run(json.loads(line))), flush=True)


if sys.argv[1] == "version":
    print(f"Python {platform.python_version()}, aetcd {importlib.metadata.version('aetcd')}")
else:
    asyncio.run(main(*sys.argv[1:]))
