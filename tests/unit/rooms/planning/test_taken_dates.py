"""A class keeps a room that a talk or a closure takes on a few of its dates."""

from pathlib import Path

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.decisions import reserve
from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import HEADER, WEEKS, dated, day, ranged

CHEMISTRY = ranged("Chemistry", "Tu Th 10-12", students=80)
OPEN_DAY = day(4, "Tu")


def book(office, room, date, hours="9-17", name="Open day"):
    office.run("request", "--faculty", 1, name, 1, 0, "--need", room, "--when", f"{date} {hours}", "--new")


def close(office, room, weeks):
    dates = "--from", day(weeks[0]), "--until", day(weeks[-1], "Fr")
    office.run("room", "close", room, *dates, "--move", "--allow-unplaced", "--reason", "repairs", "--yes")


def run_import(rows, *options):
    Path("list.csv").write_text(HEADER + rows)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", *options)


def elsewhere(office, course, room):
    """Return the rooms of the meetings that are not in this one."""
    assert check_rooms(office.campus.driver.batches) == []
    return {each.day: " ".join(each.rooms) for each in office.meetings(course) if each.rooms != (room,)}


@pytest.mark.parametrize("options", [(), ("--in-order",), ("--ignore-order",), ("--move",)])
@pytest.mark.parametrize("write", [ranged, dated])
def test_class_gets_its_room_except_on_the_taken_date(office, write, options):
    book(office, "Large", OPEN_DAY)
    office.send(write("Chemistry", "Tu Th 10-12", students=80), *options)
    [row] = office.results
    assert (row["status"], row["change"], row["rooms"]) == ("ACCEPTED", "new", ["Large"])
    assert row["unplaced"] == [f"{OPEN_DAY} 10:00-12:00"]
    assert row["notes"] == ["Large, except September 25 (Open day): no room"]
    assert len(office.meetings("Chemistry")) == 20
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}
    assert office.rooms("Open day", OPEN_DAY) == ["Large"]


def test_only_the_run_that_leaves_a_meeting_without_a_room_fails(office):
    book(office, "Large", OPEN_DAY)
    rows = CHEMISTRY + ranged("Latin", "Tu 10-12")
    assert run_import(rows, "--dry-run").status == 1
    first = run_import(rows)
    assert first.status == 1
    assert "1 of 2 sections gets its room on every date. One section needs another room on some dates." in first.stdout
    assert "line 2: Chemistry 1: Large, except September 25 (Open day): no room" in first.stdout
    repeated = run_import(rows, "-o", "json")
    assert repeated.status == 0
    assert [(row["notes"], row.get("unplaced")) for row in repeated.rows] == [
        ([], [f"{OPEN_DAY} 10:00-12:00"]),
        ([], None),
    ]


def test_plan_claims_no_gain_for_a_nearly_free_room(office):
    book(office, "Large", OPEN_DAY)
    assert "row by row" not in run_import(CHEMISTRY, "--dry-run").stdout


def test_named_room_is_kept_with_a_substitute_during_its_closure(office):
    close(office, "Medium", [4, 5])
    outcome = run_import(ranged("Art", "Mo 8-10", room="Medium"), "--keep-rooms", "-o", "json")
    [row] = outcome.rows
    assert (outcome.status, row["rooms"], "unplaced" in row) == (0, ["Medium", "Small"], False)
    assert row["notes"] == ["Medium, except September 24 and October 1 (closed): Small"]
    assert elsewhere(office, "Art", "Medium") == {day(4): "Small", day(5): "Small"}


@pytest.mark.parametrize(("taken_count", "status"), [(3, "ACCEPTED"), (4, "DENIED")])
def test_room_may_be_taken_on_a_third_of_the_dates_of_each_weekly_time(office, taken_count, status):
    for week in WEEKS[:taken_count]:
        book(office, "Large", day(week, "Tu"))
    office.send(CHEMISTRY)
    assert office.results[0]["status"] == status


def test_free_room_is_preferred_to_a_smaller_one_that_is_nearly_free(office):
    book(office, "Small", OPEN_DAY)
    book(office, "Large", OPEN_DAY)
    office.send(ranged("Latin", "Tu 10-12") + CHEMISTRY)
    assert elsewhere(office, "Latin", "Medium") == {}
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}


