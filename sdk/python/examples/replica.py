"""The agent of "One owner for each room" in the guide "Backends and cron jobs".

It answers each message on the topic "question" with streamed text. "human" makes it hand the call over, and "bye" ends
the room.
"""

import asyncio
import contextlib
import logging
import os
import signal

import conclave


def token() -> str:
    key, secret = os.environ["CONCLAVE_KEY"], os.environ["CONCLAVE_SECRET"]
    return conclave.sign_token(key_id=key, secret=secret, user="backend", room="*", role="server")


async def converse(room: str, held: conclave.AsyncServed) -> None:
    """Listen instead of joining, because a peer would keep the room alive after the caller has left."""
    # The agent's state is in the room, where a successor finds it. "to" is the id of the question.
    last = await held.get("answer", {"to": None, "text": "", "count": 0})

    def hand_over(tx: conclave.AsyncTransaction) -> None:
        tx.set("phase", "human")
        tx.set("answer", last)

    async for question in held.listen("question", after=last["to"]):
        last["to"] = question.id
        match question.data:
            case "human":
                await held.transact(hand_over)
                return await save_result(room, last["count"])
            case "bye":
                await held.end()
                return await save_result(room, last["count"])
            case data:  # a handler that fails on a kept message would fail again in every replica, so accept any
                last["text"] = await stream_answer(held, str(data))
                last["count"] += 1
                await held.set("answer", last)


async def stream_answer(held: conclave.AsyncServed, question: str) -> str:
    """Stand for a language model. Each message has the whole text so far, so a lost one does no harm."""
    text = ""
    for word in f"You said: {question}".split():
        await asyncio.sleep(0.05)
        text = f"{text} {word}".strip()
        with contextlib.suppress(conclave.ConclaveError):
            await held.send("partial", text, ephemeral=True)
    return text


async def save_result(room: str, answers: int) -> None:
    """Stand for a write to your database."""
    await asyncio.sleep(0.05)
    print(f"saved {room} with {answers} answers", flush=True)


async def main() -> None:
    deploy = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, deploy.set)
    async with conclave.AsyncClient(os.environ["CONCLAVE_SERVER"], token=token) as client:
        await client.serve_rooms("calls/", converse, capacity=100, when={"phase": "agent"}, drain=deploy)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    asyncio.run(main())
