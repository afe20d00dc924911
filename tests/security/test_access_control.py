"""Access control at every listener (acceptance case CP11).

A client with an unknown key or the wrong role can neither send nor receive, and an authorized client cannot impersonate
another.
"""

import signal
from functools import partial

import pytest

from es.replication.messages import (
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    CompareAndSwap,
    Fetch,
    Frame,
    Granted,
    Heartbeat,
    Member,
    Message,
    Mismatch,
    Prevote,
    Register,
    Registered,
    RolledBack,
    WitnessClock,
)
from nodes.rooms.wire.messages import DirectoryRequest
from nodes.rooms.wire.schema import to_wire_map
from projections.rooms.directory.events import GrantCreated
from projections.rooms.directory.grants import TOKEN
from tests.api.feeds import grants_of
from tests.process.running_cluster import RunningCluster, wait_for
from tests.process.verdict import Journal, askers_after
from tests.process.wire_client import JSON, MSGPACK, Clients, ack, cie, dump, lib, load, new_id, sol
from tests.process.wire_client import Message as WireMessage
from tests.security.listeners import (
    BATCHES,
    BEACONS,
    HEARTBEATS,
    LISTENER_NAMES,
    PROGRAMS,
    PUBLISHERS,
    REPAIR,
    REQUESTS,
    WITNESS,
    Listener,
    activity_metrics,
    listeners_of,
    logged_refusals,
    pack_all,
)
from tests.security.raw_clients import UNAUTHORIZED_CLIENTS, RawClients, Socket
from tests.unit.rooms.directory.office import grant
from tests.waiting import WITHIN_S

ANSWER_MS = int(1_000 * WITHIN_S)
SILENCE_MS = 300

ALL_PRINCIPALS = (
    "server:a", "server:b", "server:c", "witness", "faculty:1", "faculty:501", "program:1/1", "program:1/*",
    "program:2/*", "operator:ana", "auditor:local",
)  # fmt: skip
SERVERS = {"server:a", "server:b"}
UNCONFIGURED_SERVER = "server:c"
"""A server whose key is allowed, but which is not in the configuration."""

AUTHORIZED = {
    "requests": {"faculty:1", "faculty:501", "operator:ana"},
    "heartbeats": {*SERVERS, "faculty:1", "faculty:501", "operator:ana", "auditor:local"},
    "batches": SERVERS,
    "beacons": SERVERS,
    "repair": SERVERS,
    "witness": SERVERS,
    "programs": {"program:1/1", "program:1/*"},
}
"""The principals that may connect to each listener. A server may not connect to its own listeners."""

SERVERS_ONLY = (BATCHES, BEACONS, REPAIR, WITNESS)
for_each_listener = pytest.mark.parametrize("listener_name", LISTENER_NAMES)


class OpenTransaction:
    """An authorized faculty's transaction, which stays open while another client is refused."""

    def __init__(self, running: RunningCluster, clients: Clients, journal: Journal, term: str) -> None:
        self._client = clients.dealer(running.active()["requests"])
        self._journal = journal
        self._request = sol(term, 2, 1)
        assert self._client.ask(self._request)["tipo"] == "PROP"

    def finish(self) -> None:
        """Confirm the transaction, then check that a new transaction succeeds too."""
        assert self._confirm(self._request)["status"] == "ACCEPTED"
        next_request = {**self._request, "transaction_id": new_id()}
        assert self._client.ask(next_request)["tipo"] == "PROP"
        assert self._confirm(next_request)["status"] == "ACCEPTED"

    def _confirm(self, request: WireMessage) -> WireMessage:
        return self._journal.saw(request["faculty_id"], self._client.ask(ack(request)))


@pytest.fixture
def open_transaction(running: RunningCluster, clients: Clients, journal: Journal, term: str) -> OpenTransaction:
    """A transaction that was opened before the test."""
    return OpenTransaction(running, clients, journal, term)


@pytest.fixture
def listeners(running: RunningCluster) -> dict[str, Listener]:
    return dict(listeners_of(running))


