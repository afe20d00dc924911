"""Release, term close and `aulario allocations` from the command line, across failovers (A10, A12, A17)."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.process.running_cluster import RunningCluster, aulario
from tests.process.verdict import Journal, events_of, export
from tests.process.wire_client import JSON, Clients, new_id

CLUSTER = ("--faculties", 2, "--restart")  # default timings: the backup must be faster than the restart
WHOLE_TERM = {"programa": "Todo", "salones": 380, "laboratorios": 60}
REASON = "the roof leaks"


def json_output(process: Any) -> dict[str, Any]:
    """Return the JSON output of a command that must have succeeded."""
    assert process.returncode == 0, process.stderr
    answer: dict[str, Any] = json.loads(process.stdout)
    return answer


def stable_fields(answer: dict[str, Any]) -> dict[str, Any]:
    """Return the answer without the fields that may differ on a retry.

    These are the replica count, the elapsed time and the id of a request to close a term.
    """
    receipt = {key: value for key, value in answer["recibo"].items() if key != "copias"}
    volatile = ("elapsed_ms", *(("transaction_id",) if answer["tipo"] == "CER" else ()))
    return {**{key: value for key, value in answer.items() if key not in volatile}, "recibo": receipt}


def allocations(running: RunningCluster, *options: str) -> list[dict[str, Any]]:
    process = aulario("allocations", "--dir", running.directory, "-o", "json", *options)
    assert process.returncode == 0, process.stderr
    return [json.loads(line) for line in process.stdout.splitlines()]


def every_room(result: dict[str, Any]) -> set[str]:
    return {*result["aulas"], *result["laboratorios"], *result["moviles"]}


@pytest.mark.timing
def test_a12_release_and_term_close_apply_once_across_failovers(
    running: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    owner, other_faculty = running.status()["faculties"]

    def ask(faculty: dict[str, Any], **overrides: Any) -> dict[str, Any]:
        request = {**WHOLE_TERM, "semestre": term, "transaction_id": new_id(), **overrides}
        return journal.saw(faculty["id"], clients.request(faculty["endpoint"], request, JSON))

    def release(result: dict[str, Any], *options: object) -> Any:
        return aulario(
            "release",
            result["transaction_id"],
            "--faculty",
            owner["id"],
            "--reason",
            REASON,
            "-o",
            "json",
            "--dir",
            running.directory,
            *options,
        )

    first = ask(owner)
    assert (first["status"], ask(other_faculty, salones=1, laboratorios=0)["status"]) == ("ACCEPTED", "DENIED")
    refusal = release(first, "--as", f"faculty:{other_faculty['id']}")
    assert (refusal.returncode, json.loads(refusal.stdout)["code"]) == (1, "FORBIDDEN")
    assert ask(other_faculty, salones=1, laboratorios=0)["status"] == "DENIED"

    released = json_output(release(first))
    assert (released["status"], released["code"]) == ("CANCELED", "RELEASED")
    second = ask(other_faculty)
    assert (second["status"], every_room(second)) == ("ACCEPTED", every_room(first))
    [allocation] = allocations(running, "--term", term)
    assert (allocation["transaction_id"], allocation["seq"], allocation["hash"]) == (
        second["transaction_id"],
        second["recibo"]["seq"],
        second["recibo"]["hash"],
    )

    primary = running.active()
    running.wait_in_sync()
    running.kill(primary["pid"])
    assert stable_fields(json_output(release(first))) == stable_fields(released)
    assert stable_fields(json_output(release(first, "--as", f"faculty:{owner['id']}"))) == stable_fields(released)
    close = ("term", "close", term, "--drop-meetings", "--yes", "--dir", running.directory, "-o", "json")
    closed = json_output(aulario(*close))
    assert (closed["salones"], closed["laboratorios"], closed["reservas"]) == (380, 60, 0)
    assert closed["recibo"]["epoch"] > primary["epoch"]

    running.wait_ready()
    successor = running.active()
    assert successor["name"] != primary["name"]
    running.kill(successor["pid"])
    assert stable_fields(json_output(aulario(*close))) == stable_fields(closed), "same answer from both servers"
    running.wait_ready()

    data_dir = Path(running.active()["data"])
    first_events = events_of(data_dir, first["transaction_id"])
    assert [event["type"] for event in first_events] == ["Reserved", "Confirmed", "Released"]
    assert (first_events[-1]["actor"], first_events[-1]["body"]["reason"]) == ("operator:local", REASON)
    closings = [event for event in export(data_dir) if event["type"] == "TermClosed" and event["body"]["term"] == term]
    assert [event["seq"] for event in closings] == [closed["recibo"]["seq"]]
    late_result = clients.request(owner["endpoint"], {**WHOLE_TERM, "semestre": term}, JSON)
    assert (late_result["status"], late_result["code"]) == ("INVALID", "TERM_CLOSED")
    ended_allocations = allocations(running, "--term", term, "--all")
    assert [(row["state"], row["ended_by"], row["reason"]) for row in ended_allocations] == [
        ("released", "operator:local", REASON),
        ("closed", "operator:local", None),
    ]
    assert allocations(running, "--term", term) == []


def test_a10_transaction_ids_can_be_reused_after_their_term_is_closed(
    running: RunningCluster, clients: Clients, term: str
) -> None:
    faculties = {faculty["pattern"]: (faculty, new_id()) for faculty in running.status()["faculties"]}
    assert set(faculties) == {"async", "lbb"}

    def ask(pattern: str, term: str, classrooms: int = 2) -> tuple[str, str | None]:
        faculty, transaction_id = faculties[pattern]
        request = {"programa": "Química", "salones": classrooms, "laboratorios": 1, "semestre": term}
        result = clients.request(faculty["endpoint"], {**request, "transaction_id": transaction_id}, JSON)
        return result["status"], result.get("code")

    for pattern in faculties:
        assert ask(pattern, term) == ("ACCEPTED", None)
        assert ask(pattern, f"{term}-b") == ask(pattern, term, 3) == ("INVALID", "CONFLICT")
        assert ask(pattern, term) == ("ACCEPTED", None)
    json_output(aulario("term", "close", term, "--drop-meetings", "--yes", "--dir", running.directory, "-o", "json"))
    for pattern in faculties:
        assert ask(pattern, term, 3) == ("INVALID", "TERM_CLOSED")
        assert ask(pattern, f"{term}-b") == ("ACCEPTED", None)
        assert ask(pattern, term) == ("INVALID", "CONFLICT"), "the id now belongs to the new term"


def test_a17_allocations_output_matches_the_receipts(running: RunningCluster, term: str) -> None:
    command = ("request", "--dir", running.directory, "--term", term, "-o", "json", "--faculty")
    receipts = [json_output(aulario(*command, *requester, 7, 61)) for requester in ((1, "Sistemas"), (2, "Biología"))]
    rows, copies = allocations(running, "--term", term), len(running.ready["servers"])
    for row, result in zip(rows, receipts, strict=True):
        assert (row["faculty_id"], row["transaction_id"], row["term"], row["state"]) == (
            result["faculty_id"],
            result["transaction_id"],
            term,
            "confirmed",
        )
        assert (row["classrooms"], row["labs"], row["mobile"]) == (
            result["aulas"],
            result["laboratorios"],
            result["moviles"],
        )
        assert {key: row[key] for key in ("epoch", "seq", "hash")} | {"copias": copies} == result["recibo"]
    assert [row["program"] for row in rows] == ["Sistemas", "Biología"]
    assert allocations(running, "--term", term, "--faculty", "2") == rows[1:]
    assert allocations(running, "--term", term, "--room", rows[0]["mobile"][0]) == rows[:1]
