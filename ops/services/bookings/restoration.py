"""Restore meetings in the rooms that they had. The servers know only the rooms of the other meetings."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

from ops.services.bookings.booking_editor import BookingEditor
from ops.services.plans import Note
from projections.rooms.commands import CorrectPlacements, PlacementChange
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.meeting_times import Hours, spans_of
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import unchanged_meetings
from projections.rooms.domain.requested_dates import seats_during, spans_outside
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, occurrences_of
from projections.rooms.events import is_operator
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.policies.fewest_rooms import choose_by_fit
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.cancellations import CancelledMeetings


class Restoration(NamedTuple):
    """A correction that restores meetings, and what its preview must mention.

    - `blocked`: the meetings that stay cancelled because their rooms are not free
    - `separate`: the later meetings that stay cancelled because another correction cancelled them
    - `has_other_rooms`: whether no meeting could have its own rooms, so that all get others
    - `taken_rooms`: the former rooms to which a single meeting cannot return, because they are booked or closed
    """

    command: CorrectPlacements
    blocked: Sequence[Occurrence] = ()
    separate: Sequence[Occurrence] = ()
    has_other_rooms: bool = False
    taken_rooms: Sequence[str] = ()

    @property
    def notes(self) -> list[Note]:
        """Why the meetings do not get their former rooms."""
        if self.taken_rooms:
            return [Note("meeting.former_room_taken", {"rooms": ", ".join(self.taken_rooms)})]
        return [Note("meeting.restored_elsewhere")] if self.has_other_rooms else []


def restore_meetings(
    history: RequestHistory, booking: Booking, editor: BookingEditor, day: date, start: int, *, includes_later: bool
) -> Restoration:
    """Restore a meeting and, if `includes_later`, the later ones cancelled with it. Raises InvalidCorrection."""
    if editor.series is not None:
        cancelled = CancelledMeetings(booking)
        first = next((each for each in cancelled.meetings if (each.day, each.start) == (day, start)), None)
        # The servers can restore only a single meeting, and only if the stored series records it.
        if first is not None and (includes_later or first not in editor.cancelled_meetings):
            return _RestorationPlanner(history, booking, editor, cancelled).plan(first, includes_later=includes_later)
    return restore_in_former_room(history, editor, day, start)


def restore_in_former_room(
    history: RequestHistory, editor: BookingEditor, on: date, start: int | None = None, during: Hours = ()
) -> Restoration:
    """Return a restoration with the meeting's former rooms, if those are free. Otherwise the servers choose."""
    command = editor.restore_meeting(on, start, during)
    faculty_id, transaction_id = editor.key
    bookings = history.bookings_with_id(transaction_id, faculty_id)
    booking = next(each for each in bookings if each.term.name == command.term)
    times = editor.added_times(command)
    catalog = booking.term.catalog
    rooms = _find_former_rooms(booking, times)
    availability = Availability.of(history, command.term)
    # A meeting that returns from another time may overlap its own former time.
    free_rooms = availability.free_during(times - editor.booking.meetings)
    if taken_rooms := tuple(room for room in rooms if catalog.bits[room] & ~free_rooms):
        return Restoration(command, taken_rooms=catalog.names(taken_rooms))
    is_as_usual = [placement.room for placement in booking.placements] == rooms
    can_name_rooms = bool(rooms) and (booking.room_count == 1 or booking.headcount)
    if not can_name_rooms or is_as_usual or seats_in(catalog, rooms) < booking.headcount:
        return Restoration(command)
    if not _may_take(availability, editor, rooms, times):
        return Restoration(command)
    return Restoration(editor.with_destination_room(command, *catalog.names(tuple(rooms))))