def received_nothing(raw_clients: RawClients, listener: Listener, sockets: list[Socket]) -> bool:
    """Return whether none of the sockets has received a message.

    At a periodic publisher, first wait until a later, authorized subscriber receives one, which shows that messages
    were sent.
    """
    if listener.name in PUBLISHERS and listener.name != "batches":  # batches need a request
        assert raw_clients.connect_as(listener.authorized, listener).poll(ANSWER_MS)
    return not any(socket.poll(0) for socket in sockets)


@for_each_listener
@pytest.mark.parametrize("kind", UNAUTHORIZED_CLIENTS)
def test_cp11_unauthorized_client_is_refused_counted_and_exchanges_nothing(
    running: RunningCluster,
    raw_clients: RawClients,
    open_transaction: OpenTransaction,
    listeners: dict[str, Listener],
    listener_name: str,
    kind: str,
) -> None:
    listener, reasons = listeners[listener_name], UNAUTHORIZED_CLIENTS[kind][1]
    refusals_before, metrics_before = listener.refusal_counts(), activity_metrics(running)
    unauthorized_socket = raw_clients.connect_unauthorized(kind, listener)
    wait_for(lambda: listener.refusal_counts() != refusals_before, f"{kind} refused at {listener_name}")
    assert activity_metrics(running) == metrics_before
    open_transaction.finish()
    assert received_nothing(raw_clients, listener, [unauthorized_socket])
    new_refusals = {
        reason: count - refusals_before[reason]
        for reason, count in listener.refusal_counts().items()
        if count != refusals_before[reason]
    }
    assert list(new_refusals.values()) == [1] and new_refusals.keys() <= reasons, (
        "expected one refusal, with this reason"
    )


@for_each_listener
def test_cp11_key_with_the_wrong_role_is_refused(
    running: RunningCluster,
    raw_clients: RawClients,
    open_transaction: OpenTransaction,
    listeners: dict[str, Listener],
    listener_name: str,
) -> None:
    listener = listeners[listener_name]
    unconfigured = {UNCONFIGURED_SERVER} if listener_name in SERVERS_ONLY or listener_name == HEARTBEATS else set()
    wrong_principals = [
        principal_name
        for principal_name in ALL_PRINCIPALS
        if principal_name not in AUTHORIZED[listener_name] | unconfigured or principal_name == listener.owner
    ]
    expected_refusals, metrics_before = (
        listener.refusal_counts()["wrong_role"] + len(wrong_principals),
        activity_metrics(running),
    )
    sockets = [raw_clients.connect_as(principal_name, listener) for principal_name in wrong_principals]
    wait_for(
        lambda: listener.refusal_counts()["wrong_role"] >= expected_refusals,
        f"{len(wrong_principals)} refused at {listener_name}",
    )
    assert activity_metrics(running) == metrics_before
    open_transaction.finish()
    assert received_nothing(raw_clients, listener, sockets)
    assert listener.refusal_counts()["wrong_role"] == expected_refusals


@pytest.mark.parametrize("listener_name", [HEARTBEATS, *SERVERS_ONLY])
def test_cp11_server_missing_from_the_configuration_is_refused(
    running: RunningCluster,
    raw_clients: RawClients,
    open_transaction: OpenTransaction,
    listeners: dict[str, Listener],
    listener_name: str,
) -> None:
    listener, metrics_before = listeners[listener_name], activity_metrics(running)
    expected_refusals = listener.refusal_counts()["not_configured"] + 1
    socket = raw_clients.connect_as(UNCONFIGURED_SERVER, listener)
    wait_for(
        lambda: listener.refusal_counts()["not_configured"] >= expected_refusals,
        f"{UNCONFIGURED_SERVER} refused at {listener_name}",
    )
    assert activity_metrics(running) == metrics_before
    open_transaction.finish()
    assert received_nothing(raw_clients, listener, [socket])
    assert listener.refusal_counts()["not_configured"] == expected_refusals


