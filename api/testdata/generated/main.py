"""Takes a lock and does a compare-and-set with the client that openapi-python-client generates. See check."""

import sys

from conclave_client import Client
from conclave_client.api.keys import get_key, put_key
from conclave_client.api.locks import acquire_lock, release_lock
from conclave_client.models import Acquire, Code, Done, Entry, Grant, PutKeyIfNoneMatch

client = Client(sys.argv[1], raise_on_unexpected_status=True)
key = ("python", "default", "orders/1")

grant, busy = (acquire_lock.sync(*key, client=client, lasting=True, body=Acquire(ttl_ms=600_000)) for _ in range(2))
assert isinstance(grant, Grant), grant
assert busy.code == Code.LOCKED, busy

holder = {"client": client, "fence": grant.fence, "owner": grant.owner}
put_key.sync(*key, **holder, body="new", if_none_match=PutKeyIfNoneMatch("*"))
entry = get_key.sync(*key, client=client)
assert isinstance(entry, Entry), entry
won, lost = (put_key.sync(*key, **holder, body="paid", if_match=f'"{entry.rev}"') for _ in range(2))
assert won.version == 2, won
assert lost.code == Code.CONFLICT, lost

assert isinstance(release_lock.sync(*key, **holder), Done)
