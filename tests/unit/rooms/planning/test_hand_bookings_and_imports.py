"""What an import's preview and undo say about decisions that were made since."""

import pytest

from ops.text.row_changes import change_in_words
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.queries.import_changes import Obstacle
from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import day, ranged
from tests.unit.rooms.planning.registrar import TEXTS, Registrar


def test_undo_names_the_booking_that_a_denied_row_got_by_hand():
    registrar = Registrar(has_dates=True)
    registrar.send("Art,A,80,Mo 8-10,\nLaw,A,80,Mo 8-10,\n")
    [denied] = [row for row in registrar.report.rows if not row.rooms]
    registrar.place_by_hand(denied.transaction_id, hours=parse_meeting_times(["TU 08:00-10:00"]))
    [left_alone] = registrar.undo()
    assert (left_alone.obstacle, {left_alone.name}) == (Obstacle.BOOKED_AGAIN, registrar.names())


def test_combining_booked_sections_reads_as_a_change():
    registrar, header = Registrar(), "Course,Section,Seats,Hours,XListings\n"
    rows = "Art,A,10,Mo 8-10,K\nLaw,A,10,Mo 8-10,K\n"
    registrar.send(rows, header)
    [row] = registrar.preview(rows, header, cross_listed=True).rows
    change = change_in_words(row.changes[0], None, TEXTS)
    assert (change.before, change.after) == ("Art A, Law A", "Art A / Law A")


@pytest.mark.parametrize("has_other_changes", [False, True])
def test_undo_leaves_a_denial_dismissed_if_its_section_was_booked_again(office, has_other_changes):
    law = ranged("Law", "Fr 8-10")
    office.send(law + ranged("Art", "Mo 8-10", (1, 5), students=200))
    office.send(law + ranged("Music", "Tu 8-10") * has_other_changes, "--release-missing")
    office.run("request", "Art", 1, 0, "--faculty", 1, "--group", 1, "--when", "Mo 8-11")
    outcome = run_command("undo-import", "--yes")
    assert "booked again" in outcome.stdout + outcome.stderr
    assert (office.times("Art", 3), office.times("Music", 3)) == (["Mo 8"], [])


def test_row_conflicts_with_another_kind_of_room_at_the_same_hours(office):
    office.run("request", "Art", 0, 1, "--faculty", 1, "--group", 1, "--when", "Mo 8-10")
    assert office.send(ranged("Art", "Mo 8-10")) == ["conflicting"]


def test_new_faculty_keeps_a_later_enrollment_and_a_room_that_were_set_by_hand(office):
    header = "Faculty,Course,Section,Students,Hours,Room\n"
    law = "1,Law,1,20,Fr 8-10,Small\n"
    office.send(law + "1,Art,1,20,Mo 8-10,Small", "--keep-rooms", header=header)
    office.run("change", office.booking("Art", day(1)).transaction_id, "--seats", 25, "--from", day(5))
    office.run("room", "move", "Small", "Large", "--reason", "test")
    office.send(law + "2,Art,1,20,Mo 8-10,Small", "--keep-rooms", header=header)
    assert office.booking("Art", day(1)).faculty_id == 2
    assert [(each.size, *each.rooms) for each in office.meetings("Art")[3:5]] == [(20, "Large"), (25, "Large")]