@for_each_listener
def test_cp11_authorized_client_can_send_or_receive(
    running: RunningCluster,
    raw_clients: RawClients,
    open_transaction: OpenTransaction,
    listeners: dict[str, Listener],
    listener_name: str,
) -> None:
    """Control: shows that the refusal tests would notice an admitted client."""
    listener = listeners[listener_name]
    metrics_before, refusals_before = activity_metrics(running), listener.refusal_counts()
    socket = raw_clients.connect_as(listener.authorized, listener)
    if listener_name in PUBLISHERS:
        wait_for(partial(_receives_after_a_request, socket, open_transaction), f"a message from {listener_name}")
    else:
        wait_for(
            lambda: activity_metrics(running) != metrics_before,
            f"the malformed message to be counted at {listener_name}",
        )
    if listener_name in (REQUESTS, WITNESS, PROGRAMS):
        assert socket.poll(ANSWER_MS)
    if listener_name == PROGRAMS:
        # The malformed message is answered first. A request still in progress would change the next test's metrics.
        wait_for(lambda: receive_reply(socket)["status"] == "ACCEPTED", "the result of the valid request")
    assert listener.refusal_counts() == refusals_before


def _receives_after_a_request(subscriber: Socket, open_transaction: OpenTransaction) -> bool:
    open_transaction.finish()
    return bool(subscriber.poll(100))


@for_each_listener
def test_cp11_refusal_is_logged_with_address_and_key(
    raw_clients: RawClients, listeners: dict[str, Listener], listener_name: str
) -> None:
    """Refusal logging is rate-limited per second, so the client reconnects until its refusal is logged."""
    listener = listeners[listener_name]

    def is_refusal_logged(principal: str) -> bool:
        refusals_before, count = listener.refusal_counts()["wrong_role"], len(logged_refusals(listener))
        raw_clients.connect_as(principal, listener)
        wait_for(
            lambda: listener.refusal_counts()["wrong_role"] > refusals_before, f"{principal} refused at {listener_name}"
        )
        return any(
            line["level"] == "warning"
            and line["reason"] == "wrong_role"
            and line["address"].startswith("127.0.0.1")
            and line["key"].startswith(f"{principal}#")
            for line in logged_refusals(listener)[count:]
        )

    wait_for(partial(is_refusal_logged, "program:2/*"), "a log entry that names the key")


# --- impersonation

HASH = bytes(32)


def messages_never_sent_by_clients(cluster_id: str, member: Member) -> list[Message]:
    """Return messages that a genuine server never sends to the repair or witness listener, even in its own name."""
    register = Register(cluster_id, 9, member, (member,), 1)
    return [
        Frame(cluster_id, 9, 9, b""),
        Beacon(register, 9, HASH, 9, 9, 9),
        Batches(cluster_id, 9, 9, 0, HASH, 9, ()),
        Mismatch(cluster_id, 9, HASH, 9, HASH),
        RolledBack(cluster_id, 9, member, 9),
        Granted(cluster_id, 9, member),
        Registered(register, 9),
        WitnessClock(cluster_id, 9),
    ]


def forged_messages(listener_name: str, cluster_id: str, own_member: Member, impersonated: Member) -> list[Message]:
    """Return messages under another server's name, followed by messages that belong to another role."""

    def backup_messages(member: Member) -> list[Message]:
        acks = Ack(cluster_id, 9, member, 9, HASH), BeaconAck(cluster_id, 9, member, 9, 9, HASH, 9)
        return [*acks, Fetch(cluster_id, 9, member, 0, HASH)]

    def witness_messages(member: Member) -> list[Message]:
        swap = CompareAndSwap(cluster_id, 9, member, member, (member,), "", 9)
        return [Heartbeat(cluster_id, 9, member), Prevote(cluster_id, 9, member), swap]

    matching_messages, wrong_role_messages = (
        (backup_messages, witness_messages) if listener_name == REPAIR else (witness_messages, backup_messages)
    )
    return [
        *matching_messages(impersonated),
        *messages_never_sent_by_clients(cluster_id, own_member),
        *wrong_role_messages(own_member),
    ]


