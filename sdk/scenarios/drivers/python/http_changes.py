"""The calls of the HTTP driver that combine changes with options. See ../../README.md."""

import asyncio
import inspect
import time
from collections.abc import Awaitable, Callable
from typing import Any

import conclave

Fields = dict[str, Any]
Run = Callable[..., Awaitable[Any]]  # calls a method of either client


def public_methods(is_async: bool) -> list[str]:
    """List what ../../changes.json must classify. The handle of `acquire` inherits from all others."""
    kinds = (conclave.AsyncClient, conclave.AsyncHeld) if is_async else (conclave.Client, conclave.BlockingHeld)
    return [name for kind in kinds for name, _ in inspect.getmembers(kind, callable) if not name.startswith("_")]


def _transaction(is_async: bool, place: Callable[[Any], Any], key: str, then: Callable[[Any, int], None]) -> object:
    """Return a function that reads a key in `place(tx)`, and passes `tx` and that number on."""

    async def function(tx: conclave.AsyncTransaction) -> None:
        then(tx, await place(tx).get(key, 0))

    return function if is_async else lambda tx: then(tx, place(tx).get(key, 0))


async def _hold(block: Any) -> None:
    def enter() -> None:
        with block:
            pass

    if not hasattr(block, "__aenter__"):
        return await asyncio.to_thread(enter)
    async with block:
        return None


async def perform(run: Run, client: Any, name: str, held: Any, c: Fields) -> object:
    """Call a method for the other room, which it declares persistent, with the effect that changes.json states."""
    method, target, other = c["method"], c.get("target"), f"{name}-other"
    options: Fields = {"lasting": True} | ({"session": c["session"]} if c.get("session") else {})
    room = held if c["handle"] == "own" else (client if c["handle"] == "room" else held).room(other, **options)

    def increment(place: Callable[[Any], Any]) -> object:
        is_async = isinstance(client, conclave.AsyncClient)
        return _transaction(is_async, place, "n", lambda tx, n: place(tx).set("n", n + 1))

    if method == "tx.room":
        own = client.room(name) if c["handle"] == "room" else held
        return await run(own.transact, increment(lambda tx: tx.room(other, **options)))
    if method in ("fenced", "lock"):
        await _hold(getattr(room, method)("job"))
        return None
    if method == "set_peer":
        return await run(lambda: room.set_peer(target, name="Eve"))
    arguments: dict[str, tuple[object, ...]] = {
        "set": ("n", 2),
        "add": ("n", 1),
        "change": ("n", lambda n: n + 1, 0),
        "transact": (increment(lambda tx: tx),),
        "delete": ("n",),
        "append": ("list", [2]),
        "update": ("list", [2]),
        "mutate": ("list", lambda items: items.append(2), []),
        "remove": ("list", [1]),
        "send": ("chat", 1),
        "delete_message": ("chat", target),
        "open": (),
        "end": (),
        "set_role": (target, "host"),
        "remove_peer": (target,),
        "ban": ("eve",),
        "unban": ("eve",),
        "acquire": ("job",),
        "break_lock": ("job",),
    }
    return await run(getattr(room, method), *arguments[method])


async def survey(run: Run, room: Any, c: Fields) -> Fields:
    keys, pause, runs = [f"{c['key']}{i}" for i in range(c["count"])], c.get("pause_ms", 0) / 1000, 0

    def write_and_count(tx: Any) -> bool:
        """Return whether this run disturbs its own reads."""
        nonlocal runs
        runs += 1
        for _ in range(c.get("writes", 0)):
            tx.add(c["key"], 1)
        return bool(runs <= c.get("disturb", 0))

    def function(tx: conclave.Transaction) -> None:
        for key in keys:
            tx.get(key)
        if write_and_count(tx):
            time.sleep(pause)
            room.add(keys[0], 1)

    async def function_async(tx: conclave.AsyncTransaction) -> None:
        for key in keys:
            await tx.get(key)
        if write_and_count(tx):
            await asyncio.sleep(pause)
            await room.add(keys[0], 1)

    await run(room.transact, function_async if isinstance(room, conclave.AsyncRoom) else function)
    return {"runs": runs}


async def gather(run: Run, room: Any, c: Fields) -> None:
    def source(tx: Any) -> Any:
        return tx.room(f"{room.name}-other", session=c["session"])

    def without_reading(tx: Any) -> None:
        source(tx)
        tx.set(c["key"], c["count"])

    copy = _transaction(isinstance(room, conclave.AsyncRoom), source, c["key"], lambda tx, n: tx.set(c["key"], n))
    await run(room.transact, without_reading if "count" in c else copy)
