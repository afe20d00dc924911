"""An allocation's rooms after each step of its timeline, in the form in which listings compare them."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placements import Placements, selection_of
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.policies.base import RoomSelection
from projections.rooms.queries.upcoming import today_if_running, upcoming_times

NO_ROOMS: Final = RoomSelection((), (), ())


class RoomVersion(NamedTuple):
    """The rooms that an allocation has after a step. The last two fields are set only if it was ever corrected."""

    step: BookingStep
    catalog: Catalog
    rooms: RoomSelection = NO_ROOMS
    placements: Placements = ()
    fit: Requirements = ANY

    @property
    def seq(self) -> int:
        return self.step.seq

    @property
    def positions(self) -> tuple[int, ...]:
        return self.rooms.classrooms + self.rooms.labs + self.rooms.mobile

    def names(self) -> tuple[str, ...]:
        return self.catalog.names(self.positions)

    def times(self) -> Mapping[int, Times]:
        return {placement.room: placement.times for placement in self.placements}

    def last_weeks(self) -> Mapping[int, int]:
        """Return the last week in which it has each room."""
        last_weeks = {}
        for room, times in self.times().items():
            last_weeks[room] = max((weeks.bit_length() for _, _, weeks in times.spans), default=0)
        return last_weeks

    def covers(self, other: RoomVersion) -> bool:
        """Return whether this version has each room of `other` at all of its times there."""
        own_times = self.times()
        return not any(times - own_times.get(room, NEVER) for room, times in other.times().items())

    def overlapping(self, room: int) -> set[int]:
        """Return the catalog positions of this version's rooms that are `room` or share physical space with it."""
        bits, room_mask = self.catalog.bits, self.step.after.term.catalog.bits[room]
        return {position for position in self.positions if position == room or bits[position] & room_mask}

    def differs_from(self, other: RoomVersion, room: int | None) -> bool:
        """Return whether the rooms, their names, the times or the requirements differ, optionally only in `room`."""
        if room is None and len(self.positions) != len(other.positions):
            return True

        def values_by_room(version: RoomVersion) -> Mapping[int, object]:
            ids = version.catalog.ids
            times = version.times()
            positions = version.positions if room is None else version.overlapping(room)
            return {position: (ids[position], times.get(position), version.fit) for position in positions}

        return values_by_room(self) != values_by_room(other)

    def changed_requirements(self, other: RoomVersion) -> set[str]:
        return {name for name in Requirements._fields if getattr(self.fit, name) != getattr(other.fit, name)}

    def from_day(self, day: date | None) -> RoomVersion:
        """Return this version without the rooms that it has only before `day`, unless all its meetings are earlier."""
        if day is None or not self.placements:
            return self
        dated_times = DatedTimes(Times.of(self.fit.times), self.fit.times, _current_calendar(self))
        if not today_if_running(dated_times.calendar, day) or not upcoming_times(dated_times, self.fit, day):
            return self
        remaining = []
        for placement in self.placements:
            if upcoming := upcoming_times(dated_times._replace(stored=placement.times), self.fit, day):
                remaining.append(placement._replace(times=upcoming.stored))
        placements = tuple(remaining)
        return self._replace(rooms=RoomSelection(*selection_of(self.catalog, placements)), placements=placements)


def room_versions(booking: Booking, *, is_complete: bool = False) -> list[RoomVersion]:
    """Return a confirmed booking's rooms from its confirmation until it ended.

    `is_complete` adds its proposal and its end, which have no rooms, and the room lists that renamed its rooms.
    """
    versions: list[RoomVersion] = []
    term = booking.term
    is_revised = bool(booking.revision_seqs)
    for step in booking.timeline(with_term_changes=is_complete):
        after = step.after
        kind = step.kind
        catalog = term.catalog_at(step.seq)
        if kind == "TermRelisted":
            if (relisted := versions[-1]._replace(step=step, catalog=catalog)).names() != versions[-1].names():
                versions.append(relisted)
        elif kind == "TermDated":
            continue
        elif after.state != CONFIRMED:
            if is_complete or step.seq not in (booking.number, booking.ended_seq):
                versions.append(RoomVersion(step, catalog))
        elif is_revised:
            versions.append(RoomVersion(step, catalog, after.rooms, after.placements, after.requirements))
        else:
            versions.append(RoomVersion(step, catalog, after.proposed_rooms))
    return versions


def without_undone_steps(
    steps: Sequence[tuple[RoomVersion, RoomVersion]], *, rooms_only: bool
) -> list[tuple[RoomVersion, RoomVersion]]:
    """Drop each run of (before, after) steps that leads back to an earlier version, such as a move and its undo."""

    def contents(version: RoomVersion) -> object:
        return version.names(), version.rooms, version.placements, None if rooms_only else version.fit

    steps_by_result: dict[object, tuple[RoomVersion, RoomVersion] | None] = {contents(steps[0][0]): None}
    for before, after in steps:
        result = contents(after)
        steps_by_result.setdefault(result, (before, after))
        while next(reversed(steps_by_result)) != result:
            steps_by_result.popitem()
    return list(filter(None, steps_by_result.values()))


def first_affected_day(old_version: RoomVersion, new_version: RoomVersion, today: date) -> date | None:
    """Return the day from which to compare two versions: today, or the first earlier day on which they differ."""
    if (calendar := _current_calendar(new_version)) is None:
        return None
    old = old_version.times()
    new = new_version.times()
    pairs = [(old.get(room, NEVER), new.get(room, NEVER)) for room in old.keys() | new.keys()]
    differences = calendar.occurrences(union((left - right) | (right - left) for left, right in pairs))
    return min([today, *(occurrence.day for occurrence in differences[:1])])


def _current_calendar(version: RoomVersion) -> TermCalendar | None:
    booking = version.step.after
    return booking.term.calendar_at(booking.history.seq)
