"""The messages of a room that a handler serves (O7 of writing-a-client.md)."""

import asyncio
import contextlib
import re
from collections.abc import AsyncGenerator, Callable, Iterator
from dataclasses import dataclass
from typing import Any

from ._arguments import segment
from ._errors import bad_request
from ._http_async import AsyncTransport
from ._json import Object
from ._model import Author, to_author
from ._tasks import stop
from ._watch_rooms import EventWatch


@dataclass(frozen=True)
class HeardMessage:
    """What `AsyncServed.listen` yields. Only kept messages have an `id`, and the `name` of the sending peer."""

    data: Any
    sender: Author
    id: str | None = None
    name: str | None = None


class _Messages:
    """Turns frames into messages, and the session's end into None. A reset sends the kept messages again."""

    def __init__(self, session: str, after: str) -> None:
        self._session, self._after = session, after

    def forget_pages(self) -> None:
        """Do nothing, because each page is passed on at once."""

    def receive(self, frame: Object) -> Iterator[HeardMessage | None]:
        snapshot = frame.get("snapshot")
        if snapshot and snapshot["session"] != self._session:
            yield None
        for event in snapshot.get("messages", ()) if snapshot else frame.get("events", ()):
            if event["type"] == "session" and event["state"] == "ended":
                yield None
            elif event["type"] == "message" and self._is_new(event.get("id")):
                self._after = event.get("id", self._after)
                yield HeardMessage(event.get("data"), to_author(event["from"]), event.get("id"), event.get("name"))

    def _is_new(self, message_id: str | None) -> bool:
        """Compare ids, which are numbers in base 36."""
        return not message_id or (len(message_id), message_id) > (len(self._after), self._after)


def listen(
    transport: AsyncTransport,
    room_path: str,
    session: str,
    topic: str,
    after: str | None,
    returned: asyncio.Event,
    on_end: Callable[[], None],
) -> AsyncGenerator[HeardMessage]:
    """Check the arguments at once, and connect when the loop begins. `returned` is set at the handler's end."""
    if not isinstance(after, str | None) or not re.fullmatch(r"(m[0-9a-z]+)?", after or ""):
        raise bad_request(f"after: {after!r:.80} is not the id of a message")
    path = f"{room_path}/events?type=message&topic={segment('topic', topic)}&kept=true"
    return _until_end(EventWatch(transport, path, _Messages(session, after or "")).updates(), returned, on_end)


async def _until_end(
    messages: AsyncGenerator[HeardMessage | None], returned: asyncio.Event, on_end: Callable[[], None]
) -> AsyncGenerator[HeardMessage]:
    async with contextlib.aclosing(messages):
        while not returned.is_set():
            # A task that the handler has left behind is not cancelled with it.
            step, over = asyncio.ensure_future(anext(messages)), asyncio.create_task(returned.wait())
            try:
                await asyncio.wait([step, over], return_when=asyncio.FIRST_COMPLETED)
            finally:
                await stop(step, over)
            if step.cancelled():
                return
            message = step.result()
            if not message:
                on_end()
                await asyncio.sleep(0)  # lets the handler's cancellation arrive here
                return
            yield message
