"""Lets aiohttp use the client's own lookups."""

import asyncio
import socket
from collections.abc import Callable
from typing import Any

import aiohttp

from ._http_names import SLOW, Names
from ._tasks import finishes

Order = Callable[[list[Any]], list[Any]]


class Resolver(aiohttp.ThreadedResolver):
    """Needs no thread of the event loop's executor, which the application can use up."""

    def __init__(self, names: Names, order: Order) -> None:
        super().__init__()
        self._names, self._order = names, order

    async def resolve(self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC) -> list[Any]:
        lookup = asyncio.wrap_future(self._names.look_up(host).addresses)
        try:
            if not await finishes(lookup, SLOW):
                self._names.look_up_all()
            addresses = self._order(await lookup)
        finally:
            lookup.cancel()
        common = {"hostname": host, "port": port, "proto": 0, "flags": socket.AI_NUMERICHOST | socket.AI_NUMERICSERV}
        return [{**common, "host": a, "family": socket.AF_INET6 if ":" in a else socket.AF_INET} for a in addresses]
