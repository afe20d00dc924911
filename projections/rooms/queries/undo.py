"""Compute the correction that reverses an earlier one."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import filterfalse
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange, RoomPeriod
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.attribution import LINK, OIDC, PROXY, Attribution
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.ended_meetings import altered_past_meetings, meetings_ending_in, times_between
from projections.rooms.domain.exchange_obstacles import find_exchange_obstacle, find_misplaced_closure
from projections.rooms.domain.meeting_times import Hours, is_weekly
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.partial_undo import keep_ended_meetings, keep_past_instructors, without_changes_during
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placement_differences import moves_between, pair_into_moves, subtract_placements
from projections.rooms.domain.placements import (
    Move,
    apply_moves,
    meeting_periods,
    reschedule_placements,
    times_in_room,
)
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, times_within_term
from projections.rooms.events import Amended, Corrected
from projections.rooms.history.booking import DISMISSED, Booking, BookingStep
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closure_reversal import ClosureScopes, reverse_closures
from projections.rooms.queries.effects import effects_of_event


class UndoRefused(ValueError):
    """Raised if a correction cannot be undone. `conflict` is the later event that prevents it, if there is one."""

    def __init__(self, message: str, conflict: int | None = None) -> None:
        super().__init__(message)
        self.conflict = conflict


class MeetingsEnded(UndoRefused):
    """Raised if a correction can be undone only together with meetings that have ended since."""


class PartOfBooking(UndoRefused):
    """Raised for the correction that completes a new booking. Without it, only the first few meetings would remain."""


class _Reversal(NamedTuple):
    """A booking, the state that undo gives it, and the moves that follow its amendment."""

    booking: Booking
    target: BookingState
    moves: list[Move]

    @property
    def hours(self) -> Hours:
        return self.target.requirements.times

    @property
    def amendment(self) -> Amendment | None:
        key, current, wanted = self.booking.key, self.booking.requirements, self.target.requirements
        if current == wanted:
            return None
        _, _, seats, hours, weeks, other_fields = Amended.from_difference(key, current, wanted)
        return Amendment(*key, seats=seats, hours=hours, weeks=weeks, **dict(other_fields))


def last_correction(history: RequestHistory, actor: str | None = None, person: Attribution | None = None) -> int | None:
    """Return the latest `Corrected` event, optionally only of one actor such as `operator:ana`, and of one person.

    The correction that is part of a new booking does not count, nor does an import's question or its answer.
    """
    for seq in filterfalse(history.is_completion, history.event_seqs(types=[Corrected.__name__])):
        note = history.event_summary(seq)
        is_own = note and actor in (None, note.actor) and (person is None or is_made_by(history, seq, person))
        if is_own and not changes_only_list_notes(history, seq):
            return seq
    return None


def changes_only_list_notes(history: RequestHistory, seq: int) -> bool:
    steps = history.steps_at(seq)
    return bool(steps) and all(step.changes_only_list_notes for step in steps)


def state_without_later_list_notes(booking: Booking, seq: int) -> BookingState:
    """Return a booking's state with the origin that it had after event `seq`, if only list notes changed that since."""
    state = booking.to_state()
    origin = booking.at(seq).requirements.origin
    if origin == state.requirements.origin:
        return state
    for step in map(booking.step_at, booking.revision_seqs):
        has_new_origin = step.before.requirements.origin != step.after.requirements.origin
        if step.seq > seq and has_new_origin and not step.changes_only_list_notes:
            return state
    return state._replace(requirements=state.requirements._replace(origin=origin))


def is_made_by(history: RequestHistory, seq: int, person: Attribution) -> bool:
    """Return whether the log names this person for an event."""
    author = history.attribution(seq) or Attribution()
    if {author.via, person.via} <= {LINK, PROXY, OIDC} and (account := account_of(person.name)):
        return account_of(author.name) == account
    return (author.name, author.via) == (person.name, person.via)


def meetings_ended_since(history: RequestHistory, seq: int, now: Moment) -> list[Occurrence]:
    """Return the meetings that event `seq` changed in advance, and that have ended by `now`."""
    meetings: set[Occurrence] = set()
    for effect in effects_of_event(history, seq):
        meetings.update(set(altered_past_meetings(effect, now)).difference(effect.past))
    return sorted(meetings)


