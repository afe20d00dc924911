"""Key changes in a running cluster.

Revoking a key ends only that key's sessions. After a rotation all peers reconnect, without restarts or lost requests.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import zmq

from ops.config.directory import read_process_ids
from tests.process.running_cluster import RunningCluster, aulario, cluster, wait_for
from tests.process.verdict import Journal, askers_after
from tests.process.wire_client import Clients, ack, sol
from tests.process.wire_keys import WireKeys
from tests.security.listeners import HEARTBEATS, PROGRAMS, PUBLISHERS, REQUESTS, WITNESS, listeners_of
from tests.security.raw_clients import RawClients, Socket
from tests.security.steady_load import SteadyLoad, steady_load

HEARTBEAT_TIMEOUT_MS = 60_000
RECONNECT_TIMEOUT_MS = 1_000
RESULTS = 5


def run_keys_command(running: RunningCluster, *arguments: str) -> None:
    process = aulario("keys", *arguments, "--dir", running.directory)
    assert process.returncode == 0, process.stderr


@contextmanager
def monitor_disconnects(socket: Socket) -> Iterator[Socket]:
    """Yield a monitor socket that receives an event whenever `socket` is disconnected."""
    events = socket.get_monitor_socket(zmq.EVENT_DISCONNECTED)
    try:
        yield events
    finally:
        socket.disable_monitor()
        events.close()


def drain(subscriber: Socket) -> bool:
    """Discard all queued messages, and return whether there were any."""
    has_received = False
    while subscriber.poll(0):
        subscriber.recv_multipart()
        has_received = True
    return has_received


def test_revoking_a_key_ends_only_its_own_session(
    running: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    listener, wire_keys = listeners_of(running)[REQUESTS], WireKeys(running)
    revoked_client, other_client = clients.dealer(listener.endpoint), clients.dealer(listener.endpoint)
    revoked_client.socket.disconnect(listener.endpoint)
    wire_keys.give(revoked_client.socket, listener.owner, "faculty:502")
    revoked_client.socket.connect(listener.endpoint)
    revoked_request, other_request = sol(term, 1, 0, faculty_id=502), sol(term, 1, 0)
    assert revoked_client.ask(revoked_request)["tipo"] == "PROP"
    assert other_client.ask(other_request)["tipo"] == "PROP"
    refusals_before, seq = listener.refusal_counts(), running.active()["seq"]
    with monitor_disconnects(other_client.socket) as disconnects:
        run_keys_command(running, "revoke", "faculty:502")
        wait_for(
            lambda: listener.refusal_counts()["unknown_key"] > refusals_before["unknown_key"],
            "the revoked client's reconnection to be refused",
        )
        revoked_client.send(ack(revoked_request))
        assert askers_after(running, seq) == ["web:a"], "only the revocation, which the command logs"
        assert journal.saw(501, other_client.ask(ack(other_request)))["status"] == "ACCEPTED"
        assert not revoked_client.everything()
        assert not disconnects.poll(0), "the other client must stay connected"


def test_revoked_subscriber_stops_receiving_while_other_subscribers_continue(
    running: RunningCluster, raw_clients: RawClients
) -> None:
    listener = listeners_of(running)[HEARTBEATS]
    revoked_subscriber, other_subscriber = (
        raw_clients.connect_as("operator:ana", listener),
        raw_clients.connect_as("auditor:local", listener),
    )
    for subscriber in (revoked_subscriber, other_subscriber):
        assert subscriber.poll(HEARTBEAT_TIMEOUT_MS)
    with monitor_disconnects(revoked_subscriber) as disconnects:
        run_keys_command(running, "revoke", "operator:ana")
        assert disconnects.poll(HEARTBEAT_TIMEOUT_MS)
    drain(revoked_subscriber)
    new_subscriber = raw_clients.connect_as("auditor:local", listener)
    assert new_subscriber.poll(HEARTBEAT_TIMEOUT_MS)
    assert not drain(revoked_subscriber)


@pytest.mark.parametrize("owner", ["server:a", "server:b", "witness", "faculty:1"])
def test_key_rotation_under_load_needs_no_restart_and_loses_no_request(
    running: RunningCluster, raw_clients: RawClients, clients: Clients, journal: Journal, term: str, owner: str
) -> None:
    running.wait_ready()
    program = clients.req(running.config.faculty(1).endpoint)
    journal.saw(1, program.ask({"programa": "Historia", "salones": 1, "laboratorios": 0, "semestre": term}))
    pids, old_key = read_process_ids(running.directory), WireKeys(running).public(owner)
    with steady_load(running.config, journal) as loads, monitor_disconnects(program.socket) as disconnects:
        await_results(loads)
        run_keys_command(running, "rotate", owner)
        assert WireKeys(running).public(owner) != old_key
        wait_for(lambda: is_reachable_with_new_key(running, raw_clients, owner), f"{owner} shows its new key")
        running.wait_ready()
        await_results(loads)
        assert bool(disconnects.poll(0)) == (owner == "faculty:1"), "only its faculty's rotation disconnects a program"
    assert read_process_ids(running.directory) == pids, "no process may be restarted"
    assert {res.status for load in loads for res in load.results} == {"ACCEPTED"}


def is_reachable_with_new_key(running: RunningCluster, raw_clients: RawClients, owner: str) -> bool:
    """Return whether a client that expects the owner's current key receives a reply or a heartbeat."""
    listener_name = {"witness": WITNESS, "faculty:1": PROGRAMS}.get(owner, HEARTBEATS)
    listener = listeners_of(running)[listener_name]
    if listener_name in PUBLISHERS:
        server = running.config.server(owner.partition(":")[2])
        listener = listener._replace(endpoint=server.heartbeats, owner=owner)
    return bool(raw_clients.connect_as(listener.authorized, listener).poll(RECONNECT_TIMEOUT_MS))


def await_results(loads: list[SteadyLoad]) -> None:
    """Wait until every faculty has produced RESULTS more results."""
    counts = [len(load.results) + RESULTS for load in loads]
    wait_for(
        lambda: all(len(load.results) >= count for load, count in zip(loads, counts, strict=True)),
        f"{RESULTS} more results at every faculty",
    )


def test_backup_switches_keys_without_waiting_for_a_long_heartbeat_timeout(tmp_path: Path) -> None:
    an_hour = {
        "AULARIO_TIMING_PROFILE": "slow",
        "AULARIO_TIMING_HB_LIVENESS": "36000",
        "AULARIO_TIMING_GRACE_MS": "3600000",
    }
    with cluster(tmp_path / "c", "--faculties", 1, settings=an_hour) as running:
        backup = running.passive()
        run_keys_command(running, "rotate", f"server:{backup['name']}")
        wait_for(lambda: running.server(backup["name"])["key"] != backup["key"], "the backup's new key")
