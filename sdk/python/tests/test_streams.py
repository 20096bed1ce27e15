import pytest

from conclave import ConclaveError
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
