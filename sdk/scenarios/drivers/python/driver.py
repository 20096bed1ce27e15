"""The driver of the Python client. ../../README.md describes the protocol."""

import asyncio
import contextlib
import gc
import json
import os
import statistics
import subprocess
import sys
import time
import traceback
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any

import conclave
from conclave._json import dumps, loads  # the standard library's functions would round the numbers of a scenario

Fields = dict[str, Any]

TIMEOUT = 120
ABSENT = object()
tasks: set[asyncio.Task[None]] = set()


def write(line: Fields) -> None:
    print(json.dumps(line), flush=True)


def text(name: str, value: object) -> Fields:
    return {} if value is ABSENT else {name: dumps(value)}


def spawn(work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    def ended(task: asyncio.Task[None]) -> None:
        tasks.discard(task)
        if not task.cancelled() and (error := task.exception()):  # the client promises a single error type
            traceback.print_exception(error)
            os._exit(1)

    task = asyncio.create_task(work)
    tasks.add(task)
    task.add_done_callback(ended)
    return task


def consume[T](stream: AsyncIterator[T], listener: Callable[[T], None]) -> None:
    async def run() -> None:
        with contextlib.suppress(conclave.ConclaveError):
            async for item in stream:
                listener(item)

    spawn(run())


def microseconds_since(begun: float) -> int:
    return round((time.perf_counter() - begun) * 1e6)


class Client:
    """Each public method is a call of the protocol."""

    room: conclave.ConclaveRoom

    def __init__(self, name: str) -> None:
        self._name = name
        self._held: dict[str, tuple[asyncio.Event, asyncio.Task[None]]] = {}
        self._handles: dict[str, conclave.Fenced] = {}
        self._waits: dict[str, asyncio.Task[None]] = {}
        self._stalled: list[object] = []

    def _notify(self, event: str, **fields: object) -> None:
        write({"client": self._name, "event": event, **fields})

    def _store(self, c: Fields) -> conclave.Store:
        if "under" in c:
            return self._handles[c["under"]]
        return self.room.store(c["store"]) if "store" in c else self.room

    async def join(self, c: Fields) -> Fields:
        def token() -> str:
            self._notify("token")
            token: str = c["tokens"].pop(0) if len(c["tokens"]) > 1 else c["tokens"][0]
            if token == "stop":
                raise conclave.ConclaveError("forbidden", "the call is over")
            if not token:
                raise RuntimeError("the token function fails on purpose")
            return token

        def report(s: conclave.StatusChange) -> None:
            code = {"code": s.error.code} if s.error else {}
            self._notify("status", status=s.status, new_peer=s.new_peer, new_session=s.new_session, **code)

        begun = time.perf_counter()
        interval = c["interval_ms"] / 1000 if "interval_ms" in c else None
        watch = conclave.Watch(
            keys=c.get("keys"), peer_count=c.get("peer_count", False), interval=interval, messages=c.get("kept_last")
        )
        self.room = await conclave.join(
            c["room"], servers=c["servers"], name=c["name"], token=token, timeout=TIMEOUT, watch=watch
        )
        consume(self.room.status_changes(), report)
        if "topic" in c:
            await self.listen(c)
        return {"took_us": microseconds_since(begun)}

    async def leave(self, _: Fields) -> None:
        if hasattr(self, "room"):
            await self.room.leave()

    async def wake(self, _: Fields) -> None:
        self.room.wake()

    async def read(self, c: Fields) -> Fields:
        return text("value", self._store(c).get(c["key"], ABSENT))

    async def read_float(self, c: Fields) -> Fields:
        return {"value": json.dumps(self.room[c["key"]])}

    async def clock(self, _: Fields) -> Fields:
        return {"offset_ms": round((self.room.time.timestamp() - time.time()) * 1000)}

    async def peers(self, _: Fields) -> Fields:
        return {"names": sorted(peer.name or "" for peer in self.room.peers)}

    async def peer_count(self, _: Fields) -> Fields:
        return {"count": self.room.peer_count}

    async def tally(self, c: Fields) -> None:
        def report(tally: conclave.Tally | None) -> None:
            self._notify("tally", prefix=c["prefix"], value=dumps(tally and tally.counts), users=tally and tally.users)

        consume((self.room.tally_items if c.get("by") else self.room.tally)(c["prefix"]), report)

    async def kept(self, c: Fields) -> Fields:
        values = [message.data for message in self.room.kept(c["topic"])]
        return {**text("value", values), "has_older": self.room.has_older(c["topic"])}

    async def load_older(self, c: Fields) -> None:
        await self.room.load_older(c["topic"], c["count"])

    async def delete_message(self, c: Fields) -> None:
        message = next(m for m in self.room.kept(c["topic"]) if m.data == loads(c["value"]))
        await self.room.delete_message(c["topic"], message.id)

    async def subscribe(self, c: Fields) -> None:
        def report(value: object) -> None:
            other = self.room.get(c.get("other", ""), ABSENT)
            self._notify("value", key=c["key"], **text("value", value), **text("other", other))
            if c.get("listener") == "throws":
                raise conclave.ConclaveError("internal", "the listener fails on purpose")

        values = self.room.watch(c["key"], ABSENT)
        if c.get("listener") == "stalls":
            report(await anext(values))
            self._stalled.append(values)
        else:
            consume(values, report)

    async def _write(self, c: Fields) -> Fields:
        arguments = [loads(c["value"])] if "value" in c else []
        timeout = c.get("deadline_ms", TIMEOUT * 1000) / 1000
        result = await getattr(self._store(c), c["do"])(c["key"], *arguments, timeout=timeout)
        return await self.read(c) | ({"sum": result} if c["do"] == "add" else {"result": dumps(result)})

    set = delete = update = append = remove = add = _write

    async def change(self, c: Fields) -> Fields:
        timeout = c.get("deadline_ms", TIMEOUT * 1000) / 1000
        if field := c.get("field"):
            await self.room.change(c["key"], lambda old: {**old, field: old.get(field, 0) + c["plus"]}, {})
        else:
            await self.room.change(c["key"], lambda old: old + c["plus"], 0, timeout=timeout)
        return await self.read(c)

    async def change_to_nothing(self, c: Fields) -> None:
        await self.room.change(c["key"], lambda _: None)

    async def scale(self, c: Fields) -> Fields:
        await self.room.change(c["key"], lambda old: old * c["factor"])
        return await self.read(c)

    async def buy(self, c: Fields) -> None:
        def buy(tx: conclave.Transaction) -> None:
            tx.add(c["key"], -1, path=["stock"], min=0)
            tx.append(c["key"], ["x"], path=["sold"], max_length=c["count"])

        await self.room.add(c["key"], 1, path=["tries"], max=4, initial={"stock": 2})
        await self.room.transact(buy)

    async def ticket(self, c: Fields) -> None:
        def ticket(tx: conclave.Transaction) -> None:
            if bool(tx.get(c["key"])) != (c["plus"] > 0):
                return
            if c["plus"] > 0:
                tx.delete(c["key"])
            else:
                tx.set(c["key"], {"seat": 4})
            tx.add("stock", c["plus"], min=0)

        await self.room.transact(ticket)

    async def spend(self, c: Fields) -> Fields:
        def less(credit: int | None) -> int:
            if not credit:
                raise ArithmeticError("no credit")
            return credit - 1

        def spend(tx: conclave.Transaction) -> None:
            tx.set("tried", True)
            tx.set(c["key"], less(tx.get(c["key"])))

        try:
            await (self.room.change(c["key"], less) if c.get("alone") else self.room.transact(spend))
        except ArithmeticError:
            return {"spent": False}
        return {"spent": True}

    async def check(self, c: Fields) -> Fields:
        if c.get("alone"):
            return {"value": dumps(await self._store(c).change(c["key"], lambda _: conclave.KEEP))}
        return {"value": dumps(await self._store(c).transact(lambda tx: tx.get(c["key"])))}

    async def count(self, c: Fields) -> None:
        def count(tx: conclave.Transaction) -> None:
            tx.set(c["key"], len(tx.to_dict(c["prefix"])))
            tx.delete_prefix(c["prefix"])

        await self.room.transact(count)

    async def survey(self, c: Fields) -> None:
        def survey(tx: conclave.Transaction) -> None:
            for number in range(c["count"]):
                tx.get(f"{c['key']}{number}")
            for number in range(c["writes"]):
                tx.set(f"{c['key']}{number}", 1)

        await self.room.transact(survey)

    async def listen(self, c: Fields) -> None:
        consume(self.room.messages(c["topic"]), lambda m: self._notify("message", topic=m.topic, value=dumps(m.data)))

    async def send(self, c: Fields) -> None:
        await self.room.send(c["topic"], loads(c["value"]), ephemeral=c.get("ephemeral", False))

    async def set_presence(self, c: Fields) -> None:
        self.room.set_presence(loads(c["value"]))

    async def presence(self, c: Fields) -> Fields:
        peer = next((peer.id for peer in self.room.peers if peer.name == c["name"]), "")
        return text("value", self.room.presence.get(peer, ABSENT))

    async def lock(self, c: Fields) -> Fields:
        key, unlock = c["key"], asyncio.Event()
        granted: asyncio.Future[Fields] = asyncio.get_running_loop().create_future()

        async def hold() -> None:
            wait = c["wait_ms"] / 1000 if "wait_ms" in c else None
            form = self.room.fenced if c.get("fenced") else self.room.lock
            if "deadline_ms" in c:  # a lock has no timeout of its own: it reads the room's when it begins
                self.room._core.timeout = c["deadline_ms"] / 1000
                asyncio.get_running_loop().call_soon(setattr, self.room._core, "timeout", TIMEOUT)
            try:
                async with form(key, wait=wait) as lock:
                    if isinstance(lock, conclave.Fenced):
                        self._handles[key] = lock
                    self._held[key] = unlock, scope
                    granted.set_result({"fence": lock.fence})
                    await unlock.wait()
            except conclave.LockLost:
                if not unlock.is_set():
                    self._notify("lost", key=key)
            except conclave.ConclaveError as error:
                granted.set_exception(error)

        def ended(_: object) -> None:
            if not granted.done():
                granted.set_exception(conclave.ConclaveError("lock_timeout", "the wait was cancelled"))

        scope = self._waits[key] = spawn(hold())
        scope.add_done_callback(ended)
        return await granted

    async def work(self, c: Fields) -> None:
        async with self.room.lock(c["key"]):
            pass

    async def unlock(self, c: Fields) -> None:
        unlock, scope = self._held.pop(c["key"])
        unlock.set()
        await scope

    async def cancel(self, c: Fields) -> None:
        self._waits[c["key"]].cancel()

    async def claim(self, c: Fields) -> Fields:
        ttl = c["ttl_ms"] / 1000 if "ttl_ms" in c else None
        value = loads(c["value"]) if "value" in c else True
        return {"mine": await self.room.claim(c["key"]).take(value, ttl=ttl, take_over=True)}

    async def unclaim(self, c: Fields) -> None:
        await self.room.claim(c["key"]).release()

    async def mine(self, c: Fields) -> Fields:
        return {"mine": self.room.claim(c["key"]).mine}

    async def time_writes(self, c: Fields) -> Fields:
        took = []
        for n in range(c["count"]):
            begun = time.perf_counter()
            await self.room.set(c["key"], n)
            took.append(microseconds_since(begun))
        return {"p50_us": statistics.median_high(took)}

    async def time_prefix(self, c: Fields) -> Fields:
        def write(tx: conclave.Transaction) -> None:
            tx.set(c["key"], len(tx.to_dict(c["prefix"])))

        took: dict[str, list[int]] = {"transact_ns": [], "read_ns": [], "changes_ns": []}
        for _ in range(c["count"]):
            begun = time.perf_counter_ns()
            await self.room.transact(write)
            written = time.perf_counter_ns()
            self.room.to_dict(c["prefix"])
            read = time.perf_counter_ns()
            await anext(self.room.changes(c["prefix"] + "*"))
            took["changes_ns"].append(time.perf_counter_ns() - read)
            took["read_ns"].append(read - written)
            took["transact_ns"].append(written - begun)
        return {name: statistics.median_high(times) for name, times in took.items()}

    async def memory(self, _: Fields) -> Fields:
        """Report the resident memory. CPython knows its heap's size only with tracemalloc, which slows it down."""
        gc.collect()
        return {"bytes": 1024 * int(subprocess.check_output(["ps", "-o", "rss=", "-p", str(os.getpid())]))}


async def respond(client: Client, call: Fields) -> None:
    try:
        write({"id": call["id"], "ok": await getattr(client, call["do"])(call) or {}})
    except conclave.ConclaveError as error:
        fields = {"code": error.code, "retry": error.retry, "message": error.message, "reason": error.reason}
        write({"id": call["id"], "error": {**fields, "retry_after_ms": round((error.retry_after or 0) * 1000)}})


async def main() -> None:
    lines = asyncio.StreamReader(limit=64 << 20)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    clients: dict[str, Client] = {}
    async for line in lines:
        call = json.loads(line)
        spawn(respond(clients.setdefault(call["client"], Client(call["client"])), call))
    await asyncio.gather(*(client.leave({}) for client in clients.values()))
    # asyncio.run would cancel a task that the client has left behind, and so hide it from the runner.
    if others := asyncio.all_tasks() - {asyncio.current_task()}:
        await asyncio.wait(others)


asyncio.run(main())