def test_room_with_fewer_taken_dates_is_preferred(office):
    close(office, "Medium", [4, 5])
    book(office, "Large", day(8, "Tu"))
    office.send(ranged("Physics", "Tu 10-12", students=45))
    assert elsewhere(office, "Physics", "Large") == {day(8, "Tu"): "Medium"}


def test_placed_section_gives_up_a_date_so_that_another_gets_a_room(office):
    book(office, "Medium", OPEN_DAY)
    office.send(ranged("Physics", "Tu 10-12", students=45) + CHEMISTRY)
    assert elsewhere(office, "Chemistry", "Large") == {}
    assert elsewhere(office, "Physics", "Medium") == {OPEN_DAY: ""}


def test_substitute_takes_no_room_from_a_later_row(office):
    book(office, "Medium", OPEN_DAY)
    office.send(ranged("Physics", "Tu 10-12", students=45, room="Medium") + CHEMISTRY, "--keep-rooms")
    assert elsewhere(office, "Chemistry", "Large") == {}
    assert elsewhere(office, "Physics", "Medium") == {OPEN_DAY: ""}


def test_substitute_may_be_a_room_that_a_move_frees(office):
    office.send(ranged("Art", "Tu 10-12", room="Large") + ranged("Dance", "Th 10-12", room="Large"), "--keep-rooms")
    book(office, "Medium", OPEN_DAY)
    rows = ranged("Physics", "Tu 10-11", students=45, room="Medium") + ranged("Biology", "Tu 11-12", students=80)
    outcome = run_import(rows, "--keep-rooms", "--move", "--list", "late")
    assert outcome.status == 0, outcome
    assert elsewhere(office, "Physics", "Medium") == {OPEN_DAY: "Large"}


def test_exam_needs_its_room_on_every_date(office):
    book(office, "Large", OPEN_DAY)
    office.send(dated("Chemistry", "Tu 10-12", [3, 4, 5], students=80))
    assert office.results[0]["status"] == "DENIED"


def test_single_request_is_still_denied(office):
    book(office, "Large", OPEN_DAY)
    outcome = run_command("request", "--faculty", 1, "Chemistry", 1, 0, "--seats", 80, "--when", "Tu Th 10-12")
    assert outcome.status == 1 and "DENIED" in outcome.stdout


def test_meeting_that_has_ended_is_not_reported(office):
    book(office, "Large", OPEN_DAY)
    office.campus.connect(f"{OPEN_DAY} 15:00")
    outcome = run_import(CHEMISTRY, "-o", "json")
    assert (outcome.status, outcome.rows[0]["notes"], "unplaced" in outcome.rows[0]) == (0, [], False)


def test_undo_releases_the_whole_class(office):
    book(office, "Medium", OPEN_DAY)
    office.send(ranged("Physics", "Tu 10-12", students=45, room="Medium"), "--keep-rooms")
    assert office.rooms("Physics", OPEN_DAY) == ["Large"]
    office.run("undo-import", "--yes")
    assert office.meetings("Physics") == []
    assert office.rooms("Open day", OPEN_DAY) == ["Medium"]


@pytest.fixture
def older_primary(monkeypatch):
    """Let the primary ignore `elsewhere`, as release 0.10.0 does. The preview's dry run has no attribution."""
    decide = reserve.decide_reserve

    def decide_without_field(state, settings, command, *arguments):
        is_sent = command.attribution is not None
        return decide(state, settings, command._replace(elsewhere=()) if is_sent else command, *arguments)

    monkeypatch.setattr(reserve, "decide_reserve", decide_without_field)
    return monkeypatch.undo


def test_row_that_an_older_primary_denied_is_booked_around_its_dates_on_request(office, older_primary):
    book(office, "Large", OPEN_DAY)
    book(office, "Medium", day(4))
    rows = CHEMISTRY + ranged("Art", "Mo 10-12", room="Medium")
    outcome = run_import(rows, "--keep-rooms", "-o", "json")
    results = [(row["status"], row["rooms"], "unplaced" in row) for row in outcome.rows]
    assert results == [("DENIED", [], False), ("ACCEPTED", ["Small"], False)]
    assert elsewhere(office, "Art", "Small") == {}

    older_primary()
    office.send(rows, "--keep-rooms")
    assert office.results[0]["status"] == "DENIED"
    assert office.results[0]["notes"][0].startswith(
        "Large is free on most of its dates; to book it, import with --again"
    )
    office.send(rows, "--keep-rooms", "--again")
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}


