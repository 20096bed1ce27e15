import json
import socket

import pytest

from conclave import ConclaveError, _http
from conclave._http_blocking import BlockingTransport, finish
from conclave._http_outcome import interpret, no_connection, no_response, verdict

LOST = no_response("http://a", OSError())
NOT_SENT = no_connection("http://a", OSError(), untrusted=False)
UNAVAILABLE = ConclaveError("unavailable", "no leader", "safe")


def node(code, retry="never"):
    return 400, json.dumps({"code": code, "retry": retry}).encode()


@pytest.mark.parametrize(
    ("response", "unknown"),
    [
        *[(node(code), False) for code in ("conflict", "locked", "stale_fence", "wrong_type", "no_session")],
        *[(node(code), True) for code in ("bad_request", "unauthenticated", "session_ended", "limit_exceeded")],
        *[(node(code, "safe"), True) for code in ("unavailable", "rate_limited")],
        *[((status, b"a page"), True) for status in (200, 301, 404, 429, 502)],
    ],
)
def test_only_a_remembered_response_settles_an_unsure_attempt(response, unknown):
    with pytest.raises(ConclaveError) as last:
        interpret("http://a", *response, {})
    error = verdict(last.value, unsure=True)
    assert (error.retry == "unknown", error.code == "unknown_outcome") == (unknown, unknown)
    assert verdict(last.value, unsure=False).retry != "unknown"


@pytest.mark.parametrize("clock", ["now", "time.time"])
@pytest.mark.parametrize(
    ("errors", "retry"),
    [
        ([LOST, LOST], "unknown"),
        ([UNAVAILABLE, NOT_SENT], "safe"),
        ([UNAVAILABLE, LOST], "unknown"),
        ([NOT_SENT, NOT_SENT, NOT_SENT, UNAVAILABLE, UNAVAILABLE], "safe"),
    ],
)
def test_a_write_is_not_repeated_five_minutes_after_it_was_first_sent(monkeypatch, clock, errors, retry):
    transport, attempts = BlockingTransport(["http://127.0.0.1:1"], None, 9000, None), []

    async def fail(server, *_):
        attempts.append(server)
        raise errors[len(attempts) - 1]

    monkeypatch.setattr(transport, "_exchange", fail)
    monkeypatch.setattr(f"conclave._http.{clock}", lambda: 200.0 * len(attempts))
    with pytest.raises(ConclaveError) as failure:
        finish(transport.request("POST", "/txn"))
    assert (failure.value.retry, len(attempts)) == (retry, len(errors))


def test_no_retry_begins_so_late_that_its_response_could_be_cut_off(monkeypatch):
    transport, attempts = BlockingTransport(["http://127.0.0.1:1"], None, 3, None), []

    async def fail(server, *_):
        attempts.append(server)
        raise UNAVAILABLE if len(attempts) == 1 else LOST

    monkeypatch.setattr(transport, "_exchange", fail)
    monkeypatch.setattr("conclave._http.now", lambda: 2.8 * len(attempts))
    with pytest.raises(ConclaveError) as failure:
        finish(transport.request("POST", "/txn"))
    assert (failure.value.retry, len(attempts)) == ("safe", 1)


def test_each_return_to_a_name_connects_to_its_next_address(monkeypatch):
    transport = BlockingTransport(["http://nodes:7400"], None, 1, None)
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: [(0, 0, 0, "", (f"127.0.0.{n}", 0)) for n in "123"])
    monkeypatch.setattr(socket, "create_connection", lambda address, _: address[0])
    first = []
    for moves in range(4):
        first.append(transport._create_connection(("nodes", 7400), _http.CONNECT_TIMEOUT, None)[-1])
        transport._leave("http://nodes:7400", moves)
    assert "".join(first) == "1231"
