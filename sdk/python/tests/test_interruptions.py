"""Time limits and Ctrl-C, which raise an exception at any line of the blocking client."""

import contextlib
import functools
import gc
import linecache
import re
import signal
import socket
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import FrameType
from typing import Any

import pytest
from nodes import PATIENCE, Cluster, eventually

import conclave
from conclave import BlockingRoom, ConclaveError, LockLost, _http_keys
from conclave._http_blocking import finish

# An interrupted call leaves its coroutines and sockets to the garbage collector.
pytestmark = pytest.mark.filterwarnings(
    "ignore:coroutine .* was never awaited",
    "ignore::ResourceWarning",
    "ignore::pytest.PytestUnraisableExceptionWarning",
)

OWN_FILES = str(Path(conclave.__file__).parent)
TTL = 3

Line = tuple[str, str, str]  # the phase of the call, the function, and the code


class TimeLimit(BaseException):
    pass


class Tracer:
    """Raises `TimeLimit` at the first line of the package that `wanted` accepts."""

    def __init__(self, wanted: Callable[[Line, int], bool]) -> None:
        self.phase = "start"
        self.line: Line | None = None
        self.error: TimeLimit | None = None  # its traceback keeps all frames alive, as an error tracker's would
        self._wanted = wanted

    def run(self, call: Callable[[], object]) -> None:
        before = sys.gettrace()
        gc.disable()  # Python ignores the exceptions of finalizers
        sys.settrace(self._trace)
        try:
            call()
        except TimeLimit as error:
            self.error = error
        finally:
            sys.settrace(before)
            gc.enable()

    def _trace(self, frame: FrameType, event: str, _: object) -> Any:
        file, number = frame.f_code.co_filename, frame.f_lineno
        if not file.startswith(OWN_FILES):
            return None
        line = (
            self.phase,
            f"{file[len(OWN_FILES) + 1 : -3]}.{frame.f_code.co_name}",
            linecache.getline(file, number).strip(),
        )
        if event == "line" and self._wanted(line, number):
            self.line = line
            raise TimeLimit  # this also ends the tracing
        return self._trace


def lock(room: BlockingRoom, key: str, tracer: Tracer) -> None:
    with room.lock(key, ttl=TTL):
        tracer.phase = "end"


def fenced(room: BlockingRoom, key: str, tracer: Tracer) -> None:
    with room.fenced(key, ttl=TTL):
        tracer.phase = "end"


def acquire(room: BlockingRoom, key: str, tracer: Tracer) -> None:
    held = room.acquire(key, ttl=TTL)
    tracer.phase = "end"
    held.release()


def with_handle(room: BlockingRoom, key: str, tracer: Tracer) -> None:
    with room.acquire(key, ttl=TTL):
        tracer.phase = "end"


def writes(room: BlockingRoom, key: str, _: Tracer) -> None:
    room.change(key, lambda n: n + 1, 0)
    room.transact(lambda tx: tx.set(key, len(tx.to_dict(key))))


# Python allows no guard at these lines. At each, `acquire` has returned, and the next call on its handle has had no
# effect yet. The application can still call `release`.
UNGUARDED: dict[str, set[Line]] = {
    "acquire": {("end", "_blocking.release", "self._lock._left = True")},
    "with_handle": {
        ("start", "_with_statement.__get__", "if manager is None:"),
        ("start", "_with_statement.__get__", "method = MethodType(self._function, manager)"),
        ("start", "_with_statement.__get__", "manager._last_exit = weakref.ref(method)"),
        ("start", "_with_statement.__get__", "return method"),
        ("start", "_blocking.__enter__", "try:"),
    },
}


@pytest.fixture
def client(node: Cluster) -> Iterator[conclave.Client]:
    with conclave.Client(f"http://localhost:{node.ports[0]}", timeout=PATIENCE) as client:
        yield client
    gc.collect()  # while the warnings are ignored


def interrupt_each_line(
    client: conclave.Client, room: BlockingRoom, call: Callable[[BlockingRoom, str, Tracer], None], only: str
) -> Iterator[tuple[str, Tracer]]:
    """Repeat a call with a new key, and interrupt it at another line each time. `only` selects the functions."""
    tried: set[tuple[Line, int]] = set()

    def is_new(line: Line, number: int) -> bool:
        if (line, number) in tried or not re.search(only, line[1]):
            return False
        tried.add((line, number))
        return True

    while True:
        key, tracer = f"{call.__name__}-{len(tried)}", Tracer(is_new)
        client.close()  # so that the call looks up the host and connects
        try:
            tracer.run(functools.partial(call, room, key, tracer))
        except LockLost:  # the machine has stalled for a TTL
            continue
        if not tracer.line:
            return
        assert tracer.error, f"the exception at {tracer.line} was swallowed"
        yield key, tracer


