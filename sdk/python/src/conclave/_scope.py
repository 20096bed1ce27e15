"""The locks under which a store of a joined room writes."""

from dataclasses import dataclass

from ._arguments import seconds
from ._batch import Write
from ._core import Core
from ._errors import bad_request
from ._json import Object
from ._locks import Lock
from ._model import Place


@dataclass(frozen=True)
class Scope:
    core: Core
    guards: tuple[Lock, ...] = ()

    def under(self, lock: object) -> Scope:
        if lock is None:
            return self
        if not (isinstance(lock, Lock) and lock._core is self.core and lock.fence):
            raise bad_request("under: must be a lock that was acquired in this room")
        return Scope(self.core, (*self.guards, lock))

    def fences(self) -> dict[Place, int]:
        """Return the fences that writes of locked keys carry now."""
        lent = [lock for lock in list(self.core.locks.held.values()) if lock._lends]
        return {lock.place: lock.fence for lock in (*lent, *self.guards)}

    def check(self) -> None:
        for lock in self.guards:
            lock.check()

    async def submit(self, write: Write, timeout: float | None = None) -> Object:
        self.check()
        write.guards = self.guards
        limit = self.core.timeout if timeout is None else seconds("timeout", timeout)
        return await self.core.home.run(lambda: self.core.writer.submit(write, limit), limit)
