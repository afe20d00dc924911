"""The effect of an operation on a booking: the difference between its meetings before and after.

Previews and answers both come from `effect_between`, so they name the same meetings whatever the operation was.
"""

from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.headcount import times_without_room, unseated_people, uses_headcount
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, weeks_in
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import Placements, unchanged_meetings
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import Requirements, display_name
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar


class BookingState(NamedTuple):
    """A confirmed request at one point of the log. It no longer meets at the times in `released`."""

    faculty_id: int
    transaction_id: str
    program: str
    requirements: Requirements
    placements: Placements
    catalog: Catalog
    calendar: TermCalendar | None
    released: Times = NEVER

    def dated_times(self, times: Times) -> DatedTimes:
        return DatedTimes(times, self.requirements.times, self.calendar)

    @property
    def headcount(self) -> int:
        return self.requirements.headcount

    @property
    def meetings(self) -> Times:
        """The meetings that take place, with or without a room."""
        return self.dated_times(Times.of(self.requirements.times) - self.released).times

    def unseated_during(self, times: Times) -> dict[int, Times]:
        """Return the meetings whose rooms are too small for the headcount, by the number of people without a seat."""
        return unseated_people(self.headcount, self.rooms_during(self.meetings & times))

    def rooms_during(self, times: Times) -> dict[Room, Times]:
        """Return the part of `times` at which the booking has each of its rooms."""
        rooms = {}
        for placement in self.placements:
            if common_times := placement.times & times:
                rooms[self.catalog.rooms[placement.room]] = common_times
        return rooms


class _OneRoomState(BookingState):
    """A booking for one room, whose headcount is ignored."""

    __slots__ = ()
    headcount = 0


def state_class_for(room_count: int) -> type[BookingState]:
    """Return the class for the state of a booking that asked for this many rooms."""
    return BookingState if uses_headcount(room_count) else _OneRoomState


class Meetings(NamedTuple):
    """Some meetings of a booking in one room. `room` is None if they have no room at all."""

    room: str | None
    when: DatedTimes


class RoomChange(NamedTuple):
    """Meetings that leave `room` and get `to`. Either is None if a room is only gained or only lost."""

    room: str | None
    to: str | None
    when: DatedTimes


class BookingEffect(NamedTuple):
    """What an operation does to one booking. A meeting that gets another time is both removed and added.

    `unplaced` and `over_capacity` describe the booking afterwards, without the past meetings that stay as they were.
    `past` lists the meetings that it alters although they had ended (`ended_meetings.with_altered_past`).
    `unseated` is the most people of a headcount who lack a seat in the rooms that are over capacity.
    """

    faculty_id: int
    transaction_id: str
    names: tuple[str, ...]
    old_requirements: Requirements
    requirements: Requirements
    calendar: TermCalendar | None
    removed: Sequence[Meetings]
    added: Sequence[Meetings]
    moved: Sequence[RoomChange]
    unplaced: DatedTimes | None
    over_capacity: Sequence[str]
    past: tuple[Occurrence, ...] = ()
    unseated: int = 0

    @property
    def key(self) -> tuple[int, str]:
        return self.faculty_id, self.transaction_id

    @property
    def name(self) -> str:
        return " / ".join(self.names)

    @property
    def is_empty(self) -> bool:
        return not (self.removed or self.added or self.moved) and self.requirements == self.old_requirements

    @property
    def room_changes(self) -> list[RoomChange]:
        """`moved`, and the added meetings that replace removed ones in another room."""
        old_rooms = [room for room, _ in self.removed if room]
        new_rooms = [room for room, _ in self.added if room]
        vacated_rooms = (room for room in old_rooms if room not in new_rooms)
        replacements = [
            RoomChange(next(vacated_rooms, None), room, dated_times)
            for room, dated_times in self.added
            if room and old_rooms and room not in old_rooms
        ]
        return [*self.moved, *replacements]


def effect_between(before: BookingState, after: BookingState, today: date | None = None) -> BookingEffect:
    """Compare two states of a booking. `today` decides which of its remaining problems are over."""
    old_common, common_times = _common_meetings(before, after)
    room_changes = [] if before.calendar != after.calendar else list(_room_changes(before, after, common_times))
    added_times = after.meetings - common_times
    relevant_times = after.meetings
    if today is not None and after.calendar is not None and after.calendar.has_past_days(today):
        changed_times = union(change.when.stored for change in room_changes) | added_times
        relevant_times &= after.calendar.days(today) | changed_times
    requirements = after.requirements
    roomless_times = times_without_room(after.headcount, after.placements, requirements) & relevant_times
    rooms = after.rooms_during(relevant_times)
    unseated = unseated_people(after.headcount, rooms)
    crowded_times = union(unseated.values())
    return BookingEffect(
        faculty_id=after.faculty_id,
        transaction_id=after.transaction_id,
        names=(display_name(after.program, requirements), *requirements.also),
        old_requirements=before.requirements,
        requirements=requirements,
        calendar=after.calendar,
        removed=_meetings_by_room(before, before.meetings - old_common),
        added=_meetings_by_room(after, added_times),
        moved=room_changes,
        unplaced=after.dated_times(roomless_times) if roomless_times else None,
        over_capacity=[
            room.id
            for room, times in rooms.items()
            if 0 < room.seats < seats_during(requirements, times, after.calendar) or times.overlaps(crowded_times)
        ],
        unseated=max(unseated, default=0),
    )


