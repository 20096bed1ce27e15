"""The program of "One owner for each room" in the guide "Backends and cron jobs".

Start it several times, open rooms whose names begin with "calls/", and kill one of the processes.
"""

import argparse
import asyncio
import logging
import os
import random

import conclave

# Hundreds of requests for locks at once would delay the renewals of the held ones, and most would go to rooms that
# another replica has just taken.
MAX_ASKING = 16

log = logging.getLogger("replica")


def token() -> str:
    key, secret = os.environ["CONCLAVE_KEY"], os.environ["CONCLAVE_SECRET"]
    return conclave.sign_token(key_id=key, secret=secret, user="backend", room="*", role="server")


async def answer_call(room: str, held: conclave.AsyncFenced) -> None:
    """Stand for a voice agent or a game. It writes only through `held`. If it returns, the room is ended."""
    print("serving", room, flush=True)
    try:
        while True:
            await held.set("agent", {"pid": os.getpid(), "fence": held.fence})
            await asyncio.sleep(5)
    finally:
        print("stopped", room, flush=True)


class Replica:
    """Serves its share of the rooms with a prefix."""

    def __init__(self, client: conclave.AsyncClient, capacity: int, join_timeout: float) -> None:
        self.client, self.capacity, self.join_timeout = client, capacity, join_timeout
        self.vacant: dict[str, str] = {}  # the rooms whose lock is free, by session
        self.serving: dict[str, asyncio.Task[None]] = {}  # the sessions whose lock this replica holds or asks for
        self.asking: set[str] = set()  # those whose request is in flight

    async def run(self, prefix: str) -> None:
        """Follow the lock "owner" of all rooms with the prefix. When this ends, it has released its locks."""
        try:
            async for update in self.client.watch_rooms(prefix, keys=["owner"]):
                self.note(update)
                self.fill()
        finally:
            self.capacity = 0
            for task in self.serving.values():
                task.cancel()
            await asyncio.gather(*self.serving.values(), return_exceptions=True)

    def note(self, update: conclave.RoomUpdate) -> None:
        """Record whether a room's lock is free."""
        is_vacant = not update.locks if update.type == "state" else update.session in self.vacant
        for event in update.events:
            if event.state in ("started", "released", "expired", "broken"):
                is_vacant = True
            elif event.state in ("acquired", "ended"):
                is_vacant = False
        self.vacant.pop(update.session, None)
        if is_vacant and update.type != "ended":
            self.vacant[update.session] = update.room

    def fill(self) -> None:
        """Ask for vacant rooms while there is space, in random order, so that replicas seldom ask for the same one."""
        space = min(self.capacity - len(self.serving), MAX_ASKING - len(self.asking))
        if space <= 0:
            return
        sessions = [session for session in self.vacant if session not in self.serving]
        for session in random.sample(sessions, min(space, len(sessions))):
            self.asking.add(session)
            self.serving[session] = asyncio.create_task(self.serve(self.vacant[session], session))

    def answered(self, session: str) -> None:
        self.asking.discard(session)
        self.fill()

    async def serve(self, name: str, session: str) -> None:
        try:
            await self.own(self.client.room(name, session=session), session)
        except Exception as error:
            if not (isinstance(error, conclave.ConclaveError) and error.code == "locked"):
                log.warning("room %r: %r", name, error)
        self.answered(session)
        await asyncio.sleep(0.2)  # until the watch shows the outcome, the room may look vacant
        del self.serving[session]
        self.fill()

    async def own(self, room: conclave.AsyncRoom, session: str) -> None:
        """Serve a room under its lock, unless another replica was faster. Losing the lock cancels the block."""
        async with room.fenced("owner", ttl=3, wait=0) as held:
            self.answered(session)
            timer = asyncio.create_task(self.end_if_unused(room, held))
            try:
                await answer_call(room.name, held)
                await self.end(room, held)
            finally:
                timer.cancel()

    async def end(self, room: conclave.AsyncRoom, held: conclave.AsyncFenced) -> None:
        """End a room, unless this replica has lost it. `end` takes no fence, so a fenced write makes the decision."""
        await held.delete("owner")  # changes nothing, and works in a full room
        await room.end()

    async def end_if_unused(self, room: conclave.AsyncRoom, held: conclave.AsyncFenced) -> None:
        """Replace the idle timeout, which a held lock suspends. A room that has had a peer ends after its linger."""
        while True:
            await asyncio.sleep(self.join_timeout)
            try:
                if not await room.peers():
                    await self.end(room, held)
                return
            except conclave.ConclaveError as error:
                log.warning("room %r: %r", room.name, error)


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--prefix", default="calls/", help="the prefix of the rooms")
    parser.add_argument("--capacity", type=int, default=100, help="the maximum number of rooms of this replica")
    parser.add_argument("--join-timeout", type=float, default=60, help="the seconds that a room waits for a peer")
    options = parser.parse_args()
    async with conclave.AsyncClient(os.environ["CONCLAVE_SERVER"], token=token) as client:
        await Replica(client, options.capacity, options.join_timeout).run(options.prefix)


if __name__ == "__main__":
    asyncio.run(main())