def inverse_of(
    history: RequestHistory, seq: int, transaction_id: str, actor: str, reason: str, now: Moment | None = None
) -> CorrectPlacements:
    """Return the command that reverses the `Corrected` event `seq`, with explicit rooms. Raises UndoRefused.

    With `now`, it leaves alone the meetings that have ended since that event.
    """
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    if note is None or note.type != Corrected.__name__:
        raise UndoRefused(f"event {seq} is not a correction or a release")
    if history.is_completion(seq):
        name = history.steps_at(seq)[0].after.name
        raise PartOfBooking(
            f"event {seq} is part of the booking of {name}, and cannot be undone alone; "
            "release the booking, or move its meetings to other rooms"
        )
    term = history.terms[dict(note.body)["term"]]
    if term.closed_seq is not None:
        raise UndoRefused(f"term {term.name} was closed by event {term.closed_seq}", term.closed_seq)
    base = CorrectPlacements(transaction_id, term.name, actor, reason)
    period = times_between(history.moment(seq), now, term.calendar_at(history.seq))
    steps = [step for step in history.steps_at(seq) if step.kind != DISMISSED]
    if not steps and "dismissed" in dict(note.body) and not term.changes_closures(seq):
        raise UndoRefused(f"event {seq} is a dismissal, which cannot be undone; request the room again instead")
    if now is not None and any(map(_skips_ended_meetings, steps)):
        raise MeetingsEnded(f"event {seq} left out the meetings that had ended when its booking was reinstated")
    whole_reversals = [_build_reversal(step, period) for step in steps]
    _check_room_positions_unchanged(term, seq)
    closure_reversal = reverse_closures(history, term, seq)
    if closure_reversal.conflict is not None:
        later_seq, room = closure_reversal.conflict
        raise _conflict_error(seq, later_seq, f"changed the closure of room {term.catalog.ids[room]}")
    whole_scopes = closure_reversal.scopes
    whole_command = _build_command(base, term.catalog, whole_reversals, whole_scopes)
    _check_week_numbers(history, term, seq, whole_command)
    _check_exchanges(history, term, seq, steps, whole_scopes)
    try:
        reversals = [_without_ended_meetings(reversal, period) for reversal in whole_reversals]
    except InvalidDates as error:
        raise MeetingsEnded(f"event {seq} cannot be undone without the meetings that have ended: {error}") from None
    for step, reversal in zip(steps, reversals, strict=True):
        _check_capacity(step.after, reversal.booking, reversal.moves)
    scopes = _without_use_during(history, term, whole_scopes, period)
    current_closures = term.closures_at(history.seq)
    closures = {
        room: current_closures.get(room, NEVER) | scope if is_closing else current_closures.get(room, NEVER) - scope
        for room, (is_closing, scope) in scopes.items()
    }
    _check_rooms(history, term, seq, reversals, closures)
    command = _build_command(base, term.catalog, reversals, scopes)
    if command == base != whole_command:
        raise MeetingsEnded(f"all meetings that event {seq} changed have ended")
    if seq in term.refills:  # its sections make way for the closure again, and may return with the next reopening
        command = command._replace(vacates=tuple(dict.fromkeys(each.room for each in command.changes if each.room)))
    return closure_reversal.add_links(command, term.catalog, scopes)


def follows_reinstatement(step: BookingStep) -> bool:
    """Return whether a correction was logged together with the reinstatement of its booking."""
    previous = step.after.step_at(step.seq - 1)
    is_reinstated = previous.kind == "Reinstated" and bool(previous.before.ended_seq)
    return is_reinstated and step.after.history.hash_of(step.seq) == step.after.history.hash_of(previous.seq)


def _skips_ended_meetings(step: BookingStep) -> bool:
    """Return whether a correction is the part of a reinstatement that cancels the meetings that were missed."""
    return follows_reinstatement(step) and bool(step.effect().past)


