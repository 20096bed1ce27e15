import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from conclave import ConclaveError, LockLost


@pytest.fixture
def other(node, name):
    room = node.client.room(f"tëam/{name}?")
    room.open()
    return room


def test_a_transaction_runs_again_if_another_room_has_changed(node, backend, other):
    new = node.client.room(f"new-{backend.name}", lasting=True)
    backend.set("n", 1)
    changes = [lambda: new.set("list/1", 1), lambda: other.store("s").set("n", 10)]

    def gather(tx):
        there = tx.room(other.name).store("s")
        total = tx.get("n") + there.get("n", 0) + len(tx.room(new.name).to_dict("list/"))
        if changes:
            changes.pop()()
        tx.set("before", 1)
        there.set("n", total)
        there.room(backend.name).delete("n")
        return tx.get("n"), there.get("n"), there.get("before")

    assert backend.transact(gather) == (None, 12, None)
    assert (backend.to_dict(), other.store("s").to_dict()) == ({"before": 1}, {"n": 12})


def test_each_key_gets_the_fence_of_the_lock_in_its_own_room(backend, other):
    def both(tx):
        tx.room(backend.name).add("k")
        tx.room(other.name).add("k")

    held = backend.acquire("k")
    held.transact(both)
    held.room(other.name).transact(both)
    other.add("k", under=held._lock)
    with held.room(other.name).fenced("k") as inner:
        inner.transact(both)
        backend.break_lock("k")
        with pytest.raises(LockLost):
            inner.set("late", 1)
    with pytest.raises(LockLost):
        held.release()
    assert (backend.to_dict(), other.to_dict()) == ({"k": 3}, {"k": 4})


async def test_the_end_of_the_room_of_the_lock_is_a_lost_lock(http, backend):
    async def write(tx):
        tx.room(f"unopened-{backend.name}").set("k", await tx.room("unopened").get("k"))

    held = await http.acquire("k")
    with pytest.raises(ConclaveError, match="no_session") as refused:
        await held.transact(write)
    assert not isinstance(refused.value, LockLost)
    backend.end()
    with pytest.raises(LockLost):
        await held.transact(write)
    with pytest.raises(LockLost):
        await held.release()


def test_another_rooms_transaction_ends_with_the_function(backend, other):
    leaked = backend.transact(lambda tx: tx.room(other.name))
    for late in (leaked, leaked.room("third")):
        with pytest.raises(ConclaveError, match="is over"):
            late.set("k", 1)


async def test_a_joined_room_refuses_other_rooms(room):
    with pytest.raises(ConclaveError, match="joined room"):
        await room.transact(lambda tx: tx.room("other").set("k", 1))


def test_a_transaction_keeps_the_writes_of_all_threads(backend, other):
    def switch_threads(frame, event, argument):
        time.sleep(0.0001)
        return switch_threads

    def write_all(tx):
        def write(n):
            sys.settrace(lambda frame, *_: switch_threads if frame.f_code.co_filename.endswith("_draft.py") else None)
            tx.room(other.name).set(f"k{n}", n)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(write, range(64)))

    backend.transact(write_all)
    assert other.to_dict() == {f"k{n}": n for n in range(64)}


@pytest.mark.parametrize("options", [{"lasting": False}, {"linger": 60}, {"idle_timeout": 60}])
def test_a_handle_with_lasting_refuses_a_temporary_lifetime(node, name, options):
    room = node.client.room(name, lasting=True)
    with pytest.raises(ConclaveError, match=r"bad_request.*persistent"):
        room.open(**options)
    assert room.info() is None


def test_a_transaction_that_only_reads_finishes_however_busy_its_keys_are(node, backend):
    busy, runs = node.client.room(f"{backend.name}-busy", lasting=True), []
    backend.set("seat/1", 1)
    busy.set("bid", 0)

    def read(tx):
        closed = tx.room(f"{backend.name}-closed")
        seen = len(tx.to_dict("seat/") | closed.to_dict("seat/")), tx.room(busy.name).get("bid"), closed.get("absent")
        runs.append(seen)
        if len(runs) == 1:
            backend.set("seat/2", 2)
        busy.add("bid")
        return seen

    assert (backend.transact(read), len(runs)) == ((2, 2, None), 3)


@pytest.mark.parametrize("options", [{}, {"silence": 0}])
def test_open_obeys_the_lasting_of_its_handle(node, name, options):
    room = node.client.room(name, lasting=True)
    assert room.info() is None
    room.open(state={"n": 1}, **options)
    info = room.info()
    assert (info.room, info.lasting, info.counts["keys"]) == (name, True, 1)


def test_the_options_of_tx_room_also_apply_to_the_room_of_the_transaction(node, name):
    room = node.client.room(name)
    assert room.transact(lambda tx: [tx.room(name, lasting=True).get(key) for key in "ab"]) == [None, None]
    room.transact(lambda tx: tx.set("n", tx.room(name, lasting=True).get("n", 0) + 1))
    first = room.info()
    assert first.lasting
    room.end()
    room.open()
    for read_first in (lambda tx: None, lambda tx: tx.get("n")):
        with pytest.raises(ConclaveError, match="session_ended"):
            room.transact(lambda tx, read=read_first: tx.room(name, session=first.session).set("n", read(tx)))
