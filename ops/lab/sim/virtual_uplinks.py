"""Simulated faculty-to-server connections for both messaging patterns (see `nodes.rooms.faculty.server_connections`).

On the virtual network, a connection is just a route name.
"""

from collections.abc import Callable
from typing import Final

from nodes.rooms.faculty.server_connections import PerRequestConnections, PersistentConnections

CONNECTIONS_MAX: Final = 2
"""Fewer connections than a faculty has requests in flight, so that some requests must wait."""

Send = Callable[[str, bytes, bytes], bool]
"""A function that sends (server, route, payload) and returns False if the socket's queue is full."""


class VirtualDealerUplink(PersistentConnections):
    """A faculty's simulated link to the servers in the asynchronous pattern: one lasting connection per server."""

    def __init__(self, name: str, send: Send) -> None:
        super().__init__()
        self._route = name.encode()
        self._send_payload = send

    def send(self, server: str, payload: bytes) -> bool:
        """Send a payload. Return False if the socket's queue is full."""
        return self._send_payload(server, self._route, payload)

    def flush(self) -> None:
        """Mark all sockets as writable again and send the queued messages.

        A simulated send buffer stays full for only one loop iteration.
        """
        self.blocked_servers.clear()
        super().flush()

    def accept_reply_on(self, route: bytes) -> bool:
        """Return whether a payload that arrives on `route` should be accepted."""
        return route == self._route

    def close_unless_waiting(self, route: bytes, waits_for: Callable[[str], bool]) -> None:
        """Do nothing: the connection stays open after a reply."""


class VirtualReqUplink(PerRequestConnections[bytes]):
    """A faculty's simulated link to the servers in the load-balancing broker pattern: a connection per transaction."""

    def __init__(self, name: str, send: Send) -> None:
        super().__init__(CONNECTIONS_MAX)
        self._name = name
        self._send_payload = send
        self._opened_connection_count = 0

    def send(self, transaction_id: str, server: str, connection: bytes | None, payload: bytes) -> bytes | None:
        """Send a payload, opening a connection if needed. Return the connection, or None if its queue is full."""
        if connection is None:
            self._opened_connection_count += 1
            connection = f"{self._name}, connection {self._opened_connection_count}".encode()
        return connection if self._send_payload(server, connection, payload) else None

    def close_connection(self, connection: bytes) -> None:
        """Do nothing: `accept_reply_on` rejects later payloads on a closed connection."""

    def accept_reply_on(self, route: bytes) -> bool:
        """Return whether a reply is expected on `route`, and mark it as received if so."""
        transaction_id = self._transaction_for_route(route)
        if transaction_id is None or not self._connections[transaction_id].awaits_reply:
            return False
        self.on_answer(transaction_id)
        return True

    def close_unless_waiting(self, route: bytes, waits_for: Callable[[str], bool]) -> None:
        """Close the connection `route` unless its transaction is still waiting for a reply."""
        transaction_id = self._transaction_for_route(route)
        if transaction_id is not None and not waits_for(transaction_id):
            self.abandon(transaction_id)

    def _transaction_for_route(self, route: bytes) -> str | None:
        return next((key for key, connection in self._connections.items() if connection.handle == route), None)
