"""`change` and `transact`, in all three clients."""

import asyncio
import contextlib
import inspect
from concurrent.futures import ThreadPoolExecutor

import pytest

import conclave
from conclave import ConclaveError
from conclave._http import Transport


@pytest.fixture(params=["room", "backend", "http"])
def call(request, room, backend, http):
    """Call a method of one of the clients."""
    client = {"room": room, "backend": backend, "http": http}[request.param]

    async def run(method, *arguments, **options):
        method = getattr(client, method)
        if inspect.iscoroutinefunction(method):
            return await method(*arguments, **options)
        return await asyncio.to_thread(method, *arguments, **options)

    run.kind = request.param
    return run


@pytest.mark.parametrize(
    ("value", "function"), [(10, lambda _: None), ({"a": 1}, lambda d: d.get("b")), ([1], lambda q: q.append(2))]
)
async def test_a_function_that_returns_none_is_refused(call, backend, value, function):
    await call("set", "k", value)
    with pytest.raises(ConclaveError, match=r"bad_request: .*KEEP.*DELETE.*set to store None"):
        await call("change", "k", function)
    with pytest.raises(ConclaveError, match="use set for that"):
        await call("update", "k", None)
    assert (backend.get("k"), backend.entry("k").version) == (value, 1)


@pytest.mark.parametrize("guard", ["if_rev", "under"])
async def test_a_guard_that_is_none_is_refused(call, backend, guard):
    await call("set", "k", [1], ttl=None, timeout=None)
    for method, *arguments in [("set", 2), ("delete",), ("append", [2]), ("change", lambda _: conclave.KEEP)]:
        with pytest.raises(ConclaveError, match=f"bad_request: {guard}: "):
            await call(method, "k", *arguments, **{guard: None})
    assert backend.entry("k").version == 1


@pytest.mark.parametrize("absent", [None, ""])
async def test_an_absent_session_or_store_is_refused(node, backend, room, http, absent):
    with pytest.raises(ConclaveError, match="leave out the argument"):
        node.client.room(backend.name, session=absent)
    for client in (backend, room, http):
        with pytest.raises(ConclaveError, match="bad_request: store: "):
            client.store(absent)


@pytest.mark.parametrize("call", ["backend", "http"], indirect=True)
async def test_a_list_of_several_pages_has_one_revision(call, backend, monkeypatch):
    def write(n):
        backend.transact(lambda tx: [tx.set(f"k/{key}", n) for key in ("a", "b", "c")])

    async def small_pages(self, method, path, body=None, query=None, **options):
        if options["returns"] == "entries":  # a transaction precedes each request
            writes.append(None)
            write(len(writes))
            query = query if "all" in query else {**query, "limit": 1}
        return await request(self, method, path, body, query, **options)

    backend.set("other", 1)
    request, writes = Transport.request, []
    monkeypatch.setattr(Transport, "request", small_pages)
    assert await call("to_dict", "k/") == {"k/a": 2, "k/b": 2, "k/c": 2}
    assert await call("get", "other") == 1


async def test_change_can_decline_and_delete(call, backend):
    assert await call("change", "k", lambda _: conclave.KEEP, 7) == 7
    assert backend.to_dict() == {}
    await call("set", "k", [1])
    assert await call("change", "k", lambda old: old.append(2) or conclave.KEEP) == [1]
    assert backend.entry("k").version == 1
    assert await call("change", "k", lambda _: conclave.DELETE, ttl=5) is None
    assert backend.to_dict() == {}


async def test_a_transaction_reads_its_own_writes(call, backend, room):
    messages = room.messages("news")
    await call("set", "vote/a", 1)
    await call("set", "vote/b", 2)

    def write(tx):
        tx.delete_prefix("vote/a")
        tx.set("vote/c", 3)
        tx.store("notes").set("n", None, ttl=600)
        tx.send("news", "counted")

    def function(tx):
        before = tx.to_dict("vote/")
        write(tx)
        return before, tx.to_dict("vote/"), tx.get("vote/a", "gone"), tx.store("notes").get("n", 0)

    async def async_function(tx):
        before = await tx.to_dict("vote/")
        write(tx)
        return before, await tx.to_dict("vote/"), await tx.get("vote/a", "gone"), await tx.store("notes").get("n", 0)

    result = await call("transact", async_function if call.kind == "http" else function)
    assert result == ({"vote/a": 1, "vote/b": 2}, {"vote/b": 2, "vote/c": 3}, "gone", None)
    assert backend.to_dict() == result[1]
    assert backend.store("notes").entry("n").expires_at
    assert call.kind == "room" or (await anext(messages)).data == "counted"


async def test_a_key_that_appears_under_a_listed_prefix_is_a_conflict(call, backend):
    def count(tx, votes):
        if not votes:
            backend.set("vote/late", 1)
        tx.set("count", len(votes))

    async def async_count(tx):
        count(tx, await tx.to_dict("vote/"))

    await call("transact", async_count if call.kind == "http" else lambda tx: count(tx, tx.to_dict("vote/")))
    assert backend.get("count") == 1


async def test_a_transaction_that_raises_or_is_over_writes_nothing(call, backend):
    with pytest.raises(ZeroDivisionError):
        await call("transact", lambda tx: (tx.set("k", 1), 1 / 0))
    leaked = await call("transact", lambda tx: tx)
    with pytest.raises(ConclaveError, match="transaction is over"):
        leaked.set("k", 1)
    assert backend.to_dict() == {}


async def test_an_async_function_is_refused_where_it_would_not_be_awaited(room, backend):
    async def function(tx):
        tx.set("k", 1)

    with pytest.raises(ConclaveError, match="must not be async"):
        await room.transact(function)
    with pytest.raises(ConclaveError, match="must not be async"):
        backend.transact(function)


