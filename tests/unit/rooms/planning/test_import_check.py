"""An import that would lose a meeting or an edit by hand reports a conflict, and leaves the section alone."""

from pathlib import Path
from unittest.mock import patch

import pytest

from projections.rooms.planning.matching.inherited_edits import EditInheritance
from projections.rooms.planning.trial.dry_run import DryRun
from tests.laws.calls import make_call
from tests.laws.campus import run_command
from tests.laws.timetable import read_timetable
from tests.unit.rooms.planning.office import HEADER, WEEKS, dated, day, ranged

FACULTIES = "Faculty,CRN,Course,Section,Students,Hours,Weeks,Room\n"
CLASSES = "Course,Section,Students,Hours,Weeks,Taught with\n"
EXAMS = "Course,Section,Students,Date,Hours,Title\n"
IN_SMALL = dated("Art", "Mo 8-10", room="Small")
OTHER_WEEKS = [week for week in WEEKS if week != 4]


def art(faculty, hours="Mo 8-10", *, weeks="", students=45, room=""):
    """Botany keeps the first faculty in the list, and takes the large room on Monday mornings."""
    return f"{faculty},50001,Art,1,{students},{hours},{weeks},{room}\n1,50002,Botany,1,80,Mo 8-10,,\n"


def assert_stopped(office, rows, *options, header=HEADER):
    """Send a list that must change nothing, and return the reason for its conflicts."""
    before = read_timetable(office.campus.history)
    assert "conflicting" in office.send(rows, *options, header=header)
    assert read_timetable(office.campus.history) == before
    [reason] = {result["reason"] for result in office.results if result["change"] == "conflicting"}
    return reason


def with_week_four(hours, room):
    return dated("Art", "Mo 8-10", OTHER_WEEKS, room="Small") + dated("Art", hours, [4], room=room)


# -- Meetings


def test_listed_meeting_is_not_lost_when_classes_with_other_weeks_are_combined(office):
    office.send("Art,1,20,Mo We 8-10,1-4,X1\nBotany,1,20,Mo 8-10,5-5,X1\n", "--cross-listed", header=CLASSES)
    rows, header = "Art,1,20,Mo 8-10,X1\nBotany,1,20,Mo 8-10,X1\n", CLASSES.replace("Weeks,", "")
    reason = assert_stopped(office, rows, "--cross-listed", "--release-missing", "--replace", header=header)
    assert "Botany 1 would lose its meeting on Monday, October 1, 8:00–10:00, which the list still has" in reason


def test_member_gets_no_further_weeks_from_a_list_without_weeks(office):
    office.send("Art,1,20,Mo 8-10,1-6,X1\nBotany,1,20,Mo 8-10,1-4,X1\n", "--cross-listed", header=CLASSES)
    rows, header = "Art,1,20,Mo 8-10,X1\nBotany,1,20,Mo 8-10,X1\n", CLASSES.replace("Weeks,", "")
    reason = assert_stopped(office, rows, "--cross-listed", "--release-missing", header=header)
    assert "Art 1 would get a meeting on Monday, October 15, 8:00–10:00, which nobody asked for" in reason


def change_hours_from_week_seven(office, hours):
    office.run("change", office.booking("Art", day(1)).transaction_id, "--from", day(7), "--when", hours)


def test_transfer_is_refused_if_the_meetings_at_earlier_hours_find_no_room(office):
    office.send(art(1), header=FACULTIES)
    change_hours_from_week_seven(office, "Mo 14-16")
    before = office.meetings("Art")
    assert office.send(art(2), header=FACULTIES) == ["unplaced", "unchanged"]
    assert office.meetings("Art") == before


@pytest.mark.parametrize("hours", ["Th 14-16", "Mo 9-11", "Tu Th 14-16"])
def test_transferred_class_that_ends_before_its_edited_hours_keeps_its_earlier_ones(office, hours):
    office.send(art(1, students=20), header=FACULTIES)
    change_hours_from_week_seven(office, hours)
    assert office.send(art(2, weeks="1-6", students=20), header=FACULTIES) == ["changed", "unchanged"]
    assert [office.times("Art", week) for week in WEEKS] == [["Mo 8"]] * 6 + [[]] * 4


# -- Cancellations


@pytest.mark.parametrize("options", [(), ("--replace",), ("--release-missing",)])
@pytest.mark.parametrize("hours", ["Mo 8-10", "Mo 14-16"])
def test_cancelled_date_does_not_return_in_another_room(office, hours, options):
    office.send(IN_SMALL, "--keep-rooms")
    office.cancel("Art", day(4))
    reason = assert_stopped(office, with_week_four(hours, "Medium"), "--keep-rooms", *options)
    assert "Art 1 would meet although its meeting on Monday, September 24, 8:00–10:00 was cancelled by hand" in reason
    assert "--replace" not in reason


