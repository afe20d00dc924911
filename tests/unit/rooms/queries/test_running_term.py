"""Queries on a running term: what needs a decision, past meetings, closures, and terms that share rooms."""

from datetime import date

import pytest

from ops.text.dates import meetings_in_words
from ops.text.today import section_problem_in_words
from ops.text.translations import get_translations
from projections.rooms.commands import CorrectPlacements, PlacementChange, Release
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.overview import overview_of, terms_on
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.room_status import RoomStatusQuery
from projections.rooms.queries.timetable import weekly_timetable
from projections.rooms.queries.utilization import UtilizationQuery
from projections.rooms.state.term import Term
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, OPERATOR, TERM, TODAY, SpringCampus, on

DAY = date.fromisoformat(TODAY)
ENGLISH = get_translations("en")


@pytest.fixture
def campus():
    return SpringCampus()


def history_of(campus):
    return RequestHistory.of(campus.batches)


def pending(campus, today=DAY, term=TERM):
    sections = overview_of(history_of(campus), term, today).pending.sections
    return [(section.kind, section_problem_in_words(section, ENGLISH)) for section in sections]


def test_section_that_lost_one_of_two_rooms_on_every_date_is_pending(campus):
    campus.book("large", seats=60)
    campus.reserve("exam", 2, 0, term=TERM, fit=Requirements(hours=MONDAY), accept=True)
    campus.correct(closes=("A1",), changes=(PlacementChange(1, "exam", "A1", None),), allow_unplaced=True)
    assert pending(campus) == [("no_room_on_some_dates", "has fewer than its 2 rooms")]


def test_over_capacity_uses_the_enrollment_of_each_date(campus):
    campus.book("algebra", seats=15)
    campus.amend("algebra", on("2027-03-15"), seats=70)
    assert pending(campus) == [("over_capacity", "70 students, 20 seats in A1. No larger room is free.")]
    assert pending(campus, date(2027, 3, 16)) == []


def test_unsatisfiable_row_is_pending_until_it_is_dismissed(campus):
    campus.reserve("huge", 1, 0, term=TERM, fit=Requirements(500, hours=MONDAY, origin=(("key", "huge"),)))
    assert pending(campus) == [("no_room", "Mon 8:00–10:00: no room has the required capacity and features")]
    campus.correct(dismisses=((1, "huge"),))
    assert pending(campus) == []


def test_double_booking_from_an_older_release_is_listed_as_pending_until_it_ends(campus, monkeypatch):
    campus.book("algebra", seats=60)
    campus.set_dates("summer", "2027-03-29", "2027-05-07")
    monkeypatch.setattr(Term, "taken_by_other_terms", lambda *_: 0)  # older releases decided like this
    campus.book("botany", "summer", seats=60)
    [(kind, text)] = pending(campus, term="summer")
    assert kind == "room_in_other_term"
    assert text.endswith("algebra in term spring: Mon 8:00–10:00, March 29 to April 5")
    assert pending(campus, date(2027, 4, 6), "summer") == []


def test_closure_reasons_omit_expired_and_undone_closures(campus):
    def close(reason, first, last):
        campus.do(command._replace(transaction_id=reason, reason=reason, first=first, last=last))

    def reasons(today=None):
        return [closure.reason for closure in PlacementQuery(history_of(campus), TERM).closures(today)]

    command = CorrectPlacements("", TERM, OPERATOR, "", closes=("A1",))
    close("painting", "2027-03-11", "2027-03-18")
    close("wiring", "2027-03-15", "2027-03-30")
    assert (reasons(), reasons(date(2027, 3, 19))) == (["painting; wiring"], ["wiring"])
    campus.undo()
    assert reasons() == ["painting"]


def test_cached_room_states_follow_the_day_and_an_overlapping_term(campus):
    campus.book("algebra", seats=15, last="2027-03-08")
    campus.set_dates("summer", "2027-03-29", "2027-05-07")
    campus.book("ethics", "summer", seats=30, first="2027-04-12")
    history, batch_count = history_of(campus), len(campus.batches)
    query = RoomStatusQuery(history)

    def states(today):
        return [state.state for state in query.rooms(TERM, today=today)]

    assert (states(None), states(DAY)) == (["shared", "free", "free"], ["free", "free", "free"])
    campus.book("botany", "summer", seats=60)
    for batch in campus.batches[batch_count:]:
        history.apply(batch)
    assert states(DAY) == ["free", "free", "shared"]


def test_terms_containing_a_date_are_listed_with_the_preferred_term_first(campus):
    campus.set_dates("summer", "2027-03-29", "2027-05-07")
    days = DAY, date(2027, 4, 1), date(2027, 5, 1), date(2027, 6, 1)
    assert [terms_on(history_of(campus), day, TERM) for day in days] == [[TERM], [TERM, "summer"], ["summer"], []]


def test_utilization_includes_past_meetings_of_a_released_section(campus):
    campus.book("algebra", seats=10)
    campus.amend("algebra", {"first": "2027-03-08"}, seats=20)
    campus.do(Release("algebra", 1, OPERATOR, "canceled", **FROM_TODAY))
    utilization = UtilizationQuery(history_of(campus), TERM).overall()
    # It met on three of the six Mondays: twice in a half-full room, and once in a full one.
    assert (utilization.used, utilization.filled) == (60, pytest.approx(2 / 3))


def test_timetable_of_a_joined_room_includes_its_parts():
    rooms = [Room("A", "classroom", "X", 20), Room("B", "classroom", "X", 20)]
    driver = Driver(RoomsMachine(Catalog.in_given_order([*rooms, Room("A+B", "classroom", "X", 40, parts=("A", "B"))])))
    for name, seats, hours in (("large", 40, MONDAY), ("small", 10, parse_meeting_times(["TU 08:00-10:00"]))):
        driver.reserve(name, 1, 0, term=TERM, fit=Requirements(seats, hours=hours, group=name), accept=True)
    meetings = weekly_timetable(history_of(driver), TERM, room="A+B")
    assert [(meeting.group, meeting.room.id) for meeting in meetings] == [("large", "A+B"), ("small", "A")]


@pytest.mark.parametrize(
    ("fields", "amendment", "whole_term", "from_today"),
    [
        (FROM_TODAY, None, "Mon 8:00–10:00, March 15 to April 5", "Mon 8:00–10:00"),
        ({"last": "2027-03-15"}, None, "Mon 8:00–10:00, February 22 to March 15", None),
        ({}, (on("2027-03-15"), {"cancels": True}), "Mon 8:00–10:00, except March 15", None),
        ({}, (on("2027-03-01"), {"cancels": True}), "Mon 8:00–10:00, except March 1", "Mon 8:00–10:00"),
        (
            {},
            (FROM_TODAY, {"hours": parse_meeting_times(["MO 09:00-11:00"])}),
            "Mon 8:00–10:00, February 22 to March 8; Mon 9:00–11:00, March 15 to April 5",
            "Mon 9:00–11:00",
        ),
        (
            {"hours": (), "dates": (("2027-03-15", 480, 600), ("2027-03-23", 480, 600))},
            None,
            "March 15 and March 23, 8:00–10:00",
            None,
        ),
    ],
)
def test_meetings_are_described_with_exact_dates(campus, fields, amendment, whole_term, from_today):
    campus.book("algebra", **fields)
    if amendment:
        campus.amend("algebra", amendment[0], **amendment[1])
    [section] = PlacementQuery(history_of(campus), TERM).sections
    assert meetings_in_words(section.meeting_times, ENGLISH) == whole_term
    assert meetings_in_words(section.from_day(DAY).meeting_times, ENGLISH) == (from_today or whole_term)
