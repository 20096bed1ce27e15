import random
from collections.abc import Iterator

from conclave._json import Object
from conclave._model import Place
from conclave._replica import Replica
from conclave._sorted_places import BLOCK_SIZE


def write(replica: Replica, kind: str, key: str, store: str = "default") -> None:
    replica.apply({"type": kind, "store": store, "key": key, "value": 1})


def test_the_places_under_a_prefix_follow_puts_deletes_and_sessions() -> None:
    replica, rng = Replica(), random.Random(1)
    keys = [f"{n:04}" for n in range(8 * BLOCK_SIZE)]

    def check(prefix: str) -> None:
        wanted = sorted(at for at in replica.entries if at[0] == "default" and at[1].startswith(prefix))
        assert replica.under("default", prefix) == wanted

    for kind in ("put", "put", "delete", "delete", "put"):
        rng.shuffle(keys)
        for step, key in enumerate(keys):
            write(replica, kind, key)
            if step % 97 == 0:
                check(key[: rng.randint(1, 4)])
        write(replica, kind, "2", "default2")
        for prefix in ("", "0", "1", "2"):
            check(prefix)
    replica.apply({"type": "session", "state": "ended"})
    assert replica.under("default", "0") == []


class CountingEntries(dict[Place, Object]):
    scans = 0

    def __iter__(self) -> Iterator[Place]:
        self.scans += 1
        return super().__iter__()


def test_only_the_first_read_of_a_prefix_visits_all_keys() -> None:
    replica = Replica()
    replica.entries = entries = CountingEntries()
    write(replica, "put", "a/1")
    assert replica.under("default", "") == [("default", "a/1")]  # builds no index
    assert replica.under("default", "a/") == [("default", "a/1")]
    write(replica, "put", "a/0")
    assert replica.under("default", "a/") == [("default", "a/0"), ("default", "a/1")]
    assert entries.scans == 2
