"""An offer for a denied request books no meeting that has ended."""

import pytest

from ops.services.bookings.denials import find_offers, find_smaller_rooms, remedy_requirements
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_calendar import requested_times
from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import day


def deny(office, when, *options):
    """Return a request that is denied because the only large room is taken on Thursday mornings."""
    office.run("request", "Law", 1, 0, "--faculty", 1, "--seats", 80, "--when", "Th 8-12")
    words = "request", "Art", 1, 0, "--faculty", 1, "--seats", 80, "--when", when, "--transaction-id", "art", *options
    assert run_command(*words).status == 1
    return office.campus.history.bookings_with_id("art")[0]


def first_meetings(history, denied):
    """Return the day and the last hour of each offer's first meeting."""
    calendar = denied.calendar
    meetings = []
    for remedy in find_offers(history, denied).values():
        times = resolve_dates(remedy_requirements(history, denied, remedy), calendar).times
        first = calendar.occurrences(requested_times(calendar, times))[0]
        meetings.append((first.day, first.end // 60))
    return meetings


@pytest.mark.parametrize("when", [(f"{day(3, 'Th')} 8-10",), ("Th 8-10", "--weeks", "1-3")])
def test_denial_has_no_offers_once_its_last_meeting_has_ended(office, when):
    denied = deny(office, *when)
    history = office.campus.history
    office.campus.connect(f"{day(3, 'Th')} 09:00")
    assert find_offers(history, denied)
    assert find_smaller_rooms(history, denied)
    for time in (f"{day(3, 'Th')} 10:00", f"{day(5)} 08:00"):
        office.campus.connect(time)
        assert find_offers(history, denied) == {}
        assert find_smaller_rooms(history, denied) == []


@pytest.mark.parametrize("options", [(), ("--weeks", "1-6"), ("--weeks", "3-6")])
@pytest.mark.parametrize("weekday", ["We", "Th"])
def test_other_times_begin_after_now(office, options, weekday):
    denied = deny(office, "Th 10-12", *options)
    office.run("request", "Music", 1, 0, "--faculty", 1, "--seats", 80, "--when", "Th 12-18, Fr 8-18")
    office.campus.connect(f"{day(3, weekday)} {'13' if weekday == 'We' else '09'}:00")
    meetings = first_meetings(office.campus.history, denied)
    assert meetings
    assert min(meetings) > (day(3, weekday), 13 if weekday == "We" else 9)


def test_single_meeting_is_offered_no_time_that_is_over(office):
    denied = deny(office, "Th 10-12", "--weeks", "3")
    office.run("request", "Music", 1, 0, "--faculty", 1, "--seats", 80, "--when", "Th 12-18, Fr 8-18")
    office.campus.connect(f"{day(3, 'We')} 13:00")
    assert min(first_meetings(office.campus.history, denied)) > (day(3, "We"), 13)