async def test_endless_conflicts_end_with_the_timeout(room, backend):
    def function(tx):
        tx.set("copy", tx.get("n"))
        backend.add("n")

    with pytest.raises(ConclaveError, match="conflict") as caught:
        backend.transact(function, timeout=2)
    assert (caught.value.retry, backend.get("copy")) == ("safe", None)


async def test_calls_that_wait_together_see_each_other_and_get_their_own_results(room):
    def double(tx):
        tx.set("n", tx.get("n") * 2)
        return tx.get("n")

    rev = (await room.set("start", 0)) or room.entry("start").rev
    results = await asyncio.gather(
        room.change("n", lambda n: n + 1, 0),
        room.change("n", lambda n: n + 1),
        room.transact(double),
        room.add("n", 10),
        room.add("n", 10),
        room.change("n", lambda n: n + 1),
        room.delete("n"),
        room.delete("n"),
    )
    assert results == [1, 2, 4, 14, 24, 25, True, False]
    await room.set("end", 0)
    assert room.entry("end").rev - rev == 8, "each write that changes something has its own revision"


async def test_a_function_does_not_fail_on_a_write_that_is_refused(room):
    results = await asyncio.gather(
        room.set("k", "x" * 70_000), room.change("k", lambda n: n + 1, 0), room.add("k"), return_exceptions=True
    )
    assert (results[0].code, results[1:]) == ("limit_exceeded", [1, 2])


def enter(queue, me="ada"):
    if me not in queue:
        queue.append(me)


async def test_a_double_click_leaves_the_list(call, backend):
    for _ in range(2):
        assert await call("mutate", "k", enter, []) == ["ada"]
    assert backend.entry("k").version == 1


async def test_mutate_ignores_the_result_and_refuses_what_it_cannot_edit(call, backend):
    assert await call("mutate", "k", lambda q: q.pop(), [1, 2]) == [1]
    with pytest.raises(ConclaveError, match="pass a default"):
        await call("mutate", "absent", enter)
    with pytest.raises(ConclaveError, match="must not be async"):
        await call("mutate", "k", asyncio.sleep)
    assert backend.to_dict() == {"k": [1]}


async def test_a_change_is_not_refused_for_the_size_of_a_write_before_it(room):
    results = await asyncio.gather(
        room.set("k", "x" * 70_000), room.change("k", lambda text: text + "y", ""), return_exceptions=True
    )
    assert (results[0].code, results[1]) == ("limit_exceeded", "y")


async def test_append_and_remove_return_the_list_at_their_path(call):
    assert await call("remove", "show", [1], path=["in", "seats"]) == []
    assert await call("append", "show", [1, 2], path=["in", "seats"], initial={"stock": 1}) == [1, 2]
    assert await call("remove", "show", [1], path=["in", "seats"]) == [2]
    assert await call("remove", "show", [1], path=["missing", "seats"]) == []


async def test_a_bound_is_final_also_in_a_transaction(call, backend):
    assert await call("add", "show", -1, path=["stock"], min=0, initial={"stock": 1}) == 0
    runs = []

    def buy(tx):
        runs.append(1)
        tx.append("sold", ["x"], max_length=5)
        tx.add("show", -1, path=["stock"], min=0)

    with pytest.raises(ConclaveError) as refused:
        await call("transact", buy)
    assert (refused.value.details["reason"], runs, backend.get("sold")) == ("bound", [1], None)


async def test_an_edit_keeps_the_deadline_and_the_binding(call, room, backend):
    assert await room.claim("k").take(ttl=600)
    before = backend.entry("k")
    await call("change", "k", lambda _: [1])
    await call("mutate", "k", lambda items: items.append(2))
    entry = backend.entry("k")
    assert (entry.value, entry.expires_at, entry.bound_to) == ([1, 2], before.expires_at, room.peer_id)
    await call("change", "k", lambda _: 3, ttl=6000)
    assert backend.entry("k").expires_at > before.expires_at
    assert backend.entry("k").bound_to == room.peer_id
    await call("set", "k", 4)
    assert (backend.entry("k").expires_at, backend.entry("k").bound_to) == (None, None)


async def test_an_edit_keeps_the_deadline_of_a_write_in_its_batch(room):
    await asyncio.gather(room.set("k", 0, ttl=600), *(room.change("k", lambda n: n + 1) for _ in range(3)))
    assert room["k"] == 3
    assert room.entry("k").expires_at


@pytest.mark.parametrize("kind", [asyncio.CancelledError, BaseException])
async def test_a_base_exception_fails_only_its_own_write(room, kind):
    def fail(_):
        raise kind

    calls = room.set("before", 1), room.change("k", fail), room.transact(fail), room.set("after", 1)
    outcomes = await asyncio.gather(*calls, return_exceptions=True)
    assert [type(outcome) for outcome in outcomes[1:3]] == [kind, kind]
    assert room.to_dict() == {"before": 1, "after": 1}


@pytest.mark.parametrize("fails", [True, False])
async def test_a_call_that_writes_nothing_ends_although_its_key_changes_during_each_run(call, backend, fails):
    backend.set("bid", 0)
    seen = []

    def bid(value):
        seen.append(value)
        if len(seen) < 10:
            with ThreadPoolExecutor() as rival:
                rival.submit(backend.add, "bid").result()
        if fails:
            raise ValueError("too low")

    async def over_http(tx):
        bid(await tx.get("bid"))

    with pytest.raises(ValueError, match="too low") if fails else contextlib.nullcontext():
        await call("transact", over_http if call.kind == "http" else lambda tx: bid(tx.get("bid")))
    assert len(seen) == (2 if call.kind == "room" else 1)
