"""Build the corrections that cancel, move or reschedule one meeting, or a booking's meetings from that one on."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from ops.rooms.services.correction_effects import exact_amendment
from ops.rooms.services.corrections import SectionKey
from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange
from projections.rooms.decisions.amendments import amended
from projections.rooms.domain.date_scope import DateScope, date_scope
from projections.rooms.domain.effects import Booking
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, meetings, sorted_hours
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import meeting_periods, rescheduled, unchanged_meetings
from projections.rooms.domain.requested_dates import span_on, without_meetings
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar, is_weekly, requested_times


class MeetingSelection(NamedTuple):
    """One meeting of a booking and, if `includes_later`, all that follow. `room` is empty if the meeting has none.

    In the methods, `base` supplies the correction's id, term, actor and reason.
    """

    booking: Booking
    calendar: TermCalendar
    meeting: Occurrence
    room: str
    includes_later: bool = False

    @property
    def key(self) -> SectionKey:
        return self.booking.faculty_id, self.booking.transaction_id

    @property
    def all_meetings(self) -> list[Occurrence]:
        return self.booking.dated(self.booking.meetings).occurrences()

    @property
    def scope(self) -> DateScope:
        """The selected days, without the booking's other meetings on the first day."""
        day = self.meeting.day
        scope = date_scope(self.calendar, first=str(day), last="" if self.includes_later else str(day))
        return scope._replace(times=scope.times - self._unselected_on_day())

    @property
    def times_in_room(self) -> Times:
        """The selected meetings that are in the same room as the first, or that lack a room like it."""
        times = self.booking.meetings & self.scope.times
        for room, room_times in self.booking.rooms_during(times).items():
            if room.id == self.room:
                return room_times
            if not self.room:
                times -= room_times
        return times

    @property
    def weekdays(self) -> list[int]:
        """The weekdays on which the series meets at this time; empty if the meeting is not part of a weekly pattern."""
        requirements, (day, start, end) = self.booking.requirements, self.meeting
        if not is_weekly(requirements.times) or (str(day), start, end) in requirements.dates:
            return []
        weekdays = [span[0] // SLOTS_A_DAY for span in meetings(requirements.hours) if _minutes(*span) == (start, end)]
        return weekdays if day.weekday() in weekdays else []

    def cancel(self, base: CorrectPlacements) -> CorrectPlacements:
        """Cancel the meetings. A booking that loses them all is kept, because a release could not be undone."""
        if self.booking.meetings - self.scope.times:
            return self.amend(base, Amendment(*self.key, cancels=True))
        old = self.booking.requirements
        amendment = exact_amendment(self.key, old, without_meetings(old, self.calendar))
        return base._replace(amendments=(amendment,), exact=True)

    def move(self, base: CorrectPlacements, destination: str) -> CorrectPlacements:
        return self._limit(base)._replace(changes=(Change(*self.key, self.room, destination),))

    def new_time(self, new: Occurrence, weekdays: Collection[int] = ()) -> Amendment:
        """Return the amendment that gives the meeting a new date and time.

        With `includes_later`, later meetings at the same time of day get the new time too. They keep their dates,
        unless they form a weekly pattern, which moves to `weekdays`.
        """
        old_time = self.meeting.start, self.meeting.end
        if not self.includes_later:
            return Amendment(*self.key, dates=((str(new.day), new.start, new.end),))
        if self.weekdays:
            hours = [span for span in meetings(self.booking.requirements.hours) if _minutes(*span) != old_time]
            for weekday in weekdays:
                midnight = weekday * SLOTS_A_DAY
                hours.append((midnight + new.start // SLOT_MINUTES, midnight + new.end // SLOT_MINUTES))
            return Amendment(*self.key, hours=sorted_hours(hours))
        dates = []
        for day, start, end in self.all_meetings:
            if (day, start, end) >= self.meeting:
                dates.append((str(day), new.start, new.end) if (start, end) == old_time else (str(day), start, end))
        return Amendment(*self.key, dates=tuple(sorted(dates)))

    def amend(self, base: CorrectPlacements, amendment: Amendment) -> CorrectPlacements:
        """Apply an amendment to the meetings. The servers keep the room if they can, and otherwise choose another."""
        command = self._limit(base)._replace(amendments=(amendment,))
        return command._replace(at=None) if amendment.hours else command

    def result_of(self, amendment: Amendment) -> Requirements:
        """Return the booking's requirements after an amendment. Raises InvalidDates."""
        scope = date_scope(self.calendar, first=str(self.meeting.day)) if amendment.hours else self.scope
        return amended(self.booking.requirements, amendment, scope, self.calendar)

    def added_times(self, new: Requirements) -> Times:
        """Return the meetings of `new` that the booking does not have yet."""
        unchanged = unchanged_meetings(self.booking.requirements.times, new.times)
        return requested_times(self.calendar, new.times) - unchanged

    def reschedule_into(self, base: CorrectPlacements, new: Requirements, destination: str) -> CorrectPlacements:
        """Give a booking that needs one room the requirements `new`, with its new meetings in `destination`."""
        old = self.booking.requirements
        added = Times.of(new.times) - unchanged_meetings(old.times, new.times)
        # A room that served all old meetings follows the booking to its new times, so the change must start from it.
        placements = rescheduled(self.booking.placements, old.times, new.times)
        room = next((self.booking.catalog.ids[room] for room, times, _ in placements if times.overlaps(added)), "")
        changes = tuple(
            PlacementChange(*self.key, room, destination, *period) for period in meeting_periods(new.times, added)
        )
        return base._replace(
            amendments=(exact_amendment(self.key, old, new),),
            changes=changes if room != destination else (),
            exact=True,
        )

    def _limit(self, base: CorrectPlacements) -> CorrectPlacements:
        day = str(self.meeting.day)
        periods = self.scope.times.periods() if self._unselected_on_day() else None
        return base._replace(first=day, last="" if self.includes_later else day, at=periods)

    def _unselected_on_day(self) -> Times:
        times = NEVER
        for other in self.all_meetings:
            is_selected = other >= self.meeting if self.includes_later else other == self.meeting
            if other.day == self.meeting.day and not is_selected:
                times |= Times((span_on(*other, self.calendar),))
        return times


def _minutes(start_slot: int, end_slot: int) -> tuple[int, int]:
    """Convert a weekly meeting to minutes since midnight."""
    start = start_slot % SLOTS_A_DAY
    return start * SLOT_MINUTES, (start + end_slot - start_slot) * SLOT_MINUTES