def test_cancelled_date_with_its_own_booking_does_not_return_to_the_usual_room(office):
    office.send(with_week_four("Mo 8-10", "Medium"), "--keep-rooms")
    office.cancel("Art", day(4))
    office.send(IN_SMALL, "--keep-rooms", "--release-missing")
    assert office.times("Art", 4) == []


def test_further_row_may_meet_on_a_cancelled_day(office):
    office.send(ranged("Art", "Mo 8-10"))
    office.cancel("Art", day(4))
    office.send(ranged("Art", "Mo 8-10") + ranged("Art", "Mo 14-16", students=45))
    assert office.times("Art", 4) == ["Mo 14"]


@pytest.mark.parametrize("hours", ["8-10", "14-16"])
def test_exam_may_take_the_day_or_hours_of_a_cancelled_class(office, hours):
    office.send(ranged("Art", "Mo 8-10"))
    office.cancel("Art", day(10))
    assert office.send(f"Art,1,20,{day(10)},{hours},Exam\n", "--list", "exams", header=EXAMS) == ["new"]
    assert office.times("Art", 10) == [f"Mo {hours.split('-')[0]}"]
    assert office.send(ranged("Art", "Mo 8-10", students=25)) == ["changed"]


# -- Times, enrollments and rooms


@pytest.mark.parametrize("options", [(), ("--replace",)])
def test_transfer_keeps_a_rescheduled_meeting_that_would_find_no_second_room(office, options):
    office.send(art(1, "Tu 8-10"), header=FACULTIES)
    office.reschedule("Art", day(4, "Tu"), f"{day(4)} 8-10")
    reason = assert_stopped(office, art(2, "Tu 8-10"), *options, header=FACULTIES)
    assert "Art 1 would lose its meeting on Monday, September 24, 8:00–10:00, whose time was set by hand" in reason
    assert "reverse that edit" in reason
    office.reschedule("Art", day(4), f"{day(4, 'Tu')} 8-10")
    assert office.send(art(2, "Tu 8-10"), *options, header=FACULTIES) == ["changed", "unchanged"]


def test_section_is_stopped_although_a_meeting_waits_for_a_room(office):
    office.send(IN_SMALL, "--keep-rooms")
    office.run("change", office.booking("Art", day(4)).transaction_id, "--on", day(4), "--seats", 28)
    office.run(
        "room", "close", "Small", "Medium", "Large", "--on", day(8), "--move", "--allow-unplaced", "--reason", "vote"
    )
    assert_stopped(office, with_week_four("Mo 8-10", "Medium"), "--keep-rooms")


def test_date_keeps_its_enrollment_unless_the_list_replaces_it(office):
    office.send(IN_SMALL, "--keep-rooms")
    office.run("change", office.booking("Art", day(4)).transaction_id, "--on", day(4), "--seats", 28)
    rows = with_week_four("Mo 8-10", "Medium")
    reason = assert_stopped(office, rows, "--keep-rooms")
    assert "Art 1 would lose the enrollment that was set by hand for Monday, September 24" in reason
    assert "--replace" in reason
    office.send(rows, "--keep-rooms", "--replace")
    assert [(each.rooms, each.size) for each in office.meetings("Art", day(4))] == [(("Medium",), 20)]


def move_to_medium_room(office):
    office.send(art(1, students=20, room="Small"), "--keep-rooms", header=FACULTIES)
    meeting = [office.booking("Art", day(4)).transaction_id, str(day(4)), 480, "Small", False]
    assert make_call("move_meeting", "", meeting, "Medium").status == 0


def test_transfer_with_new_hours_keeps_a_room_that_was_chosen_by_hand(office):
    move_to_medium_room(office)
    assert office.send(art(2, "Mo 10-12", students=20, room="Small"), "--keep-rooms", header=FACULTIES)[0] == "changed"
    assert [office.rooms("Art", day(week)) for week in (3, 4)] == [["Small"], ["Medium"]]


def test_section_is_stopped_if_its_new_booking_would_lack_a_chosen_room(office, monkeypatch):
    """No list is known to cause this, so the importer is broken on purpose."""
    move_to_medium_room(office)
    monkeypatch.setattr(EditInheritance, "chosen_rooms", lambda *_: frozenset())
    reason = assert_stopped(office, art(2, "Mo 10-12", students=20, room="Small"), "--keep-rooms", header=FACULTIES)
    assert "Art 1 would lose the room that was chosen by hand for Monday, September 24" in reason
    assert "--replace" in reason