def _build_command(
    base: CorrectPlacements, catalog: Catalog, reversals: Sequence[_Reversal], scopes: ClosureScopes
) -> CorrectPlacements:
    changes = tuple(change for reversal in reversals for change in _reversal_changes(reversal))
    amendments = tuple(reversal.amendment for reversal in reversals if reversal.amendment is not None)
    closes, reopens, room_periods = _closure_fields(catalog, scopes)
    return base._replace(
        closes=closes,
        reopens=reopens,
        changes=changes,
        amendments=amendments,
        exact=bool(amendments),
        closures=room_periods,
    )


def _without_ended_meetings(reversal: _Reversal, period: Times) -> _Reversal:
    """Limit a reversal to the meetings that did not end in `period`. Raises InvalidDates."""
    if not period:
        return reversal
    target = with_ended_meetings(reversal.booking, reversal.target, period)
    return _reversal_to(reversal.booking, target)


def with_ended_meetings(booking: Booking, former: BookingState, period: Times) -> BookingState:
    """Return a former state with the booking's meetings that ended in `period`. Raises InvalidDates."""
    current = booking.to_state()
    target = keep_ended_meetings(former, current, period)
    return keep_past_instructors(target, current, period)


def _without_use_during(
    history: RequestHistory, term: TermRoomHistory, scopes: ClosureScopes, period: Times
) -> ClosureScopes:
    """Let a room that is closed again stay open from the first to the last meeting that ended in it in `period`."""
    calendar = term.calendar_at(history.seq)
    catalog = term.catalog
    limited_scopes = dict(scopes)
    for room, (is_closing, scope) in scopes.items():
        if calendar is None or not (is_closing and period):
            continue
        positions = [position for position, parts in enumerate(catalog.bits) if parts >> room & 1]
        meetings = []
        for booking in history.bookings_in_rooms(term, positions):
            placements = booking.past_placements if booking.ended_seq else booking.placements
            times = union(times_in_room(placements, position) for position in positions) & scope
            meetings += booking.dated_times(times & meetings_ending_in(booking.requirements, period)).occurrences()
        if meetings:
            first = min(meetings)
            last = max(meetings, key=lambda meeting: (meeting.day, meeting.end))
            used = times_between(Moment(first.day, first.start), Moment(last.day, last.end), calendar)
            limited_scopes[room] = is_closing, scope - used
    return limited_scopes


def _closure_fields(
    catalog: Catalog, scopes: ClosureScopes
) -> tuple[tuple[str, ...], tuple[str, ...], tuple[RoomPeriod, ...]]:
    """Return the rooms to close and to reopen for the whole term, and the periods for all other rooms."""
    closes, reopens, room_periods = [], [], []
    for position, (is_closing, scope) in scopes.items():
        room = catalog.ids[position]
        if scope != ALWAYS:
            room_periods += [RoomPeriod(room, is_closing, *period) for period in scope.periods()]
        elif is_closing:
            closes.append(room)
        else:
            reopens.append(room)
    return tuple(closes), tuple(reopens), tuple(room_periods)


def _check_week_numbers(history: RequestHistory, term: TermRoomHistory, seq: int, command: CorrectPlacements) -> None:
    """Raise UndoRefused if the command names weeks, and their numbers have meant other dates since event `seq`."""
    old_calendar = term.calendar_at(seq)
    calendar = term.calendar_at(history.seq)
    has_weeks = any(getattr(entry, "weeks", 0) for entry in (*command.changes, *command.amendments, *command.closures))
    has_weeks = has_weeks or any(amendment.schedule or amendment.assignments for amendment in command.amendments)
    if has_weeks and old_calendar and calendar and old_calendar.week_one_start != calendar.week_one_start:
        raise _conflict_error(seq, term.date_change_seqs[-1], "moved week 1 of the term")


def _check_exchanges(
    history: RequestHistory, term: TermRoomHistory, seq: int, steps: Iterable[BookingStep], scopes: ClosureScopes
) -> None:
    """Raise UndoRefused if days have been exchanged since event `seq`, and the undo would restore the wrong one."""
    old_calendar = term.calendar_at(seq)
    calendar = term.calendar_at(history.seq)
    if old_calendar is None or calendar is None or old_calendar.exchanges == calendar.exchanges:
        return
    moves_closure = any(find_misplaced_closure(times, old_calendar, calendar) for _, times in scopes.values())
    if moves_closure or any(is_outdated_by_exchange(step.before) for step in steps):
        raise _conflict_error(seq, term.date_change_seqs[-1], "exchanged the classes of two days")


