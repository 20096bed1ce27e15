"""Detects a task that waits for a lock whose block is waiting for that task."""

import asyncio
from typing import Any

from ._errors import bad_request, log
from ._interrupt import awaited_tasks


def refuse_nesting(key: str, holder: asyncio.Task[Any] | None, *, endless: bool, inside: bool) -> None:
    """Refuse a certain deadlock, and warn of a possible one. `inside` says that the block has started this task."""
    task = asyncio.current_task()
    if holder is task or (endless and task in list(awaited_tasks(holder))):
        raise bad_request(f"the lock {key!r} is not reentrant, and its block is waiting for this call")
    if endless and inside:
        log.warning("a task of the block of the lock %r waits for it; the block must not await it", key)
