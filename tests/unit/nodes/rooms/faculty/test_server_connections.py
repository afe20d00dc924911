"""A faculty's outgoing messages wait while a connection is full, in both patterns, without sockets."""

from nodes.rooms import wire
from nodes.rooms.faculty.server_connections import PerRequestConnections, PersistentConnections
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.requirements import Requirements


def reserve(transaction_id: str) -> Reserve:
    return Reserve(transaction_id, 1, "Ciencias", 1, "Física", "2025-2", 7, 2)


def ids(payload: bytes) -> list[str]:
    return [message.transaction_id for message in wire.decode_requests(payload).messages]


class FakePersistentConnections(PersistentConnections):
    def __init__(self) -> None:
        super().__init__()
        self.has_room = True
        self.sent: list[tuple[str, list[str]]] = []

    def send(self, server: str, payload: bytes) -> bool:
        if self.has_room:
            self.sent.append((server, ids(payload)))
        return self.has_room


class FakePerRequestConnections(PerRequestConnections[int]):
    """Represents each connection by its serial number."""

    def __init__(self) -> None:
        super().__init__(connections_max=2)
        self.has_room = True
        self.opened_count = 0
        self.sent: list[tuple[int, str, list[str]]] = []
        self.closed: list[int] = []

    def send(self, transaction_id: str, server: str, connection: int | None, payload: bytes) -> int | None:
        if not self.has_room:
            return None
        if connection is None:
            self.opened_count = connection = self.opened_count + 1
        self.sent.append((connection, server, ids(payload)))
        return connection

    def close_connection(self, connection: int) -> None:
        self.closed.append(connection)


def test_blocked_messages_are_sent_with_newer_ones_once_there_is_room() -> None:
    uplink = FakePersistentConnections()
    uplink.has_room = False
    uplink.submit("t1", "a", reserve("t1"))
    uplink.submit("t2", "a", reserve("t2"))
    uplink.flush()
    uplink.submit("t2", "b", reserve("t2"))
    uplink.submit("t3", "a", reserve("t3"))
    uplink.has_room = True
    uplink.flush()
    assert uplink.sent == [("b", ["t2"])]
    uplink.blocked_servers.remove("a")
    uplink.flush()
    uplink.flush()
    assert uplink.sent == [("b", ["t2"]), ("a", ["t1", "t3"])]


def test_unsent_message_does_not_overtake_older_ones_after_a_failover() -> None:
    uplink = FakePersistentConnections()
    uplink.submit("t1", "a", reserve("t1"))
    uplink.flush()
    uplink.submit("t2", "a", reserve("t2"))
    uplink.discard_unsent()
    for transaction_id in ("t1", "t2"):
        uplink.submit(transaction_id, "b", reserve(transaction_id))
    uplink.flush()
    assert uplink.sent == [("a", ["t1"]), ("b", ["t1", "t2"])]


def test_connection_is_reused_after_a_reply_and_replaced_for_a_retry() -> None:
    uplink = FakePerRequestConnections()
    uplink.submit("t1", "a", reserve("t1"))
    uplink.flush()
    uplink.on_answer("t1")
    uplink.submit("t1", "a", Answer("t1", 1, True))
    uplink.flush()
    uplink.submit("t1", "a", Answer("t1", 1, True))  # a retry, because no reply came
    uplink.flush()
    assert uplink.sent == [(1, "a", ["t1"]), (1, "a", ["t1"]), (2, "a", ["t1"])]
    assert uplink.closed == [1]


def test_transactions_beyond_the_bound_wait_for_a_connection() -> None:
    uplink = FakePerRequestConnections()
    for transaction_id in ("t1", "t2", "t3"):
        uplink.submit(transaction_id, "a", reserve(transaction_id))
    uplink.flush()
    assert uplink.opened_count == 2
    uplink.abandon("t1")
    uplink.flush()
    assert uplink.sent[2:] == [(3, "a", ["t3"])]


def test_full_connection_is_closed_and_the_retry_opens_a_new_one() -> None:
    uplink = FakePerRequestConnections()
    uplink.submit("t1", "a", reserve("t1"))
    uplink.flush()
    uplink.on_answer("t1")
    uplink.submit("t1", "a", Answer("t1", 1, True))
    uplink.has_room = False
    uplink.flush()
    uplink.has_room = True
    uplink.flush()
    assert (len(uplink.sent), uplink.closed) == (1, [1])
    uplink.submit("t1", "a", Answer("t1", 1, True))  # the core's retry
    uplink.flush()
    assert uplink.sent[1:] == [(2, "a", ["t1"])]


def test_requests_with_many_values_are_spread_over_arrays_that_a_server_accepts() -> None:
    requirements = Requirements(dates=tuple(("2027-03-15", start, start + 5) for start in range(0, 500, 5)))
    uplink, transaction_ids = FakePersistentConnections(), [f"t{number}" for number in range(300)]
    for transaction_id in transaction_ids:
        uplink.submit(transaction_id, "a", reserve(transaction_id)._replace(fit=requirements))
    uplink.flush()
    assert [transaction_id for _, sent_ids in uplink.sent for transaction_id in sent_ids] == transaction_ids
