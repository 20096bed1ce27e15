"""A heartbeat with `mutate` sets what is already there, and must still renew the TTL."""


async def test_mutate_renews_the_ttl_of_an_unchanged_value(room, http, backend):
    def beat(worker):
        worker["up"] = True

    backend.set("worker", {"up": True}, ttl=60)
    backend.mutate("worker", beat, ttl=120)
    await http.mutate("worker", beat, ttl=180)
    await room.mutate("worker", beat, ttl=240)
    assert backend.entry("worker").version == 4

    await room.mutate("worker", beat)
    assert backend.entry("worker").version == 4
