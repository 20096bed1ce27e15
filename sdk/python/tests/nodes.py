"""Real nodes on loopback, and a TCP proxy that can lose what passes through it."""

import asyncio
import contextlib
import os
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import trustme

import conclave
from conclave._http_blocking import finish

PACKAGE = Path(__file__).resolve().parent.parent
PATIENCE = 120  # only has to end a test that has already failed
SECRET = "a secret of at least thirty-two bytes"
WEBHOOK_SECRET = "whsec_" + "c2VjcmV0" * 5
LIVEKIT_KEY, LIVEKIT_SECRET = "APIconclave", "another secret of thirty-two bytes or more"
KEYS = f"""keys:
  - {{id: app, secret_env: SECRET, roles: [host, guest, viewer, server, operator]}}
  - {{id: results, secret_env: WEBHOOK_SECRET}}
  - {{id: {LIVEKIT_KEY}, secret_env: LIVEKIT_SECRET, format: livekit}}
"""


def token(role="server", user="ada"):
    return conclave.sign_token(key_id="app", secret=SECRET, user=user, room="*", role=role, ttl=3600)


def eventually(condition):
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.05)
    return result


async def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true"
        await asyncio.sleep(0.005)


def reserve_port(stack):
    """On Linux, the port stays bound: a server can listen on it, but the kernel gives it to nobody else."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    port = holder.getsockname()[1]
    if sys.platform != "linux":
        holder.close()
    return port


def start(stack, command, **options):
    process = stack.enter_context(subprocess.Popen(command, **options))
    stack.callback(process.kill)
    return process


class Cluster(contextlib.ExitStack):
    def __init__(self, directory, size=1, auth=False, tls=False):
        super().__init__()
        self.ssl, self.ca_file, self.processes = None, directory / "ca.pem", []
        self.ports = [reserve_port(self) for _ in range(size)]
        self.servers = [f"{'https' if tls else 'http'}://127.0.0.1:{port}" for port in self.ports]
        peers = [f"127.0.0.1:{reserve_port(self)}" for _ in range(size)]
        flags = ["--bootstrap-expect", str(size), "--join", ",".join(peers), "--address-share", "100"]
        flags += ["--log-level", "warn", "--until-stdin-ends", "--auth", "none", "--development"]
        if auth:
            (directory / "keys.yaml").write_text(KEYS)
            flags += ["--auth", "jwt", "--keys", directory / "keys.yaml"]
        if tls:
            authority = trustme.CA()
            authority.cert_pem.write_to_path(self.ca_file)
            authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(directory / "node.pem")
            (directory / "node.pem").chmod(0o600)
            flags += ["--tls-cert", directory / "node.pem"]
            self.ssl = ssl.create_default_context(cafile=self.ca_file)
        secrets = {"SECRET": SECRET, "WEBHOOK_SECRET": WEBHOOK_SECRET, "LIVEKIT_SECRET": LIVEKIT_SECRET}
        for i, (port, peer) in enumerate(zip(self.ports, peers, strict=True)):
            own = ["--id", f"n{i}", "--data", directory / f"n{i}", "--http", f"127.0.0.1:{port}", "--peer", peer]
            command = [os.environ["CONCLAVE"], "serve", *own, *flags]
            self.processes.append(start(self, command, env=secrets, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        for process in self.processes:
            assert any(line.endswith(b" ready\n") for line in process.stdout), "the node has not started"
        self.token = token("operator") if auth else None
        self.client = self.enter_context(
            conclave.Client(self.servers, token=self.token, ssl=self.ssl, timeout=PATIENCE)
        )

    def request(self, method, path, body=None):
        """Make a request for which the client has no method."""
        return finish(self.client._transport.request(method, path, body, idempotent=True))

    def break_lock(self, room, key):
        self.request("DELETE", f"/v1/rooms/{room}/locks/default/{key}?break=true")

    def join(self, room, **options):
        defaults = {"servers": self.servers, "token": self.token, "ssl": self.ssl, "timeout": PATIENCE}
        return conclave.join(room, **defaults | options)


async def stop_accepting(server):
    """Call this before closing a server to which a background thread, such as that of the seals, may connect.

    asyncio leaks a connection that it has accepted in the round in which its server closes.
    """
    asyncio.get_running_loop().remove_reader(server.sockets[0])
    await asyncio.sleep(0)


class Proxy:
    """While `lose` is "requests" or "responses", that direction carries nothing. `lost` has what was dropped."""

    def __init__(self, port):
        self.lose, self.lost = None, asyncio.Queue()
        self._port, self._writers, self._tasks = port, [], []

    async def __aenter__(self):
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self.url = f"http://127.0.0.1:{self._server.sockets[0].getsockname()[1]}"
        return self

    async def __aexit__(self, *_):
        await stop_accepting(self._server)
        self._server.close()
        self._server.abort_clients()
        self.cut()
        await self._server.wait_closed()
        await asyncio.gather(*self._tasks)

    def cut(self):
        while self._writers:
            self._writers.pop().close()

    async def _serve(self, requests, to_client):
        self._tasks.append(asyncio.current_task())
        responses, to_node = await asyncio.open_connection("127.0.0.1", self._port)
        self._writers += [to_client, to_node]
        await asyncio.gather(self._copy("requests", requests, to_node), self._copy("responses", responses, to_client))

    async def _copy(self, direction, reader, writer):
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while data := await reader.read(1 << 16):
                if self.lose == direction:
                    self.lost.put_nowait(data)
                else:
                    writer.write(data)
