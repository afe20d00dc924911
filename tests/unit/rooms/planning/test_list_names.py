"""A list is its name. It covers all its bookings, and takes over those that it made under another name."""

from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from projections.rooms.planning.matching.list_ownership import ListOwnership
from projections.rooms.planning.matching.row_kinds import RowKinds
from tests.laws.campus import TERM, run_command
from tests.laws.memory_server import crashing_after
from tests.unit.rooms.planning import nightly_lists
from tests.unit.rooms.planning.office import HEADER, dated, day, ranged

COMPLETE = "--release-missing"
AS_CLASSES, AS_EXAMS = ("--list", "classes"), ("--list", "exams")
CLASSES = ranged("Art", "Mo 8-10") + ranged("Law", "Tu 10-12") + ranged("Music", "Th 10-12")
EXAMS = dated("Art", "Fr 14-16", [6]) + dated("Law", "Fr 16-18", [7]) + dated("Music", "Fr 8-10", [8])


def send(rows, *options, header=HEADER):
    """Unlike `Office.send`, this has the default safeguards."""
    Path("list.csv").write_text(header + rows)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", "-o", "json", *options)


@contextmanager
def leaving_exams_unmarked():
    """Store unnamed exams as 0.11.0 did."""
    mark_rows = RowKinds.mark_rows
    with patch.object(RowKinds, "mark_rows", lambda self, is_unnamed: mark_rows(self, is_unnamed=False)):
        yield


@pytest.fixture
def stored_term(office):
    """Classes and exams, which 0.11.0 imported as two lists without names."""
    with leaving_exams_unmarked():
        send(EXAMS)
    send(CLASSES, COMPLETE)
    assert len(office.meetings("")) == 33
    return office


def test_list_covers_its_classes_and_its_exams(office):
    send(CLASSES + EXAMS)
    assert send(CLASSES, COMPLETE).status == 0
    assert len(office.meetings("")) == 30


def test_named_lists_leave_each_other_alone(office):
    send(CLASSES, *AS_CLASSES)
    tests = dated("Art", "Fr 14-16", (2, 4, 6, 8)) + dated("Law", "Tu 10-12", [10], students=45)
    for rows, name in ((tests, AS_EXAMS), (CLASSES, AS_CLASSES)) * 2:
        assert send(rows, COMPLETE, *name).status == 0
        assert len(office.meetings("")) == 35


def test_class_that_leaves_in_the_last_week_is_released(office):
    office.send(dated("Art", "Mo 8-10") + dated("Law", "Tu 10-12") + dated("Music", "Th 10-12"))
    office.advance(10)
    assert send(dated("Art", "Mo 8-10", [10]) + dated("Law", "Tu 10-12", [10]), COMPLETE).status == 0
    assert [office.times(course, 10) for course in ("Art", "Law", "Music")] == [["Mo 8"], ["Tu 10"], []]


def test_list_that_gets_a_name_keeps_its_edits(office):
    rows = dated("Art", "Mo 8-10") + ranged("Law", "Tu 8-10") + ranged("Music", "We 8-10")
    office.send(rows)
    office.cancel("Art", day(9))
    office.run("change", office.booking("Law", day(9, "Tu")).transaction_id, "--seats", 45)
    office.run("release", office.booking("Music", day(9, "We")).transaction_id, "--faculty", 1, "--reason", "dropped")
    meetings = office.meetings("")
    assert office.send(rows, COMPLETE, *AS_CLASSES) == ["changed", "changed", "unchanged"]
    assert office.meetings("") == meetings
    assert send(ranged("Zoology", "Fr 8-10"), COMPLETE).status == 0
    assert len(office.meetings("Law")) == 10


def changed_twelve_of_twenty():
    return nightly_lists.rows(20).replace(",20,", ",25,", 12).replace(nightly_lists.SLOTS[19], "Mo 20-21")


def test_list_that_gets_a_name_takes_over_changed_rows_but_no_missing_one(office):
    send(nightly_lists.rows(21))
    assert send(changed_twelve_of_twenty(), COMPLETE, *AS_CLASSES).status == 0
    meetings = office.meetings("")
    assert (len(meetings), sum(each.size == 25 for each in meetings)) == (210, 120)
    assert "Mo 20" in office.times("Art", 1)
    assert send(changed_twelve_of_twenty(), COMPLETE, *AS_CLASSES).status == 0
    assert office.meetings("") == meetings


