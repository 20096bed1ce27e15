import asyncio
import contextlib
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from conclave import ConclaveError, _http
from conclave._http_async import AsyncTransport
from conclave._http_blocking import BlockingTransport, finish


@pytest.fixture(params=["async", "blocking"])
def write(request, monkeypatch):
    """Write through the servers a, b and c, which delay the given paths, and return the copies that have arrived."""
    monkeypatch.setattr(_http, "_RESPONSE_TIMEOUT", 600)
    delays, copies, over = {}, [], threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            over.wait(delays.get(self.path, 0))
            with contextlib.suppress(OSError):
                self.wfile.write(b'HTTP/1.0 200 OK\r\nContent-Length: 9\r\n\r\n{"rev":1}')

        def do_PUT(self):
            copies.append((self.path, self.headers["Idempotency-Key"]))
            self.do_GET()

    def run(slow, wait=0):
        delays.update(slow)
        servers = [f"http://127.0.0.1:{server.server_port}/{name}" for name in "abc"]
        kind, complete = (AsyncTransport, asyncio.run) if request.param == "async" else (BlockingTransport, finish)
        transport = kind(servers, None, 600, None)
        transport._server = servers[0]
        complete(transport.request("PUT", "/key", wait=wait))
        return copies

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield run
        over.set()
        server.shutdown()


def test_a_write_leaves_a_silent_server_under_the_same_key(write):
    (first, key), *_, (last, same_key) = write({"/a/key": 60, "/a/livez": 60, "/b/livez": 60})
    assert (first, last, key) == ("/a/key", "/c/key", same_key)


def test_a_write_stays_if_the_other_servers_are_no_better(write):
    assert len(write({"/a/key": 1.5, "/a/livez": 60, "/b/livez": 60, "/c/livez": 60})) == 1


def test_a_wait_for_a_lock_is_not_repeated_under_its_key(write):
    with pytest.raises(ConclaveError, match="silent"):
        write({"/a/key": 60, "/a/livez": 60}, wait=5)
