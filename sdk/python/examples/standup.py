"""A backend opens a poll, three people vote at once, and one of them closes it under a lock.

Start `conclave dev`, and run `python standup.py`. CONCLAVE_SERVER names other nodes.
"""

import asyncio
import os
from collections import Counter

import conclave

SERVERS = os.environ.get("CONCLAVE_SERVER", "http://127.0.0.1:7400")
VOTES = {"ada": "pizza", "bob": "soup", "cy": "pizza"}


async def take_part(name: str, choice: str) -> None:
    async with conclave.join("lunch", servers=SERVERS, name=name) as room:
        await room.update("votes", {name: choice})
        async for votes in room.watch("votes"):
            if len(votes) == len(VOTES):
                break
        async with room.fenced("result") as held:
            if "result" not in held:
                await held.set("result", Counter(held["votes"].values()).most_common(1)[0][0])
                print(f"{name} has counted the votes")


async def vote() -> None:
    await asyncio.gather(*(take_part(name, choice) for name, choice in VOTES.items()))


with conclave.Client(SERVERS) as client:
    lunch = client.room("lunch")
    lunch.open()
    asyncio.run(vote())
    print(f"lunch is {lunch.get('result')}")
    lunch.end()