@pytest.mark.parametrize("name", [(), ("--list", "lectures")])
def test_list_that_loses_its_name_is_refused_until_it_is_forced(office, name):
    send(nightly_lists.rows(20), *AS_CLASSES)
    seq = office.campus.history.seq
    outcome = send(changed_twelve_of_twenty(), *name)
    assert (outcome.status, office.campus.history.seq) == (1, seq)
    assert "-o json --list classes\n" in outcome.stderr
    assert send(changed_twelve_of_twenty(), *name, "--force").status == 0
    assert len(office.meetings("")) == 200
    assert send(nightly_lists.rows(19), *name, COMPLETE).status == 0
    assert len(office.meetings("")) == 190


def test_row_in_conflict_follows_its_list_to_the_new_name(office):
    send(CLASSES)
    office.change("Art", "--when", "Mo 12-14")
    changed = CLASSES.replace("Mo 8-10", "We 8-10")
    for _ in range(2):
        assert send(changed, *AS_CLASSES).status == 1
        assert office.times("Art", 5) == ["Mo 12"]


def test_unclear_row_follows_its_list_to_the_new_name(office):
    send(CLASSES)
    assert send(CLASSES.replace("Mo 8-10", "Mo 1-3"), COMPLETE, *AS_CLASSES).status == 1
    assert send(CLASSES.replace("Mo 8-10", "Mo 13-15"), COMPLETE, *AS_CLASSES).status == 0
    assert office.times("Art", 5) == ["Mo 13"]


def test_cancelled_row_is_released_while_its_list_gets_a_name(office):
    header, rows = "Course,Hours,Status\n", "Art,Mo 8-10,{}\nLaw,Tu 8-10,Open\nMusic,We 8-10,Open\n"
    send(rows.format("Open"), header=header)
    assert send(rows.format("Cancelled"), COMPLETE, *AS_CLASSES, header=header).status == 0
    assert [len(office.meetings(course)) for course in ("Art", "Law")] == [0, 10]


def test_unclear_exam_does_not_take_its_class_to_the_list_of_exams(office):
    send(CLASSES + EXAMS)
    send(EXAMS.replace("Fr 14-16", "Fr 1-3"), COMPLETE, *AS_EXAMS)
    assert send(EXAMS.replace("Fr 14-16", "Fr 13-15"), COMPLETE, *AS_EXAMS).status == 0
    assert office.times("Art", 6) == ["Mo 8", "Fr 13"]


def test_denied_row_follows_its_list_to_the_new_name(office):
    for name in ((), AS_CLASSES):
        assert send(CLASSES + ranged("Zoology", "Fr 8-10", students=200), COMPLETE, *name).status == 1
    assert send(CLASSES + ranged("Zoology", "Fr 10-12"), COMPLETE, *AS_CLASSES).status == 0
    assert office.times("Zoology", 5) == ["Fr 10"]


def test_released_class_stays_released_under_a_third_name(office):
    send(CLASSES)
    office.run("release", office.booking("Art", day(1)).transaction_id, "--faculty", 1, "--reason", "dropped")
    for name in ("classes", "lectures"):
        assert send(CLASSES.replace(",20,", ",25,"), "--list", name, "--force").status == 0
        assert office.rooms("Art", day(5)) == []


@pytest.mark.parametrize("options", [(), (COMPLETE,)])
def test_renamed_list_releases_a_row_that_left_at_its_renaming(office, options):
    send(nightly_lists.rows(20), *AS_CLASSES)
    send(nightly_lists.rows(19), "--list", "lectures", "--force", *options)
    assert len(office.meetings("")) == (190 if options else 200)
    assert send(nightly_lists.rows(19), "--list", "lectures", COMPLETE).status == 0
    assert len(office.meetings("")) == 190


def test_import_names_the_booking_that_stays_without_a_name(stored_term):
    outcome = send(dated("Art", "Fr 14-16", [6]) + dated("Law", "Fr 16-18", [7]), COMPLETE, *AS_EXAMS)
    assert "One booking has no row in this file, so it stays in the list without a name: Music 1." in outcome.stderr
    assert len(stored_term.meetings("")) == 33


@pytest.mark.parametrize("calls", range(1, 5))
def test_interrupted_naming_books_nothing_twice(office, calls):
    send(nightly_lists.rows(20))
    with crashing_after(calls):
        send(changed_twelve_of_twenty(), *AS_CLASSES)
    assert send(changed_twelve_of_twenty(), *AS_CLASSES).status == 0
    assert len(office.meetings("")) == 200


