"""The connections that the HTTP clients keep between calls."""

import asyncio
import gc
import os
import socket

import pytest
from nodes import PATIENCE

import conclave


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # asyncio reports the transports of a closed loop
def test_event_loops_that_are_closed_by_hand_leave_no_sockets(node, backend, caplog):
    client, before = conclave.AsyncClient(node.servers, timeout=PATIENCE), len(os.listdir("/dev/fd"))
    for n in range(20):
        loop = asyncio.new_event_loop()
        loop.run_until_complete(client.room(backend.name).set("k", n))
        loop.close()
    assert len(os.listdir("/dev/fd")) < before + 5
    asyncio.run(client.close())
    gc.collect()
    assert not caplog.text


def test_a_refusal_stays_a_refusal_after_the_server_has_closed_an_idle_connection(backend):
    backend.set("k", 1)
    for *_, connection in backend._remote.transport._idle:
        connection.sock.shutdown(socket.SHUT_WR)  # the server responds by closing its side
        connection.sock.settimeout(PATIENCE)
        assert connection.sock.recv(1) == b""
    with pytest.raises(conclave.ConclaveError) as refused:
        backend.set("k", "x" * 70_000)
    assert (refused.value.code, refused.value.retry) == ("limit_exceeded", "never")
