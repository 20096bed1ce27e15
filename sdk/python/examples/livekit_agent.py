"""An agent in a LiveKit call. Start several: one of them works, and another takes over if it dies.

Run `python livekit_agent.py ROOM NAME` with LIVEKIT_URL, LIVEKIT_API_KEY, LIVEKIT_API_SECRET and CONCLAVE_SERVER set.
It needs the packages `livekit` and `livekit-api`. `conclave dev --auth --livekit` accepts LiveKit's tokens.
"""

import asyncio
import os
import sys

from livekit import api, rtc

import conclave


async def work(call: rtc.Room, held: conclave.Fenced) -> None:
    """Record who is in the call. A real agent would transcribe here, and keep its values below 64 KiB."""
    while True:
        present = sorted(call.remote_participants)
        line = {"by": call.local_participant.identity, "fence": held.fence, "present": present}
        await held.append("log", [line])  # the servers refuse it if the lock was lost
        await asyncio.sleep(0.5)


async def main(room_name: str, name: str) -> None:
    grants = api.VideoGrants(room_join=True, room=room_name)
    token = api.AccessToken().with_identity(name).with_grants(grants).to_jwt()
    call = rtc.Room()
    await call.connect(os.environ["LIVEKIT_URL"], token)
    try:
        async with conclave.join(room_name, servers=os.environ["CONCLAVE_SERVER"], token=token, timeout=60) as room:
            while True:
                print("standing by", flush=True)
                try:
                    async with room.fenced("worker") as held:
                        print("working", flush=True)
                        await work(call, held)
                except conclave.LockLost as error:
                    print(error, flush=True)
    finally:
        await call.disconnect()


asyncio.run(main(*sys.argv[1:]))
