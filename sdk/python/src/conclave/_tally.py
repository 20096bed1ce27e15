"""Tallies. Each ends with its socket, so it is requested again after every `hello`."""

import asyncio
import copy
from dataclasses import dataclass, field

from ._arguments import present
from ._connection import Connection
from ._errors import ConclaveError, retry_after
from ._json import Object, dumps
from ._model import Tally
from ._requests import Request
from ._streams import Feed, Stream


@dataclass(eq=False)
class _Subscription:
    feed: Feed[Tally | None] = field(default_factory=Feed)
    latest: list[Tally | None] = field(default_factory=list)  # empty until the first result
    request: Request | None = None  # on the present socket

    def publish(self, tally: Tally | None) -> None:
        if self.latest != [tally]:
            self.latest = [tally]
            self.feed.publish(tally)


class Tallies:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._open: dict[str, _Subscription] = {}  # by request, so that the streams of one prefix share it

    def follow(self, store: str, prefix: str, by: str | None = None) -> Stream[Tally | None]:
        self._prune()
        body = dumps({"do": "tally", "store": store, "prefix": prefix, **present(by=by)})
        tally = self._open.setdefault(body, _Subscription())
        stream = tally.feed.subscribe(lambda result: [copy.deepcopy(result)], lambda _: None, tally.latest)
        if self._connection.status == "closed":
            self.end(self._connection.error)
        self._start(body)
        return stream

    def connected(self, new_session: bool) -> None:
        for body, tally in self._open.items():
            tally.request = None
            if new_session:
                tally.publish(None)
            self._start(body)

    def _start(self, body: str) -> None:
        tally = self._open.get(body)
        if not tally or tally.request or self._connection.status != "connected":
            return
        request = tally.request = self._connection.request(body, "once")

        def responded(response: asyncio.Future[Object]) -> None:
            error = response.exception()
            if not isinstance(error, ConclaveError) or self._open.get(body) is not tally or tally.request != request:
                return
            tally.request = None
            if error.retry == "never":
                self._open.pop(body).feed.end(error)
            else:
                asyncio.get_running_loop().call_later(retry_after(error) or 1, self._start, body)

        request.response.add_done_callback(responded)

    def receive(self, frame: Object) -> None:
        self._prune()
        result = frame["tally"]
        for tally in self._open.values():
            if tally.request and tally.request.id == frame["for"]:
                fields = [result.get(name) for name in ("counts", "other", "total", "rev", "users")]
                tally.publish(None if result["counts"] is None else Tally(*fields))

    def _prune(self) -> None:
        """End the tallies whose streams are all closed or unreferenced."""
        for body in [body for body, tally in self._open.items() if not tally.feed.streams]:
            if request := self._open.pop(body).request:
                self._connection.request(dumps({"do": "unwatch", "watch": request.id}), "once")

    def end(self, error: ConclaveError | None) -> None:
        while self._open:
            self._open.popitem()[1].feed.end(error)