@pytest.mark.timeout(900)  # it makes thousands of requests
def test_an_exception_at_any_line_leaves_no_lock_and_a_usable_client(
    client: conclave.Client, backend: BlockingRoom
) -> None:
    room, interrupted = client.room(backend.name), dict[str, Tracer]()
    own = r"^_blocking\.|_lock\.|_statement\."  # below these files, all forms run the same lines as the first
    for call, only in [(lock, "."), (fenced, own), (acquire, own), (with_handle, own), (writes, "^(?!_http)")]:
        for key, tracer in interrupt_each_line(client, room, call, only):
            interrupted[key] = tracer
            if not re.search(own, str(tracer.line and tracer.line[1])):
                continue  # the next round shows that the client is usable
            try:  # the client neither refuses the key itself, nor sends an old fence
                room.delete(key)
                with room.lock(key, wait=0, ttl=PATIENCE):
                    pass
            except ConclaveError as error:
                assert error.code == "locked", tracer.line  # noqa: PT017
    assert len(interrupted) > 500

    def leaks() -> list[tuple[str, Line | None]]:
        locks = finish(room._remote._request("GET", f"/v1/rooms/{room.name}/locks", returns="locks"))["locks"]
        held = [(lock["key"], interrupted[lock["key"]].line) for lock in locks if lock["key"] in interrupted]
        return [(key, line) for key, line in held if line not in UNGUARDED.get(key.partition("-")[0], ())]

    with contextlib.suppress(AssertionError):  # the next line shows the difference
        eventually(lambda: not leaks())
    assert leaks() == []
    room.end()
    interrupted.clear()
    del tracer
    gc.collect()
    assert len(set(_http_keys._idle)) == len(_http_keys._idle)  # no two calls would share a sequence


def test_an_interrupted_wait_hangs_up_although_its_traceback_is_kept() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        room = conclave.Client(f"http://127.0.0.1:{server.getsockname()[1]}").room("r")
        tracer = Tracer(lambda line, _: line[2] == "response.fp.close()")
        tracer.run(lambda: room.acquire("job"))
        connection, _ = server.accept()
        with connection, connection.makefile("rb") as request:
            connection.settimeout(PATIENCE)
            assert request.read().startswith(b"POST ")
    del tracer
    gc.collect()


class SoftTimeLimitError(Exception):
    """Like Celery's soft limit, this is an ordinary exception."""


@pytest.fixture
def expire() -> Iterator[Callable[[], None]]:
    """A function in which a time limit expires."""

    def handler(*_: object) -> None:
        raise SoftTimeLimitError

    before = signal.signal(signal.SIGUSR1, handler)
    yield lambda: signal.raise_signal(signal.SIGUSR1)
    signal.signal(signal.SIGUSR1, before)


def test_a_time_limit_in_the_token_function_ends_the_call(
    node: Cluster, backend: BlockingRoom, expire: Callable[[], None]
) -> None:
    steps: list[Callable[[], object]] = [lambda: 1 / 0, expire, lambda: None]

    def token() -> str:
        steps.pop(0)()
        return "unchecked"

    with conclave.Client(node.servers, token=token, timeout=PATIENCE) as client:
        with pytest.raises(SoftTimeLimitError):  # the function's own failure before it is retried
            client.room(backend.name).add("n")
        assert client.room(backend.name).add("n") == 1


def test_a_time_limit_in_an_outdated_transaction_ends_the_call(
    backend: BlockingRoom, expire: Callable[[], None]
) -> None:
    def outdated(tx: conclave.Transaction) -> None:
        if (tx.get("a"), tx.get("b")) == (None, None):
            backend.set("a", 1)
            expire()

    with pytest.raises(SoftTimeLimitError):
        backend.transact(outdated)


def test_locks_outside_a_with_statement_are_still_renewed(backend: BlockingRoom) -> None:
    with contextlib.ExitStack() as stack:
        locks = [stack.enter_context(backend.lock("a")), backend.lock("b").__enter__()]
        stack.push(locks[1])
        assert all(hasattr(lock, "__exit__") for lock in locks)
        gc.collect()
        assert [lock._ended for lock in locks] == [False, False]
    assert backend.lock_holders("a") == backend.lock_holders("b") == []


def test_fenced_decorates_a_function(backend: BlockingRoom) -> None:
    @backend.fenced("job")
    def fences() -> list[int]:
        return [holder.fence for holder in backend.lock_holders("job")]

    [first], [second] = fences(), fences()
    assert first < second
    assert backend.lock_holders("job") == []
