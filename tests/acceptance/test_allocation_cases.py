"""Acceptance cases CP1 to CP4 (basic request, concurrency, exact fit, shortage), with both messaging patterns."""

import itertools
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from tests.process.running_cluster import REPOSITORY, RunningCluster, aulario, metrics, wait_for
from tests.process.verdict import Journal, events_of, export, is_written
from tests.process.wire_client import ENCODINGS, JSON, Clients, ack, new_id, sol
from tests.unit.ops.command import aulario_in_terminal, json_lines

CLUSTER = ("--faculties", 4, "--profile", "slow")
PATTERNS = ("async", "lbb")

per_pattern = pytest.mark.parametrize("pattern", PATTERNS)


def every_room(*results: dict[str, Any]) -> list[str]:
    """Return all rooms of the given ACCEPTED results."""
    return [room for result in results for room in (*result["aulas"], *result["laboratorios"], *result["moviles"])]


def counts(result: dict[str, Any]) -> tuple[int, int, int]:
    """Return the numbers of classrooms, labs and mobile labs, checking the server's counts against its lists."""
    lengths = len(result["aulas"]), len(result["laboratorios"]), len(result["moviles"])
    assert lengths == (result["salones_propuestos"], result["laboratorios_propuestos"], result["aulas_moviles"])
    return lengths


@per_pattern
def test_cp01_three_programs_get_exactly_the_requested_rooms(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str
) -> None:
    faculty = running.faculty(pattern)
    results = []
    for program, encoding in (("Ing. Sistemas", "json"), ("Ing. Electrónica", "msgpack"), ("Ing. Industrial", "json")):
        request = {"programa": program, "salones": 7, "laboratorios": 2, "semestre": term}
        results.append(journal.saw(faculty["id"], clients.request(faculty["endpoint"], request, encoding)))

    assert [result["status"] for result in results] == ["ACCEPTED"] * 3
    assert [counts(result) for result in results] == [(7, 2, 0)] * 3
    assert len(set(every_room(*results))) == 3 * (7 + 2)
    data_dir = Path(running.active()["data"])
    for result in results:
        reserved, confirmed = events_of(data_dir, result["transaction_id"])
        assert (reserved["type"], confirmed["type"]) == ("Reserved", "Confirmed")
        body = reserved["body"]
        assert (body["classrooms"], body["labs"], body["mobile"]) == (result["aulas"], result["laboratorios"], [])
        assert (body["faculty_id"], body["term"]) == (faculty["id"], term)
        receipt = result["recibo"]
        copies = len(running.ready["servers"])
        assert receipt == {**{key: confirmed[key] for key in ("epoch", "seq", "hash")}, "copias": copies}


@pytest.mark.parametrize(("pattern", "server_legs"), [("async", {"sol_res"}), ("lbb", {"sol_prop", "ack_res"})])
def test_latency_metrics_agree_with_the_time_measured_by_the_client(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str, server_legs: set[str]
) -> None:
    faculty, server, backup = running.faculty(pattern), running.active(), running.passive()
    program, transaction_id = clients.req(faculty["endpoint"]), new_id()
    metrics_before = {process["http"]: metrics(process["http"]) for process in (faculty, server)}
    running.kill(backup["pid"], signal.SIGSTOP)  # delays the commit by a time that the test measures
    try:
        sent_s = time.monotonic()
        program.send(
            {"programa": "Física", "salones": 1, "laboratorios": 0, "semestre": term, "transaction_id": transaction_id}
        )
        wait_for(lambda: is_written(Path(server["data"]), transaction_id, server["seq"]), "the primary has decided")
        decided_s = time.monotonic()
        time.sleep(0.1)
        delay_s = time.monotonic() - decided_s
    finally:
        running.kill(backup["pid"], signal.SIGCONT)
    (result,) = program.answers()
    waited_s = time.monotonic() - sent_s
    assert journal.saw(faculty["id"], result)["status"] == "ACCEPTED"

    def leg_seconds(process: dict[str, Any]) -> dict[str, float]:
        """Return the seconds that the process has measured for each stage of a request since this one was sent."""
        old, new = metrics_before[process["http"]], metrics(process["http"])
        series = {leg: f'{{leg="{leg}",pattern="{pattern}"}}' for leg in ("sol_prop", "ack_res", "sol_res", "program")}
        sums = {leg: f"aulario_request_seconds_sum{labels}" for leg, labels in series.items()}
        return {leg: new[name] - old[name] for leg, name in sums.items() if new.get(name) != old.get(name)}

    server_seconds, faculty_seconds = leg_seconds(server), leg_seconds(faculty)
    assert server_seconds.keys() == server_legs
    assert faculty_seconds.keys() == server_legs | {"sol_res", "program"}
    rounding_s = 1e-5
    assert (
        delay_s
        <= sum(server_seconds.values())
        <= faculty_seconds["sol_res"]
        <= faculty_seconds["program"] + rounding_s
        <= waited_s
    )


def test_cp01_example_program_from_the_manual_is_accepted(running: RunningCluster) -> None:
    program = REPOSITORY / "docs/examples/ask_for_rooms.py"
    process = subprocess.run([sys.executable, program, running.directory], capture_output=True, text=True, check=False)
    assert process.stdout == "ACCEPTED\n", process.stderr


