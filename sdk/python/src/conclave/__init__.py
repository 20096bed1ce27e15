"""The Python client of Conclave: shared state and locks for realtime rooms.

`join` makes an asyncio program a peer of a room, with a live local copy. `Client` makes blocking HTTP requests, for
web backends and scripts, and `AsyncClient` makes them with asyncio. `sign_token` and `verify_webhook` need no
connection.
"""

from ._async_client import AsyncClient, AsyncFenced, AsyncHeld, AsyncRoom, AsyncStore
from ._blocking import BlockingFenced, BlockingHeld, BlockingRoom, BlockingStore, Client
from ._blocking_lock import BlockingLock
from ._change import DELETE, KEEP, Action
from ._claim import Claim
from ._connection import VERSION as __version__  # noqa: N811
from ._errors import ConclaveError, LockLost, Retry
from ._list_rooms import ALL_ROOMS, AllRooms, ListedRoom
from ._listen import HeardMessage
from ._locks import Lock
from ._model import Author, Change, Entry, KeptMessage, LockHolder, Message, Peer, RoomInfo, Status, StatusChange, Tally
from ._operations import WriteOptions
from ._room import ConclaveRoom, Joining, join
from ._room_updates import RoomEvent, RoomUpdate
from ._serve_rooms import Load
from ._signing import sign_token, verify_webhook
from ._socket import Socket, SocketClosed
from ._store import Fenced, Fencing, Store
from ._streams import Stream
from ._tenure import AsyncServed
from ._transaction import AsyncTransaction, Transaction
from ._watch import Watch

__all__ = [
    "ALL_ROOMS",
    "DELETE",
    "KEEP",
    "Action",
    "AllRooms",
    "AsyncClient",
    "AsyncFenced",
    "AsyncHeld",
    "AsyncRoom",
    "AsyncServed",
    "AsyncStore",
    "AsyncTransaction",
    "Author",
    "BlockingFenced",
    "BlockingHeld",
    "BlockingLock",
    "BlockingRoom",
    "BlockingStore",
    "Change",
    "Claim",
    "Client",
    "ConclaveError",
    "ConclaveRoom",
    "Entry",
    "Fenced",
    "Fencing",
    "HeardMessage",
    "Joining",
    "KeptMessage",
    "ListedRoom",
    "Load",
    "Lock",
    "LockHolder",
    "LockLost",
    "Message",
    "Peer",
    "Retry",
    "RoomEvent",
    "RoomInfo",
    "RoomUpdate",
    "Socket",
    "SocketClosed",
    "Status",
    "StatusChange",
    "Store",
    "Stream",
    "Tally",
    "Transaction",
    "Watch",
    "WriteOptions",
    "__version__",
    "join",
    "sign_token",
    "verify_webhook",
]