def is_outdated_by_exchange(former: Booking) -> bool:
    """Return whether an earlier state of a booking would be on a wrong date with the term's present exchanges."""
    calendar = former.term.calendar_at(former.history.seq)
    if calendar is None:
        return False
    return find_exchange_obstacle(former.to_state(), former.calendar or calendar.without_breaks(), calendar) is not None


def build_reversal_to_state(
    booking: Booking, target: BookingState
) -> tuple[Amendment | None, tuple[Change | PlacementChange, ...]]:
    """Return the amendment and changes of an exact correction that gives a booking this state."""
    reversal = _reversal_to(booking, target)
    return reversal.amendment, tuple(_reversal_changes(reversal))


def _reversal_to(booking: Booking, target: BookingState) -> _Reversal:
    placements = reschedule_placements(booking.placements, booking.hours, target.requirements.times)
    return _Reversal(booking, target, moves_between(placements, target.placements))


def _check_room_positions_unchanged(term: TermRoomHistory, seq: int) -> None:
    """Raise UndoRefused if a new list moved a room that the event closed or reopened, as it may in an unused term."""
    for room in (each.room for each in term.closure_records if each.seq == seq):
        if term.position_of(term.latest_id(room, seq)) != room:
            raise _conflict_error(seq, term.catalog_change_seqs[-1], "replaced the list of rooms")


def _conflict_error(seq: int, conflict_seq: int, description: str) -> UndoRefused:
    return UndoRefused(f"event {seq} cannot be undone: event {conflict_seq} {description}", conflict_seq)


def _build_reversal(step: BookingStep, period: Times) -> _Reversal:
    """Reverse a step on all its dates. Later changes of the meetings that ended in `period` are no conflict."""
    old, new = step
    booking = new.at(new.history.seq)
    if booking.ended_seq:
        raise _conflict_error(step.seq, booking.ended_seq, f"released {booking.name}")
    later_seqs = booking.version_seqs if step.changes_only_list_notes else booking.revision_seqs
    conflict = _conflict_error(step.seq, later_seqs[-1], f"changed {booking.name} again")
    # An answer that a later import has acted on cannot be taken back.
    present = booking.to_state() if step.changes_only_list_notes else state_without_later_list_notes(booking, step.seq)
    current = without_changes_during(present, state_in_current_term(new), period)
    if (
        current.requirements.times != new.hours
        or (old.requirements != new.requirements and current.requirements != new.requirements)
        or (old.hours != new.hours and current.placements != new.placements)
    ):
        raise conflict
    new_placements = reschedule_placements(new.placements, new.hours, old.hours)
    current_placements = reschedule_placements(current.placements, new.hours, old.hours)
    gained_placements = subtract_placements(new_placements, old.placements)
    lost_placements = subtract_placements(old.placements, new_placements)
    if subtract_placements(tuple(gained_placements), current_placements):
        raise conflict
    moves = list(pair_into_moves(gained_placements, lost_placements))
    for room, destination, times, _ in moves:
        is_refilled = room is None and any(
            placement.times.overlaps(times) for placement in subtract_placements(current_placements, new_placements)
        )
        if is_refilled or (destination is not None and times_in_room(current_placements, destination).overlaps(times)):
            raise conflict
    requirements = current.requirements if old.requirements == new.requirements else old.requirements
    if old.requirements.origin == new.requirements.origin:
        requirements = requirements._replace(origin=booking.requirements.origin)
    target = current._replace(requirements=requirements, placements=apply_moves(current_placements, moves))
    if booking.headcount > new.headcount:  # it has grown since, so its former rooms may be too small
        times = union(move.times for move in moves) - period
        if max(target.unseated_during(times), default=0) > max(current.unseated_during(times), default=0):
            raise conflict
    return _Reversal(booking, target, moves)


