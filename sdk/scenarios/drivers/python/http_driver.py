"""The driver of Python's `Client`, or with the argument `async` of its `AsyncClient`. See ../../README.md."""

import asyncio
import contextlib
import contextvars
import functools
import json
import logging
import sys
import threading
from collections import deque
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import http_changes

import conclave

Fields = dict[str, Any]

ASYNC = sys.argv[1:] == ["async"]
TENANT: contextvars.ContextVar[int | None] = contextvars.ContextVar("tenant", default=None)


async def run(method: Callable[..., Any], *arguments: object) -> Any:
    return await (method(*arguments) if ASYNC else asyncio.to_thread(method, *arguments))


def notify(client: str, event: str, **fields: object) -> None:
    print(json.dumps({"client": client, "event": event, **fields}), flush=True)


def next_token(tokens: list[str]) -> str:
    """Return the token of the context's tenant, or else the tokens in turn."""
    tenant = TENANT.get()
    token = tokens.pop(0) if tenant is None and len(tokens) > 1 else tokens[tenant or 0]
    if token == "stop":
        raise conclave.ConclaveError("forbidden", "the call is over")
    return token


class WatchLog(logging.Handler):
    """Turns the warnings about the watch of a room into notifications."""

    def __init__(self, client: str, room: str) -> None:
        super().__init__()
        self._client, self._room = client, room

    def emit(self, record: logging.LogRecord) -> None:
        text = record.getMessage()
        if self._room in text:
            notify(self._client, "log")


