"""Each row of a section decides whether it meets during breaks."""

import pytest

from projections.rooms.commands import SetTermDates
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_calendar import requested_times
from tests.unit.rooms.planning.registrar import OPERATOR, TERM, Registrar

HEADER = "Course,Section,Hours,Weeks,Start Date,End Date\n"
BREAKS = ("2026-09-07", "2026-09-07", "Holiday"), ("2026-10-05", "2026-10-16", "Recess")
SEPTEMBER = "Law,1,Mo 8-10,,2026-08-31,2026-09-28\n"
MONDAYS = ["08-31", "09-14", "09-21", "09-28"]


@pytest.fixture
def registrar():
    registrar = Registrar()
    registrar.driver.do(SetTermDates("dates", TERM, OPERATOR, "2026-08-31", "2026-12-18", BREAKS))
    return registrar


def days_of(registrar, requests):
    calendar = registrar.history.terms[TERM].calendar_at(registrar.seq)
    days = []
    for request in requests:
        times = requested_times(calendar, resolve_dates(request.fit, calendar).times)
        days += [f"{meeting.day:%m-%d}" for meeting in calendar.occurrences(times)]
    return sorted(days)


@pytest.mark.parametrize("weekly_row", [SEPTEMBER, "Law,1,Mo 8-10,1-5,,\n"], ids=["dates", "weeks"])
@pytest.mark.parametrize(
    ("cells", "days"),
    [
        pytest.param(",2026-10-05,2026-10-05", ["10-05"], id="single date"),
        pytest.param(",2026-09-07,2026-09-07", ["09-07"], id="holiday within the range"),
        pytest.param(",2026-10-05,2026-10-12", ["10-05", "10-12"], id="range"),
        pytest.param("6-7,,", ["10-05", "10-12"], id="weeks"),
        pytest.param(",2026-10-06,2026-10-06", ["10-05"], id="date on another weekday"),
        pytest.param(",2026-10-05,2026-10-19", ["10-19"], id="range with a class day"),
    ],
)
def test_row_meets_in_breaks_only_if_it_has_no_other_meeting(registrar, weekly_row, cells, days):
    requests = registrar.read(f"{HEADER}{weekly_row}Law,1,Mo 8-10,{cells}\n").requests
    assert days_of(registrar, requests) == sorted(MONDAYS + days)


def test_meeting_in_a_break_does_not_change_the_transaction_id(registrar):
    text = f"{HEADER}{SEPTEMBER}Law,1,Mo 8-10,,2026-10-05,2026-10-05\n"
    [request] = registrar.read(text).requests
    [series] = registrar.read(f"{HEADER}Law,1,Mo 8-10,1-6,,\n").requests
    assert request.transaction_id == series.transaction_id
    assert request.fit.dates


def test_section_with_too_many_dates_keeps_its_meeting_in_a_break(registrar):
    row = 'Law,1,"Mo-Fr 8-10, Mo-Fr 14-16",,{},{}\n'
    parsed = registrar.read(HEADER + row.format("2026-08-31", "2026-12-04") + row.format("2026-10-05", "2026-10-06"))
    assert "10-05" in days_of(registrar, parsed.requests)
    assert "widened_dates" in [note.code for note in parsed.notes]


def test_later_list_adds_and_removes_a_meeting_in_a_break(registrar):
    extended = f"{SEPTEMBER}Law,1,Mo 8-10,,2026-10-05,2026-10-05\n"
    registrar.send(SEPTEMBER, HEADER)
    registrar.send(extended, HEADER, replaces=None)
    assert days_of(registrar, registrar.sections()) == [*MONDAYS, "10-05"]
    registrar.send(extended, HEADER, replaces=None)
    assert registrar.kinds() == ["unchanged"]
    registrar.send(SEPTEMBER, HEADER, replaces=None)
    assert days_of(registrar, registrar.sections()) == MONDAYS
