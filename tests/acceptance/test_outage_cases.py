"""Acceptance case CP10: a program gets exactly one result although its faculty loses contact with the servers."""

from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from nodes.config.cluster import ClusterConfig, FacultyConfig
from nodes.config.file import render_toml
from nodes.rooms.key_provisioning import ensure_keys
from ops.lab.drills.tcp_relay import TcpRelay
from tests.process.running_cluster import RunningCluster, wait_for
from tests.process.verdict import Journal, events_of
from tests.process.wire_client import Clients, new_id

MODES = {"async": ("async", False), "lbb": ("lbb", False), "one round trip": ("async", True)}
"""The faculty's settings `pattern` and `one_round_trip`."""


class Outage:
    """A faculty that reaches the servers only through relays, so that tests can cut its connections."""

    def __init__(self, faculty: FacultyConfig, requests: list[TcpRelay], heartbeats: list[TcpRelay]) -> None:
        self.faculty = faculty
        self.requests = requests
        self._all = [*requests, *heartbeats]

    def cut(self) -> None:
        """Block traffic in both directions."""
        for relay in self._all:
            relay.disconnect_and_refuse()

    def restore(self) -> None:
        for relay in self._all:
            relay.resume_forwarding()


def _relay(stack: ExitStack, endpoint: str) -> tuple[TcpRelay, str]:
    relay = TcpRelay(int(endpoint.rpartition(":")[2]))
    stack.callback(relay.close)
    return relay, f"tcp://127.0.0.1:{relay.port}"


def _relayed(stack: ExitStack, config: ClusterConfig) -> tuple[ClusterConfig, list[TcpRelay], list[TcpRelay]]:
    requests, heartbeats, servers = [], [], []
    for server in config.servers:
        requests_relay, requests_endpoint = _relay(stack, server.requests)
        heartbeats_relay, heartbeats_endpoint = _relay(stack, server.heartbeats)
        requests.append(requests_relay)
        heartbeats.append(heartbeats_relay)
        servers.append(replace(server, requests=requests_endpoint, heartbeats=heartbeats_endpoint))
    return replace(config, servers=tuple(servers)), requests, heartbeats


@pytest.fixture(params=MODES)
def outage(request: pytest.FixtureRequest, running: RunningCluster, tmp_path: Path) -> Iterator[Outage]:
    """Start a separate faculty behind relays, once per mode, and wait until it follows the primary."""
    with ExitStack() as stack:
        config, requests, heartbeats = _relayed(stack, running.config)
        base_port = running.base_port
        number, (pattern, one_round_trip) = 80 + list(MODES).index(request.param), MODES[request.param]
        faculty = replace(
            config.faculties[0],
            id=number,
            name=f"Facultad {request.param}",
            pattern=pattern,
            endpoint=f"tcp://127.0.0.1:{base_port + 100 + number}",
            http=f"http://127.0.0.1:{base_port + 9 - number % 2}",
            data=tmp_path / "faculty",
            programs={},
            one_round_trip=one_round_trip,
        )
        path = tmp_path / "relayed.toml"
        relayed_config = replace(config, faculties=(faculty,))
        ensure_keys(relayed_config)
        path.write_text(render_toml(relayed_config, tmp_path))
        running.start_process("faculty", number, "--config", path)
        wait_for(lambda: running.wait_alive(faculty.http)["follows"] == running.active()["name"], "the faculty follows")
        yield Outage(faculty, requests, heartbeats)
        running.stop_process()


@pytest.mark.parametrize(
    ("outage", "lost_after"),
    [("async", "SOL"), ("async", "ACK"), ("lbb", "SOL"), ("lbb", "ACK"), ("one round trip", "SOL")],
    indirect=["outage"],
)
def test_cp10_lost_answer_and_outage_still_give_exactly_one_allocation(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, outage: Outage, lost_after: str
) -> None:
    data_dir = Path(running.active()["data"])
    transaction_id = new_id()
    for relay in outage.requests:
        relay.drop_replies_after(lost_after.encode())
    program = clients.req(outage.faculty.endpoint)
    program.send(
        {"programa": "Música", "salones": 7, "laboratorios": 2, "semestre": term, "transaction_id": transaction_id}
    )
    last_event_type = "Confirmed" if lost_after == "ACK" or outage.faculty.one_round_trip else "Reserved"
    wait_for(
        lambda: any(event["type"] == last_event_type for event in events_of(data_dir, transaction_id)),
        f"{last_event_type} in the log",
    )
    outage.cut()
    wait_for(lambda: running.wait_alive(outage.faculty.http)["follows"] is None, "the faculty knows of no server")
    outage.restore()

    (result,) = program.answers()
    journal.saw(outage.faculty.id, result)
    assert (result["transaction_id"], result["status"]) == (transaction_id, "ACCEPTED")
    reserved, confirmed = events_of(data_dir, transaction_id)
    assert (reserved["type"], confirmed["type"]) == ("Reserved", "Confirmed")
    assert (reserved["body"]["classrooms"], reserved["body"]["labs"]) == (result["aulas"], result["laboratorios"])
    assert result["recibo"]["seq"] == confirmed["seq"]


def test_cp10_request_sent_during_an_outage_is_answered_after_it(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, outage: Outage
) -> None:
    outage.cut()
    wait_for(lambda: running.wait_alive(outage.faculty.http)["follows"] is None, "the faculty knows of no server")
    program = clients.req(outage.faculty.endpoint)
    transaction_id = new_id()
    program.send(
        {"programa": "Música", "salones": 7, "laboratorios": 2, "semestre": term, "transaction_id": transaction_id}
    )
    wait_for(lambda: running.wait_alive(outage.faculty.http)["in_flight"] == 1, "the request waits at the faculty")
    outage.restore()
    (result,) = program.answers()
    journal.saw(outage.faculty.id, result)
    assert (result["transaction_id"], result["status"]) == (transaction_id, "ACCEPTED")
