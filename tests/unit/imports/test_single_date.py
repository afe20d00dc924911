from datetime import date

import pytest

from nodes.imports.single_date import UnbookableDate, names_date, parse_single_date
from projections.rooms.domain.meeting_times import hours_of, weeks_of
from projections.rooms.domain.term_calendar import TermCalendar

YEAR = TermCalendar.from_plain("2026-08-31", "2027-05-18")


@pytest.mark.parametrize("text", [
    "Oct 14 10-12", "14 de octubre de 10 a 12", "mié 14 oct 10-12", "2026-10-14 10:00-12:00", "10/14 10-12",
    "14.10. 10-12", "October 14th, 2026, 10am-12pm",
])  # fmt: skip
def test_a_date_becomes_its_weekday_and_week(text):
    assert names_date(text)
    assert parse_single_date(text, YEAR) == (date(2026, 10, 14), hours_of(["WE 10:00-12:00"]), weeks_of(["7"]))


def test_the_year_is_the_one_within_the_term():
    assert parse_single_date("Mar 9 10-12", YEAR).day == date(2027, 3, 9)


@pytest.mark.parametrize("text", ["Mo 10-12", "Mar 10 a 12", "Mo 8-10 14-16", "2ª 8-10", "Mo 12 a 10"])
def test_weekly_times_are_not_dates(text):
    assert not names_date(text)


@pytest.mark.parametrize(("text", "calendar", "code"), [
    ("Oct 14 10-12", None, "undated_term"), ("Tue Oct 14 10-12", YEAR, "other_weekday"),
    ("10/11 10-12", YEAR, "ambiguous"), ("Feb 30 10-12", YEAR, "no_date"), ("Jul 4 10-12", YEAR, "outside"),
    ("Oct 14 2027 10-12", YEAR, "outside"), ("Oct 14 10-12, Fr 8-10", YEAR, "not_one_date"),
    ("until Oct 14 10-12", YEAR, "not_one_date"),
])  # fmt: skip
def test_ambiguous_or_invalid_date_is_refused(text, calendar, code):
    with pytest.raises(UnbookableDate) as raised:
        parse_single_date(text, calendar)
    assert raised.value.code == code