class _RestorationPlanner:
    """Builds an exact correction, which states the new schedule and the rooms of each restored meeting."""

    def __init__(
        self, history: RequestHistory, booking: Booking, editor: BookingEditor, cancelled: CancelledMeetings
    ) -> None:
        self._booking = booking
        self._editor = editor
        self._cancelled = cancelled
        self._availability = Availability.of(history, booking.term.name)

    def plan(self, first: Occurrence, *, includes_later: bool) -> Restoration:
        cancelled = self._cancelled
        selected = cancelled.cancelled_with(first) if includes_later else [first]
        free = [meeting for meeting in selected if self._has_free_rooms(meeting)]
        # If the room has gone to another class for good, skipping its meetings would leave nothing to restore.
        other_rooms = [] if free else self._choose_other_rooms(selected)
        restored = free or selected
        try:
            new = cancelled.requirements_with(restored, resumes_on=first.day if includes_later else None)
        except InvalidDates as error:
            raise self._editor.error("invalid", problem=error) from None
        changes = self._room_changes(new, other_rooms)
        later = {meeting for meeting in cancelled.meetings if includes_later and meeting > first}
        return Restoration(
            self._editor.build_exact_amend_command(new)._replace(changes=changes),
            blocked=sorted(set(selected).difference(restored)),
            separate=sorted(later.difference(selected)),
            has_other_rooms=not free,
        )

    def _has_free_rooms(self, meeting: Occurrence) -> bool:
        rooms = self._own_rooms(meeting)
        return bool(rooms) and _may_take(self._availability, self._editor, rooms, self._cancelled.times_of(meeting))

    def _own_rooms(self, meeting: Occurrence) -> list[int]:
        """Return a meeting's former rooms or, if the class has other rooms or hours now, those of its last meeting."""
        if rooms := _find_former_rooms(self._booking, self._cancelled.times_of(meeting)):
            return rooms
        last_meeting = self._cancelled.times_of(*self._editor.meetings[-1:])
        return [room for room, times, _ in self._booking.placements if times.overlaps(last_meeting)]

    def _choose_other_rooms(self, meetings: Sequence[Occurrence]) -> list[int]:
        booking = self._booking
        catalog = booking.term.catalog
        times = self._cancelled.times_of(*meetings)
        free_rooms = self._availability.free_during(times) & catalog.rooms_open_to(booking.faculty_id)
        requirements = booking.requirements._replace(seats=seats_during(booking.requirements, times, booking.calendar))
        labs = booking.parameters.labs
        # Without a number of rooms, an exam gets as many as seat everyone.
        classrooms = 0 if booking.headcount and not labs else booking.parameters.classrooms
        own_rooms = preferred_department_rooms(catalog, booking.course_names, requirements)
        selection = choose_by_fit(catalog, free_rooms, classrooms, labs, False, requirements, own_rooms)
        if selection is None:
            raise self._editor.error("no_room_to_restore", count=len(meetings))
        return [room for rooms in selection for room in rooms]

    def _room_changes(self, new: Requirements, other_rooms: Sequence[int]) -> tuple[PlacementChange, ...]:
        """Give rooms to the added meetings, also in breaks and after the term, because the term's dates may change."""
        booking = self._booking
        assert booking.calendar is not None
        added = spans_outside(spans_of(new.times), unchanged_meetings(booking.hours, new.times))
        times_by_rooms = defaultdict[tuple[str, ...], Times](Times)
        for meeting in occurrences_of(booking.calendar, added):
            rooms = other_rooms or self._own_rooms(meeting)
            if _may_take(self._availability, self._editor, rooms, NEVER):
                times_by_rooms[booking.term.catalog.names(tuple(rooms))] |= self._cancelled.times_of(meeting)
        changes = list[PlacementChange]()
        for room_ids, times in times_by_rooms.items():
            changes += self._editor.changes_to_rooms(new, times, room_ids)
        return tuple(changes)


def _may_take(availability: Availability, editor: BookingEditor, rooms: Sequence[int], times: Times) -> bool:
    """Return whether rooms are free at `times`, and open to the editor's user."""
    catalog = availability.catalog
    free_rooms = availability.free_during(times)
    if not is_operator(editor.base_command.actor):
        free_rooms &= catalog.rooms_open_to(editor.booking.faculty_id)
    return not catalog.mask(rooms) & ~free_rooms


def _find_former_rooms(booking: Booking, times: Times) -> list[int]:
    """Return the last rooms of the meeting at `times`, unless later changes show that one no longer suits it."""
    catalog = booking.term.catalog
    left_rooms = set[int | None]()
    for step in reversed(booking.timeline()):
        if rooms := [room for room, room_times, _ in step.before.placements if not times - room_times]:
            old = rooms_suitable_for(catalog, step.before.requirements)
            new = rooms_suitable_for(catalog, booking.requirements)
            return [] if any(room in left_rooms or (old & ~new) >> room & 1 for room in rooms) else rooms
        # The meeting would have moved too, unless the step only chose the rooms of meetings that it restored.
        if step.scope.overlaps(times) and not _only_adds_meetings(step):
            left_rooms.update(move.room for move in step.moves)
    return []


def _only_adds_meetings(step: BookingStep) -> bool:
    return not any(times - step.after.times_in(room) for room, times, _ in step.before.placements)
