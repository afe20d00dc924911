import pytest

from ops.times.single_date import UnbookableDate, has_dated_meetings, parse_dates
from projections.rooms.domain.term_calendar import TermCalendar

YEAR = TermCalendar.from_plain("2026-08-31", "2027-05-18")


@pytest.mark.parametrize(
    "text",
    [
        "Oct 14 10-12",
        "14 de octubre de 10 a 12",
        "mié 14 oct 10-12",
        "2026-10-14 10:00-12:00",
        "10/14 10-12",
        "14.10. 10-12",
        "October 14th, 2026, 10am-12pm",
    ],
)
def test_date_and_times_are_read_in_common_notations(text):
    assert has_dated_meetings(text)
    assert parse_dates(text, YEAR) == (("2026-10-14", 600, 720),)


def test_date_without_a_year_gets_the_year_that_falls_within_the_term():
    assert parse_dates("Mar 9 10-12", YEAR)[0][0] == "2027-03-09"


@pytest.mark.parametrize("text", ["Mo 10-12", "Mar 10 a 12", "Mo 8-10 14-16", "2ª 8-10", "Mo 12 a 10", "Mo 8-10 9-11"])
def test_weekly_meeting_times_are_not_parsed_as_dates(text):
    assert not has_dated_meetings(text)


@pytest.mark.parametrize(("text", "calendar", "code"), [
    ("Oct 14 10-12", None, "undated_term"), ("Tue Oct 14 10-12", YEAR, "other_weekday"),
    ("10/11 10-12", YEAR, "ambiguous"), ("Feb 30 10-12", YEAR, "no_date"), ("Jul 4 10-12", YEAR, "outside"),
    ("Oct 14 2027 10-12", YEAR, "outside"), ("Oct 14 10-12, Fr 8-10", YEAR, "not_one_date"),
    ("until Oct 14 10-12", YEAR, "not_one_date"), ("Jan 14-12 9-17", YEAR, "reversed"),
    ("Jan 12 10-12, Jan 19", YEAR, "no_times"), ("Jan 12 10-12, Jan 12 11-13", YEAR, "overlap"),
    ("Sep 1 - May 1 9-10", YEAR, "too_many"), ("Jan 12 10-12, Mon Jan 19 10-12", YEAR, "other_weekday"),
    ("May 17-19 9-17", YEAR, "outside"),
])  # fmt: skip
def test_ambiguous_or_invalid_date_is_refused(text, calendar, code):
    with pytest.raises(UnbookableDate) as raised:
        parse_dates(text, calendar)
    assert raised.value.code == code


@pytest.mark.parametrize("text", [
    "Jan 12-14 9-17", "Jan 12\N{EN DASH}14, 2027, 9-17", "12-14 Jan 9-17", "del 12 al 14 de enero de 9 a 17",
    "Jan 12 to Jan 14 9am-5pm", "2027-01-12..2027-01-14 9-17", "Jan 12, Jan 13 and Jan 14 9-17",
    "Tue, Jan 12 9-17, Wed, Jan 13 9-17; Thu Jan 14 9-17", "2027-01-14 09:00-17:00, 2027-01-12 - 2027-01-13 9-17",
])  # fmt: skip
def test_range_or_list_of_dates_has_a_meeting_on_each_day(text):
    assert has_dated_meetings(text)
    assert parse_dates(text, YEAR) == tuple((f"2027-01-{day}", 540, 1020) for day in (12, 13, 14))


@pytest.mark.parametrize("second_time", ["14-16", "2-4 pm", "14.00-16.00"])
def test_time_range_without_its_own_date_uses_the_preceding_date(second_time):
    expected = ("2027-01-12", 600, 720), ("2027-01-12", 840, 960), ("2027-01-19", 480, 540)
    assert parse_dates(f"Jan 12 10-12, {second_time}, Jan 19 8-9", YEAR) == expected


def test_dates_with_a_year_are_parsed_without_a_term_calendar():
    assert parse_dates("2026-12-31..2027-01-01 8-9", None) == (("2026-12-31", 480, 540), ("2027-01-01", 480, 540))
