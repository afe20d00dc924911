"""The hours against which utilization is measured: those of a typical teaching week in which a room can be used."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from math import lcm
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES, SLOTS_A_DAY, Hours, Weeks, slots_in_common
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, named_weeks, union
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_uses import uses_in_other_terms
from projections.rooms.queries.seat_demands import BookedRoom

_SLOTS_AN_HOUR: Final = 60 // SLOT_MINUTES


class TypicalWeek:
    """Measure times as an average week: each weekday is averaged over its class days, and only `hours` count.

    A duration is a whole number in a unit of its own, so that sums are exact. `minutes` converts it.
    """

    def __init__(self, class_days: Times, hours: Hours) -> None:
        self._hours = hours
        self._weeks = [class_days.weeks_during(day * SLOTS_A_DAY, (day + 1) * SLOTS_A_DAY) for day in range(len(DAYS))]
        self._units_a_slot = lcm(*(weeks.bit_count() for weeks in self._weeks if weeks))

    def minutes(self, duration: int) -> float:
        return SLOT_MINUTES * duration / self._units_a_slot

    def duration(self, times: Times) -> int:
        return sum(self._duration_of_span(*span) for span in times.spans)

    def durations_by_hour(self, room_times: Iterable[Times]) -> Counter[int]:
        """Sum the durations by hour of the week."""
        totals = Counter[int]()
        spans = Counter(span for times in room_times for span in times.spans)
        for (start, end, weeks), room_count in spans.items():
            for hour in range(start // _SLOTS_AN_HOUR, (end - 1) // _SLOTS_AN_HOUR + 1):
                part = max(start, hour * _SLOTS_AN_HOUR), min(end, (hour + 1) * _SLOTS_AN_HOUR)
                totals[hour] += room_count * self._duration_of_span(*part, weeks)
        return totals

    def _duration_of_span(self, start: int, end: int, weeks: Weeks) -> int:
        class_weeks = self._weeks[start // SLOTS_A_DAY]
        if not class_weeks:
            return 0
        slots = slots_in_common((start, end), self._hours) * (weeks & class_weeks).bit_count()
        return slots * self._units_a_slot // class_weeks.bit_count()


def closed_times(history: RequestHistory, term: TermRoomHistory, seq: int) -> dict[int, Times]:
    """Return the closures of single rooms by position, including those that overlapping terms recorded."""
    closures = term.closures_at(seq)
    for use in uses_in_other_terms(history, term, seq):
        for position in positions_in(use.rooms) if use.holder is None else ():
            closures[position] = closures.get(position, NEVER) | use.times
    return closures


def counted_days(history: RequestHistory, term: TermRoomHistory, seq: int, closures: Mapping[int, Times]) -> Times:
    """Return the whole days outside breaks. A term that was closed early ends on the day before."""
    calendar = term.calendar_at(seq)
    if calendar is None:
        return ALWAYS.on_days([_weeks_of_undated_term(history, term, seq, closures)] * len(DAYS))
    days = ALWAYS.on_days(calendar.class_days)
    if closing := history.closing_moment(term, history.seq):
        days &= calendar.days(last=closing.day - timedelta(days=1))
    return days


def _weeks_of_undated_term(
    history: RequestHistory, term: TermRoomHistory, seq: int, closures: Mapping[int, Times]
) -> Weeks:
    """Assume that the term ends with the last week that a booking or a closure names."""
    week_masks = [1]
    limited_times = list(closures.values())
    for position, row, is_pending, _ in history.room_occupants(term, seq):
        if not is_pending:
            booking = history.booking(row, seq)
            week_masks.append(booking.requirements.weeks)
            if booking.revision_seqs or booking.requirements.schedule:
                limited_times.append(booking.times_in(position))
    for times in limited_times:
        week_masks += [named_weeks(weeks) for _, _, weeks in times.spans]
    return (1 << max(week_masks).bit_length()) - 1


def listed_times(
    history: RequestHistory, term: TermRoomHistory, seq: int, booked_rooms: Sequence[BookedRoom]
) -> dict[int, Times]:
    """Return the days on which each single room was in the term's list, by position."""
    catalog = term.catalog_at(seq)
    calendar = term.calendar_at(seq)
    listed = dict.fromkeys(positions_in(catalog.every), ALWAYS)
    if calendar is None:
        return listed
    # The history is rewound, one new list at a time. The lists before the first booking only set the term up.
    first_seq = min((booked.booking.number for booked in booked_rooms), default=seq)
    for change_seq in reversed(term.catalog_change_seqs):
        if change_seq <= first_seq:
            break
        earlier_days = ALWAYS - calendar.days(history.moment(change_seq).day)
        old_rooms = term.catalog_at(change_seq - 1).every
        new_rooms = term.catalog_at(change_seq).every
        for position in positions_in(old_rooms & ~new_rooms):
            listed[position] = listed.get(position, NEVER) | earlier_days
        for position in positions_in(new_rooms & ~old_rooms):
            meetings = union(each.times for each in booked_rooms if catalog.bits[each.position] >> position & 1)
            # If earlier meetings were booked into the room afterwards, the old list had only omitted it.
            if not meetings.overlaps(earlier_days.on_days(calendar.class_days)):
                listed[position] = listed.get(position, NEVER) - earlier_days
    return {position: listed[position] for position in sorted(listed) if not catalog.rooms[position].parts}
