"""Book a planned room around the meetings that a request has elsewhere.

No event can reserve a room for only some meetings. The request is therefore reserved and confirmed for days on which
the room is free, and a correction in the same decision restores its own times and moves the other meetings.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator
from datetime import date
from itertools import groupby
from uuid import NAMESPACE_OID, uuid5

from es.machine import Event
from projections.rooms import events
from projections.rooms.commands import Reserve, Result
from projections.rooms.decisions.field_validation import format_field_name
from projections.rooms.domain.meeting_times import Hours, hours_from_spans, is_weekly, spans_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import (
    Move,
    Placement,
    Placements,
    apply_moves,
    meeting_periods,
    selection_of,
)
from projections.rooms.domain.requested_dates import (
    dated_spans,
    listed_dates,
    resolve_dates,
    series_days,
    spans_overlapping,
    weekly_spans,
    with_schedule,
)
from projections.rooms.domain.requirements import ANY, DatedSpan, Requirements, dated_span_text
from projections.rooms.domain.taken_dates import AROUND_TAKEN_DATES, times_of_meetings, without_meetings_elsewhere
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import correction_event
from projections.rooms.policies.planned import planned_room
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def bad_elsewhere_reason(command: Reserve, calendar: TermCalendar | None) -> str | None:
    """Return the error message if `elsewhere` does not suit a request whose dates are resolved."""
    field = format_field_name("fuera")
    requirements = command.fit or ANY
    if command.planned is None or command.classrooms + command.labs != 1 or not requirements.hours:
        return f"{field} needs a request for one planned room (prevista) with meeting times (horario)"
    if calendar is None:
        return f"{field} names dates, but the term has none yet; set the term's dates first"
    meetings = _meetings_of(requirements, calendar)
    named: list[DatedSpan] = []
    for meeting, _ in command.elsewhere:
        if meeting not in meetings:
            return f"{field} names {dated_span_text(meeting)}, which is no meeting of the request; list only its own"
        if meeting in named:
            return f"{field} names {dated_span_text(meeting)} twice; list each meeting once"
        named.append(meeting)
    if _days_of(named) == _days_of(meetings):
        return f"{field} names a meeting on every date of the request; plan a room that is free on some of them"
    return None


def first_free_stretch(command: Reserve, term: Term) -> Requirements | None:
    """Return the requirements to reserve, or None if the planned room is not free for all remaining meetings."""
    requirements, calendar = command.fit or ANY, term.calendar
    assert calendar is not None and command.planned is not None
    named = [meeting for meeting, _ in command.elsewhere]
    remaining = without_meetings_elsewhere(requirements.times, command.elsewhere, calendar)
    needed = requirements._replace(seats=0) if command.over_capacity else requirements
    if _position_if_free(command, term, command.planned, needed, remaining) is None:
        return None
    if requirements.dates:
        free_dates = tuple(meeting for meeting in requirements.dates if meeting not in named)
        return resolve_dates(requirements._replace(dates=free_dates), calendar)
    taken_days = _days_of(named)
    runs = groupby(sorted(_days_of(_meetings_of(requirements, calendar))), key=taken_days.__contains__)
    days = next(list(run) for is_taken, run in runs if not is_taken)
    # The weeks stay, because imports recognize an exam by their number.
    stretch = requirements._replace(since="", first=days[0], last=days[-1])
    is_series = is_weekly(requirements.times)
    stretch_days = series_days(stretch, calendar)
    spans = spans_overlapping(weekly_spans(stretch.hours, stretch_days, calendar, is_series), stretch_days)
    return with_schedule(stretch, spans, is_series, calendar)


def complete_booking(
    command: Reserve, term: Term, stretch: Requirements, accepted: Result, today: date | None
) -> tuple[Event, Result]:
    """Return the correction that follows the confirmation of `stretch`, and the reply that replaces `accepted`."""
    requirements, catalog = command.fit or ANY, term.catalog
    assert command.planned is not None
    key = command.faculty_id, request_id_of(command.transaction_id)
    room = catalog.ids.index(command.planned)
    moves = list(_moves_to_substitutes(command, term, room))
    changes = []
    for move in moves:
        for period in meeting_periods(requirements.times, move.times):
            changes.append(events.PlacementMoved(*key, room, move.to, *period))
    correction = events.Corrected(
        number=term.number,
        changes=tuple(changes),
        closed=(),
        reopened=(),
        reason=AROUND_TAKEN_DATES,
        amendments=(events.Amended.from_difference(key, stretch, requirements),),
    )
    event = correction_event(
        correction, events.faculty_actor(command.faculty_id), _correction_id(command.transaction_id)
    )
    placements = apply_moves((Placement(room, Times.of(requirements.times), bool(command.labs)),), moves)
    past_rooms = [] if today is None else rooms_only_of_past_meetings(placements, requirements.times, term, today)
    classrooms, labs, mobile_labs = selection_of(catalog, (each for each in placements if each.room not in past_rooms))
    return event, accepted._replace(fit=requirements, now=catalog.names(classrooms + labs + mobile_labs))


def rooms_only_of_past_meetings(placements: Placements, hours: Hours, term: Term, today: date) -> list[int]:
    """Return the rooms that a reply leaves out, because the booking has them only for meetings before `today`."""
    calendar = term.calendar
    if calendar is None or not calendar.has_past_days(today):
        return []
    future = times_within_term(calendar, calendar.days(today), is_weekly(hours))
    if not future.overlaps(Times.of(hours)):  # all its meetings are over, so no room would remain
        return []
    return [room for room, times, _ in placements if not times.overlaps(future)]


def was_booked_around_dates(state: WriteModel, faculty_id: int, transaction_id: str) -> bool:
    """Return whether a booking's first requirements are only the stretch that was reserved for it."""
    return state.find_admin_outcome(events.faculty_actor(faculty_id), _correction_id(transaction_id)) is not None


def _correction_id(transaction_id: str) -> bytes:
    # Under the booking's own id, a later correction that reused that id would be answered as a retry.
    return uuid5(NAMESPACE_OID, f"taken dates {transaction_id}").bytes


def _moves_to_substitutes(command: Reserve, term: Term, room: int) -> Iterator[Move]:
    """Yield one move for each substitute. A meeting whose substitute is taken or unsuitable gets no room."""
    calendar = term.calendar
    assert calendar is not None
    meetings_by_room = defaultdict[int | None, list[DatedSpan]](list)
    for meeting, room_id in sorted(command.elsewhere):
        hours = hours_from_spans(dated_spans([meeting], calendar), skips_breaks=False)
        meetings_by_room[_position_if_free(command, term, room_id, command.fit or ANY, hours)].append(meeting)
    for substitute, meetings in meetings_by_room.items():
        if substitute != room:
            yield Move(room, substitute, times_of_meetings(meetings, calendar), bool(command.labs))


def _position_if_free(
    command: Reserve, term: Term, room_id: str, requirements: Requirements, hours: Hours
) -> int | None:
    free_rooms = term.free_at(hours) & term.catalog.rooms_open_to(command.faculty_id)
    selection = planned_room(term.catalog, free_rooms, command.classrooms, command.labs, requirements, room_id)
    return None if selection is None else (*selection.classrooms, *selection.labs, *selection.mobile)[0]


def _meetings_of(requirements: Requirements, calendar: TermCalendar) -> tuple[DatedSpan, ...]:
    return listed_dates(calendar, spans_of(requirements.times), is_weekly(requirements.times))


def _days_of(meetings: Collection[DatedSpan]) -> set[str]:
    return {day for day, _, _ in meetings}
