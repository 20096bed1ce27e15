"""A service with the recipes of the guide "Backends and cron jobs". Start it several times, and stop the leader."""

import asyncio
import json
import logging
import os
import time
from collections.abc import Awaitable, Callable

import conclave

SERVERS = os.environ["CONCLAVE_SERVER"]
NAME = f"process {os.getpid()}"


def token() -> str:
    key, secret = os.environ["CONCLAVE_KEY"], os.environ["CONCLAVE_SECRET"]
    return conclave.sign_token(key_id=key, secret=secret, user="backend", room="*", role="server")


client = conclave.AsyncClient(SERVERS, token=token)
services = client.room("services", lasting=True)
limits = client.room("limits", lasting=True)


async def lead(work: Callable[[conclave.AsyncFenced], Awaitable[None]]) -> None:
    """Wait until this process is the leader, and then run `work`, which is cancelled if the lock is lost."""
    async with services.fenced("leader", data=NAME, delay=5) as held:
        await work(held)


async def register() -> None:
    """List this process under "api" until the lock is lost."""
    async with services.fenced("api", shared=True, data=NAME) as held:
        await held.wait_lost()


async def holders(key: str) -> list[str]:
    """Return the live instances for "api", and the leader's name for "leader"."""
    return [holder.data for holder in await services.lock_holders(key)]


async def allow(user: str, most: int) -> bool:
    """Count a user's call, unless the user has reached the limit for this minute."""
    try:
        await limits.add(f"{user}/{int(time.time()) // 60}", 1, max=most, ttl=60)
    except conclave.ConclaveError as error:
        if error.reason == "bound":
            return False
        raise
    return True


async def repeat(role: Callable[[], Awaitable[None]]) -> None:
    """Take up a role again whenever it is lost."""
    while True:
        try:
            await role()
        except conclave.ConclaveError as error:
            logging.warning("%s", error)
        await asyncio.sleep(1)


async def fail_when_closed(room: conclave.ConclaveRoom) -> None:
    """End the service, so that its supervisor restarts it. A room that has closed, as after a restore, stays closed."""
    async for change in room.status_changes():
        if change.status == "closed":
            logging.error("%s", change.error)
    raise RuntimeError("the flags are no longer followed")


async def main() -> None:
    async def work(leader: conclave.AsyncFenced) -> None:
        await leader.room("shards/7", lasting=True).set("worker", NAME)  # refused if the lock is lost
        print("leading with the fence", leader.fence)
        while True:
            instances, allowed = await holders("api"), await allow("ada", 2)
            print(json.dumps({"instances": instances, "checkout": flags.get("checkout", False), "allowed": allowed}))
            await asyncio.sleep(1)

    # The configuration comes over a WebSocket, so reading a flag needs no request.
    async with client, conclave.join("flags", servers=SERVERS, token=token, lasting=True) as flags:
        await asyncio.gather(fail_when_closed(flags), repeat(register), repeat(lambda: lead(work)))


asyncio.run(main())
