"""Room lists and request lists imported from the command line, on a running cluster."""

import json
import signal
from pathlib import Path

import pytest

from nodes.replication.status_client import fetch_status
from tests.process.running_cluster import WITHIN_S, RunningCluster, aulario, spawn, wait_for


def rooms(running: RunningCluster, term: str, *options: object) -> dict[str, str]:
    """Return the state of each room of the term."""
    result = aulario("room", "list", "--dir", running.directory, "--term", term, "-o", "json", *options)
    assert result.returncode == 0, result.stderr
    return {row["id"]: row["state"] for row in map(json.loads, result.stdout.splitlines())}


def test_term_open_creates_and_updates_rooms_from_a_list(running: RunningCluster, term: str, tmp_path: Path) -> None:
    path = tmp_path / "salones.csv"
    path.write_text("Salón;Tipo;Cupo\n25;Aula;30\n26;Aula;30\n25+26;Aula;60\n31;Laboratorio;20\n")
    open_command = ("term", "open", term, "--rooms", path, "--dir", running.directory)
    assert aulario(*open_command).returncode == 2, "no terminal to confirm in"
    result = aulario(*open_command, "--yes")
    assert result.returncode == 0, result.stderr
    assert f"term {term} was updated" in result.stdout
    assert "needed no change" in aulario(*open_command, "--yes").stdout
    request_command = ("request", "--dir", running.directory, "--faculty", 1, "--term", term)
    assert aulario(*request_command, "Física", 1, 0).returncode == 0
    assert rooms(running, term) == {"25": "taken", "25+26": "taken", "26": "free", "31": "free"}
    path.write_text("Salón;Tipo;Cupo\n26;Aula;30\n")
    refusal = aulario(*open_command, "--yes")
    assert (refusal.returncode, "NOT_FREE" in refusal.stdout) == (1, True)
    path.write_text("Salón;Tipo;Cupo\n25;Aula;30\n27;Aula;many\n")
    assert aulario(*open_command, "--yes").returncode == 1
    path.write_text("Salón;Tipo;Cupo\n25;Aula;30\n27;Aula;30\n")
    assert aulario(*open_command, "--not-renamed", "--yes").returncode == 0
    assert rooms(running, term) == {"25": "taken", "27": "free"}


@pytest.mark.parametrize("stop_signal", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_interrupted_import_can_be_rerun_without_duplicate_allocations(
    running: RunningCluster, term: str, tmp_path: Path, stop_signal: int
) -> None:
    path = tmp_path / "deseos.csv"
    # Rows of alternating faculties are sent one at a time, which leaves time to interrupt.
    rows = [f"{number % 2 + 1};Programa {number % 7};1" for number in range(300)]
    path.write_text("\n".join(["Facultad;Programa;Aulas", *rows]))
    command = ("import", path, "--term", term, "--yes", "-o", "json")

    def count_allocations() -> int:
        process = aulario("allocations", "--dir", running.directory, "--term", term, "-o", "json")
        return len(process.stdout.splitlines())

    primary = running.active()
    with spawn(*command, "--dir", running.directory, stderr=tmp_path / "stderr") as first_run:
        wait_for(lambda: fetch_status(primary["http"])["commit"] > primary["commit"] + 10, "the first rows")
        first_run.send_signal(stop_signal)
        first_run.communicate(timeout=WITHIN_S)
    assert 0 < count_allocations() < 300, "the first run was stopped too late"
    if stop_signal != signal.SIGKILL:
        assert first_run.returncode == 130
        assert "without an answer: run the same command again" in (tmp_path / "stderr").read_text()
    second_run = aulario(*command, "--dir", running.directory)
    assert second_run.returncode == 0, second_run.stderr
    results = [json.loads(line) for line in second_run.stdout.splitlines()]
    assert len({result["transaction_id"] for result in results}) == count_allocations() == 300
    assert len({room for result in results for room in result["aulas"]}) == 300

    receipts_file = tmp_path / "results.jsonl"
    receipts_file.write_text(second_run.stdout)
    audit = aulario("audit", "check", "--dir", running.directory, "--receipts", receipts_file)
    assert "300 receipts (300 accepted) checked" in audit.stdout


def test_denied_row_is_retried_only_with_the_again_option(running: RunningCluster, term: str, tmp_path: Path) -> None:
    path = tmp_path / "deseos.csv"
    path.write_text("Facultad;Programa;Aulas\n1;Física;380\n2;Piano;1\n")
    command = ("import", path, "--dir", running.directory, "--term", term, "--yes", "-o", "json")
    accepted, denied = map(json.loads, aulario(*command).stdout.splitlines())
    assert (accepted["status"], denied["status"]) == ("ACCEPTED", "DENIED")
    release = ("release", accepted["transaction_id"], "--faculty", 1, "--reason", "moved", "--dir", running.directory)
    assert aulario(*release).returncode == 0
    assert json.loads(aulario(*command).stdout.splitlines()[1]) == denied
    retried = json.loads(aulario(*command, "--again").stdout.splitlines()[1])
    assert (retried["status"], retried["transaction_id"] == denied["transaction_id"]) == ("ACCEPTED", False)
    assert json.loads(aulario(*command, "--again").stdout.splitlines()[1]) == retried | {"change": "unchanged"}


def test_changed_section_row_changes_its_allocation(running: RunningCluster, term: str, tmp_path: Path) -> None:
    path = tmp_path / "secciones.csv"
    rows = "Física;01;Lunes;8:00;{}\nFísica;01;Miércoles;8:00;10:00\nFísica;02;Lunes;{};10:00\n"
    header = "Asignatura;Grupo;Día;Desde;Hasta\n"
    path.write_text(header + rows.format("10:00", "1:00"))
    command = ("import", path, "--faculty", 1, "--dir", running.directory, "--term", term, "--yes")

    def allocations_by_group() -> dict[str, tuple[str, str]]:
        """Return the hours and classrooms of each group."""
        result = aulario("allocations", "--dir", running.directory, "--term", term, "-o", "json")
        records = [json.loads(line) for line in result.stdout.splitlines()]
        return {record["group"]: (record["hours"], record["classrooms"]) for record in records}

    first_run = aulario(*command)
    note = "the meeting starts before 06:00: write 13:00-22:00"
    assert (first_run.returncode, note in first_run.stdout) == (1, True), first_run.stdout
    before = allocations_by_group()
    assert list(before) == ["01"]
    path.write_text(header + rows.format("11:00", "9:00"))
    assert aulario(*command).returncode == 0
    assert allocations_by_group()["01"] == (["MO 08:00-11:00", "WE 08:00-10:00"], before["01"][1])
    assert len(allocations_by_group()) == 2
    labs = header.replace("\n", ";Laboratorios\n") + "Física;02;Lunes;9:00;10:00;1\n"
    path.write_text(labs)  # a lab instead of a classroom cannot be amended
    assert aulario(*command, "--replace").returncode == 0
    assert (len(allocations_by_group()), allocations_by_group()["02"]) == (2, (["MO 09:00-10:00"], []))
    assert aulario(*command).returncode == 0, "nothing is left to replace"
