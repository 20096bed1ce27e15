"""The example of "One owner for each room". `TestReplicas` in sdk/scenarios runs it with many rooms and faults."""

import contextlib
import importlib.util

import pytest
from nodes import PACKAGE, PATIENCE

import conclave


@pytest.mark.parametrize("is_replaced", [False, True])
async def test_only_the_owner_ends_a_room(node, backend, is_replaced):
    spec = importlib.util.spec_from_file_location("replica", PACKAGE / "examples/replica.py")
    example = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(example)

    async def answer_call(_room, _held):
        if is_replaced:
            backend.break_lock("owner")

    example.answer_call = answer_call
    async with conclave.AsyncClient(node.servers, timeout=PATIENCE) as client:
        with pytest.raises(conclave.LockLost) if is_replaced else contextlib.nullcontext():
            await example.Replica(client, capacity=1, join_timeout=3600).own(client.room(backend.name), "session")
    assert len(list(node.client.rooms(backend.name))) == int(is_replaced)
