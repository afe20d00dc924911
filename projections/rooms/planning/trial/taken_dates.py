"""Find the nearly free rooms of a row, and substitutes for the dates on which its room is taken."""

from collections.abc import Iterable, Sequence
from functools import partial
from itertools import batched
from typing import Final

from projections.rooms.commands import PlacementChange
from projections.rooms.decisions.blocking_requests import suitable_rooms
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.meeting_times import hours_from_spans
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.placements import unplaced_times
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.requirements import ANY, DatedSpan
from projections.rooms.domain.series import dated_span_of, occurrence_of
from projections.rooms.domain.taken_dates import (
    Substitute,
    may_have_taken_dates,
    meetings_by_weekly_time,
    nearly_free_rooms_in_term,
)
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import PreviewRow
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.policies.best_fit import available_rooms, best_fit
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.state.term import Term

_BOOKINGS_PER_SEARCH: Final = 200
"""Each correction copies the term's occupancy, and one that seeks rooms for too many dates is refused."""


def may_be_booked_around_dates(request: ImportedRequest, term: Term) -> bool:
    is_class = may_have_taken_dates(request.requirements, sum(request.room_counts)) and not request.is_spread
    return is_class and term.calendar is not None


def best_nearly_free_room(request: ImportedRequest, term: Term, dry_run: DryRun) -> str | None:
    """Return the suitable room with the fewest taken dates, or None if a room is free or none is nearly free."""
    if not may_be_booked_around_dates(request, term):
        return None
    assert term.calendar is not None
    requirements, catalog = request.requirements, term.catalog
    rooms = suitable_rooms(catalog, request.faculty_id, requirements, is_lab=bool(request.labs))
    if rooms & available_rooms(catalog, term.free_at(requirements.times), ANY):
        return None
    free_during = partial(_rooms_free_for, term)
    own_rooms = preferred_department_rooms(catalog, dry_run.course_names(*request.course), requirements)
    for level in nearly_free_rooms_in_term(requirements.times, term.calendar, dry_run.since, rooms, free_during):
        parts = catalog.mask(positions_in(level))
        if selection := best_fit(catalog, parts, request.classrooms, request.labs, False, requirements, own_rooms):
            return catalog.ids[(*selection.classrooms, *selection.labs, *selection.mobile)[0]]
    return None


def is_only_nearly_free(request: ImportedRequest, room_id: str, term: Term, since: str) -> bool:
    """Return whether a new request may have a room although it is taken on some of its dates."""
    if not (may_be_booked_around_dates(request, term) and (taken := set(_taken_meetings(request, room_id, term)))):
        return False
    assert term.calendar is not None
    hours = request.requirements.times
    return any(nearly_free_rooms_in_term(hours, term.calendar, since, 1, lambda meeting: int(meeting not in taken)))


def _taken_meetings(request: ImportedRequest, room_id: str, term: Term) -> list[Times]:
    position = term.catalog.ids.index(room_id)
    hours = request.requirements.times
    if term.calendar is None or not term.catalog.bits[position] & ~term.free_at(hours):
        return []
    taken = []
    for meetings in meetings_by_weekly_time(hours, term.calendar):
        if meetings and not _rooms_free_for(term, union(meetings)) >> position & 1:  # most weekly times are free
            taken += [meeting for meeting in meetings if not _rooms_free_for(term, meeting) >> position & 1]
    return taken


def with_planned_room(row: PreviewRow, room: str | None, term: Term) -> PreviewRow:
    """Set a new request's planned room. If that is only nearly free, its taken meetings have no room for now."""
    if not room or not (taken := _taken_meetings(row.wish, room, term)):
        return row._replace(planned=room, elsewhere=(), usual_room="")
    assert term.calendar is not None
    meetings = sorted(dated_span_of(term.calendar.occurrences(meeting)[0]) for meeting in taken)
    return row._replace(planned=room, elsewhere=tuple(map(Substitute, meetings)), usual_room=room)


def _rooms_free_for(term: Term, meeting: Times) -> int:
    return available_rooms(term.catalog, term.free_at(hours_from_spans(meeting.spans, skips_breaks=False)), ANY)


def usual_room_of(booking: BookingState, times: Times) -> str:
    """Return the room in which a booking spends the most of these times, or "" if it has none then."""
    rooms = booking.rooms_during(booking.meetings & times)
    return max(rooms, key=lambda room: rooms[room].slot_count).id if rooms else ""


def seek_substitutes(
    dry_run: DryRun, term: str, keys: Iterable[tuple[int, str]], *, includes_past: bool = False
) -> None:
    """Let the primary's search give rooms to the meetings of these bookings that have none."""
    calendar = dry_run.term(term).calendar
    first = str(calendar.first) if calendar and includes_past else ""
    scope = date_scope(calendar, dry_run.since, first).times
    waiting = []
    for booking in (dry_run.booking(*key) for key in keys):
        if unplaced_times(booking.placements, booking.requirements.times).overlaps(booking.meetings & scope):
            waiting.append(booking)
    waiting.sort(key=lambda booking: -booking.requirements.seats)  # large classes have the least choice
    changes = [PlacementChange(booking.faculty_id, booking.transaction_id, "", None) for booking in waiting]
    for chunk in batched(changes, _BOOKINGS_PER_SEARCH):
        _seek_together(dry_run, term, chunk, first)


def _seek_together(dry_run: DryRun, term: str, changes: Sequence[PlacementChange], first: str) -> None:
    refusal = dry_run.apply(term, NO_CORRECTION._replace(changes=tuple(changes), allow_unplaced=True, first=first))
    if refusal is not None and (middle := len(changes) // 2):
        _seek_together(dry_run, term, changes[:middle], first)
        _seek_together(dry_run, term, changes[middle:], first)


def substitutes_in(booking: BookingState, meetings: Iterable[DatedSpan]) -> tuple[Substitute, ...]:
    """Return these meetings of a booking with the rooms that they have."""
    return tuple(Substitute(meeting, room_of_meeting(booking, occurrence_of(meeting))) for meeting in meetings)


def room_of_meeting(booking: BookingState, meeting: Occurrence) -> str:
    """Return the id of the room that a booking for one room has for a meeting, or "" if it has none."""
    assert booking.calendar is not None, "only a term with dates has taken dates"
    rooms = booking.rooms_during(Times((span_on_date(*meeting, booking.calendar),)))
    return next((room.id for room in rooms), "")
