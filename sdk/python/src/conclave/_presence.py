"""Presence: a value of each peer that the others see, but that is not stored."""

import asyncio
from typing import Any

from ._errors import ConclaveError, log, retry_after
from ._json import dumps
from ._operations import message
lazy from ._core import Core

TOPIC = "~presence"
_INTERVAL = 0.05  # the shortest time between two values of this peer


class Presence:
    def __init__(self, core: Core) -> None:
        self.others: dict[str, Any] = {}
        self.task: asyncio.Task[None] | None = None
        self._core = core
        self._own: str | None = None  # as a request
        self._unsent = False

    def set(self, value: object) -> None:
        own = dumps({"do": "send", **message(TOPIC, value, None, ephemeral=True)})
        if own != self._own:
            self._own = own
            self.resend()

    def resend(self) -> None:
        self._unsent = True
        if self._own and self._core.connection.status == "connected" and (not self.task or self.task.done()):
            self.task = asyncio.create_task(self._send(), name="conclave presence")

    async def _send(self) -> None:
        connection = self._core.connection
        while self._own and self._unsent and connection.status == "connected":
            self._unsent, pause = False, _INTERVAL
            try:
                await asyncio.shield(connection.request(self._own, "once").response)
            except ConclaveError as error:
                if error.retry != "never":  # otherwise the others would keep an outdated value
                    self._unsent, pause = True, retry_after(error) or 10 * _INTERVAL
                elif connection.status == "connected":
                    log.warning("the servers have refused this peer's presence: %s", error)
            await asyncio.sleep(pause)

    def prune(self) -> None:
        """Forget the values of peers that have left."""
        self.others = {peer: value for peer, value in self.others.items() if peer in self._core.replica.peers}
