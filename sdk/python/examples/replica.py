"""The program of "One owner for each room" in the guide "Backends and cron jobs".

Start it several times, open rooms whose names begin with "calls/", and kill one of the processes.
"""

import asyncio
import os
import signal

import conclave


def token() -> str:
    key, secret = os.environ["CONCLAVE_KEY"], os.environ["CONCLAVE_SECRET"]
    return conclave.sign_token(key_id=key, secret=secret, user="backend", room="*", role="server")


async def answer_call(room: str, held: conclave.AsyncFenced) -> None:
    """Stand for a voice agent or a game."""
    print("serving", room, flush=True)
    await held.set("agent", {"pid": os.getpid(), "fence": held.fence})
    await asyncio.Future()  # until it is cancelled


async def main() -> None:
    deploy = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, deploy.set)
    async with conclave.AsyncClient(os.environ["CONCLAVE_SERVER"], token=token) as client:
        await client.serve_rooms("calls/", answer_call, capacity=100, drain=deploy)


if __name__ == "__main__":
    asyncio.run(main())
