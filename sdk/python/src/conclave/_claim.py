"""Claims: entries that are bound to the peer that holds them."""

from collections.abc import Callable

from ._arguments import millis, present, segment
from ._batch import Write
from ._deadlines import Sent
from ._draft import Draft
from ._errors import ConclaveError, is_hidden_conflict
from ._json import Object
from ._model import Place
from ._operations import conditional, operation
from ._scope import Scope


class Claim:
    """A key that only one peer has at a time, such as a seat.

    It becomes free when its holder leaves the room, or at its deadline. To make it permanent, as for a paid seat, `set`
    the key: `change` keeps the binding and the deadline.
    """

    def __init__(self, scope: Scope, place: Place) -> None:
        segment("key", place[1])
        self._scope = scope
        self._core = scope.core
        self._place = place

    @property
    def holder(self) -> str | None:
        """The id of the peer that has the claim, according to the local copy."""
        peer: str | None = self._core.replica.entries.get(self._place, {}).get("bound_to")
        return peer

    @property
    def mine(self) -> bool:
        """Whether this client has the claim. In an outage, it turns false before anybody else can take the claim."""
        return self._is_bound() and not self._core.lease.over and self._core.lease.deadlines.left(self._place) > 0

    def _is_bound(self) -> bool:
        return self.holder is not None and self.holder == self._core.peer

    def _is_of_same_user(self, entry: Object) -> bool:
        peers, author = self._core.replica.peers, entry["by"]
        own = peers.get(self._core.peer or "", {})
        # Without the list of peers, only the author tells who the holder is.
        holder = peers.get(self.holder or "") or (author if author.get("peer") == self.holder else {})
        field = "user" if own.get("user") else "ref"
        return bool(self.holder and own.get(field)) and own[field] == holder.get(field)

    async def take(self, value: object = True, *, ttl: float | None = None, take_over: bool = False) -> bool:
        """Take the claim if it is free, store `value` under its key, and return `mine`. A lost race is not an error.

        With `ttl`, the claim ends after this many seconds. Taking it again keeps its deadline, or starts a new hold if
        the old one is just ending.

        With `take_over`, the call also takes the claim from another peer of the same user, such as this app before a
        restart, and keeps its deadline. Without tokens, `ref` identifies the user.
        """
        core = self._core
        core.home.check("a claim")
        put = operation("put", self._place, {}, self._scope.fences().get(self._place), {"value": value, "bind": True})
        ttl_ms, deadlines = millis("ttl", ttl), core.lease.deadlines

        def build(draft: Draft) -> Sent | None:
            entry = core.replica.entries.get(self._place)
            if entry and not self._is_bound() and not (take_over and self._is_of_same_user(entry)):
                return None
            kept = deadlines.shortened(self._place, ttl_ms)
            draft.write(conditional(put | present(ttl_ms=kept), entry["rev"] if entry else 0))
            return deadlines.sending(self._place, kept)

        try:
            await self._write(build)
        finally:
            if not core.closed:  # the write may also be applied after a timeout
                probe = {"do": "locks", "store": self._place[0], "key": self._place[1]}
                core.lease.hold(self._place, probe, self._probed)
        return self.mine

    async def _write(self, build: Callable[[Draft], Sent | None]) -> None:
        sent: Sent | None = None

        def attempt(draft: Draft) -> None:
            nonlocal sent
            sent = build(draft)

        try:
            await self._scope.submit(Write(attempt, rebuilds=True, leads=True))
        except ConclaveError as error:
            if sent and error.retry != "unknown" and error.code != "unknown_outcome":
                self._core.lease.deadlines.withdraw(self._place, sent)
            if not is_hidden_conflict(error):  # somebody else has the claim
                raise

    def _probed(self, _: Object) -> None:
        if not self._is_bound() and not self._core.writer.busy:
            self._core.lease.drop(self._place)
            self._core.lease.deadlines.forget(self._place)

    async def release(self) -> None:
        """Give the claim back, if this client has it. `mine` ends when the request is sent."""
        core = self._core
        delete = operation("delete", self._place, {}, self._scope.fences().get(self._place), {})

        def build(draft: Draft) -> Sent | None:
            if not self._is_bound():
                return None
            draft.write(conditional(delete, core.replica.entries[self._place]["rev"]))
            return core.lease.deadlines.sending(self._place, 0)

        await self._write(build)

    async def wait_lost(self) -> None:
        """Return as soon as `mine` is false."""
        self._core.home.check("a claim")
        await self._core.holdings.until(lambda: not self.mine)