def test_result_names_a_meeting_whose_substitute_was_taken_after_the_preview(office, monkeypatch):
    close(office, "Medium", [4, 5])

    def take_substitute(_question, _assume_yes):
        book(office, "Large", day(5), name="Late talk")

    monkeypatch.setattr("ops.commands.rooms.imports.request_file.ask_confirmation", take_substitute)
    outcome = run_import(ranged("Physics", "Mo 10-12", students=45, room="Medium"), "--keep-rooms", "-o", "json")
    assert elsewhere(office, "Physics", "Medium") == {day(4): "Large", day(5): ""}
    assert (outcome.status, outcome.rows[0]["unplaced"]) == (1, [f"{day(5)} 10:00-12:00"])
    assert outcome.rows[0]["notes"] == ["Medium, except September 24 (closed): Large; October 1 (closed): no room"]


@pytest.mark.parametrize("write", [ranged, dated])
def test_new_hours_apply_although_one_meeting_finds_no_room(office, write):
    office.send(write("Chemistry", "Mo 10-12", students=80))
    book(office, "Large", OPEN_DAY)
    rows = write("Chemistry", "Tu 10-12", students=80)
    outcome = run_import(rows, "-o", "json")
    [row] = outcome.rows
    assert (outcome.status, row["change"], row["unplaced"]) == (1, "changed", [f"{OPEN_DAY} 10:00-12:00"])
    assert row["notes"] == ["Large, except September 25 (Open day): no room"]
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}
    assert office.send(rows) == ["unchanged"]
    office.run("undo-import", "--yes")
    assert (office.times("Chemistry", 4), elsewhere(office, "Chemistry", "Large")) == (["Mo 10"], {})


def test_new_hours_are_refused_if_too_many_meetings_find_no_room(office):
    office.send(ranged("Chemistry", "Mo 10-12", students=80))
    for week in WEEKS[:4]:
        book(office, "Large", day(week, "Tu"))
    assert office.send(ranged("Chemistry", "Tu 10-12", students=80)) == ["unplaced"]
    assert office.times("Chemistry", 4) == ["Mo 10"]


def test_classes_exchange_their_hours_around_a_taken_date(office):
    book(office, "Large", OPEN_DAY)
    office.send(ranged("Chemistry", "Mo 10-12", students=80) + ranged("Physics", "Tu 10-12", students=80))
    rows = ranged("Chemistry", "Tu 10-12", students=80) + ranged("Physics", "Mo 10-12", students=80)
    assert office.send(rows) == ["changed", "changed"]
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}
    assert elsewhere(office, "Physics", "Large") == {}


def test_class_keeps_its_named_room_at_new_hours_except_on_the_taken_date(office):
    office.send(ranged("Art", "Mo 10-12", room="Medium"), "--keep-rooms")
    book(office, "Medium", OPEN_DAY)
    office.send(ranged("Art", "Tu 10-12", room="Medium"), "--keep-rooms")
    assert elsewhere(office, "Art", "Medium") == {OPEN_DAY: "Small"}


def test_newly_named_room_takes_every_meeting_for_which_it_is_free(office):
    book(office, "Large", OPEN_DAY)
    office.send(ranged("Art", "Tu 10-12", room="Small"), "--keep-rooms")
    seq = office.campus.history.seq
    assert office.send(ranged("Art", "Tu 10-12", room="Large"), "--keep-rooms") == ["changed"]
    assert [office.campus.history.event_type(each) for each in range(seq + 1, office.campus.history.seq + 1)] == [
        "ImportStarted",
        "Corrected",
    ]
    assert office.results[0]["rooms"] == ["Large", "Small"]
    assert office.results[0]["notes"] == ["Large, except September 25 (Open day): Small"]
    assert elsewhere(office, "Art", "Large") == {OPEN_DAY: "Small"}


