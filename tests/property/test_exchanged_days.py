"""`TermCalendar` with exchanged days agrees with a model that lists a term date by date."""

from datetime import date, timedelta
from random import Random

import pytest

from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.term_calendar import Break, InvalidCalendar, TermCalendar, times_within_term

SEEDS = range(60)


def days_between(first, last):
    return [first + timedelta(offset) for offset in range((last - first).days + 1)]


def random_calendar(random):
    first = date(2031, 1, 5) + timedelta(random.randrange(21))
    days = days_between(first, first + timedelta(random.randrange(25, 60)))
    start, *exchanged = random.sample(days, 7)
    breaks = [Break(start, min(start + timedelta(random.randrange(9)), days[-1]), "Recess")]
    for _ in range(random.randrange(4)):
        holiday = exchanged.pop()
        breaks.append(Break(holiday, holiday, "Holiday", exchanged.pop()))
    return TermCalendar(first, days[-1], tuple(breaks))


def stored_places(calendar):
    """Map each date of the term to its stored week and weekday."""
    first_weekday = 6 if calendar.first.weekday() == 6 else 0
    places, week = {}, 1
    for day in days_between(calendar.first, calendar.last):
        week += day.weekday() == first_weekday and day != calendar.first
        places[day] = week, day.weekday()
    for holiday, _, _, target in calendar.breaks:
        if target:
            places[holiday], places[target] = places[target], places[holiday]
    return places


def random_times(random):
    starts = [random.randrange(7) * SLOTS_A_DAY + random.randrange(100, 104) for _ in range(12)]
    return Times.of_spans((start, start + random.randrange(1, 4), random.getrandbits(11)) for start in starts)


def dated_slots(calendar, times):
    slots = set()
    for day, (week, weekday) in stored_places(calendar).items():
        for start, end, weeks in times.spans:
            if start // SLOTS_A_DAY == weekday and weeks >> week - 1 & 1:
                slots.update((day, slot % SLOTS_A_DAY) for slot in range(start, end))
    return slots


def test_dates_and_stored_days_convert_both_ways():
    for seed in SEEDS:
        calendar = random_calendar(Random(seed))
        assert TermCalendar.from_plain(*calendar.to_plain()) == calendar
        for day, place in stored_places(calendar).items():
            assert (calendar.stored_week(day), calendar.stored_weekday(day)) == place, seed
            assert calendar.date_of(*place) == day, seed
            assert 0 <= (day - calendar.week_start(calendar.week_of(day))).days < 7, seed


def test_occurrences_ranges_and_breaks_follow_real_dates():
    for random in map(Random, SEEDS):
        calendar, times = random_calendar(random), random_times(random)
        slots = dated_slots(calendar, times)
        meetings = calendar.occurrences(times)
        assert meetings == sorted(meetings)
        listed = {
            (day, minute // SLOT_MINUTES) for day, start, end in meetings for minute in range(start, end, SLOT_MINUTES)
        }
        assert listed == slots
        first, last = sorted(random.choices(list(stored_places(calendar)), k=2))
        assert dated_slots(calendar, times & calendar.days(first)) == {each for each in slots if first <= each[0]}
        assert calendar.days(first) | calendar.days(None, first - timedelta(1)) == ALWAYS
        assert calendar.times(first, last) == calendar.days(first, last)
        assert [each.day for each in calendar.occurrences(calendar.days(first, last))] == days_between(first, last)
        classes = times_within_term(calendar, times, class_days_only=True)
        assert dated_slots(calendar, classes) == {each for each in slots if not calendar.break_on(each[0])}


def test_times_keep_their_dates_in_an_overlapping_term():
    for random in map(Random, SEEDS):
        source, target, times = random_calendar(random), random_calendar(random), random_times(random)
        expected = {each for each in dated_slots(source, times) if each[0] in target}
        assert dated_slots(target, source.convert_to_calendar(times, target)) == expected


@pytest.mark.parametrize(
    ("code", "breaks"),
    [
        ("exchange_days", [("02-17", "02-18", "02-22")]),
        ("exchange_outside", [("02-17", "02-17", "06-01")]),
        ("exchange_same", [("02-17", "02-17", "02-17")]),
        ("exchange_twice", [("02-17", "02-17", "02-22"), ("02-18", "02-18", "02-22")]),
        ("exchange_twice", [("02-17", "02-17", "02-18"), ("02-18", "02-18", "02-22")]),
    ],
)
def test_invalid_exchanges_are_refused(code, breaks):
    plain = [(f"2031-{first}", f"2031-{last}", "Holiday", f"2031-{target}") for first, last, target in breaks]
    with pytest.raises(InvalidCalendar) as raised:
        TermCalendar.from_plain("2031-01-13", "2031-05-09", plain)
    assert raised.value.code == code