def sort_effects(effects: Sequence[BookingEffect]) -> list[BookingEffect]:
    """Sort by name, with the bookings that lack a room first."""
    return sorted(effects, key=lambda effect: (effect.unplaced is None, effect.name, effect.key))


def _common_meetings(old_booking: BookingState, new_booking: BookingState) -> tuple[Times, Times]:
    """Return the meetings that both states have at the same date and time, in the weeks of each state's calendar."""
    old_calendar, calendar = old_booking.calendar, new_booking.calendar
    if old_calendar is None and calendar is not None:
        # The term gets its first dates. Week numbers become dates, which the operator needs to check.
        is_tied_to_weeks = bool(weeks_in(new_booking.requirements.times))
        return old_booking.meetings, NEVER if is_tied_to_weeks else ALWAYS
    if old_calendar is not None and calendar is not None and old_calendar.week_one_start != calendar.week_one_start:
        common_times = old_calendar.convert_to_calendar(old_booking.meetings, calendar) & new_booking.meetings
        return calendar.convert_to_calendar(common_times, old_calendar), common_times
    common_times = (
        unchanged_meetings(old_booking.requirements.times, new_booking.requirements.times)
        & old_booking.meetings
        & new_booking.meetings
    )
    if old_calendar is None or calendar is None or old_calendar.exchanges == calendar.exchanges:
        return common_times, common_times

    # The same stored times now have another date. However, a class that meets on both weekdays, at the same hours and
    # in the same rooms, keeps its meeting on the date that gets the other's classes.
    days = sorted({day for dates in (*old_calendar.exchanges, *calendar.exchanges) for day in dates})
    old_meetings = _meetings_on_days(old_booking, old_calendar, days)
    new_meetings = _meetings_on_days(new_booking, calendar, days)
    common_times -= union((*old_meetings.values(), *new_meetings.values()))
    kept = [meeting for meeting in old_meetings if meeting in new_meetings]
    old_common = common_times | union(old_meetings[meeting] for meeting in kept)
    return old_common, common_times | union(new_meetings[meeting] for meeting in kept)


def _meetings_on_days(
    booking: BookingState, calendar: TermCalendar, days: Sequence[date]
) -> dict[tuple[Occurrence, tuple[str, ...]], Times]:
    """Return the stored times of a booking's meetings on some dates, by their date, hours and rooms."""
    on_days = booking.meetings & union(calendar.days(day, day) for day in days)
    meetings = {}
    for occurrence in booking.dated_times(on_days).occurrences():
        midnight = calendar.stored_weekday(occurrence.day) * SLOTS_A_DAY
        hours = midnight + occurrence.start // SLOT_MINUTES, midnight + occurrence.end // SLOT_MINUTES
        times = Times.of(hours) & calendar.days(occurrence.day, occurrence.day)
        rooms = tuple(sorted(room.id for room in booking.rooms_during(times)))
        meetings[occurrence, rooms] = times
    return meetings


def _meetings_by_room(booking: BookingState, times: Times) -> list[Meetings]:
    rooms = booking.rooms_during(times)
    meetings = [Meetings(room.id, booking.dated_times(room_times)) for room, room_times in rooms.items()]
    if roomless_times := times - union(rooms.values()):
        meetings.append(Meetings(None, booking.dated_times(roomless_times)))
    return meetings


def _room_changes(old_booking: BookingState, new_booking: BookingState, times: Times) -> Iterator[RoomChange]:
    """Pair the rooms that meetings leave with those that they get, classrooms with classrooms and labs with labs."""
    for as_lab in (False, True):
        old_rooms = _times_by_room(old_booking, times, as_lab)
        new_rooms = _times_by_room(new_booking, times, as_lab)
        arrivals = _subtract_times(new_rooms, _times_by_room(old_booking, times))
        for room, departure in _subtract_times(old_rooms, _times_by_room(new_booking, times)).items():
            remaining_times = departure
            for destination in list(arrivals):
                if remaining_times and (paired_times := remaining_times & arrivals[destination]):
                    yield RoomChange(room, destination, new_booking.dated_times(paired_times))
                    remaining_times -= paired_times
                    arrivals[destination] -= paired_times
            if remaining_times:
                yield RoomChange(room, None, new_booking.dated_times(remaining_times))
        yield from (
            RoomChange(None, destination, new_booking.dated_times(arrival))
            for destination, arrival in arrivals.items()
            if arrival
        )


def _times_by_room(booking: BookingState, times: Times, as_lab: bool | None = None) -> dict[str, Times]:
    return {
        booking.catalog.ids[placement.room]: placement.times & times
        for placement in booking.placements
        if as_lab in (None, placement.as_lab)
    }


def _subtract_times(rooms: Mapping[str, Times], excluded_times: Mapping[str, Times]) -> dict[str, Times]:
    remaining = {}
    for room, times in rooms.items():
        if remainder := times - excluded_times.get(room, NEVER):
            remaining[room] = remainder
    return remaining
