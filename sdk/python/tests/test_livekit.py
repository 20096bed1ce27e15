"""Two agents in a call on a real LiveKit server. `check livekit` runs this."""

import asyncio
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys

import pytest
from nodes import LIVEKIT_KEY, LIVEKIT_SECRET, PACKAGE, Cluster, Proxy, eventually, reserve_port, start


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), size=3, auth=True) as started:
        yield started


@pytest.fixture(scope="module")
def livekit_url(cluster, tmp_path_factory):
    with contextlib.ExitStack() as stack:
        port, tcp, udp, stun = (reserve_port(stack) for _ in range(4))
        rtc = {"node_ip": "127.0.0.1", "tcp_port": tcp, "udp_port": udp, "enable_loopback_candidate": True}
        config = {
            "port": port,
            "bind_addresses": ["127.0.0.1"],
            "keys": {LIVEKIT_KEY: LIVEKIT_SECRET},
            "rtc": rtc | {"stun_servers": [f"127.0.0.1:{stun}"]},  # in place of public ones; nothing listens there
            "webhook": {"api_key": LIVEKIT_KEY, "urls": [f"{cluster.servers[1]}/v1/livekit/webhook"]},
            "logging": {"level": "warn"},
        }
        file = tmp_path_factory.mktemp("livekit") / "config.yaml"
        file.write_text(json.dumps(config))
        server = start(stack, [os.environ["LIVEKIT_SERVER"], "--config", file])

        def listens():
            assert server.poll() is None, "LiveKit's server has ended"
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        eventually(listens)
        yield f"ws://127.0.0.1:{port}"


async def says(agent, text):
    def read():
        assert any(text in line for line in agent.stdout), f"the agent has ended without saying {text!r}"

    await asyncio.to_thread(read)


async def logs(log, agent, lines, present=None):
    """Wait until an agent has written some lines, and return the whole log."""
    async for value in log:
        if sum(line["by"] == agent and present in (None, line["present"]) for line in value) >= lines:
            return value
    raise AssertionError("the room was left")


@pytest.mark.parametrize("fate", ["killed", "suspended"])
async def test_the_second_agent_takes_over_and_no_write_of_the_first_lands(cluster, livekit_url, name, fate):
    """A suspended agent is the harder case: it resumes with a write in flight, and repeats it after the takeover."""
    backend = cluster.client.room(name)
    backend.open(grace=9)
    async with contextlib.AsyncExitStack() as stack:
        proxy = await stack.enter_async_context(Proxy(cluster.ports[0]))
        observer = await stack.enter_async_context(cluster.join(name, observe=True))
        log = observer.watch("log", [])

        def agent(identity, servers):
            variables = {"LIVEKIT_URL": livekit_url, "CONCLAVE_SERVER": servers, "PYTHONPATH": str(PACKAGE / "src")}
            variables |= {"LIVEKIT_API_KEY": LIVEKIT_KEY, "LIVEKIT_API_SECRET": LIVEKIT_SECRET}
            command = [sys.executable, PACKAGE / "examples/livekit_agent.py", name, identity]
            return start(stack, command, env=os.environ | variables, stdout=subprocess.PIPE, text=True)

        first = agent("first", proxy.url)
        await says(first, "working")
        second = agent("second", ",".join(cluster.servers))
        await says(second, "standing by")
        await logs(log, "first", 2, present=["second"])  # they see each other in the call
        assert [(p.user, p.role) for p in backend.peers()] == [("first", "guest"), ("second", "guest")]
        assert {line["by"] for line in backend.get("log")} == {"first"}

        proxy.lose = "requests"
        while len(await proxy.lost.get()) < 150:  # only a write is that long
            pass
        first.send_signal(signal.SIGKILL if fate == "killed" else signal.SIGSTOP)
        proxy.cut()
        proxy.lose = None
        await says(second, "working")
        before = backend.get("log")
        if fate == "suspended":
            first.send_signal(signal.SIGCONT)
            await says(first, "'worker' was lost")
            await asyncio.to_thread(eventually, lambda: len(backend.peers()) == 2)
        await logs(log, "second", sum(line["by"] == "second" for line in backend.get("log")) + 4)

        after = backend.get("log")
        count = sum(line["by"] == "first" for line in before)
        assert [line["by"] for line in after] == ["first"] * count + ["second"] * (len(after) - count)
        assert after[0]["fence"] < after[-1]["fence"]
