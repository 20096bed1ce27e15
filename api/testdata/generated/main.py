"""Uses locks, keys and the admin API with the client that openapi-python-client generates. See check."""

import subprocess
import sys
from pathlib import Path

from conclave_client import Client
from conclave_client.api.cluster import add_member, get_snapshot
from conclave_client.api.keys import get_key, put_key
from conclave_client.api.locks import acquire_lock, release_lock
from conclave_client.api.stores import merge_store
from conclave_client.models import Acquire, AddMemberBody, Code, Done, Entry, Grant, MergeStoreBody, PutKeyIfNoneMatch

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

merge_store.sync("python", "default", client=client, body=MergeStoreBody(delete=["orders/1"]))
assert get_key.sync(*key, client=client).code == Code.NOT_FOUND

# Only a request with both fields gets as far as the check of the address.
refused = add_member.sync(client=client, body=AddMemberBody(id="n2", peer_addr="http://127.0.0.1"))
assert refused.code == Code.BAD_REQUEST and "HOST:PORT" in refused.detail, refused

Path("rooms.backup").write_bytes(get_snapshot.sync(client=client).payload.read())
subprocess.run([sys.argv[2], "snapshot", "inspect", "rooms.backup"], check=True, stdout=subprocess.DEVNULL)
