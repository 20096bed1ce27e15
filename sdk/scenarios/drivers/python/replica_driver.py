"""The Python program of TestReplicas, which describes what it does."""

import asyncio
import contextlib
import itertools
import json
import logging
import os
import signal
import sys
import time

import conclave

hang_up = asyncio.Event()
tired_starts = itertools.count(1)


def say(event: str, room: str = "-") -> None:
    print(event, room, time.time_ns() // 1_000_000, flush=True)


def token() -> str:
    key, secret = os.environ["CONCLAVE_KEY"], os.environ["CONCLAVE_SECRET"]
    return conclave.sign_token(key_id=key, secret=secret, user="backend", room="*", role="server")


async def write(held: conclave.AsyncFenced) -> None:
    await held.set("agent", {"pid": os.getpid(), "fence": held.fence})


async def stall(room: str, held: conclave.AsyncFenced) -> None:
    while True:
        try:
            with contextlib.suppress(asyncio.CancelledError):
                await hang_up.wait()
                return await held.end()
        except conclave.LockLost:
            return say("refused", room)


async def keep_writing(held: conclave.AsyncFenced) -> None:
    while True:
        await write(held)
        await asyncio.sleep(0.05)


async def handle(room: str, held: conclave.AsyncServed) -> None:
    say("serving", room)
    kind = room.rpartition("/")[2]
    if kind == "crashes":
        raise asyncio.CancelledError("out of order")
    if kind == "blocks":
        time.sleep(0.25)
    try:
        match kind:
            case "tires":
                if next(tired_starts) == 4:
                    await asyncio.sleep(61)
                    say("tired", room)
            case "bills" | "lingers":
                await held.end()
                await asyncio.sleep(0.5)
                say("saved", room)
                if kind == "lingers":
                    await asyncio.Future()
            case "writes":
                async with asyncio.TaskGroup() as group:
                    group.create_task(keep_writing(held))
            case "listens":
                async for message in held.listen("question", after=os.environ.get("AFTER")):
                    say("heard", f"{room}/{message.data}")
            case "returns":
                pass
            case "fails":
                raise RuntimeError("out of order")
            case "stalls":
                await stall(room, held)
            case "quiet" | "polite":
                await asyncio.Future()
            case _:
                while not hang_up.is_set():
                    await write(held)
                    with contextlib.suppress(TimeoutError):
                        await asyncio.wait_for(hang_up.wait(), 5)
                await held.end()
    except asyncio.CancelledError:  # it swallows the cancellation, as a careless handler would
        if held.lost:
            say("gone", room)
        say("stopped", room)
        if kind == "polite":
            await hang_up.wait()
            await write(held)


async def main(prefix: str, capacity: str) -> None:
    drain, loop = asyncio.Event(), asyncio.get_running_loop()

    def begin_drain() -> None:
        drain.set()
        say("draining")

    async with conclave.AsyncClient(os.environ["CONCLAVE_SERVER"], token=token) as client:
        options = json.loads(os.environ.get("OPTIONS") or "{}")
        if "ttl" in options:
            options["ttl"] /= 1000
        if os.environ["LOCK_KEY"]:
            options["key"] = os.environ["LOCK_KEY"]
        options["on_load"] = lambda load: say("load", f"{prefix}{load.serving}+{load.waiting}")
        serving = asyncio.create_task(
            client.serve_rooms(prefix, handle, capacity=int(capacity), drain=drain, **options)
        )
        loop.add_signal_handler(signal.SIGINT, serving.cancel)
        loop.add_signal_handler(signal.SIGTERM, begin_drain)
        loop.add_signal_handler(signal.SIGUSR2, hang_up.set)
        say("ready")
        try:
            await serving
            say("drained")
        except asyncio.CancelledError:
            say("cancelled")
        except conclave.ConclaveError as error:
            print(error, file=sys.stderr)
            say("failed")


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    asyncio.run(main(*sys.argv[1:]))