class Client:
    """Each public method is a call of the protocol."""

    def __init__(self) -> None:
        self._client: Any = None
        self._room: Any = None
        self._name = ""
        self._held: Any = None
        self._many: deque[Any] = deque()
        self._acquired: deque[Any] = deque()
        self._leaving = threading.Event()
        self._scope: asyncio.Future[None] | None = None
        self._watch: asyncio.Task[None] | None = None

    async def join(self, c: Fields) -> None:
        kind = conclave.AsyncClient if ASYNC else conclave.Client
        self._client = kind(
            c["servers"], token=lambda: next_token(c["tokens"]), timeout=c.get("patience_ms", 120_000) / 1000
        )
        self._name, self._room = c["room"], self._client.room(c["room"], lasting=c.get("lasting", False))

    async def leave(self, _: Fields) -> None:
        self._leaving.set()
        if self._watch:
            self._watch.cancel()
            await asyncio.wait([self._watch])
        while self._acquired:
            with contextlib.suppress(conclave.LockLost):
                await run(self._acquired.pop().release)
        if self._client:
            await run(self._client.close)

    async def read(self, c: Fields) -> Fields:
        value = await run(self._room.get, c["key"])
        return {} if value is None else {"value": json.dumps(value)}

    async def add(self, c: Fields) -> Fields:
        store = self._held if "under" in c else self._room
        return {"sum": await run(store.add, c["key"], json.loads(c["value"]))}

    async def list(self, c: Fields) -> Fields:
        return {"count": len(await run(self._room.to_dict, c["prefix"]))}

    async def watch_rooms(self, c: Fields) -> None:
        async def follow() -> None:
            try:
                async with contextlib.aclosing(self._client.watch_rooms(self._room.name)) as updates:
                    async for update in updates:
                        for kind, key in [(e.type, e.key or "") for e in update.events] or [(update.type, "")]:
                            notify(c["client"], "room", type=kind, key=key)
            except conclave.ConclaveError:
                notify(c["client"], "room", type="error", key="")

        logging.getLogger("conclave").addHandler(WatchLog(c["client"], self._room.name))
        self._watch = asyncio.create_task(follow())

    async def burst(self, c: Fields) -> Fields:
        sums = await asyncio.gather(*(run(self._room.add, c["key"], 1) for _ in range(c["count"])))
        return {"span": max(sums) - min(sums) + 1, "misplaced": sum(n != i for i, n in enumerate(sums, min(sums)))}

    async def chat(self, c: Fields) -> Fields:
        await asyncio.gather(*(self._room.send(c["key"], i) for i in range(c["count"])))
        kept = await self._room.kept(c["key"], limit=c["count"])
        return {"length": len(kept), "misplaced": sum(message.data != i for i, message in enumerate(kept))}

    async def open_briefly(self, _: Fields) -> None:
        await run(functools.partial(self._room.open, idle_timeout=60))

    async def series(self, c: Fields) -> Fields:
        key = c["key"]

        async def append(item: int) -> None:
            try:
                await self._room.append(key, [item])
            except conclave.ConclaveError as error:
                if error.code != "unknown_result":  # it was applied, and only the resulting list is unknown
                    raise

        await asyncio.gather(self._room.set(key, []), *map(append, range(c["count"])))
        items = await self._room.get(key)
        return {"length": len(items), "misplaced": sum(item != i for i, item in enumerate(items))}

    async def cancel(self, _: Fields) -> None:
        if self._scope:
            self._scope.cancel()

    async def _transact(self, key: str, decide: Callable[[Any, Any], object]) -> object:
        """Run a transaction that reads a key, and passes itself and the value to `decide`."""

        async def function(tx: conclave.AsyncTransaction) -> object:
            return decide(tx, await tx.get(key))

        return await run(self._room.transact, function if ASYNC else lambda tx: decide(tx, tx.get(key)))

    async def check(self, c: Fields) -> Fields:
        if "prefix" not in c:
            return {"value": json.dumps(await self._transact(c["key"], lambda _, value: value))}

        def both(tx: conclave.Transaction) -> Fields:
            return {"count": len(tx.to_dict(c["prefix"])), "value": json.dumps(tx.get(c["key"]))}

        async def both_async(tx: conclave.AsyncTransaction) -> Fields:
            return {"count": len(await tx.to_dict(c["prefix"])), "value": json.dumps(await tx.get(c["key"]))}

        result: Fields = await run(self._room.transact, both_async if ASYNC else both)
        return result

    async def spend(self, c: Fields) -> Fields:
        def less(credit: int | None) -> int:
            if not credit:
                raise ArithmeticError("no credit")
            return credit - 1

        try:
            if c.get("alone"):
                await run(self._room.change, c["key"], less)
            else:
                await self._transact(c["key"], lambda tx, credit: tx.set(c["key"], less(credit)))
        except ArithmeticError:
            return {"spent": False}
        return {"spent": True}

    async def move(self, c: Fields) -> Fields | None:
        key, count, other = c["key"], c.get("count"), f"{self._name}-other"
        room, to = (self._client.room(other), self._name) if c.get("back") else (self._room, other)

        def move(tx: Any) -> None:
            tx.add(key, -(count or 0))
            tx.room(to).add(key, count)

        def total(tx: conclave.Transaction) -> Fields:
            return {"sum": tx.get(key, 0) + tx.room(to).get(key, 0)}

        async def total_async(tx: conclave.AsyncTransaction) -> Fields:
            return {"sum": await tx.get(key, 0) + await tx.room(to).get(key, 0)}

        result: Fields | None = await run(room.transact, move if count else total_async if ASYNC else total)
        return result

    async def methods(self, _: Fields) -> Fields:
        return {"names": http_changes.public_methods(ASYNC)}

    async def perform(self, c: Fields) -> Fields:
        result = await http_changes.perform(run, self._client, self._name, self._held, c)
        if c["method"] == "acquire":
            self._acquired.append(result)
        return {"done": c["method"] != "break_lock" or result}

    async def survey(self, c: Fields) -> Fields:
        return await http_changes.survey(run, self._room, c)

    async def gather(self, c: Fields) -> None:
        await http_changes.gather(run, self._room, c)

    async def lead(self, c: Fields) -> Fields:
        return {"sum": await run(self._held.room(f"{self._name}-other").add, c["key"], 1)}

    async def lock(self, c: Fields) -> Fields:
        loop = asyncio.get_running_loop()
        granted: asyncio.Future[int] = loop.create_future()
        wait = c["wait_ms"] / 1000 if "wait_ms" in c else None
        terms = {"passive": True} if c.get("passive") else {}
        block = self._room.fenced(c["key"], wait=wait, ttl=c.get("ttl_ms", 15_000) / 1000, **terms)

        def hold() -> None:
            with block as held:
                self._held = held
                loop.call_soon_threadsafe(granted.set_result, held.fence)
                self._leaving.wait()

        async def hold_async() -> None:
            async with block as held:
                self._held = held
                granted.set_result(held.fence)
                await asyncio.to_thread(self._leaving.wait)

        self._leaving.clear()
        self._scope = asyncio.ensure_future(hold_async() if ASYNC else asyncio.to_thread(hold))
        either: list[asyncio.Future[Any]] = [granted, self._scope]
        await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
        if self._scope.cancelled():
            raise conclave.ConclaveError("unavailable", "the call was cancelled", "safe")
        if not granted.done():
            await self._scope
        return {"fence": granted.result()}

    async def hold(self, c: Fields) -> None:
        keys = [f"{c['key']}{number}" for number in range(c["count"])]
        TENANT.set(c.get("tenant"))
        acquire = functools.partial(self._room.acquire, ttl=c["ttl_ms"] / 1000)
        self._many += [(TENANT.get(), held) for held in await asyncio.gather(*(run(acquire, key) for key in keys))]

    async def let_go(self, _: Fields) -> Fields:
        async def release(tenant: int | None, held: Any) -> None:
            TENANT.set(tenant)
            await run(held.release)

        results = await asyncio.gather(*(release(*each) for each in self._many), return_exceptions=True)
        return {"lost": sum(isinstance(result, conclave.LockLost) for result in results)}

    async def unlock(self, _: Fields) -> None:
        self._leaving.set()
        if self._scope:
            await self._scope


async def respond(call: Fields, result: Awaitable[Fields | None]) -> None:
    try:
        line = {"ok": await result or {}}
    except conclave.ConclaveError as e:
        flags = {"unknown": e.retry == "unknown", "names_location": "/moved/" in e.message}
        flags["names_other_room"] = "-other" in e.message
        line = {"error": {"code": e.code, "retry": e.retry, "message": e.message, **flags}}
    print(json.dumps({"id": call["id"], **line}), flush=True)


async def main() -> None:
    loop, lines = asyncio.get_running_loop(), asyncio.StreamReader(limit=1 << 24)
    loop.set_default_executor(ThreadPoolExecutor(64))  # each lock takes a thread
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    clients: dict[str, Client] = {}
    calls: list[asyncio.Task[None]] = []
    async for line in lines:
        call = json.loads(line)
        client = clients.setdefault(call["client"], Client())
        calls.append(asyncio.create_task(respond(call, getattr(client, call["do"])(call))))
    for client in clients.values():
        with contextlib.suppress(conclave.ConclaveError):
            await client.leave({})


asyncio.run(main())