def state_in_current_term(booking: Booking) -> BookingState:
    """Return an earlier state of a booking with the term's present dates and rooms, so that it can be compared."""
    return booking.to_state()._replace(
        catalog=booking.term.catalog, calendar=booking.term.calendar_at(booking.history.seq)
    )


def _check_capacity(corrected: Booking, current: Booking, moves: Iterable[Move]) -> None:
    """Raise UndoRefused if a section has outgrown a room that it would return to since it was `corrected`."""
    for _, destination, times, _ in moves:
        if destination is None:
            continue
        room = current.term.catalog.rooms[destination]
        seats_of = partial(seats_during, times=times, calendar=current.calendar)
        needed_seats = seats_of(current.requirements)
        if 0 < room.seats < needed_seats and needed_seats > seats_of(corrected.requirements):
            changes = [step.seq for step in current.timeline() if seats_of(step.before.requirements) != needed_seats]
            description = f"raised the enrollment of {current.name} to {needed_seats}"
            raise _conflict_error(corrected.seq, changes[-1], f"{description}; room {room.id} has {room.seats} seats")


def _check_rooms(
    history: RequestHistory,
    term: TermRoomHistory,
    seq: int,
    reversals: Sequence[_Reversal],
    closures: Mapping[int, Times],
) -> None:
    """Raise UndoRefused if a room that undo needs has since been removed, closed or given to another request."""
    catalog = term.catalog
    calendar = term.calendar_at(history.seq)
    needed_rooms: list[tuple[int, Times, Hours | None]] = [
        (room, times, None) for room, times in closures.items() if times
    ]
    for reversal in reversals:
        needed_rooms += [(move.to, move.times, reversal.hours) for move in reversal.moves if move.to is not None]
        if reversal.amendment is not None:
            needed_rooms += [(room, times, reversal.hours) for room, times, _ in reversal.target.placements]
    reversed_rows = {reversal.booking.row for reversal in reversals}
    holders = sorted(holder for holder in history.room_occupants(term, history.seq) if holder.row not in reversed_rows)
    closed_times = {**term.closures_at(history.seq), **closures}
    for room, stored_times, hours in needed_rooms:
        name = catalog.ids[room]
        times = times_within_term(calendar, stored_times, is_weekly(hours or ()))
        if not catalog.has_unchanged_room(room, term.catalog_at(seq)):
            raise _conflict_error(seq, term.catalog_change_seqs[-1], f"removed or changed room {name}")
        for position, row, _, _ in holders:
            if catalog.bits[position] & catalog.bits[room]:
                other = history.booking(row)
                if other.dated_times(other.times_in(position)).times.overlaps(times):
                    conflict_seq = _last_assignment_seq(other, position)
                    raise _conflict_error(seq, conflict_seq, f"gave room {name} to {other.name}")
        if hours is not None:
            for later_change in reversed(term.closure_changes):
                is_part = catalog.bits[room] >> later_change.room & 1
                if (
                    is_part
                    and later_change.closes
                    and (closed_times.get(later_change.room, NEVER) & later_change.scope).overlaps(times)
                ):
                    raise _conflict_error(seq, later_change.seq, f"closed room {name}")


def _last_assignment_seq(booking: Booking, room: int) -> int:
    """Return the last event that gave a request a room, or more times in it."""
    gains = (after.seq for before, after in booking.timeline() if after.times_in(room) - before.times_in(room))
    return max(gains, default=booking.number)


def _reversal_changes(reversal: _Reversal) -> Iterator[Change | PlacementChange]:
    catalog = reversal.booking.term.catalog
    for room, destination, times, _ in reversal.moves:
        old_room = "" if room is None else catalog.ids[room]
        new_room = "" if destination is None else catalog.ids[destination]
        change = PlacementChange(*reversal.booking.key, old_room, new_room)
        # Without times, a room is added only to the meetings that lack one, or that lack seats.
        if times == Times.of(reversal.hours) and not (room is None and reversal.booking.headcount and reversal.hours):
            yield change.as_simple_change()
        else:
            periods = meeting_periods(reversal.hours, times)
            yield from (change._replace(hours=hours, weeks=weeks) for hours, weeks in periods)
