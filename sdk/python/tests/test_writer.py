"""The writer's deadlines, with a connection that sends nothing."""

import asyncio
import time
from types import SimpleNamespace

import pytest

from conclave import ConclaveError
from conclave._batch import Write
from conclave._writer import Writer


async def test_a_contended_write_gets_its_overtime_even_if_the_timer_is_late():
    changed = SimpleNamespace(notify=lambda: None, until=lambda _: asyncio.Event().wait())
    connection = SimpleNamespace(changed=changed, error=None, end_delay=lambda: None)
    writer = Writer(SimpleNamespace(ready=True, connection=connection))
    write = Write(rebuilds=True)
    call = asyncio.create_task(writer.submit(write, 0.05))
    await asyncio.sleep(0)
    writer._conclude(write, {"applied": False})
    write.sent = True
    time.sleep(0.1)  # a blocked event loop delays the timer
    await asyncio.sleep(0.01)
    assert write.overdue

    write.sent = False  # the last attempt was a conflict too
    write.overdue()
    with pytest.raises(ConclaveError, match="conflict"):
        await call
    writer.task.cancel()
