"""Imports into a running term whose past is locked."""

from datetime import datetime

import pytest

from ops.text.import_plans import first_day_in_words
from projections.rooms.commands import CorrectPlacements, Reserve, SetTermRules
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import WHOLE_TERM
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, TEXTS, Registrar
from tests.unit.rooms.ruled_campus import EVA, on

TODAY = "2026-10-14"
HEADER = "Course,Section,Students,Hours,Start date,End date\n"
ROWS = """\
Algebra,1,20,Mo 8-10,,
Botany,1,20,Tu 8-10,2026-09-01,2026-11-24
Chemistry,1,20,We 8-10,2026-09-02,2026-09-30
"""


@pytest.fixture
def registrar():
    registrar = Registrar(has_dates=True)
    registrar.now = datetime.fromisoformat(f"{TODAY} 09:00")
    registrar.driver.do(SetTermRules("rules", TERM, OPERATOR, "everyone", lock_past=True))
    return registrar


@pytest.mark.parametrize("since", [TODAY, WHOLE_TERM])
def test_a_coordinator_s_import_leaves_out_earlier_days_and_says_so(registrar, since):
    preview = registrar.send(ROWS, HEADER, since=since, by_faculty=True)
    assert [row.result.code for row in preview.rows] == [None, None, "RULE_VIOLATION"]
    assert "locked" in first_day_in_words(preview, TEXTS)
    meetings = [
        booking.dated_times(Times.of(booking.hours)).occurrences() for booking in registrar.history.bookings(TERM)
    ]
    assert [str(each[0].day) for each in meetings] == ["2026-10-19", "2026-10-20"]
    registrar.now = datetime.fromisoformat("2026-10-28 09:00")
    repeated = registrar.preview(ROWS, HEADER, since="2026-10-28", by_faculty=True)
    assert [row.wish.program for row in repeated.rows_to_send] == ["Chemistry"] and not repeated.changed_rows


def test_an_operator_s_preview_includes_the_past(registrar):
    preview = registrar.preview(ROWS, HEADER, since=WHOLE_TERM)
    assert preview.assigned_count == 3 and not preview.options.is_past_locked


def test_an_import_ignores_a_requester_s_booking(registrar):
    registrar.driver.do(SetTermRules("at once", TERM, OPERATOR, without_approval=("plain",)))
    request = Reserve("talk", 1, "", 0, "Algebra 1", TERM, 1, 0, fit=on("2026-10-19 08:00-10:00"), planned="plain")
    assert registrar.driver.do(request._replace(attribution=EVA)).status == "ACCEPTED"
    preview = registrar.preview(ROWS, HEADER, since=TODAY, adopts=True)
    assert not preview.unlisted and not preview.changed_rows and preview.assigned_count == 3


def test_a_coordinator_s_import_keeps_the_meetings_that_have_begun(registrar):
    old_rows = "Ended,1,20,We 7-8,,\nRunning,1,20,We 8-12,,\nLater,1,20,We 10-11,,\n"
    registrar.send(old_rows, HEADER, since=TODAY, by_faculty=True)
    new_rows = old_rows.replace("We", "Fr")
    for number, step in enumerate(registrar.preview(new_rows, HEADER, since=TODAY, by_faculty=True).steps):
        correction = CorrectPlacements(f"batch {number}", TERM, "faculty:1", "new list", since=TODAY)
        registrar.driver.do(correction._replace(amendments=step.amendments))
    days = {}
    for booking in registrar.history.bookings(TERM):
        meetings = booking.dated_times(Times.of(booking.hours)).occurrences()
        days[booking.name.split()[0]] = [meeting.day.day for meeting in meetings[:2]]
    assert days == {"Ended": [14, 16], "Running": [14, 16], "Later": [16, 23]}
    assert not registrar.preview(new_rows, HEADER, since=TODAY, by_faculty=True).changed_rows
