"""Acceptance cases CP5 and CP8: the primary dies right after a request was sent, or with many requests in flight."""

import itertools
import json
import signal
from pathlib import Path

import pytest

from aulario import connect
from nodes.replication.status_client import fetch_status
from tests.process.running_cluster import WITHIN_S, RunningCluster, aulario, metrics, spawn, wait_for
from tests.process.verdict import Journal, events_of
from tests.process.wire_client import ENCODINGS, LATER, Clients, ack, new_id, sol

pytestmark = pytest.mark.timing

CLUSTER = ("--faculties", 4, "--restart")  # default timings: the backup must be faster than the restart
HAS_CONFIGURED_ROOMS = True
PATTERNS = ("async", "lbb")

per_pattern = pytest.mark.parametrize("pattern", PATTERNS)


@per_pattern
def test_cp05_backup_answers_when_the_primary_dies_right_after_a_request(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str
) -> None:
    faculty, primary = healed.faculty(pattern), healed.active()
    server_changes = metrics(faculty["http"])["aulario_server_changes_total"]
    program = clients.req(faculty["endpoint"])
    transaction_id = new_id()
    healed.kill(primary["pid"], signal.SIGSTOP)  # it will never read what is sent now
    program.send(
        {"programa": "Derecho", "salones": 7, "laboratorios": 2, "semestre": term, "transaction_id": transaction_id}
    )
    wait_for(lambda: _in_flight(faculty["http"]) == 1, "a request that waits at the faculty")
    healed.kill(primary["pid"])

    (result,) = program.answers()
    journal.saw(faculty["id"], result)
    assert (result["transaction_id"], result["status"]) == (transaction_id, "ACCEPTED")
    backup = healed.active()
    assert backup["name"] != primary["name"]
    assert result["recibo"]["epoch"] > primary["epoch"]
    types = [event["type"] for event in events_of(Path(backup["data"]), transaction_id)]
    assert types == ["Reserved", "Confirmed"]
    assert metrics(faculty["http"])["aulario_server_changes_total"] > server_changes


def _in_flight(http: str) -> float:
    return sum(value for name, value in metrics(http).items() if name.startswith("aulario_inflight"))


@per_pattern
def test_cp08_proposal_made_before_failover_is_confirmed_after_it(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str
) -> None:
    primary = healed.active()
    requests = [sol(term, 7, 2) for _ in range(4)]
    proposals = [clients.peer(pattern, primary["requests"]).ask(request) for request in requests]
    assert [proposal["tipo"] for proposal in proposals] == ["PROP"] * 4
    healed.kill(primary["pid"])
    backup = healed.active()

    for request, proposal in zip(requests, proposals, strict=True):
        repeated_proposal = clients.peer(pattern, backup["requests"]).ask(request)
        assert {**repeated_proposal, "vence": 0} == {**proposal, "vence": 0}, "the same rooms are still held"
        assert repeated_proposal["vence"] >= proposal["vence"], "the failover does not shorten a hold"
        result = clients.peer(pattern, backup["requests"]).ask(ack(request))
        journal.saw(request["faculty_id"], result)
        assert result["status"] == "ACCEPTED"
        assert (result["aulas"], result["laboratorios"]) == (proposal["aulas"], proposal["laboratorios"])
        assert result["recibo"]["epoch"] > primary["epoch"]