@per_pattern
def test_cp01_request_command_exits_0_if_accepted_and_1_if_denied(
    running: RunningCluster, term: str, pattern: str
) -> None:
    command = ("request", "--dir", running.directory, "--faculty", running.faculty(pattern)["id"], "--term", term)
    assert aulario(*command, "Biología", 7, 2, "-o", "json").returncode == 0
    assert aulario(*command, "Biología", 1000, 0, "-o", "json").returncode == 1


def test_denial_prints_requested_and_free_room_counts_and_an_explain_command(
    running: RunningCluster, term: str
) -> None:
    where = "--dir", running.directory
    command = ("request", *where, "--faculty", 1, "--term", term)
    assert aulario(*command, "Biología", 7, 2).returncode == 0
    lines = aulario_in_terminal(*command, "Medicina", 1000, 1, exit_status=1)
    free_rooms = json_lines(aulario("room", "list", *where, "--term", term, "--free", "-o", "json").stdout)
    free = Counter(room["kind"] for room in free_rooms)
    assert lines[3:5] == [
        "requested    1000 classrooms and 1 lab",
        f"free         {free['classroom']} classrooms and {free['lab']} labs",
    ]
    _, program, *arguments = " ".join(lines[5:]).split()
    assert (program, arguments[0], len(arguments[1])) == ("aulario", "explain", 8)
    assert lines[1] in aulario(*arguments).stdout


def test_change_and_release_commands_accept_an_abbreviated_transaction_id(running: RunningCluster, term: str) -> None:
    where = "--dir", running.directory
    sent = aulario("request", *where, "--faculty", 1, "--term", term, "Álgebra", 1, 0, "--seats", 20, "-o", "json")
    [short_id, *_] = aulario_in_terminal("allocations", *where, "--term", term)[-1].split()
    assert short_id == json_lines(sent.stdout)[0]["transaction_id"][:8]
    assert aulario("change", *where, short_id, "--seats", 25).returncode == 0
    assert aulario("release", short_id, *where, "--faculty", 1, "--reason", "canceled").returncode == 0
    steps = json_lines(aulario("replay", *where, "--term", term, "--since", 0, "--all", "-o", "json").stdout)
    assert [step["change"] for step in steps] == ["added", "amended", "released"]


def test_cp02_concurrent_requests_of_both_patterns_get_distinct_rooms(
    running: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    pending = {}
    for faculty, number in itertools.product(running.status()["faculties"], range(5)):
        program = clients.req(faculty["endpoint"], ENCODINGS[number % 2])
        transaction_id = new_id()
        pending[transaction_id] = (faculty["id"], program, 7 + number % 2)
        program.send(
            {
                "programa": f"Programa {number}",
                "salones": 7 + number % 2,
                "laboratorios": 2,
                "semestre": term,
                "transaction_id": transaction_id,
            }
        )
    direct_clients = {pattern: clients.peer(pattern, running.active()["requests"], JSON) for pattern in PATTERNS}
    for client in direct_clients.values():
        request = sol(term, 3, 1)
        proposal = client.ask(request)
        assert proposal["tipo"] == "PROP"
        result = journal.saw(request["faculty_id"], client.ask(ack(request)))
        assert every_room(result) == every_room(proposal)

    results = []
    for transaction_id, (faculty_id, program, classrooms) in pending.items():
        (result,) = program.answers()
        assert (result["transaction_id"], result["status"]) == (transaction_id, "ACCEPTED")
        assert counts(result) == (classrooms, 2, 0)
        results.append(journal.saw(faculty_id, result))
    assert len(results) == 20
    assert len(set(every_room(*results))) == sum(sum(counts(result)) for result in results)


@per_pattern
@pytest.mark.parametrize("requests", [1, 6])
def test_cp03_request_for_all_sixty_labs_needs_no_mobile_labs(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str, requests: int
) -> None:
    faculty = running.faculty(pattern)
    request = {"programa": "Física", "salones": 0, "laboratorios": 60 // requests, "semestre": term}
    results = [journal.saw(faculty["id"], clients.request(faculty["endpoint"], request, JSON)) for _ in range(requests)]
    assert [result["status"] for result in results] == ["ACCEPTED"] * requests
    assert [counts(result) for result in results] == [(0, 60 // requests, 0)] * requests
    assert len(set(every_room(*results))) == 60


@per_pattern
def test_cp04_lab_shortage_uses_mobile_labs_then_is_denied_with_an_alert(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str
) -> None:
    faculty = running.faculty(pattern)

    def ask(classrooms: int, labs: int) -> dict[str, Any]:
        request = {"programa": "Química", "salones": classrooms, "laboratorios": labs, "semestre": term}
        return journal.saw(faculty["id"], clients.request(faculty["endpoint"], request))

    assert counts(ask(0, 50)) == (0, 50, 0)
    assert counts(ask(0, 20)) == (0, 10, 10)
    assert counts(ask(300, 30)) == (300, 0, 30)
    denied = ask(30, 11)
    assert (denied["status"], denied["code"]) == ("DENIED", "NOT_ENOUGH_ROOMS")
    assert counts(ask(40, 0)) == (40, 0, 0)
    assert ask(1, 0)["status"] == "DENIED"

    alerts = [
        event["body"]["code"]
        for event in export(Path(running.active()["data"]))
        if event["type"] == "AlertRaised" and event["body"]["term"] == term
    ]
    assert alerts == ["LABS_EXHAUSTED", "NOT_ENOUGH_ROOMS"]
