"""A registrar corrects allocations from the command line, on a running cluster."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

from nodes.rooms.clients.operator_client import ask_servers
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import DatesRequest, PlacementsRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context
from projections.rooms.commands import Amendment, Change, PlacementChange
from tests.process.running_cluster import WITHIN_S, RunningCluster, aulario, environ

ROOMS_CSV = "Room,Type,Building,Seats\nA1,classroom,A,30\nA2,classroom,A,30\nB1,classroom,B,45\nB2,classroom,B,50\n"


def test_commands_move_swap_close_and_release_rooms_and_the_audit_passes(
    running: RunningCluster, term: str, tmp_path: Path
) -> None:
    options = "--dir", running.directory, "--term", term
    receipts_file = tmp_path / "answers.jsonl"

    def correct(*arguments: object, expected: int = 0) -> subprocess.CompletedProcess[str]:
        result = aulario(*arguments, *options, "--reason", "flood", "-o", "json")
        assert result.returncode == expected, result.stderr
        with receipts_file.open("a") as file:
            file.write(result.stdout)
        return result

    def ask(program: str, faculty: int, seats: int) -> dict[str, object]:
        result = aulario("request", program, 1, 0, "--faculty", faculty, "--seats", seats, *options, "-o", "json")
        answer: dict[str, object] = json.loads(result.stdout)
        return answer

    def owners() -> dict[str, str]:
        rows = aulario("room", "list", *options, "-o", "json").stdout.splitlines()
        return {row["id"]: row["program"] or row["state"] for row in map(json.loads, rows)}

    path = tmp_path / "rooms.csv"
    path.write_text(ROOMS_CSV)
    assert aulario("term", "open", term, "--rooms", path, "--dir", running.directory, "--yes").returncode == 0
    physics, medicine = ask("Física", 1, 30), ask("Medicina", 2, 40)
    assert (physics["aulas"], medicine["aulas"], medicine["puestos"]) == (["A1"], ["B1"], 40)
    assert ask("Arte", 1, 99)["code"] == "NO_SUCH_ROOM"
    correct("room", "swap", "a1", "B1")
    assert owners() == {"A1": "Medicina", "A2": "free", "B1": "Física", "B2": "free"}
    correct("room", "close", "A1", expected=1)
    correct("room", "close", "A1", "A2", "--move")
    assert owners() == {"A1": "closed", "A2": "closed", "B1": "Física", "B2": "Medicina"}
    correct("room", "reopen", "A2")
    correct("room", "move", "B1", "A2")
    correct("release", physics["transaction_id"], "--faculty", 1, "--room", "A2", "--as", "faculty:1")
    assert owners() == {"A1": "closed", "A2": "free", "B1": "free", "B2": "Medicina"}
    audit = aulario("audit", "check", "--dir", running.directory, "--receipts", receipts_file)
    assert audit.returncode == 0, audit.stdout
    assert "5 settled" in audit.stdout


def test_requests_for_different_hours_can_share_a_room(running: RunningCluster, term: str, tmp_path: Path) -> None:
    options = "--dir", running.directory, "--term", term

    def ask(program: str, *arguments: object) -> subprocess.CompletedProcess[str]:
        return aulario("request", program, 1, 0, "--faculty", 1, "--seats", 30, *arguments, *options, "-o", "json")

    path = tmp_path / "rooms.csv"
    path.write_text(ROOMS_CSV)
    assert aulario("term", "open", term, "--rooms", path, "--dir", running.directory, "--yes").returncode == 0
    physics, medicine = ask("Física", "--when", "LMi 8-10", "--group", "02"), ask("Medicina", "--when", "Ma/Ju 8-10")
    assert physics.stderr.splitlines()[0] == "every week   MO WE 08:00-10:00"
    answers = [json.loads(result.stdout) for result in (physics, medicine)]
    assert [answer["aulas"] for answer in answers] == [["A1"], ["A1"]]
    assert (answers[0]["horario"], answers[0]["grupo"]) == (["MO 08:00-10:00", "WE 08:00-10:00"], "02")
    ambiguous_result = ask("Arte", "--when", "LMV 8-10")
    assert (ambiguous_result.returncode, "M may be Monday, martes or miércoles" in ambiguous_result.stderr) == (2, True)
    explanation = aulario("explain", "A1", "--dir", running.directory).stdout
    assert "A1 is used by Física 02 on Monday and Wednesday 8:00–10:00; Medicina on Tuesday and Thursday" in explanation
    move_result = aulario("room", "move", "A1", "--when", "Tu 9-10", "--reason", "wheelchair", *options)
    assert f"{answers[1]['transaction_id']} has A2 instead of A1" in move_result.stdout
    lines = aulario("allocations", *options, "-o", "json").stdout.splitlines()
    assert [(row["classrooms"], row.get("group")) for row in map(json.loads, lines)] == [(["A1"], "02"), (["A2"], None)]
    weekly_results = [
        ask("Taller", "--when", "Vi 14-18", "--weeks", weeks, "--prefer", "A1") for weeks in ("1-7,9", "8", "9-10")
    ]
    assert weekly_results[0].stderr.splitlines()[0] == "weeks 1-7, 9   FR 14:00-18:00"
    assert [json.loads(run.stdout)["aulas"] for run in weekly_results] == [["A1"], ["A1"], ["A2"]]
    assert "Taller on Friday 14:00–18:00 (weeks 1–7, 9)" in aulario("explain", "A1", "--dir", running.directory).stdout
    lines = aulario("allocations", "--program", "Taller", *options, "-o", "json").stdout.splitlines()
    assert [json.loads(row)["weeks"] for row in lines] == [["1-7", "9"], ["8"], ["9-10"]]
    close_command = "room", "close", "A1", "--during", "Mo 9-10", "--move", "--reason", "exam", *options
    line = "section      Física 02: A2 instead of A1, Mon 8:00–10:00"
    assert line in aulario(*close_command, "--dry-run").stdout
    assert line in aulario(*close_command).stdout
    undated_result = aulario(*close_command, "--on", "2026-10-12")
    assert (undated_result.returncode, "has no dates" in undated_result.stderr) == (1, True)
    undo_result = aulario("room", "undo", "--reason", "canceled", "--dir", running.directory)
    assert "Física 02: A1 instead of A2, Mon 8:00–10:00" in undo_result.stdout
    amend_result = aulario("change", answers[1]["transaction_id"], "--seats", 48, *options)
    assert "Medicina: enrollment changed from 30 to 48\nsection      Medicina: B2 instead of A2" in amend_result.stdout
    free_rooms = aulario("room", "list", "--free", "--when", "Mo 9-10", *options, "-o", "json").stdout.splitlines()
    assert [json.loads(row)["id"] for row in free_rooms] == ["A2", "B1", "B2"]


def test_reopen_asks_to_move_sections_back_and_detects_a_concurrent_move(running, term, tmp_path, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", "2026-08-24")
    options, day_options = ("--dir", running.directory), ("--term", term, "--reason", "works", "--on")
    (tmp_path / "rooms.csv").write_text(ROOMS_CSV)
    (tmp_path / "sections.csv").write_text("Course,Hours\nArt,Mo 8-10\nLaw,Tu 8-10\n")
    for command in (
        ("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes"),
        ("term", "dates", term, "2026-08-31", "2026-12-18", "--pause", "2026-09-07 Labor Day"),
        ("import", tmp_path / "sections.csv", "--faculty", 1, "--term", term, "--yes"),
        ("room", "close", "A1", "--move", *day_options[:-1]),
    ):
        assert aulario(*command, *options).returncode == 0, command
    keyboard, terminal = os.openpty()
    reopen = "room", "reopen", "A1", *day_options[:-1], "--from", "2026-09-07", "--until", "2026-09-08", *options
    with subprocess.Popen(
        [sys.executable, "-m", "aulario", *map(str, reopen)],
        stdin=terminal,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env=environ(),
    ) as process:
        question = b""
        while b"[Y/n]" not in question and (chunk := process.stdout.read1()):
            question += chunk
        move_result = aulario("room", "move", "A2", "B1", *day_options, "2026-09-08", *options)
        os.write(keyboard, b"y\n")
        answer = process.communicate(timeout=WITHIN_S)[0].decode()
    os.close(keyboard)
    os.close(terminal)
    lifted, _, prompt = question.decode().partition("\n")
    assert lifted.startswith("This lifts “works” (A1, August 31 to December 18)")
    assert prompt.startswith("Law: A1 instead of A2, September 8\nMove 1 displaced section back?")
    assert (move_result.returncode, process.returncode, "OVERTAKEN" in answer) == (0, 1, True), (
        move_result.stderr,
        answer,
    )
    assert "was          Law: A2 (" in answer and "B1, September 8" in answer.partition("is now")[2]


def test_a_faculty_key_corrects_only_its_own_requests(running: RunningCluster, term: str) -> None:
    servers = {server.name: server.requests for server in running.config.servers}
    result = aulario(
        "request", "Física", 1, 0, "--faculty", 1, "--dir", running.directory, "--term", term, "-o", "json"
    )
    physics = json.loads(result.stdout)
    transaction_id, [room] = physics["transaction_id"], physics["aulas"]

    def ask(faculty_id: int, request: DatesRequest | PlacementsRequest):
        with Context() as context:
            security = security_of(running.config, Principal("faculty", str(faculty_id)))
            return ask_servers(servers, request, 30_000_000, context=context, security=security).answer

    amend = PlacementsRequest("amend", term, "", amendments=(Amendment(1, transaction_id, seats=5),))
    assert ask(2, amend).code == ask(1, amend._replace(closes=(room,))).code == "FORBIDDEN"
    assert ask(1, DatesRequest("dates", term, "2026-08-31", "2026-12-18")).code == "FORBIDDEN"
    assert ask(1, amend).receipt is not None
    # More values than a single message may have.
    hours = [((12 * hour, 12 * hour + 12), 1 << week) for hour in range(24) for week in range(24)]
    changes = tuple(PlacementChange(1, transaction_id, room, None, *period) for period in hours)
    assert ask(1, PlacementsRequest("move", term, "", changes=changes)).receipt is not None
    assert (
        ask(2, PlacementsRequest("take", term, "", changes=(Change(1, transaction_id, room, ""),))).code == "FORBIDDEN"
    )
    assert aulario("audit", "check", "--dir", running.directory).returncode == 0


def test_corrections_during_a_term_change_only_the_selected_meetings(running, term, tmp_path, monkeypatch):
    def run(*arguments, expected=0):
        result = aulario(*arguments, "--dir", running.directory)
        assert result.returncode == expected, result.stderr
        return result.stdout + result.stderr

    def meetings():
        events = run("room", "week", "--term", term, "-o", "ics").split("BEGIN:VEVENT")[1:]
        fields = r"DTSTART:2026(\d{4}T\d\d)", r"LOCATION:(\w+)"
        return sorted(
            " ".join(re.search(field, event)[1] for field in fields) for event in events if "CANCELLED" not in event
        )

    monkeypatch.setenv("AULARIO_NOW", "2026-09-15")
    (tmp_path / "rooms.csv").write_text("Room,Seats\nM1,30\nM2,30\n")
    run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    run("request", "Art", 1, 0, "--faculty", 1, "--term", term, "--when", "Mo 8-10", "--transaction-id", term)
    run("term", "dates", term, "2026-09-07", "2026-10-09")
    change, release = ("change", term), ("release", term, "--faculty", 1, "--reason", "ill")

    assert "Art: now meets October 12, 8:00–10:00, in M1" in run("term", "dates", term, "2026-09-07", "2026-10-16")
    assert "no longer meets October 5" in run("term", "dates", term, "--pause", "2026-10-05 Fair", "--dry-run")
    assert "M2 instead of M1, September 21 to October 12" in run(
        "room", "move", "M1", "M2", "--term", term, *release[4:]
    )
    assert "now meets September 21, 10:00–12:00, in M2" in run(*change, "--on", "2026-09-21", "--when", "10-12")
    assert "did you mean 2026-09-28?" in run(*release, "--on", "2026-09-27", expected=1)
    for _ in range(2):
        assert "no longer meets September 28" in run(*release, "--on", "2026-09-28", "--transaction-id", f"{term}-28")
    [section] = json.loads(run(*change, "--until", "2026-10-09", "-o", "json"))["sections"]
    assert section["removed"][0]["meetings"] == ["2026-10-12 08:00-10:00"]
    assert "lecturer is now “Ruiz”" in run(*change, "--detail", "instructor=Ruiz", "--dry-run")
    assert meetings() == ["0907T08 M1", "0914T08 M1", "0921T10 M2", "1005T08 M2"]
    assert run(*release).count("no longer meets") == 2
    assert meetings() == ["0907T08 M1", "0914T08 M1"]