@pytest.mark.parametrize("listener_name", [REPAIR, WITNESS])
@pytest.mark.parametrize("impersonated", ["the active one", "c"])
def test_cp11_server_cannot_impersonate_another_server_or_role(
    running: RunningCluster,
    raw_clients: RawClients,
    open_transaction: OpenTransaction,
    listeners: dict[str, Listener],
    listener_name: str,
    impersonated: str,
) -> None:
    listener, register = listeners[listener_name], witness_state(running)
    own_member = Member(listener.authorized.partition(":")[2], "i")
    name = running.active()["name"] if impersonated == "the active one" else impersonated
    messages = forged_messages(listener_name, running.config.cluster_id, own_member, Member(name, "i"))
    expected_refusals, metrics_before = listener.refusal_counts()["identity"] + len(messages), activity_metrics(running)
    impostor = raw_clients.connect_as(listener.authorized, listener, *pack_all(*messages))
    wait_for(lambda: listener.refusal_counts()["identity"] >= expected_refusals, f"{len(messages)} messages refused")
    assert listener.refusal_counts()["identity"] == expected_refusals
    assert activity_metrics(running) == metrics_before
    assert witness_state(running) == register
    open_transaction.finish()
    assert not impostor.poll(0)


def witness_state(running: RunningCluster) -> dict:
    """Return the witness's status without its free disk space and its periodic disk check, which change anyway."""
    return {key: value for key, value in running.complete_status()["witness"].items() if key not in ("disk", "jobs")}


def receive_reply(socket: Socket) -> WireMessage:
    assert socket.poll(ANSWER_MS)
    (message,) = load(socket.recv_multipart()[-1])
    return message


@pytest.mark.parametrize("encoding", [JSON, MSGPACK])
def test_a18_faculty_cannot_request_or_confirm_for_another_faculty(
    running: RunningCluster,
    raw_clients: RawClients,
    clients: Clients,
    journal: Journal,
    listeners: dict[str, Listener],
    term: str,
    encoding: str,
) -> None:
    listener, owner_request = listeners[REQUESTS], sol(term, 3, 1)
    owner = clients.dealer(listener.endpoint)
    owner.ask(owner_request)
    refusals_before, seq = listener.refusal_counts()["identity"], running.active()["seq"]
    for message in (sol(term, 1, 0), owner_request, ack(owner_request), ack(owner_request, "REJECT")):
        res = receive_reply(raw_clients.connect_as("faculty:502", listener, dump(message, encoding)))
        assert (res["status"], res["code"]) == ("INVALID", "FORBIDDEN")
    reply_without_faculty = receive_reply(
        raw_clients.connect_as("faculty:502", listener, dump(ack(owner_request, named=False), encoding))
    )
    assert reply_without_faculty["code"] == "UNKNOWN_TRANSACTION", "the faculty defaults to the key's owner"
    assert listener.refusal_counts()["identity"] == refusals_before + 4
    assert askers_after(running, seq) == []
    assert journal.saw(501, owner.ask(ack(owner_request)))["status"] == "ACCEPTED"


@pytest.mark.parametrize("encoding", [JSON, MSGPACK])
def test_cp11_release_needs_the_owner_or_an_operator_and_closing_needs_an_operator(
    running: RunningCluster,
    raw_clients: RawClients,
    clients: Clients,
    journal: Journal,
    listeners: dict[str, Listener],
    term: str,
    encoding: str,
) -> None:
    listener, owner_request = listeners[REQUESTS], sol(term, 3, 1)
    owner = clients.dealer(listener.endpoint)
    owner.ask(owner_request)
    journal.saw(501, owner.ask(ack(owner_request)))
    seq = running.active()["seq"]

    wrong_principals = [
        principal_name
        for principal_name in ("program:1/1", "program:1/*", "auditor:local", *SERVERS, "witness")
        if principal_name != listener.owner
    ]
    expected_refusals = listener.refusal_counts()["wrong_role"] + len(wrong_principals)
    sockets = [
        raw_clients.connect_as(principal_name, listener, dump(lib(owner_request), encoding), dump(cie(term), encoding))
        for principal_name in wrong_principals
    ]
    wait_for(lambda: listener.refusal_counts()["wrong_role"] >= expected_refusals, f"{len(wrong_principals)} refused")
    assert listener.refusal_counts()["wrong_role"] == expected_refusals

    refusals_before = listener.refusal_counts()["identity"]
    forbidden_requests = [
        ("faculty:502", lib(owner_request)),
        ("faculty:502", cie(term)),
        ("faculty:501", cie(term)),
        ("operator:ana", sol(term, 1, 0)),
        ("operator:ana", owner_request),
        ("operator:ana", ack(owner_request, "REJECT")),
    ]
    for principal, message in forbidden_requests:
        res = receive_reply(raw_clients.connect_as(principal, listener, dump(message, encoding)))
        assert (res["tipo"], res["status"], res["code"]) == ("RES", "INVALID", "FORBIDDEN")
    assert listener.refusal_counts()["identity"] == refusals_before + len(forbidden_requests)
    assert any(
        line["reason"] == "identity" and line["key"].startswith("faculty:502#") for line in logged_refusals(listener)
    )
    assert askers_after(running, seq) == []
    assert not any(socket.poll(0) for socket in sockets)

    release_reply = receive_reply(raw_clients.connect_as("operator:ana", listener, dump(lib(owner_request), encoding)))
    assert (release_reply["status"], release_reply["code"]) == ("CANCELED", "RELEASED")
    close_reply = receive_reply(raw_clients.connect_as("operator:ana", listener, dump(cie(term), encoding)))
    assert (close_reply["tipo"], close_reply["semester"], close_reply["salones"]) == ("CER", term, 0)


