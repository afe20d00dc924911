"""Queue a faculty's messages to the servers, on persistent or per-transaction connections (requirement A4).

These classes implement `Uplink` without I/O. Subclasses add sockets (async_pattern, broker_pattern) or the simulator's
virtual network.
"""

from abc import ABC, abstractmethod
from typing import Final, NamedTuple

from nodes.rooms import wire
from nodes.transport.encoding import ARRAY_NODES_MAX, Encoding, pack_payloads
from projections.rooms.commands import Answer, Reserve

CONNECTIONS_MAX: Final = 128
"""Transactions that may have a connection at once. Others wait, oldest first.

Each connection takes two of the faculty's OWN_DESCRIPTORS (nodes.transport.connection_limits).
"""


class PersistentConnections(ABC):
    """The asynchronous pattern: one connection to every server, many transactions in flight.

    The messages of one loop iteration are sent to a server as one array, even a single message, so that the server
    responds in arrays too. Messages wait while the socket is full, at most one per transaction in flight.
    """

    def __init__(self) -> None:
        self._unsent_messages: dict[str, tuple[str, Reserve | Answer]] = {}
        self.blocked_servers: set[str] = set()
        """Servers whose socket is full. The subclass removes a server when its socket is writable again."""

    @abstractmethod
    def send(self, server: str, payload: bytes) -> bool:
        """Send a payload to a server. Return False if its socket is full."""

    def submit(self, transaction_id: str, server: str, message: Reserve | Answer) -> None:
        self._unsent_messages[transaction_id] = server, message

    def abandon(self, transaction_id: str) -> None:
        self._unsent_messages.pop(transaction_id, None)

    def discard_unsent(self) -> None:
        self._unsent_messages.clear()

    def flush(self) -> None:
        outbox: dict[str, dict[str, Reserve | Answer]] = {}
        for transaction_id, (server, message) in self._unsent_messages.items():
            if server not in self.blocked_servers:
                outbox.setdefault(server, {})[transaction_id] = message
        for server, messages in outbox.items():
            encoded_messages = [wire.encode(message, Encoding.MSGPACK) for message in messages.values()]
            # A server drops an array with too many values, and each value takes at least one byte.
            for payload in pack_payloads(
                encoded_messages, Encoding.MSGPACK, lone_as_array=True, bytes_max=ARRAY_NODES_MAX
            ):
                if not self.send(server, payload):  # earlier payloads are resent too, which is idempotent
                    self.blocked_servers.add(server)
                    break
            else:
                for transaction_id in messages:
                    del self._unsent_messages[transaction_id]


class _TransactionConnection[C](NamedTuple):
    server: str
    handle: C
    awaits_reply: bool


class PerRequestConnections[C](ABC):
    """The load-balancing broker pattern: a connection for each transaction, at most `connections_max` at one time.

    `C` is the subclass's connection type.

    A connection strictly alternates requests and responses. A transaction's request and its answer to the proposal
    normally share one; a retry closes it and opens a new one to the active server.
    """

    def __init__(self, connections_max: int = CONNECTIONS_MAX) -> None:
        self._connections_max = connections_max
        self._connections: dict[str, _TransactionConnection[C]] = {}
        self._unsent_messages: dict[str, tuple[str, Reserve | Answer]] = {}

    @abstractmethod
    def send(self, transaction_id: str, server: str, connection: C | None, payload: bytes) -> C | None:
        """Send on `connection`, or on a new one if it is None. Return the connection used, or None on failure."""

    @abstractmethod
    def close_connection(self, connection: C) -> None:
        """Close the connection."""

    def submit(self, transaction_id: str, server: str, message: Reserve | Answer) -> None:
        connection = self._connections.get(transaction_id)
        # A REQ socket cannot send again before its reply arrives, so a retry needs a new connection.
        if connection is not None and (connection.awaits_reply or connection.server != server):
            self.abandon(transaction_id)
        self._unsent_messages[transaction_id] = (server, message)

    def abandon(self, transaction_id: str) -> None:
        self._unsent_messages.pop(transaction_id, None)
        connection = self._connections.pop(transaction_id, None)
        if connection is not None:
            self.close_connection(connection.handle)

    def discard_unsent(self) -> None:
        self._unsent_messages.clear()

    def flush(self) -> None:
        for transaction_id, (server, message) in list(self._unsent_messages.items()):
            connection = self._connections.get(transaction_id)
            if connection is None and len(self._connections) >= self._connections_max:
                continue
            handle = None if connection is None else connection.handle
            handle = self.send(transaction_id, server, handle, wire.encode(message, Encoding.MSGPACK))
            if handle is None:
                self.abandon(transaction_id)  # the core's retry tries again, on a new connection
                continue
            self._connections[transaction_id] = _TransactionConnection(server, handle, awaits_reply=True)
            del self._unsent_messages[transaction_id]

    def on_answer(self, transaction_id: str) -> None:
        """Mark the transaction's connection as ready for its next request."""
        self._connections[transaction_id] = self._connections[transaction_id]._replace(awaits_reply=False)
