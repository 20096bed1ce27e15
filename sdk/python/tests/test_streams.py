import asyncio

import pytest

from conclave import ConclaveError
from conclave._early import EarlyMessages
from conclave._streams import Feed


async def test_a_slow_consumer_of_state_skips_to_the_latest_item_of_each_key():
    feed = Feed()
    stream = feed.subscribe(lambda event: [event], lambda item: item[0])
    feed.publish(("rare", 0))
    for n in range(100_000):
        feed.publish(("busy", n))
    feed.end(None)
    items = [item async for item in stream]
    assert len(items) < 2_000
    assert (items[0], items[-1]) == (("rare", 0), ("busy", 99_999))


async def test_a_slow_consumer_of_messages_gets_an_error_rather_than_a_gap():
    feed = Feed()
    stream = feed.subscribe(lambda event: [event], None)
    for n in range(60_000):
        feed.publish(n)
    assert [await anext(stream) for _ in range(50_000)] == list(range(50_000))
    with pytest.raises(ConclaveError, match="limit_exceeded"):
        await anext(stream)


async def test_a_large_state_or_revision_is_no_backlog():
    feed = Feed()
    stream = feed.subscribe(lambda keys: keys, lambda key: key, [range(150_000)])
    for _ in range(2):
        feed.publish(range(120_000))
    feed.end(None)
    assert len({key async for key in stream}) == 150_000


async def test_a_stream_of_ever_new_keys_is_bounded():
    feed = Feed()
    stream = feed.subscribe(lambda key: [key], lambda key: key)
    for key in range(110_000):
        feed.publish(key)
    feed.end(None)
    with pytest.raises(ConclaveError, match="limit_exceeded"):
        _ = [key async for key in stream]


async def test_early_messages_reach_listeners_that_start_together_but_not_their_successor(monkeypatch):
    monkeypatch.setattr("conclave._early.now", lambda: 0)
    feed, early = Feed(), EarlyMessages()
    for n in range(1_500):
        early.hold({"data": n})

    def listen():
        stream = feed.subscribe(lambda message: [message["data"]], None)
        early.replay("topic", stream)
        return stream

    first, beside = listen(), listen()
    assert await anext(first) == 500
    first.close()
    successor = listen()
    feed.end(None)
    assert [n async for n in beside] == list(range(500, 1_500))
    assert [n async for n in successor] == []


async def test_early_messages_reach_each_task_that_starts_together_once():
    early = EarlyMessages()
    early.hold({"data": "hello"})

    async def listen():
        feed = Feed()
        stream = feed.subscribe(lambda message: [message["data"]], None)
        early.replay("topic", stream)
        feed.end(None)
        return [data async for data in stream]

    async def listen_twice():
        return await listen() + await listen()

    assert await asyncio.gather(listen_twice(), listen_twice()) == [["hello"], ["hello"]]
    assert await asyncio.create_task(listen()) == []
