"""An HTTP proxy in front of a node, which records the requests and lets a test interfere with them."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

import aiohttp
from aiohttp import web
from nodes import stop_accepting
from yarl import URL

DROP = web.Response()  # closes the connection without a response
_FORWARDED = (
    "Authorization",
    "Content-Type",
    "Idempotency-Key",
    "Conclave-Session",
    "Conclave-Fences",
)


@dataclass
class Seen:
    """A request. One that is no batch is its own only part."""

    path: str
    token: str | None
    parts: list[dict[str, Any]]

    @property
    def is_batch(self) -> bool:
        return self.path == "/v1/batch"


Hook = Callable[[Seen], Awaitable[web.Response | None]]


class Front:
    """`before` runs before a request is forwarded, and `after` before its response is. Each may return its own."""

    def __init__(self, node: str, has_batches: bool = True) -> None:
        self.seen: list[Seen] = []
        self.before: Hook | None = None
        self.after: Hook | None = None
        self._node, self._has_batches = node, has_batches

    @property
    def sizes(self) -> list[int]:
        return [len(seen.parts) for seen in self.seen]

    async def __aenter__(self) -> Front:
        self._session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))
        self._runner = web.ServerRunner(web.Server(self._serve, handler_cancellation=True), shutdown_timeout=0.1)
        await self._runner.setup()
        self._site = web.TCPSite(self._runner, "127.0.0.1", 0)
        await self._site.start()
        self.url = f"http://127.0.0.1:{self._runner.addresses[0][1]}"
        return self

    async def __aexit__(self, *_: object) -> None:
        await stop_accepting(self._site._server)
        await self._runner.cleanup()
        await self._session.close()

    async def _serve(self, request: web.BaseRequest) -> web.Response:
        if request.path == "/livez":
            return web.Response()
        data, headers = await request.read(), {k: request.headers[k] for k in _FORWARDED if k in request.headers}
        body = json.loads(data or "null")
        alone = {"method": request.method, "path": request.raw_path, "headers": headers, "body": body}
        parts = body["requests"] if request.path == "/v1/batch" else [alone]
        seen = Seen(request.raw_path, headers.get("Authorization"), parts)
        self.seen.append(seen)
        response = await self.before(seen) if self.before else None
        if response is None:
            response = await self._forward(request.method, seen, data, headers)
            own = await self.after(seen) if self.after else None
            response = response if own is None else own
        if response is DROP and request.transport:
            request.transport.abort()
            await asyncio.Event().wait()  # until the lost connection cancels this handler
        return response

    async def _forward(self, method: str, seen: Seen, data: bytes, headers: dict[str, str]) -> web.Response:
        path = "/v1/no-such-route" if seen.is_batch and not self._has_batches else seen.path
        url = URL(self._node + path, encoded=True)
        async with self._session.request(method, url, data=data or None, headers=headers) as response:
            kept = {k: response.headers[k] for k in _FORWARDED if k in response.headers}
            return web.Response(status=response.status, body=await response.read(), headers=kept)
