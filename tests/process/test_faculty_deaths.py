"""A hold whose faculty died before answering the proposal is resumed by a retry, or expires."""

import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from nodes.replication.status_client import fetch_status
from tests.process.running_cluster import RunningCluster, cluster, wait_for
from tests.process.verdict import Journal, check, events_of, is_written
from tests.process.wire_client import Clients, ack, new_id, sol

CLUSTER = ("--faculties", 2, "--restart", "--full-exchange")
LONG_HOLD_MS = 300_000
SHORT_HOLD_MS = 2_000

per_pattern = pytest.mark.parametrize("pattern", ["async", "lbb"])


@pytest.fixture(scope="module")
def journal(hold_ms: int) -> Journal:
    """Record the results of each cluster separately."""
    return Journal()


@pytest.fixture(scope="module")
def hold_ms(request: pytest.FixtureRequest) -> int:
    return request.param


@pytest.fixture(scope="module")
def running(hold_ms: int, journal: Journal, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningCluster]:
    """Run a cluster whose primary keeps waiting for a frozen backup."""
    settings = {
        "AULARIO_TIMING_PROFILE": "slow",
        "AULARIO_TIMING_ACK_TIMEOUT_MS": str(hold_ms),
        "AULARIO_TIMING_SHRINK_MS": "60000",
        "AULARIO_TIMING_GRACE_MS": "60000",
    }
    with cluster(tmp_path_factory.mktemp("c") / "c", *CLUSTER, settings=settings) as module_cluster:
        yield module_cluster
        check(module_cluster, journal)


def program_request(term: str) -> dict[str, Any]:
    return {"programa": "Filosofía", "salones": 7, "laboratorios": 2, "semestre": term, "transaction_id": new_id()}


def kill_faculty_during_hold(
    healed: RunningCluster, clients: Clients, faculty: dict[str, Any], request: dict[str, Any]
) -> Path:
    """Kill a faculty after the primary has held its rooms and before it can confirm. Return the primary's data path."""
    server, backup = healed.active(), healed.passive()
    data = Path(server["data"])
    healed.kill(backup["pid"], signal.SIGSTOP)  # no proposal leaves before the backup has it, too
    clients.req(faculty["endpoint"]).send(request)
    wait_for(lambda: is_written(data, request["transaction_id"], after_seq=server["seq"]), "the primary's decision")
    healed.kill(faculty["pid"])
    healed.kill(backup["pid"], signal.SIGCONT)
    return data


@per_pattern
@pytest.mark.parametrize("hold_ms", [LONG_HOLD_MS], indirect=True)
def test_retry_confirms_the_held_rooms_after_the_faculty_restarts(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str
) -> None:
    faculty, request = healed.faculty(pattern), program_request(term)
    data = kill_faculty_during_hold(healed, clients, faculty, request)
    (reserved,) = events_of(data, request["transaction_id"])

    wait_for(lambda: (fetch_status(faculty["http"]) or {}).get("follows") is not None, "the faculty is back")
    result = journal.saw(faculty["id"], clients.request(faculty["endpoint"], request))
    assert result["status"] == "ACCEPTED"
    assert (result["aulas"], result["laboratorios"]) == (reserved["body"]["classrooms"], reserved["body"]["labs"])
    assert [event["type"] for event in events_of(data, request["transaction_id"])] == ["Reserved", "Confirmed"]


@per_pattern
@pytest.mark.parametrize("hold_ms", [SHORT_HOLD_MS], indirect=True)
def test_hold_expires_without_a_retry(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str
) -> None:
    request = program_request(term)
    data = kill_faculty_during_hold(healed, clients, healed.faculty(pattern), request)
    wait_for(lambda: len(events_of(data, request["transaction_id"])) == 2, "the hold has expired")

    request_for_all = sol(term, 380, 60, plazo_ms=LONG_HOLD_MS)
    client = clients.dealer(healed.active()["requests"])
    assert client.ask(request_for_all)["tipo"] == "PROP", "every room is free again"
    journal.saw(request_for_all["faculty_id"], client.ask(ack(request_for_all, "REJECT")))
    assert [event["type"] for event in events_of(data, request["transaction_id"])] == ["Reserved", "Expired"]
