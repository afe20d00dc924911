"""The timetable agrees with a plain set of occupied slots, however its bookings divide the week into intervals."""

from random import Random

import pytest

from projections.rooms.domain.meeting_times import SLOTS_A_DAY, SLOTS_A_WEEK, restrict_to_weeks, slots, weeks_in
from projections.rooms.domain.periods import Times
from projections.rooms.state.timetable import Timetable

ROOM_COUNT = 6
WEEKS = (1, 2, 3)


def random_hours(random):
    # Meetings cluster around midnight, so that they often touch each other and the ends of the week.
    start = random.choice([random.randrange(20), SLOTS_A_DAY - 1 - random.randrange(20)])
    end = min(start + random.randint(1, 12), SLOTS_A_DAY)
    days = sorted(random.sample([0, 1, 6], random.randint(1, 2)))
    hours = tuple(day * SLOTS_A_DAY + slot for day in days for slot in (start, end))
    return restrict_to_weeks(hours, random.choice([0, random.randrange(1 << len(WEEKS))]))


def weeks_of(hours):
    return [week for week in WEEKS if weeks_in(hours) >> week - 1 & 1]


def cells_of(hours):
    return {(week, slot) for week in weeks_of(hours) or WEEKS for slot in slots(hours)}


def expected_plain(bookings):
    rooms_by_slot = {}
    for room, hours in bookings:
        for week in weeks_of(hours) or [0]:
            for slot in slots(hours):
                key = week * SLOTS_A_WEEK + slot
                rooms_by_slot[key] = rooms_by_slot.get(key, 0) | room
    return tuple((key, bytes([rooms])) for key, rooms in sorted(rooms_by_slot.items()))


@pytest.mark.parametrize("seed", range(10))
def test_free_rooms_and_saved_slots_match_a_set_of_slots(seed):
    random, timetable, bookings = Random(seed), Timetable(), []
    refused_count = 0
    for _ in range(100):
        hours, room = random_hours(random), 1 << random.randrange(ROOM_COUNT)
        cells = cells_of(hours)
        used_rooms = sum({each for each, _ in bookings})
        occupied_rooms = sum({each for each, other_hours in bookings if cells & cells_of(other_hours)})
        assert timetable.free_at(hours) == timetable.free_during(Times.of(hours)) == used_rooms & ~occupied_rooms
        if room & occupied_rooms:
            with pytest.raises(AssertionError, match="granted twice"):
                timetable.take(room, hours)
            refused_count += 1
        else:
            timetable.take(room, hours)
            bookings.append((room, hours))
        if random.random() < 0.3:
            timetable = timetable.copy()
            timetable.vacate_rooms(*bookings.pop(random.randrange(len(bookings))))
    assert refused_count
    assert timetable.to_plain(1) == expected_plain(bookings)


@pytest.mark.parametrize("seed", range(10))
def test_average_occupancy_matches_a_set_of_slots(seed):
    random, timetable, occupied = Random(seed), Timetable(), set()
    for _ in range(60):
        hours, room = random_hours(random), 1 << random.randrange(ROOM_COUNT)
        cells = {(room, *cell) for cell in cells_of(hours)}
        if occupied.isdisjoint(cells):
            occupied |= cells
            if random.random() < 0.5:
                timetable.take(room, hours)
            else:
                timetable.take_during(room, Times.of(hours))
    rooms, window = 0b10111, (5, 25, SLOTS_A_DAY, SLOTS_A_DAY + 10)
    count = sum(1 for room, _, slot in occupied if room & rooms and slot in slots(window))
    assert timetable.average_occupied(rooms, window) == pytest.approx(count / len(cells_of(window)))