def test_exam_in_a_last_meeting_does_not_take_over_its_class(office):
    send(dated("Art", "Mo 8-10"))
    send(dated("Law", "Fr 8-10", [10]), *AS_EXAMS)
    office.advance(10)
    send(dated("Law", "Fr 8-10", [10]) + dated("Art", "Mo 8-10", [10]), *AS_EXAMS)
    send(dated("Law", "Fr 8-10", [10]), COMPLETE, *AS_EXAMS)
    assert office.times("Art", 10) == ["Mo 8"]


def test_requests_without_times_are_not_booked_again_under_a_name(office):
    header, rows = "Program,Classrooms,Seats\n", "Art,1,20\nLaw,1,20\nMusic,1,{}\n"
    send(rows.format(20), header=header)
    assert send(rows.format(25), *AS_CLASSES, header=header).status == 0
    assert sum(each.state == "confirmed" for each in office.campus.history.bookings(TERM)) == 3


@pytest.mark.parametrize("order", [1, -1])
def test_row_that_changes_between_a_class_and_one_week_is_not_booked_twice(office, order):
    old, new = (ranged("Art", "Mo 8-10"), dated("Art", "Mo 8-10", [5]))[::order]
    others = ranged("Law", "Tu 10-12") + ranged("Music", "Th 10-12")
    send(old + others)
    assert (send(new + others).status, office.times("Art", 5)) == (1, ["Mo 8"])
    assert send(new + others, COMPLETE).status == 0
    assert len(office.meetings("Art")) == (1 if order == 1 else 10)


def test_lists_with_and_without_times_are_separate(office):
    for _ in range(2):
        assert send(CLASSES, COMPLETE).status == 0
        assert send("Choir,1,80\n", COMPLETE, header="Program,Classrooms,Seats\n").status == 0
    assert sum(each.state == "confirmed" for each in office.campus.history.bookings(TERM)) == 4


def test_skipped_row_concerns_only_its_section(office):
    header = "Faculty,Course,Hours,Active\n"
    send("2,Law,Mo 8-10,Y\n2,Music,Tu 8-10,Y\n", header=header)
    send("1,Art,We 8-10,Y\n2,Music,Tu 8-10,N\n", COMPLETE, "--value", "Active:N=skip", "--force", header=header)
    assert [len(office.meetings(course)) for course in ("Art", "Law", "Music")] == [10, 10, 0]


def test_stored_lists_without_names_log_nothing_while_unchanged(stored_term):
    seq = stored_term.campus.history.seq
    assert [send(CLASSES, COMPLETE).status, send(EXAMS).status] == [0, 0]
    assert stored_term.campus.history.seq == seq


def test_stored_exams_are_refused_until_they_get_a_name(stored_term):
    changed = EXAMS.replace("Fr 8-10", "Fr 10-12")
    meetings = stored_term.meetings("")
    assert [send(EXAMS, COMPLETE).status, send(changed).status] == [1, 1]
    assert stored_term.meetings("") == meetings
    assert send(changed, COMPLETE, *AS_EXAMS).status == 0
    assert send(CLASSES, COMPLETE).status == 0
    assert (stored_term.times("Music", 8), len(stored_term.meetings(""))) == (["Th 10", "Fr 10"], 33)


def test_stored_exams_that_are_repeated_at_once_release_no_class(office):
    send(CLASSES, COMPLETE)
    with leaving_exams_unmarked(), patch.object(ListOwnership, "owns", return_value=False):
        assert send(EXAMS, COMPLETE).status == 0  # in 0.11.0, a list of exams covered no class
    assert (send(EXAMS, COMPLETE).status, len(office.meetings(""))) == (1, 33)


def test_stored_classes_get_a_name_without_the_exams(stored_term):
    assert send(CLASSES + dated("Art", "We 14-16", [4]), COMPLETE, *AS_CLASSES).status == 0
    assert len(stored_term.meetings("")) == 34


def test_stored_exams_go_on_without_a_name_if_they_are_the_only_list(office):
    with leaving_exams_unmarked():
        send(EXAMS)
    seq = office.campus.history.seq
    assert (send(EXAMS, COMPLETE).status, office.campus.history.seq) == (0, seq)
    shorter = dated("Art", "Fr 14-16", [6]) + dated("Law", "Fr 16-18", [7])
    assert send(shorter, COMPLETE).status == 0
    assert send(shorter.replace("Fr 14-16", "Fr 12-14"), COMPLETE).status == 0
    assert [each.start // 60 for each in office.meetings("")] == [12, 16]
