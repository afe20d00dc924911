"""Decide room corrections: move allocations, release rooms, close or reopen rooms, and amend requests."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any

import msgpack

from es.limits import DECISION_EVENTS_MAX
from es.machine import Accepted, Decision, Event, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import (
    Change,
    Correct,
    CorrectPlacements,
    DetailedReason,
    PlacementChange,
    ReasonCode,
    Result,
    TermChangeResult,
)
from projections.rooms.correction_results import CorrectedAllocation, allocations_after, closures_after
from projections.rooms.decisions.blocking_requests import PendingRequests
from projections.rooms.decisions.closure_links import with_closure_links
from projections.rooms.decisions.exam_seating import ExamSeating
from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.decisions.missing_rooms import missing_rooms
from projections.rooms.decisions.no_room_refusal import NoRoom, no_room_reason
from projections.rooms.decisions.past_meetings import changed_past_day
from projections.rooms.decisions.quotas import find_exceeded_correction_quota
from projections.rooms.decisions.read_position import refusal_if_overtaken
from projections.rooms.decisions.replacement_rooms import find_replacements
from projections.rooms.decisions.requested_changes import (
    AffectedAllocation,
    CorrectionRefused,
    RequestedChanges,
    Step,
    add_boundaries,
    check_event_size,
    position_of,
)
from projections.rooms.decisions.reserve import DecisionSettings
from projections.rooms.decisions.results import bad_name_result, expiry_event, invalid_result, rejection_event
from projections.rooms.decisions.room_users import RoomUser, requests_in_closed_rooms, users_in_other_terms
from projections.rooms.decisions.scratch_occupancy import FreeRooms, describe_occupant, section_name
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.enrollments import meetings_by_enrollment
from projections.rooms.domain.limits import CHANGES_MAX, PLACEMENT_CHANGES_MAX
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import ALWAYS, NEVER, Period, Times
from projections.rooms.domain.placements import Move, meeting_periods, move_during, unchanged_meetings
from projections.rooms.domain.requirements import NO_SUCH_ROOM, DatedSpan
from projections.rooms.domain.series import dated_span_of
from projections.rooms.domain.term_rules import OPERATOR_ROLE, ROOM_CLOSED, Rejection
from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of
from projections.rooms.event_encoding import correction_event, with_stamp
from projections.rooms.state import outcomes
from projections.rooms.state.holds import Hold
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel


def decide_correction(
    state: WriteModel, settings: DecisionSettings, command: Correct | CorrectPlacements, now_us: int = 0
) -> Decision:
    """Decide a room correction, applying either all of it or nothing.

    A retry with the same command id gets the first reply, even if it lists different changes (requirement A10). The
    changes can differ legitimately: a client that missed the reply computes them again, from rooms that have already
    been corrected.
    """
    transaction_id, name, actor, reason = command.transaction_id, command.term, command.actor, command.reason
    if not is_name(transaction_id):
        return ReadResult(bad_name_result(transaction_id, "transaction_id", transaction_id))
    if not is_name(reason) and (reason or not actor.startswith("faculty:")):
        return ReadResult(bad_name_result(transaction_id, "reason", reason))
    request_id = request_id_of(transaction_id)
    previous = state.find_admin_outcome(actor, request_id)
    if previous is not None:
        term = state.term_by_number(previous.term)
        changes = _changes_by_id(state.catalog_at(term, previous.seq), previous.changes)
        return ReadResult(TermChangeResult(transaction_id, term.name, changes), previous.seq)
    open_term = state.terms.get(name)
    if open_term is None:
        code, problem = (
            (commands.TERM_CLOSED, "is closed")
            if name in state.closed_terms
            else (commands.UNKNOWN_TERM, "is not open")
        )
        return ReadResult(invalid_result(transaction_id, code, term_reason("the term (semester)", name, problem)))
    if (overtaken := refusal_if_overtaken(state, command)) is not None:
        return ReadResult(overtaken)
    try:
        correction = _CorrectionAttempt(state, open_term, command)
        event = correction.build_event()
    except CorrectionRefused as error:
        code, message = error.args
        return ReadResult(Result(transaction_id, commands.INVALID, code, truncate_reason(message)))
    changes_closures = any((event.closed, event.reopened, event.closures, event.lifts, event.restores))
    if not (changes_closures or event.changes or event.amendments or event.dismissed):
        return ReadResult(TermChangeResult(transaction_id, name))
    if (refusal := find_exceeded_correction_quota(state, settings.bounds, actor, event)) is not None:
        return Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))
    reply = TermChangeResult(transaction_id, name, _changes_by_id(open_term.catalog, event.changes))
    endings = [_end_request(state, hold, reason, now_us) for hold in correction.displaced_requests.values()]
    return Accepted((*endings, correction_event(event, actor, request_id)), reply)


def meetings_left_without_room(
    state: WriteModel, term: Term, command: CorrectPlacements
) -> dict[TransactionKey, tuple[DatedSpan, ...] | None]:
    """Return the `unplaced` that each amendment of a correction needs, or None for one that would exceed the limit.

    The result is empty unless the correction is refused for lack of rooms.
    """
    steps: Sequence[Step] = ()
    try:
        _CorrectionAttempt(state, term, command).build_event()
    except CorrectionRefused as error:
        steps = error.steps if isinstance(error, NoRoom) else ()
    times_by_section = defaultdict[AffectedAllocation, Times](Times)
    for step in steps:
        times_by_section[step.section] |= step.unplaced_meetings
    unplaced = {}
    for section, times in times_by_section.items():
        meetings = tuple(map(dated_span_of, DatedTimes(times, section.fit.times, term.calendar).occurrences()))
        unplaced[section.key] = None if section.bad_unplaced_reason(meetings) else meetings
    return unplaced


def _end_request(state: WriteModel, hold: Hold, reason: str, now_us: int) -> Event:
    """Return the event that ends a pending request whose room is closed."""
    if now_us >= state.holds.deadline_us(hold):
        return expiry_event(hold)
    # Its term has rules, so the event needs a role even if the closure's term has none.
    return with_stamp(rejection_event(hold, Rejection(ROOM_CLOSED, reason)), role=OPERATOR_ROLE)


def _changes_by_id(catalog: Catalog, changes: Iterable[Sequence[Any]]) -> tuple[Change | PlacementChange, ...]:
    def name(room: int | None) -> str:
        return "" if room is None else catalog.ids[room]

    moves = (events.PlacementMoved(*change) for change in changes)
    return tuple(
        PlacementChange(
            faculty_id, transaction_id_of(request_id), name(room), name(destination), hours, weeks
        ).as_simple_change()
        for faculty_id, request_id, room, destination, hours, weeks, _ in moves
    )


def _closure_times(closure: events.ClosedFor) -> tuple[int, Times]:
    return closure.room, Times.during([(closure.hours, closure.weeks)])


class _CorrectionAttempt:
    """One correction, tried on a scratch copy of the term. All methods raise CorrectionRefused."""

    def __init__(self, state: WriteModel, term: Term, command: Correct | CorrectPlacements) -> None:
        self._state = state
        self._term = term
        self._catalog = term.catalog
        self._command = CorrectPlacements(**command._asdict())
        # A correction that `Correct` can express gets one new room for each change, as its senders expect.
        self._may_split_rooms = not self._command._replace(since="").is_simple_correction
        limit = CHANGES_MAX if isinstance(command, Correct) else PLACEMENT_CHANGES_MAX
        if (
            max(
                len(command.changes),
                len(self._command.amendments),
                len(self._command.closures),
                len(self._command.dismisses),
            )
            > limit
        ):
            raise CorrectionRefused(commands.BAD_FIELD, f"a correction may have at most {limit} changes (cambios)")
        if isinstance(command, Correct) and not all(change.room for change in command.changes):
            raise CorrectionRefused(NO_SUCH_ROOM, "a change (cambios) must name the old room (de)")
        self._requested_changes = RequestedChanges(state, term, self._command)
        self._closure_rooms = 0
        self._other_users: dict[int, dict[int, list[RoomUser]]] = {}
        self.displaced_requests: dict[TransactionKey, Hold] = {}
        """The pending requests that its closures reject, in this term and in overlapping ones."""

    def build_event(self) -> events.Corrected:
        requested_changes = self._requested_changes
        event = with_closure_links(self._state, self._catalog, self._command, self._build_closure_event())
        closures = closures_after(event, self._catalog, self._term.closed_times)
        self._closure_rooms = self._catalog.mask(closures)
        self.displaced_requests = requests_in_closed_rooms(self._state, self._term, closures)
        if len(self.displaced_requests) >= DECISION_EVENTS_MAX:
            message = (
                f"the closure would reject {len(self.displaced_requests)} requests; close fewer rooms or days at once"
            )
            raise CorrectionRefused(commands.BAD_FIELD, message)
        free_rooms = self._occupancy_without_affected(closures)
        vacated_rooms = free_rooms.copy()
        failed_steps, free_rooms = self._seek_all_rooms(event, closures, free_rooms, vacated_rooms)
        if failed_steps := [step for step in failed_steps if not self._may_stay_unplaced(step)]:
            pending = PendingRequests(self._state, self._term, ignored=self.displaced_requests)
            raise NoRoom(no_room_reason(self._state, self._catalog, failed_steps, free_rooms, pending), failed_steps)
        event = event._replace(
            changes=tuple(self._moves_in_stored_form()),
            amendments=tuple(requested_changes.amendments),
            dismissed=self._dismissed_denials(),
        )
        check_event_size(len(msgpack.packb(event)))
        self._verify_event(event, closures, vacated_rooms)
        return event

    def _seek_all_rooms(
        self, event: events.Corrected, closures: dict[int, Times], free_rooms: FreeRooms, vacated_rooms: FreeRooms
    ) -> tuple[list[Step], FreeRooms]:
        """Decide each step. Return those that lack a room for some meeting, and the occupancy afterwards."""
        requested_changes = self._requested_changes
        self._keep_rooms(free_rooms)
        self._apply_closures(free_rooms, event, closures)
        for step in requested_changes.steps:
            if not step.is_open:
                step.result = [step.move]
                if step.move.to is not None:
                    self._take_room(free_rooms, step.move.to, step.move.times, step.section.fit.times)
        for section in requested_changes.sections.values():
            if section.is_amended and not section.is_denied:
                self._apply_amendment(free_rooms, section)
        failed_steps, free_rooms = find_replacements(
            self._catalog, free_rooms, requested_changes.steps, may_split=self._may_split_rooms
        )
        if any(step.is_open and step.section.counts_seats for step in requested_changes.steps):
            # Rooms can be vacated only in the pieces in which they were taken, so the exams need a new copy.
            free_rooms = vacated_rooms.copy()
            self._apply_closures(free_rooms, event, closures)
            for section in requested_changes.sections.values():
                for room, times, _ in section.decided_placements():
                    self._take_room(free_rooms, room, times, section.fit.times)
            seating = ExamSeating(self._catalog, free_rooms, requested_changes.steps, self._closure_rooms)
            failed_steps = seating.run(failed_steps, self._command.allow_unplaced)
        return failed_steps, free_rooms

    def _may_stay_unplaced(self, step: Step) -> bool:
        if not step.section.is_amended:
            return self._command.allow_unplaced
        # `allow_unplaced` could cost an amended class every room, so its amendment names the meetings instead.
        return bool(step.section.may_be_unplaced) and not step.unplaced_meetings - step.section.may_be_unplaced

    def _dismissed_denials(self) -> tuple[TransactionKey, ...]:
        keys: dict[TransactionKey, None] = {}
        for faculty_id, transaction_id in self._command.dismisses:
            key = faculty_id, request_id_of(transaction_id)
            outcome = self._state.find_outcome(*key)
            if outcome is None or outcome.ending != outcomes.DENIED or outcome.term != self._term.number:
                message = f"no denied request {transaction_id} of faculty {faculty_id} is known in this term"
                raise CorrectionRefused(commands.UNKNOWN_TRANSACTION, message)
            keys[key] = None
        return tuple(keys)

    def _build_closure_event(self) -> events.Corrected:
        """Return the event without changes and amendments, without rooms that are open already.

        A closure within another is recorded, because it must outlast an early end of the other.
        """
        catalog, command, scope = self._catalog, self._command, self._requested_changes.scope
        rooms_to_close = [position_of(catalog, room) for room in command.closes]
        rooms_to_reopen = [position_of(catalog, room) for room in command.reopens]
        room_closures = [
            events.ClosedFor(position_of(catalog, closure.room), closure.closes, closure.hours, closure.weeks)
            for closure in command.closures
        ]
        if not all(Period(closure.hours, closure.weeks).is_valid for closure in room_closures):
            raise CorrectionRefused(commands.BAD_FIELD, "each closure (cierres) needs valid hours, weeks or both")
        all_closing = catalog.mask((*rooms_to_close, *(closure.room for closure in room_closures if closure.closes)))
        if all_closing & catalog.mask(
            (*rooms_to_reopen, *(closure.room for closure in room_closures if not closure.closes))
        ):
            raise CorrectionRefused(commands.BAD_FIELD, "cannot both close (cierra) and reopen (abre) the same room")

        self._check_time_boundary_limit(
            [*((room, scope) for room in (*rooms_to_close, *rooms_to_reopen)), *map(_closure_times, room_closures)]
        )

        def has_effect(room: int, closes: bool, times: Times) -> bool:
            current_closures = map(self._term.closed_times, positions_in(catalog.bits[room]))
            return any(times - closure if closes else times & closure for closure in current_closures)

        # See `rooms_with_covered_closure`: a joined room that is closed in part does not stand for its closed parts.
        covered_parts = [
            part
            for room in rooms_to_close
            if has_effect(room, True, scope)
            for part in positions_in(catalog.bits[room])
            if part not in rooms_to_close and not has_effect(part, True, scope)
        ]
        closed_rooms = (*rooms_to_close, *covered_parts)
        reopened_rooms = tuple(room for room in rooms_to_reopen if has_effect(room, False, scope))
        room_closures = [
            closure
            for closure in room_closures
            if has_effect(closure.room, closure.closes, Times.during([(closure.hours, closure.weeks)]))
        ]
        return events.Corrected(
            number=self._term.number,
            changes=(),
            closed=closed_rooms,
            reopened=reopened_rooms,
            reason=command.reason,
            at=self._event_periods(),
            closures=tuple(room_closures),
        )

    def _event_periods(self) -> tuple[Period, ...] | None:
        """Return the event's `at`: the command's own periods, unless its days limit them further."""
        scope, periods = self._requested_changes.scope, self._command.at
        if scope == ALWAYS:
            return None
        if periods is not None and Times.during(periods) == scope:
            return tuple(Period(*period) for period in periods)
        return scope.periods()

    def _check_time_boundary_limit(self, closures: Iterable[tuple[int, Times]]) -> None:
        boundaries = defaultdict[int, set[int]](set)
        for position, times in closures:
            for room in positions_in(self._catalog.bits[position]) if times != ALWAYS else ():
                sets = (times,) if room in boundaries else (times, self._term.closed_times(room))
                add_boundaries(boundaries[room], sets, f"the closures of room {self._catalog.ids[room]}")

    def _occupancy_without_affected(self, closures: Iterable[int]) -> FreeRooms:
        """Return the term's occupancy without the affected allocations and closures."""
        free_rooms = FreeRooms(self._term)
        for key, section in self._requested_changes.sections.items():
            free_rooms.vacate(self._state, key, section.stored)
        for key, hold in self.displaced_requests.items():
            if hold.term is self._term:
                free_rooms.vacate_rooms(key, hold.rooms.mask, hold.rooms.hours)
        for room in closures:
            free_rooms.reopen(room)
        return free_rooms

    def _keep_rooms(self, free_rooms: FreeRooms) -> None:
        for section in self._requested_changes.sections.values():
            for room, times, _ in section.unmoved_placements():
                # An amendment may leave the room for only the meetings in its scope, so those are taken separately.
                untouched_times = times & section.untouched_meetings if section.is_amended else times
                other_times = NEVER if section.is_rescheduled else times - untouched_times
                for kept_times in filter(None, (untouched_times, other_times)):
                    free_rooms.take_during(self._catalog.bits[room], kept_times, section.fit.times)

    def _apply_closures(self, free_rooms: FreeRooms, event: events.Corrected, closures: dict[int, Times]) -> None:
        named_rooms = {part: room for room in event.closed for part in positions_in(self._catalog.bits[room])}
        for room, times in closures.items():
            if times:
                self._check_free(free_rooms, 1 << room, named_rooms.get(room, room), times, ())
                free_rooms.take_during(1 << room, times, ())

    def _apply_amendment(self, free_rooms: FreeRooms, section: AffectedAllocation) -> None:
        """Keep the rooms that are free at an amended section's times, and add steps for those that it must replace."""
        exact = self._command.exact
        for room, all_times, as_lab in section.unmoved_placements():
            move = Move(room, None, all_times - section.untouched_meetings, as_lab)
            if not move.times or (section.is_rescheduled and not self._try_to_keep_room(free_rooms, section, move)):
                continue
            lacks_feature = section.rooms_without_new_features(self._catalog) >> room & 1
            if not exact and lacks_feature and free_rooms.effective_times(move.times, section.fit.times):
                free_rooms.vacate_during(self._catalog.bits[room], move.times, section.fit.times)
                self._seek_rooms(section, move)
                continue
            is_too_small = self._catalog.rooms[room].seats < section.seats_during(move.times)
            if not exact and is_too_small and self._needs_larger_room(free_rooms, section, move):
                self._requested_changes.add(Step(section, move, is_open=True, is_optional=True))
        if section.is_rescheduled and not exact:
            for missing in missing_rooms(free_rooms, section):
                preferred = missing.preferred
                if preferred is not None and not self._requested_changes.may_take(section, preferred):
                    preferred = None
                move = Move(None, None, missing.times, missing.as_lab)
                self._seek_rooms(section, move, preferred, is_optional=missing.is_optional)
        has_new_size = section.sets_seats or section.fit.headcount != section.stored.fit.headcount
        if section.counts_seats and not exact and (has_new_size or section.is_rescheduled):
            move = Move(None, None, Times.of(section.fit.times) - section.untouched_meetings)
            if not has_new_size:  # cancelling one meeting is no reason to move the others
                move = move._replace(times=move.times - unchanged_meetings(section.stored.hours, section.fit.times))
            self._requested_changes.add(Step(section, move, is_open=True, is_optional=True, is_for_seats=True))

    def _seek_rooms(
        self, section: AffectedAllocation, move: Move, preferred: int | None = None, *, is_optional: bool = False
    ) -> None:
        """Add a step for each enrollment, so that a few large meetings do not take a large room for all."""
        for times in meetings_by_enrollment(section.fit, move.times, section.calendar).values():
            part = move._replace(times=times)
            self._requested_changes.add(Step(section, part, is_open=True, preferred=preferred, is_optional=is_optional))

    def _needs_larger_room(self, free_rooms: FreeRooms, section: AffectedAllocation, move: Move) -> bool:
        """Return whether an amendment is a reason to leave a room that is too small. New details are not."""
        changes_demand = section.is_rescheduled or section.sets_seats
        return changes_demand and bool(free_rooms.effective_times(move.times, section.fit.times))

    def _try_to_keep_room(self, free_rooms: FreeRooms, section: AffectedAllocation, move: Move) -> bool:
        """Take a rescheduled section's room at its new times. If that is impossible, add a step to replace it."""
        room, times, hours = move.room, move.times, section.fit.times
        assert room is not None
        is_forbidden = not self._requested_changes.may_take(section, room) and section.gains_room_time(room, times)
        free_mask = free_rooms.free_in_term(times, hours) & ~self._term.taken_by_other_terms(
            self._newly_used_times(free_rooms, section, room, times)
        )
        if not self._command.exact and (is_forbidden or self._catalog.bits[room] & ~free_mask):
            self._seek_rooms(section, move, None if is_forbidden else room)
            return False
        if is_forbidden:
            self._requested_changes.check_allowed(section, room)
        self._take_room(free_rooms, room, times, hours)
        return True

    def _newly_used_times(self, free_rooms: FreeRooms, section: AffectedAllocation, room: int, times: Times) -> Times:
        """Return the part of `times` in which a section will use a room, but did not before."""
        old_times = next((placement.times for placement in section.original if placement.room == room), NEVER)
        return free_rooms.effective_times(times, section.fit.times) - free_rooms.effective_times(
            old_times, section.stored.hours
        )

    def _moves_in_stored_form(self) -> Iterator[events.Moved | events.PlacementMoved]:
        """Yield the decided moves in their shortest stored form."""
        times_by_move: dict[tuple[AffectedAllocation, int | None, int | None, bool], Times] = {}
        for step in self._requested_changes.steps:
            for room, destination, times, as_lab in step.result:
                if room != destination:
                    key = step.section, room, destination, as_lab and room is None
                    times_by_move[key] = times_by_move.get(key, NEVER) | times
        for (section, room, destination, as_lab), times in times_by_move.items():
            if self._move_needs_explicit_times(section, Move(room, destination, times)):
                yield from (
                    events.PlacementMoved(*section.key, room, destination, *period, as_lab)
                    for period in meeting_periods(section.fit.times, times)
                )
            elif room is None:
                yield events.PlacementMoved(*section.key, room, destination, as_lab=as_lab)
            else:
                yield events.Moved(*section.key, room, destination)

    def _move_needs_explicit_times(self, section: AffectedAllocation, move: Move) -> bool:
        """Return whether a move cannot be stated without times, both in the log and when a page sends it back."""
        room, destination, times, _ = move
        if room is None and section.counts_seats:  # without times, it would fill only the gaps
            return True
        hours, scopes = section.fit.times, {self._requested_changes.scope, section.scope}
        if any(times != move_during(section.placements, hours, room, destination, scope).times for scope in scopes):
            return True
        # A limited change without times is refused if it concerns only breaks or weeks outside the term.
        return section.scope != ALWAYS and not DatedTimes(times, hours, self._term.calendar).times

    def _verify_event(self, event: events.Corrected, closures: dict[int, Times], free_rooms: FreeRooms) -> None:
        """Try the event as replicas will apply it, because they cannot refuse it.

        Placements may merge into one that needs its room all week, which is more than each of them needed.
        """
        sections = self._requested_changes.sections
        new_allocations = allocations_after(event, lambda key: (sections[key].stored.fit, sections[key].original))
        self._check_past_unchanged(event, new_allocations)
        self._apply_closures(free_rooms, event, closures)
        for key, section in self._requested_changes.sections.items():
            for room, times, _ in new_allocations[key].placements if key in new_allocations else section.placements:
                self._take_room(free_rooms, room, times, section.fit.times)
                if self._term.neighbors:
                    self._check_free_in_other_terms(
                        room, self._newly_used_times(free_rooms, section, room, times), is_closure=False
                    )
        for room, times in closures.items() if self._term.neighbors else ():
            self._check_free_in_other_terms(
                room, free_rooms.effective_times(times - self._term.closed_times(room), ()), is_closure=True
            )

    def _check_past_unchanged(
        self, event: events.Corrected, results: Mapping[TransactionKey, CorrectedAllocation]
    ) -> None:
        if event.at is None or self._term.calendar is None:
            return
        for faculty_id, request_id, *_ in event.amendments:
            section = self._requested_changes.sections[faculty_id, request_id]
            if day := changed_past_day(
                section, results[section.key], self._requested_changes.scope, self._term.calendar
            ):
                name = section_name(self._state, section.key)
                message = f"the meeting of {name} on {day} would change, although it is before the correction's dates"
                raise CorrectionRefused(commands.OVERTAKEN if self._command.exact else commands.BAD_FIELD, message)

    def _check_free_in_other_terms(self, position: int, new_times: Times, *, is_closure: bool) -> None:
        """Refuse the correction if an overlapping term uses a room at times that are new for this term."""
        calendar, rooms = self._term.calendar, self._catalog.bits[position]
        if calendar is None or not rooms & self._term.taken_by_other_terms(new_times):
            return
        room = self._catalog.ids[position]
        # Both terms may close the same rooms, which is no collision. One search serves all those rooms.
        searched_rooms = self._closure_rooms if is_closure else rooms
        if searched_rooms not in self._other_users:
            self._other_users[searched_rooms] = users_in_other_terms(
                self._state, self._term, calendar, rooms=searched_rooms
            )
        users = self._other_users[searched_rooms]
        for user in chain(*(users.get(part, ()) for part in positions_in(rooms))):
            if user.transaction in self.displaced_requests:
                continue
            if user.times.overlaps(new_times) and (user.transaction or not is_closure):
                day = str(calendar.occurrences(user.times & new_times)[0].day)
                program = truncate_reason(section_name(self._state, user.transaction)) if user.transaction else ""
                use = f"it belongs to {program}" if program else "it is closed"
                text = truncate_reason(f"room {room} is not free on {day}: {use} in term {user.term.name}")
                values = {"room": room, "program": program, "term": user.term.name, "date": day}
                raise CorrectionRefused(
                    commands.NOT_FREE, DetailedReason.of(text, ReasonCode.ROOM_IN_OTHER_TERM, values)
                )

    def _take_room(self, free_rooms: FreeRooms, room: int, times: Times, hours: Hours) -> None:
        self._check_free(free_rooms, self._catalog.bits[room], room, times, hours)
        free_rooms.take_during(self._catalog.bits[room], times, hours)

    def _check_free(self, free_rooms: FreeRooms, room_mask: int, position: int, times: Times, hours: Hours) -> None:
        """Refuse the correction, naming the occupant at `position`, unless the masked rooms are free at `times`."""
        blocked_rooms = room_mask & ~free_rooms.free_in_term(times, hours)
        if not blocked_rooms:
            return
        room = self._catalog.ids[position]
        wanted_times = free_rooms.effective_times(times, hours)
        for allocation, other, placed_times in self._state.occupants(self._term, blocked_rooms):
            is_displaced = (allocation.faculty_id, allocation.request_id) in self.displaced_requests
            if not self._catalog.bits[other] & blocked_rooms or is_displaced:
                continue
            staying_times, own_hours = placed_times, allocation.hours
            if (
                section := self._requested_changes.sections.get((allocation.faculty_id, allocation.request_id))
            ) is not None:
                staying_times = next(
                    (placement.times for placement in section.unmoved_placements() if placement.room == other), NEVER
                )
                own_hours = section.fit.times
            if staying_times and (
                ALWAYS in (times, staying_times)
                or free_rooms.effective_times(staying_times, own_hours).overlaps(wanted_times)
            ):
                occupant, values = describe_occupant(self._state, allocation)
                text = truncate_reason(f"room {room} is not free: {occupant}")
                values["room"] = room
                raise CorrectionRefused(commands.NOT_FREE, DetailedReason.of(text, ReasonCode.ROOM_TAKEN, values))
        raise CorrectionRefused(commands.NOT_FREE, f"room {room} is not free: it is closed, or assigned twice")
