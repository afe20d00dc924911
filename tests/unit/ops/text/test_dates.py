"""Placements and closures are described by their dates."""

from datetime import date

import pytest

from ops.text.dates import date_in_words, dates_in_words
from ops.text.translations import get_translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import parse_meeting_times, week_mask
from projections.rooms.domain.periods import ALWAYS, Period, Times
from projections.rooms.domain.term_calendar import TermCalendar

FALL = TermCalendar.from_plain("2026-08-31", "2026-12-18", [("2026-09-07", "2026-09-07", "Labor Day")])
ALGEBRA = parse_meeting_times(["MO 08:00-10:00", "WE 08:00-10:00"])
MONDAYS = Times.of(parse_meeting_times(["MO 08:00-10:00"]))
TWO_WEEKS = Times.during(FALL.periods(date(2026, 10, 12), date(2026, 10, 23)))
ONE_HOUR = Times.during(FALL.periods(date(2026, 10, 13), date(2026, 10, 13), parse_meeting_times(["TU 09:00-09:30"])))


@pytest.mark.parametrize(
    ("times", "hours", "calendar", "expected"),
    [
        (ALWAYS, ALGEBRA, FALL, ""),
        (TWO_WEEKS, ALGEBRA, FALL, "October 12 to 21"),
        (ALWAYS - TWO_WEEKS, ALGEBRA, FALL, "August 31 to October 7 and October 26 to December 16"),
        (MONDAYS, ALGEBRA, FALL, "Mon 8:00–10:00, August 31 to December 14"),
        (MONDAYS, ALGEBRA, None, "Mon 8:00–10:00"),
        (TWO_WEEKS, (), FALL, "October 12 to 23"),
        (ONE_HOUR, (), FALL, "October 13, 9:00–9:30"),
        (Times.during([Period(weeks=week_mask([7, 8]))]), (), None, "weeks 7–8"),
    ],
)
def test_restricted_times_are_described_by_their_dates(times, hours, calendar, expected):
    assert dates_in_words(DatedTimes(times & Times.of(hours), hours, calendar), get_translations("en")) == expected


def test_dates_are_formatted_in_spanish():
    translate = get_translations("es")
    assert dates_in_words(DatedTimes(TWO_WEEKS, (), FALL), translate) == "12 al 23 de octubre"
    assert date_in_words(date(2026, 10, 12), translate, weekday=True).lower() == "lunes 12 de octubre"