@pytest.mark.parametrize(
    ("students", "option", "other_rows"),
    [
        (20, "--replace", ""),
        (20, "--move", ""),
        (60, "--again", ""),
        (20, "--again", "1,50003,Law,1,20,Mo 10-12,,Medium"),
    ],
)
def test_chosen_room_may_be_lost_by_option_or_if_it_is_too_small_or_taken(office, students, option, other_rows):
    move_to_medium_room(office)
    office.send(art(1, students=20, room="Small") + other_rows, "--keep-rooms", header=FACULTIES)
    rows = art(2, "Mo 10-12", students=students, room="Small") + other_rows
    assert office.send(rows, "--keep-rooms", option, header=FACULTIES)[0] == "changed"


# -- The rest of the import


def test_stopped_section_releases_nothing_and_other_sections_change(office):
    lab = "Course,Section,Students,Hours,Start Date,End Date,Room,Labs\n"
    office.send(
        IN_SMALL + ranged("Art", "Fr 8-10", room="Lab,1") + ranged("Law", "Tu 8-10"), "--keep-rooms", header=lab
    )
    office.cancel("Art", day(4))
    before = office.meetings("Art")
    rows = with_week_four("Mo 8-10", "Medium") + dated("Botany", "Mo 8-10", room="Medium")
    office.send(rows, "--keep-rooms", "--release-missing", header=lab)
    assert office.meetings("Art") == before
    assert (office.rooms("Botany", day(4)), office.meetings("Law")) == (["Medium"], [])


def test_room_that_a_stopped_section_keeps_can_stop_another(office):
    """Drama's rescheduled meeting needs a second room, which only Law's new date would have freed."""

    def listed(faculty, law_rows):
        drama = f"{faculty},50004,Drama,1,45,Tu 8-10,,\n"
        return "".join(f"1,50003,Law,1,45,{row}\n" for row in law_rows) + drama

    office.send(listed(1, ["Mo We 8-10,1-10,Medium"]), "--keep-rooms", header=FACULTIES)
    office.cancel("Law", day(10, "We"))
    office.reschedule("Drama", day(4, "Tu"), f"{day(4)} 8-10")
    law_rows = ["Mo We 10-12,1-9,Medium", "Mo We 10-12,10-10,Large"]
    assert office.send(listed(2, law_rows), "--keep-rooms", header=FACULTIES) == ["conflicting"] * 3
    assert office.times("Drama", 4) == ["Mo 8"]


@pytest.mark.parametrize(("is_cancelled", "heading"), [(False, "settle; --replace lets"), (True, "aulario settle):")])
def test_command_suggests_replace_only_if_it_helps(office, is_cancelled, heading):
    office.send(IN_SMALL, "--keep-rooms")
    if is_cancelled:
        office.cancel("Art", day(4))
    else:
        office.run("change", office.booking("Art", day(4)).transaction_id, "--on", day(4), "--seats", 28)
    Path("list.csv").write_text(HEADER + with_week_four("Mo 8-10", "Medium"))
    outcome = run_command("import", "list.csv", "--faculty", 1, "--yes", "--keep-rooms")
    assert outcome.status == 1
    assert heading in outcome.stdout and "Monday, September 24" in outcome.stdout


def test_state_is_saved_only_if_a_section_with_a_booking_changes(office):
    with patch.object(DryRun, "checkpoint", autospec=True, side_effect=DryRun.checkpoint) as checkpoint:
        office.send(ranged("Art", "Mo 8-10") + ranged("Law", "Mo 8-10"))
        office.send(ranged("Art", "Mo 8-10") + ranged("Botany", "Mo 8-10"), "--release-missing")
        assert checkpoint.call_count == 0
        office.send(ranged("Art", "Mo 10-12"))
        assert checkpoint.call_count == 1


def test_revived_row_takes_over_the_booking_by_hand_that_it_overlaps(office):
    office.send(ranged("Art", "Mo 10-12"))
    office.run("release", office.booking("Art", day(1)).transaction_id, "--faculty", 1, "--reason", "no lecturer")
    office.run("request", "Art", 1, 0, "--faculty", 1, "--group", 1, "--seats", 20, "--when", "Mo 8-10", "--new")
    office.send(ranged("Art", "Mo 9-11"), "--replace")
    assert office.times("Art", 2) == ["Mo 9"]