def test_a18_program_cannot_request_for_another_program(
    running: RunningCluster, raw_clients: RawClients, journal: Journal, listeners: dict[str, Listener], term: str
) -> None:
    listener, programs = listeners[PROGRAMS], running.config.faculty(1).programs
    refusals_before, seq = listener.refusal_counts()["identity"], running.active()["seq"]
    request_fields = {"salones": 1, "laboratorios": 0, "semestre": term}
    for program in (programs[2], "Programa nuevo"):
        res = receive_reply(
            raw_clients.connect_as("program:1/1", listener, dump({"programa": program, **request_fields}, JSON))
        )
        assert (res["status"], res["code"]) == ("INVALID", "FORBIDDEN")
    assert listener.refusal_counts()["identity"] == refusals_before + 2
    assert askers_after(running, seq) == []
    own_result = receive_reply(
        raw_clients.connect_as("program:1/1", listener, dump({"programa": programs[1], **request_fields}, JSON))
    )
    assert journal.saw(1, own_result)["status"] == "ACCEPTED"


def test_faculty_and_program_keys_cannot_create_a_grant_or_name_a_person(
    running: RunningCluster, raw_clients: RawClients, listeners: dict[str, Listener], term: str
) -> None:
    def send(principal: str, listener_name: str, message: WireMessage) -> WireMessage:
        return receive_reply(raw_clients.connect_as(principal, listeners[listener_name], dump(message, JSON)))

    token = grant(term, "operator:ana", kind=TOKEN)
    creation = to_wire_map(DirectoryRequest(new_id(), GrantCreated(token)))
    person = {"autor": {"nombre": "Olga", "via": "proxy"}}
    program_request = {"programa": running.config.faculty(1).programs[1], "salones": 1, "laboratorios": 0}
    seq = running.active()["seq"]
    for principal, listener_name, message in (
        ("faculty:502", REQUESTS, creation),
        ("faculty:501", REQUESTS, sol(term, 1, 0) | person),
        ("program:1/1", PROGRAMS, program_request | {"semestre": term} | person),
    ):
        assert send(principal, listener_name, message)["code"] == "FORBIDDEN", principal
    assert send("program:1/1", PROGRAMS, creation)["status"] == "INVALID"
    assert askers_after(running, seq) == []
    assert grants_of(running.directory).log.get(token.id) is None

    assert send("operator:ana", REQUESTS, creation)["status"] == "ACCEPTED"
    wait_for(lambda: grants_of(running.directory).log.get(token.id), "the operator's token in the log")


def test_frozen_witness_replies_only_after_resuming_and_requests_continue(
    running: RunningCluster, raw_clients: RawClients, open_transaction: OpenTransaction, listeners: dict[str, Listener]
) -> None:
    listener, pid = listeners[WITNESS], running.complete_status()["witness"]["pid"]
    running.kill(pid, signal.SIGSTOP)
    try:
        authorized_socket, unauthorized_socket = (
            raw_clients.connect_as(listener.authorized, listener),
            raw_clients.connect_unauthorized("NULL", listener),
        )
        open_transaction.finish()
        assert not authorized_socket.poll(SILENCE_MS)
    finally:
        running.thaw()
    assert authorized_socket.poll(ANSWER_MS)
    assert not unauthorized_socket.poll(0)
