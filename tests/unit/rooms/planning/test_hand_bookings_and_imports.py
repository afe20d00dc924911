"""What an import's preview and undo say about decisions that were made since."""

from __future__ import annotations

from ops.text.row_changes import change_in_words
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.queries.import_changes import Obstacle
from tests.unit.rooms.planning.registrar import TEXTS, Registrar


def test_undo_names_the_booking_that_a_denied_row_got_by_hand():
    registrar = Registrar(has_dates=True, is_activated=True)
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