def test_newly_named_room_also_takes_a_meeting_that_had_none(office):
    book(office, "Medium", OPEN_DAY)
    office.run("room", "close", "Large", "--on", OPEN_DAY, "--reason", "repairs")
    office.send(ranged("Physics", "Tu 10-12", students=45, room="Medium"), "--keep-rooms")
    office.run("room", "reopen", "Large", "--reason", "finished")
    office.send(ranged("Physics", "Tu 10-12", students=45, room="Large"), "--keep-rooms")
    assert elsewhere(office, "Physics", "Large") == {}


def test_unchanged_row_does_not_move_to_a_room_that_is_only_nearly_free(office):
    office.send(ranged("Dance", "Tu 10-12", room="Large") + ranged("Art", "Tu 10-12", room="Large"), "--keep-rooms")
    office.run("release", office.booking("Dance", OPEN_DAY).transaction_id, "--faculty", 1, "--reason", "dropped")
    book(office, "Large", OPEN_DAY)
    assert office.send(ranged("Art", "Tu 10-12", room="Large"), "--keep-rooms") == ["unchanged"]
    assert elsewhere(office, "Art", "Small") == {}


@pytest.mark.parametrize(
    ("hours", "options"), [("Tu 10-12", ["--replace", "--release-missing"]), ("Tu 14-16", ["--replace"])]
)
def test_replacement_gets_a_nearly_free_room(office, hours, options):
    header = "Faculty,CRN," + HEADER
    book(office, "Large", OPEN_DAY)
    office.send("1,7001," + ranged("Chemistry", "Tu 10-12", students=80), header=header)
    assert office.send("2,7001," + ranged("Chemistry", hours, students=80), *options, header=header) == ["changed"]
    assert office.booking("Chemistry", day(1, "Tu")).faculty_id == 2
    assert len(office.meetings("Chemistry")) == len(WEEKS)
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}
    office.run("undo-import", "--yes")
    assert office.booking("Chemistry", day(1, "Tu")).faculty_id == 1
    assert elsewhere(office, "Chemistry", "Large") == {OPEN_DAY: ""}


def test_past_dates_do_not_excuse_a_room_that_is_taken_on_the_last_ones(office):
    office.advance(9)
    book(office, "Large", day(9, "Tu"))
    office.send(ranged("Chemistry", "Tu 10-12", students=80))
    assert office.results[0]["status"] == "DENIED"


def test_past_meeting_of_a_new_row_gets_a_substitute_that_the_result_leaves_out(office):
    book(office, "Medium", OPEN_DAY)
    office.advance(6)
    outcome = run_import(
        ranged("Physics", "Tu 10-12", WEEKS[1:], students=45, room="Medium"), "--keep-rooms", "-o", "json"
    )
    assert (outcome.status, outcome.rows[0]["rooms"], outcome.rows[0]["notes"]) == (0, ["Medium"], [])
    assert elsewhere(office, "Physics", "Medium") == {OPEN_DAY: "Large"}


def test_meeting_leaves_its_substitute_once_its_named_room_is_free(office):
    book(office, "Medium", OPEN_DAY)
    rows = ranged("Physics", "Tu 10-12", students=45, room="Medium")
    office.send(rows, "--keep-rooms")
    office.run("release", office.booking("Open day", OPEN_DAY).transaction_id, "--faculty", 1, "--reason", "rain")
    assert office.send(rows, "--keep-rooms") == ["changed"]
    assert elsewhere(office, "Physics", "Medium") == {}


def test_new_hours_name_the_meeting_that_again_has_no_room(office):
    close(office, "Large", [4])
    office.send(ranged("Chemistry", "Tu 10-12", students=80))
    outcome = run_import(ranged("Chemistry", "Mo 10-12", students=80))
    assert outcome.status == 1
    assert "line 2: Chemistry 1: Large, except September 24 (closed): no room" in outcome.stdout


def test_advice_omits_a_time_whose_room_becomes_a_substitute(office):
    book(office, "Medium", day(4, "We"))
    rows = ranged("Biology", "We 10-12", students=35, room="Medium")
    rows += ranged("Art", "Th 10-12", room="Large") + ranged("Health", "Th 10-12", students=80)
    output = run_import(rows, "--keep-rooms").stdout
    assert elsewhere(office, "Biology", "Medium") == {day(4, "We"): "Large"}
    assert "A room is free at: Fri 10:00–12:00 (Large)" in output
    assert "Wed 10:00–12:00 (Large)" not in output