def test_cp08_requests_in_flight_during_failover_get_one_result_each(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    primary = healed.active()
    pending = []
    for faculty, number in itertools.product(healed.status()["faculties"], range(8)):
        request = {
            "programa": f"Programa {number}",
            "salones": 7,
            "laboratorios": 2,
            "semestre": term,
            "transaction_id": new_id(),
        }
        encoding = ENCODINGS[number % 2]
        program = clients.req(faculty["endpoint"], encoding)
        program.send(request)
        pending.append((faculty, program, request, encoding))
    first_answers = pending[0][1].answers()  # some requests have finished, most are in flight
    healed.kill(primary["pid"])

    results = []
    for i, (faculty, program, request, encoding) in enumerate(pending):
        (result,) = program.answers() if i else first_answers
        if (result["status"], result.get("code")) in LATER:
            result = clients.request(faculty["endpoint"], request, encoding)
        assert result["transaction_id"] == request["transaction_id"]
        results.append(journal.saw(faculty["id"], result))
    assert {result["status"] for result in results} == {"ACCEPTED"}
    rooms = [room for result in results for room in (*result["aulas"], *result["laboratorios"], *result["moviles"])]
    assert len(rooms) == len(set(rooms)) == 32 * 9
    assert max(result["recibo"]["epoch"] for result in results) > primary["epoch"]


def import_during_failover(healed: RunningCluster, command: tuple, tmp_path: Path) -> list[dict]:
    """Run an import, kill the primary after the first sections, and return the results."""
    primary = healed.active()
    with spawn(*command, "-o", "json", stderr=tmp_path / "stderr") as process:
        wait_for(lambda: fetch_status(primary["http"])["commit"] > primary["commit"] + 10, "the first sections")
        healed.kill(primary["pid"])
        stdout, _ = process.communicate(timeout=4 * WITHIN_S)
    results = [json.loads(line) for line in stdout.splitlines()]
    assert process.returncode == 0, (tmp_path / "stderr").read_text()
    assert len({result["recibo"]["epoch"] for result in results}) > 1, "the primary was killed too late"
    return results


def test_import_gets_the_previewed_rooms_despite_a_failover(healed: RunningCluster, term: str, tmp_path: Path) -> None:
    """Assigning rooms in file order would give the first section of each pair the room that the second needs."""
    rooms_file, path = tmp_path / "rooms.csv", tmp_path / "sections.csv"
    rooms_file.write_text("room,seats,labels\nPC-1,30,computers\nA-1,40,\n")
    assert aulario("term", "open", term, "--rooms", rooms_file, "--dir", healed.directory, "--yes").returncode == 0
    # The import must last for several polls, or it could finish before the kill.
    slots = itertools.product(("Mo", "Tu", "We", "Th", "Fr", "Sa", "Su"), range(7, 22), (0, 15, 30, 45))
    times = [f"{day} {hour:02}:{minute:02}-{hour:02}:{minute + 10}" for day, hour, minute in slots]
    rows = [f"Course,{n}{needs},20,{when},{needs}" for n, when in enumerate(times) for needs in ("", "computers")]
    path.write_text("\n".join(["course,group,seats,schedule,needs", *rows]))
    command = "import", path, "--faculty", 2, "--term", term, "--dir", healed.directory, "--yes"
    results = import_during_failover(healed, command, tmp_path)
    expected_rooms = list(enumerate(["A-1", "PC-1"] * len(times), start=2))
    assert [(result["line"], *result["aulas"]) for result in results] == expected_rooms


def test_import_around_a_closure_loses_nothing_in_a_failover(healed: RunningCluster, term: str, tmp_path: Path) -> None:
    """Each class is three events, of which a new primary must have all or none."""
    rooms_file, path = tmp_path / "rooms.csv", tmp_path / "sections.csv"
    rooms_file.write_text("room,seats\nHall,90\nSpare,90\n")
    closure = "--term", term, "--from", "2037-09-14", "--until", "2037-09-20", "--reason", "repairs"
    for words in (
        ("term", "open", term, "--rooms", rooms_file, "--yes"),
        ("term", "dates", term, "2037-08-31", "2037-10-11"),
        ("room", "close", "Hall", *closure),
    ):
        assert aulario(*words, "--dir", healed.directory).returncode == 0
    slots = itertools.product(("Mo", "Tu", "We", "Th", "Fr", "Sa", "Su"), range(7, 22), range(0, 60, 10))
    times = [f"{day} {hour:02}:{minute:02}-{hour:02}:{minute + 5:02}" for day, hour, minute in slots]
    path.write_text(
        "course,group,seats,schedule,room\n" + "".join(f"Course,{n},80,{t},Hall\n" for n, t in enumerate(times))
    )
    command = "import", path, "--faculty", 2, "--term", term, "--dir", healed.directory, "--keep-rooms", "--yes"
    results = import_during_failover(healed, command, tmp_path)
    assert [result["rooms"] for result in results] == [["Hall", "Spare"]] * len(times)
    with connect(healed.directory) as client:
        bookings = client.bookings(term=term)
    rooms = [[meeting.room for meeting in booking.meetings] for booking in bookings]
    assert rooms == [["Hall", "Hall", "Spare", "Hall", "Hall", "Hall"]] * len(times)
