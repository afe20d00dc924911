"""A cancellation outlasts its weekday, however a list spells its dates."""

from itertools import product

import pytest

from projections.rooms.queries.cancellations import CancelledMeetings
from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import WEEKS, dated, day, ranged

CANCELLED = day(4, "We")


def weekly(course, hours):
    return f"{course},1,20,{hours},,,\n"


SPELLINGS = weekly, ranged, dated


def send(office, rows):
    assert office.send(rows, "--release-missing") == ["changed"]


def restore(office):
    return run_command("change", office.booking("Art", day(1)).transaction_id, "--on", CANCELLED, "--restore").status


def cancelled_days(office):
    return [meeting.day for meeting in CancelledMeetings(office.booking("Art", day(1))).meetings]


@pytest.mark.parametrize(("first", "second", "third"), [*product((ranged, dated), repeat=3), [weekly] * 3])
@pytest.mark.parametrize("week", [1, 3])
def test_cancellation_returns_with_its_weekday(office, first, second, third, week):
    office.send(first("Art", "Mo We 8-10"))
    office.cancel("Art", CANCELLED)
    office.advance(week)
    send(office, second("Art", "Mo 8-10"))
    assert CANCELLED not in cancelled_days(office)
    assert restore(office) != 0

    send(office, third("Art", "Mo We 8-10"))
    assert [office.times("Art", each) for each in (4, 5)] == [["Mo 8"], ["Mo 8", "We 8"]]
    assert cancelled_days(office) == [CANCELLED]
    assert restore(office) == 0
    assert office.times("Art", 4) == ["Mo 8", "We 8"]


@pytest.mark.parametrize("spell", SPELLINGS)
def test_cancellation_survives_other_changes_and_applies_at_new_hours(office, spell):
    office.send(spell("Art", "Mo We 8-10"))
    office.cancel("Art", CANCELLED)
    send(office, spell("Art", "Mo 8-10"))
    office.cancel("Art", day(6))
    send(office, spell("Art", "Mo 10-12"))
    send(office, spell("Art", "Mo We 14-16"))
    assert [office.times("Art", week) for week in (4, 5, 6)] == [["Mo 14"], ["Mo 14", "We 14"], ["We 14"]]


@pytest.mark.parametrize("spell", SPELLINGS)
def test_moved_meeting_does_not_also_return_at_its_original_time(office, spell):
    office.send(spell("Art", "Mo We 8-10"))
    office.reschedule("Art", CANCELLED, f"{day(4, 'Fr')} 8-10")
    send(office, spell("Art", "Mo 8-10"))
    send(office, spell("Art", "Mo We 8-10"))
    assert office.times("Art", 4) == ["Mo 8", "Fr 8"]


@pytest.mark.parametrize("spell", [ranged, dated])
def test_cancellation_returns_with_the_last_weeks(office, spell):
    office.send(spell("Art", "We 8-10"))
    office.cancel("Art", day(8, "We"))
    send(office, spell("Art", "We 8-10", WEEKS[:6]))
    send(office, spell("Art", "We 8-10"))
    assert [week for week in WEEKS if not office.times("Art", week)] == [8]


def test_list_that_drops_only_the_cancelled_date_can_book_it_again(office):
    office.send(dated("Art", "We 8-10"))
    office.cancel("Art", CANCELLED)
    office.send(dated("Art", "We 8-10", [week for week in WEEKS if week != 4]))
    office.send(dated("Art", "We 8-10"))
    assert office.times("Art", 4) == ["We 8"]


def test_dormant_cancellation_spares_the_other_meeting_of_its_day(office):
    office.run("request", "Art", 1, 0, "--faculty", 1, "--when", "We 8-10, We 14-16", "--transaction-id", "art")
    office.run("release", "art", "--faculty", 1, "--on", CANCELLED, "--during", "We 14-16", "--reason", "ill")
    for hours, expected in (("We 8-10", "We 8"), ("We 9-11", "We 9"), ("We 9-11, We 15-17", "We 9")):
        office.run("change", "art", "--when", hours)
        assert office.times("Art", 4) == [expected]
    assert office.times("Art", 5) == ["We 9", "We 15"]
