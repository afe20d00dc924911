"""Options and refusals of commands that the random histories in `tests/laws` do not check."""

import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

from ops.lab.scratch_directory import find_free_base_port
from ops.services.bookings import swaps
from projections.rooms.audit.checker import check_rooms
from tests.laws.campus import opened_campus, run_command
from tests.laws.timetable import read_timetable
from tests.unit.ops.command import aulario

LIST = "Faculty,Course,Students,Hours\n1,Art 01,20,Mo 8-10\n{faculty},Biology 01,{size},Mo 8-10\n"


@pytest.fixture
def campus():
    with opened_campus() as campus:
        yield campus


def import_list(*options, faculty=1, size=200):
    Path("list.csv").write_text(LIST.format(faculty=faculty, size=size))
    return run_command("import", "list.csv", *options)


@pytest.mark.parametrize(("size", "status"), [(20, 0), (200, 1)])
def test_dry_run_prints_the_preview_and_has_the_status_of_the_import(campus, size, status):
    seq, options = campus.history.seq, {"faculty": "Music", "size": size}
    preview = import_list("--add-faculties", "--dry-run", **options)
    assert (preview.status, campus.history.seq) == (status, seq)
    assert "DRY RUN" in preview.stderr and "faculties to add: Music" in preview.stderr
    outcome = import_list("--add-faculties", "--yes", **options)
    assert outcome.status == status and outcome.stdout.startswith(preview.stdout) and "Small" in preview.stdout


def test_dry_run_marks_its_json_and_invents_no_receipt(campus):
    rows = import_list("--dry-run", "-o", "json").rows
    assert [(row["rooms"], row["dry_run"], row["recibo"]) for row in rows] == [
        (["Small"], True, None),
        ([], True, None),
    ]


@pytest.mark.slow
def test_import_without_a_log_says_where_it_can_run(tmp_path):
    (tmp_path / "list.csv").write_text(LIST.format(faculty=1, size=20))
    assert aulario("init", "--base-port", find_free_base_port(), cwd=tmp_path).returncode == 0
    for directory in (tmp_path / "cluster").glob("server-*"):
        shutil.rmtree(directory)
    process = aulario("import", "list.csv", "--yes", cwd=tmp_path)
    assert process.returncode == 3 and "no log of this cluster is on this machine" in process.stderr
    assert "on a server, or import the list in the browser or through the API" in " ".join(process.stderr.split())


def test_empty_destination_does_not_release_the_room(campus):
    import_list("--yes")
    outcome = run_command("room", "move", "Small", "", "--reason", "test")
    assert outcome.status == 2 and "it is empty" in outcome.stderr


def test_undo_of_a_dismissal_is_refused(campus):
    import_list("--yes")
    assert run_command("dismiss", "Biology 01").status == 0
    outcome = run_command("room", "undo", "--reason", "test")
    assert outcome.status == 1 and "is a dismissal" in outcome.stderr


@pytest.mark.parametrize(("options", "past_count"), [((), 2), (("--whole-term",), 0)])
def test_only_a_whole_undo_removes_the_past_of_a_class_without_a_room(campus, options, past_count):
    import_list("--yes")
    campus.connect("2035-09-11 09:00")
    outcome = run_command("undo-import", "--yes", "-o", "json", *options)
    assert [len(row["past_meetings"]) for row in outcome.rows] == [2 - past_count] * 2
    assert sum(meeting.section == "Bio 01" for meeting in read_timetable(campus.history)) == past_count


def test_dropped_class_returns_although_another_import_followed(campus):
    import_list("--yes")
    Path("list.csv").write_text("Faculty,Course,Students,Hours\n1,Art 01,20,Mo 8-10\n")
    dropping_id = run_command("import", "list.csv", "--yes", "--release-missing").stderr.split()[-3]
    Path("list.csv").write_text("Faculty,Course,Students,Hours\n1,Art 01,25,Mo 8-10\n")
    run_command("import", "list.csv", "--yes")
    latest_imports = dict(campus.history.directory.latest_imports)
    assert run_command("undo-import", dropping_id, "--yes", "--as", "faculty:1").status == 0
    assert "Biology 01" in run_command("today").stdout
    assert campus.history.directory.latest_imports == latest_imports, "the undo has stopped the later import"
    assert check_rooms(campus.driver.batches) == []


@pytest.mark.parametrize(
    ("options", "printed"),
    [((), 5), (("--faculty", 2), 5), (("--all",), 8), (("-o", "json"), 8), (("-o", "csv"), 8)],
)
def test_today_searches_swaps_only_for_the_rows_that_it_prints(campus, options, printed):
    for size in (40, 80):
        lines = ["Faculty,Course,Students,Hours,Room"]
        for hour, faculty in enumerate((1, 1, 2, 2, 2, 2, 2, 2), 8):
            lines.append(f"{faculty},Art {hour},{size},Mo {hour}:00-{hour}:50,Medium")
            lines.append(f"{faculty},Biology {hour},40,Mo {hour}:00-{hour}:50,Large")
        Path("list.csv").write_text("\n".join(lines))
        run_command("import", "list.csv", "--keep-rooms", "--yes")

    with patch.object(swaps, "find_swaps", wraps=swaps.find_swaps) as searches:
        output = run_command("today", *options).stdout
    assert searches.call_count == output.count("Biology") == printed
    assert ("and 3 more" in output) == (not options)
