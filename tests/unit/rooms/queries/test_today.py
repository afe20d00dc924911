"""The overview of a day: free rooms by the hour, and what needs a decision."""

import random
from datetime import date, timedelta
from uuid import NAMESPACE_OID, uuid5

import pytest

from projections.rooms.commands import Amendment, CloseTerm, Release, SetTermDates
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.overview import overview_of, terms_on
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.fall_campus import ANA, FALL, MO_WE, TERM, TWO_WEEKS, FallCampus, october


def pending(campus, today=FALL.first):
    return overview_of(campus.history, TERM, today).pending


def kinds(campus, today=FALL.first):
    return [(section.name, section.kind) for section in pending(campus, today).sections]


def deny(campus, transaction_id, program, *hours, weeks=()):
    requirements = Requirements(30, hours=parse_meeting_times(hours), weeks=parse_week_ranges(weeks))
    assert campus.reserve(transaction_id, 1, 0, fit=requirements, program=program, program_id=99).status == "DENIED"


def grant(campus, transaction_id, program, *hours, weeks=()):
    requirements = Requirements(30, hours=parse_meeting_times(hours), weeks=parse_week_ranges(weeks))
    campus.allocate(transaction_id, 1, 0, fit=requirements, program=program, program_id=99)


@pytest.mark.parametrize("seed", range(3))
def test_free_room_grid_equals_a_count_from_the_replies(seed):
    rng, labor_day = random.Random(seed), date(2026, 9, 7)
    rooms = [Room(f"{building}-{number}", "classroom", building, 40) for building in "AB" for number in range(3)]
    rooms.append(Room("A-01", "classroom", "A", 80, parts=("A-0", "A-1")))
    campus, bookings = FallCampus(40), []
    campus.machine = RoomsMachine(Catalog.in_given_order(rooms), calendars={TERM: FALL})
    for number in range(80):
        weekday, start, week = rng.randrange(6), rng.randrange(7 * 60, 20 * 60, 15), rng.choice([0, 0, 1, 2])
        end = start + rng.choice([45, 60, 110])
        text = f"{DAYS[weekday]} {start // 60:02}:{start % 60:02}-{end // 60:02}:{end % 60:02}"
        weeks = parse_week_ranges([str(week)] if week else [])
        requirements = Requirements(rng.choice([30, 30, 70]), hours=parse_meeting_times([text]), weeks=weeks)
        for room in campus.reserve(f"t{number}", 1, 0, fit=requirements).classrooms:
            if number % 5:  # the others stay held
                campus.accept(f"t{number}")
            bookings.append(({"A-0", "A-1"} if room == "A-01" else {room}, weekday, start, end, week))
    sunday = date(2026, 9, 6)
    campus.close("B-2", FALL.periods(sunday, sunday, parse_meeting_times(["SU 09:30-11:00"])))
    assert len(bookings) > 50

    history = campus.history
    for offset in range(14):
        day = FALL.first + timedelta(offset)
        grid = overview_of(history, TERM, day).day
        for hour in range(24):
            used = {
                room
                for booked_rooms, weekday, start, end, week in bookings
                for room in booked_rooms
                if weekday == day.weekday()
                and start < 60 * hour + 60
                and 60 * hour < end
                and (week == offset // 7 + 1 if week else day != labor_day)
            }
            free = {room.id for room in rooms[:-1]} - used - ({"B-2"} if day == sunday and hour in (9, 10) else set())
            assert {room.id for room in grid.total.free[hour]} == free, (day, hour)
            assert [len(building_grid.free[hour]) for building_grid in grid.buildings] == [
                sum(b in room for room in free) for b in "AB"
            ]
            assert grid.in_use[hour] == len(used)
            assert hour in grid.hours or not used


def test_free_room_grid_reflects_a_temporary_move():
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    campus.close("A-1", TWO_WEEKS)
    free = [overview_of(campus.history, TERM, october(day)).day.total.free[8] for day in (7, 13, 14)]
    assert [[room.id for room in rooms] for rooms in free] == [["A-2", "A-3"], ["A-2", "A-3"], ["A-3"]]


def test_room_in_a_term_without_dates_counts_as_free_only_if_free_every_week():
    campus = Driver(RoomsMachine(Catalog.in_given_order([Room("A-1", "classroom", "A", 40)])))
    grant(campus, "talk", "Talk", "WE 08:00-09:00", weeks=["3"])
    free = overview_of(RequestHistory.of(campus.batches), TERM, october(14)).day.total.free
    assert [hour for hour in free if not free[hour]] == [8]


def test_a_denied_section_is_listed_once_until_it_gets_a_room():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    deny(campus, "first", "Biology", *MO_WE)
    deny(campus, "second", "Biology", *MO_WE)
    grant(campus, "exam", "Biology", "FR 08:00-10:00", weeks=["16"])
    assert [(section.transaction_id, section.kind) for section in pending(campus).sections] == [("second", "no_room")]
    grant(campus, "third", "Biology", "TU 08:00-10:00")
    assert kinds(campus) == []


def test_separately_imported_meetings_of_one_section_are_each_listed_as_pending():
    campus, ids = FallCampus(40), [str(uuid5(NAMESPACE_OID, str(number))) for number in range(5)]
    campus.book("Algebra", *MO_WE)
    deny(campus, ids[0], "Biology", MO_WE[0])
    deny(campus, ids[1], "Biology", MO_WE[1])
    grant(campus, ids[2], "Biology", "FR 08:00-10:00")
    deny(campus, ids[3], "Biology", MO_WE[0])
    assert [section.transaction_id for section in pending(campus).sections] == [ids[1], ids[3]]
    campus.now_us += 60_000_000
    grant(campus, ids[4], "Biology", "TU 08:00-10:00")
    assert [section.transaction_id for section in pending(campus).sections] == [ids[1]]


def test_a_denied_section_that_is_later_cross_listed_has_a_room():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    deny(campus, "alone", "Biology", *MO_WE)
    campus.do(Release("Algebra", 1, ANA, "canceled"))
    campus.book("Botany", *MO_WE, also=("Biology",))
    assert kinds(campus) == []


def test_past_dates_are_not_listed_as_pending():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    deny(campus, "exam", "Exam", MO_WE[0], weeks=["3"])
    campus.close("A-1", TWO_WEEKS, allow_unplaced=True)
    assert kinds(campus, date(2026, 1, 1)) == [("Exam", "no_room"), ("Algebra", "no_room_on_some_dates")]
    [section], [closure] = pending(campus, october(20))
    assert section.when.date_ranges() == [(october(21), october(21))]
    assert (closure.rooms, closure.when.date_ranges()) == (("A-1",), [(october(20), october(23))])
    assert kinds(campus, october(22)) == []
    assert pending(campus, october(24)) == ((), ())


def test_nothing_is_pending_after_the_term_or_once_it_is_closed():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    campus.close("A-1", None, allow_unplaced=True)
    assert kinds(campus) == [("Algebra", "no_room")]
    overview = overview_of(campus.history, TERM, date(2027, 1, 5))
    assert (overview.pending, overview.day.day) == (((), ()), FALL.last)
    campus.do(CloseTerm(TERM, ANA, drops_meetings=True))
    assert pending(campus) == ((), ())


def test_suggested_larger_room_is_the_one_that_an_amendment_assigns():
    campus = FallCampus(30, 65, 90, 50)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", MO_WE[1], seats=60, weeks=["9"])
    campus.book("Chemistry", *MO_WE, seats=80)
    campus.correct(amendments=(Amendment(1, "Algebra", seats=62),))
    [section] = pending(campus).sections
    assert (section.kind, section.room.id, section.larger) == ("over_capacity", "A-1", None)
    campus.do(Release("Chemistry", 1, ANA, "canceled"))
    [section] = pending(campus).sections
    campus.correct(amendments=(Amendment(1, "Algebra", seats=62),))
    assert [section.larger.id] == [room for room, _ in campus.query.section(section.request).placements] == ["A-3"]
    assert kinds(campus) == []


def test_term_in_progress_takes_precedence_over_the_default_term():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    campus.do(SetTermDates("spring", "2027-1", ANA, first="2027-01-11", last="2027-05-07"))
    days = october(14), date(2027, 1, 1), date(2027, 2, 1)
    assert [next(iter(terms_on(campus.history, day, TERM)), TERM) for day in days] == [TERM, TERM, "2027-1"]
