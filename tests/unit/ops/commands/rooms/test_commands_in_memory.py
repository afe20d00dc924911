"""Options and refusals of commands that the random histories in `tests/laws` do not check."""

import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

from ops.lab.scratch_directory import find_free_base_port
from ops.services.bookings import swaps
from ops.services.bookings.denials import find_offers
from projections.rooms.audit.checker import check_rooms
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.shortfalls import RemedyKind
from tests.laws.calls import make_call
from tests.laws.campus import OPEN_TERM, ROOM_LIST, TERM, opened_campus, run_command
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


def import_art(hours="Mo We 8-10"):
    Path("list.csv").write_text(f"Faculty,Course,Students,Hours\n1,Art 01,20,{hours}\n")
    return run_command("import", "list.csv", "--yes", "-o", "json").rows[0]["transaction_id"]


@pytest.mark.parametrize("moves", [False, True])
def test_allocations_name_the_hours_that_a_class_has_dropped(campus, moves):
    run_command("change", import_art(), "--when", "We 8-10", "--from", "2035-10-10")
    if moves:
        assert run_command("room", "move", "Small", "Large", "--from", "2035-09-24", "--reason", "test").status == 0
    [row] = run_command("allocations", "-o", "json").rows
    assert row["hours"] == ["WE 08:00-10:00"]
    assert row["dates"].startswith("Mon Wed 8:00–10:00") and ("Large" in row["dates"]) == moves
    assert sum(len(placement["days"]) for placement in row["placements"]) == 12
    Path("export.csv").write_text(run_command("allocations", "-o", "csv").stdout)
    assert [each["change"] for each in run_command("import", "export.csv", "--yes", "-o", "json").rows] == ["unchanged"]


@pytest.mark.parametrize(
    ("hours", "expected"),
    [("Mo 8-10", [(20, "Small")]), ('"Mo 8-10, Mo 14-16"', [(80, "Small"), (80, "Large")])],
)
def test_new_enrollment_applies_today_only_if_the_class_meets_again(campus, hours, expected):
    booking_id = import_art(hours)
    campus.connect("2035-09-17 10:18")
    assert run_command("change", booking_id, "--seats", 80).status == 0
    today = [each for each in read_timetable(campus.history) if str(each.day) == "2035-09-17"]
    assert [(each.size, *each.rooms) for each in today] == expected
    assert check_rooms(campus.driver.batches) == []


@pytest.mark.parametrize("options", [(), ("--on", "2035-09-10"), ("-o", "ics")])
def test_week_of_a_room_accepts_its_former_name(campus, options):
    import_art()
    Path("rooms.csv").write_text(ROOM_LIST.replace("Small", "Oak"))
    assert run_command(*OPEN_TERM, "--renamed", "Small=Oak").status == 0
    outcome = run_command("room", "week", "small", *options)
    assert outcome.status == 0 and "Art 01" in outcome.stdout and "Oak" in outcome.stdout


@pytest.mark.parametrize(("options", "is_named"), [((), True), (("--on", "2035-09-10"), False)])
def test_move_names_the_pending_request_that_stays(campus, options, is_named):
    import_art()
    run_command("term", "rules", TERM, "--open-to", "everyone")
    values = {"seats": 10, "when": "2035-09-13 14:00-16:00"}
    assert make_call("hold", "ana@example.edu", "talk", "Talk", ["Small"], values, None).status == 0
    outcome = run_command("room", "move", "Small", "Large", "--reason", "test", *options)
    assert outcome.status == 0 and ("approve talk --room" in " ".join(outcome.stderr.split())) == is_named


@pytest.mark.parametrize("chosen", [0, 1])
def test_offer_settles_only_the_denial_that_it_answers(campus, chosen):
    Path("list.csv").write_text("Faculty,Course,Students,Hours\n2,Biology 01,80,Mo 8-16\n")
    run_command("import", "list.csv", "--yes")
    exam = "1,Art,01,80,Exam,2035-10-08,14:00-16:00"
    Path("exams.csv").write_text(f"Faculty,Course,Section,Students,Title,Date,Hours\n{exam}\n")
    run_command("request", "Art", 1, 0, "--faculty", 1, "--group", "01", "--seats", 80, "--when", "2035-10-08 8-10")
    run_command("import", "exams.csv", "--yes")
    denials = open_denials(campus.history, TERM)
    assert len(denials) == 2
    denied = campus.history.booking(denials.pop(chosen))
    offers = [remedy.kind for remedy in find_offers(campus.history, denied).values()]
    choice = offers.index(RemedyKind.OTHER_TIME)
    assert make_call("accept_offer", "", denied.transaction_id, choice, "offer").status == 0
    assert open_denials(campus.history, TERM) == denials
    assert make_call("undo_offer", "", "offer").status == 0
    assert len(open_denials(campus.history, TERM)) == 2
