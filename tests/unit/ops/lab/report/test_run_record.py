"""Run files round-trip, invalid run files are refused, and output files have the expected columns."""

import csv
import json
from dataclasses import replace
from pathlib import Path

import pytest

from ops.lab.report.output_files import LEG_COLUMNS, PAGE, USAGE_COLUMNS, write_report_files
from ops.lab.report.run_record import PROGRAMS_FILE, RUN_FILE, InvalidRunFile, read_run, read_saved_replies, write_run
from projections.rooms.history.latency import COLUMNS
from tests.unit.ops.command import aulario
from tests.unit.ops.lab.report.sample_run import RUN, a_report, all_replies, model


def test_run_record_round_trips(tmp_path: Path) -> None:
    assert (read_run(tmp_path), read_saved_replies(tmp_path)) == (None, [])
    write_run(tmp_path, RUN, all_replies())
    loaded_run = read_run(tmp_path)
    assert loaded_run is not None
    assert (
        replace(
            loaded_run,
            rounds=tuple(loaded_run.rounds),
            steps=tuple(loaded_run.steps),
            cases=tuple(loaded_run.cases),
            usage=tuple(loaded_run.usage),
        )
        == RUN
    )
    assert read_saved_replies(tmp_path) == all_replies()


@pytest.mark.parametrize("name", [RUN_FILE, PAGE])
def test_run_refuses_to_overwrite_an_existing_run(tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_text("important")
    refused = aulario("report", "--run", tmp_path)
    assert (refused.returncode, refused.stderr) == (
        1,
        f"Error: {tmp_path} already contains a run: choose another directory\n",
    )
    assert (tmp_path / name).read_text() == "important"


@pytest.mark.parametrize("content", ["", "{}", '{"format": 2}', '{"format": 1}', "[]"])
def test_invalid_run_file_is_refused(tmp_path: Path, content: str) -> None:
    (tmp_path / RUN_FILE).write_text(content)
    with pytest.raises(InvalidRunFile, match="is not a valid run file"):
        read_run(tmp_path)


def test_a_run_of_another_format_is_refused(tmp_path: Path) -> None:
    write_run(tmp_path, RUN, [])
    path = tmp_path / RUN_FILE
    path.write_text(path.read_text().replace('"format": 1', '"format": 2'))
    with pytest.raises(InvalidRunFile, match="unsupported format version"):
        read_run(tmp_path)


def test_invalid_programs_file_is_refused(tmp_path: Path) -> None:
    (tmp_path / PROGRAMS_FILE).write_text("faculty_id\nx\n")
    with pytest.raises(InvalidRunFile, match=PROGRAMS_FILE):
        read_saved_replies(tmp_path)


def rows(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def test_output_files_have_the_expected_columns_and_rows(tmp_path: Path) -> None:
    figures = a_report(tmp_path)
    write_report_files(tmp_path / "out", figures, model(), "en")
    out = tmp_path / "out"
    assert json.loads((out / "report.json").read_text()) == json.loads(json.dumps(figures))
    assert [tuple(row) for row in rows(out / "legs.csv")] == [LEG_COLUMNS] * 4
    assert [tuple(row) for row in rows(out / "usage.csv")] == [USAGE_COLUMNS] * 6
    requests = rows(out / "requests.csv")
    assert tuple(requests[0]) == (*COLUMNS, "status")
    assert len(requests) == len(all_replies())
    assert {row["status"] for row in requests} == {"ACCEPTED", "DENIED", "UNKNOWN"}
    assert len(rows(out / "table3.csv")) == 8
