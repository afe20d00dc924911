"""Validate a correction's fields, and resolve its changes and amendments to allocations, rooms and times."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

import msgpack

from es.limits import ENTRY_BYTES_MAX
from projections.rooms import commands
from projections.rooms.commands import Amendment, CorrectPlacements, PlacementChange
from projections.rooms.decisions.amendments import apply_amendment
from projections.rooms.decisions.denied_classes import (
    is_misplaced_by_exchange,
    may_amend_denial,
    only_cancels_or_restores,
)
from projections.rooms.decisions.field_validation import (
    bad_field_reason,
    bad_periods_reason,
    bad_requirements_field,
    format_field_name,
    is_valid_spread,
)
from projections.rooms.decisions.scratch_occupancy import FreeRooms, section_name
from projections.rooms.domain.catalog import LAB, SEATS_MAX, Catalog
from projections.rooms.domain.date_scope import DateScope, date_scope
from projections.rooms.domain.headcount import times_without_enough_seats, uses_headcount, with_headcount
from projections.rooms.domain.meeting_times import Hours, is_weekly, spans_of
from projections.rooms.domain.periods import ALWAYS, NEVER, Period, Times, union
from projections.rooms.domain.placements import (
    Move,
    Placements,
    apply_moves,
    move_during,
    reschedule_placements,
    times_by_overlap_count,
    unchanged_meetings,
    whole_meetings,
)
from projections.rooms.domain.requested_dates import listed_dates, seats_during
from projections.rooms.domain.requirements import NO_SUCH_ROOM, DatedSpan, Requirements, dated_span_text
from projections.rooms.domain.taken_dates import (
    is_nearly_free,
    may_have_taken_dates,
    meetings_by_weekly_time,
    times_of_meetings,
)
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times, times_within_term
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.events import Amended, is_operator
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.policies.departments import CourseNames
from projections.rooms.state import outcomes
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel, placements_of

BOUNDARIES_MAX: Final = 100
"""Maximum number of points in the week at which a room's closures, or an all-week request's placements, start or end.

It bounds the cost of operations on `Times`. Other requests are divided only between their meetings.
"""


class CorrectionRefused(Exception):
    """Raised with an error code and a message to refuse a correction."""


@dataclass(slots=True, eq=False)
class AffectedAllocation:
    """An allocation that a correction affects.

    `fit` and `placements` are those after its amendment and before any move. `original` is the placements before both.
    """

    key: TransactionKey
    label: str
    course: CourseNames
    stored: TransactionOutcome
    """The outcome of its transaction before the correction."""
    fit: Requirements
    original: Placements
    placements: Placements
    is_amended: bool = False
    steps: list[Step] = field(default_factory=list)
    leaving: dict[int, Times] = field(default_factory=dict)
    """The times at which the requested changes vacate each room."""
    boundaries: set[int] = field(default_factory=set)
    levels: list[Times] | None = None
    """The `times_by_overlap_count` of `placements`, once it has been needed."""
    scope: Times = ALWAYS
    """The times to which the correction applies for this allocation."""
    calendar: TermCalendar | None = None
    sets_seats: bool = False
    may_be_unplaced: Times = NEVER
    """The meetings that its amendment may leave without a room."""

    @property
    def is_denied(self) -> bool:
        return self.stored.ending == outcomes.DENIED

    @property
    def is_spread(self) -> bool:
        return not (self.stored.asked_classrooms or self.stored.asked_labs)

    @property
    def counts_seats(self) -> bool:
        return bool(self.headcount)

    @property
    def headcount(self) -> int:
        return self.fit.headcount if uses_headcount(self.stored.asked_classrooms + self.stored.asked_labs) else 0

    @property
    def is_rescheduled(self) -> bool:
        return self.fit.times != self.stored.fit.times

    @property
    def untouched_meetings(self) -> Times:
        """The meetings outside the correction's scope, such as past ones, which an amendment must leave alone."""
        if self.scope == ALWAYS:
            return NEVER
        unchanged_times = unchanged_meetings(self.stored.hours, self.fit.times)
        return unchanged_times - whole_meetings(self.fit.times, self.scope)

    def seats_during(self, times: Times) -> int:
        return seats_during(self.fit, times, self.calendar)

    def bad_unplaced_reason(self, meetings: Sequence[DatedSpan]) -> str | None:
        """Return the error message if its amendment may not leave these meetings without a room."""
        field_name = format_field_name("sin_aula")
        room_count = self.stored.asked_classrooms + self.stored.asked_labs
        if self.calendar is None or not may_have_taken_dates(self.fit, room_count):
            return f"{field_name} needs a class with one room in a term with dates; leave it out"
        own_meetings = listed_dates(self.calendar, spans_of(self.fit.times), is_weekly(self.fit.times))
        if unknown := [meeting for meeting in meetings if meeting not in own_meetings]:
            return f"{field_name} names {dated_span_text(unknown[0])}, which is no meeting at the new times; remove it"
        dates = meetings_by_weekly_time(self.fit.times, self.calendar, self.scope)
        if not is_nearly_free(dates, times_of_meetings(meetings, self.calendar)):
            return f"{field_name} names more than a third of the dates of a weekly time; choose other times"
        return None

    def rooms_without_new_features(self, catalog: Catalog) -> int:
        """Return the rooms that lack a feature that the amendment adds. Other features may have been waived."""
        new_needs = tuple(need for need in self.fit.needs if need not in self.stored.fit.needs)
        return ~rooms_suitable_for(catalog, Requirements(needs=new_needs)) if new_needs else 0

    def gains_room_time(self, room: int, times: Times) -> bool:
        """Return whether having `room` at `times` is more than the section had before the correction."""
        original_times = next((placement.times for placement in self.original if placement.room == room), NEVER)
        return bool(times - original_times) or (is_weekly(self.stored.hours) and not is_weekly(self.fit.times))

    def unmoved_placements(self) -> Placements:
        """Return the placements that no step moves."""
        return apply_moves(self.placements, [Move(step.move.room, None, step.move.times) for step in self.steps])

    def decided_placements(self) -> Placements:
        return apply_moves(self.placements, [move for step in self.steps for move in step.result])


@dataclass(slots=True, eq=False)
class Step:
    """One requested move. If `is_open`, the server chooses its rooms, and `preferred` is tried first.

    An optional step leaves the section where it is if there is no room. `result` holds the moves that were decided.
    A step that `is_for_seats` is left to `ExamSeating`, instead of getting exactly one room.
    """

    section: AffectedAllocation
    move: Move
    is_open: bool
    preferred: int | None = None
    is_optional: bool = False
    result: list[Move] = field(default_factory=list)
    is_for_seats: bool = False

    @property
    def unplaced_meetings(self) -> Times:
        """The meetings for which its result has no room."""
        times = union(move.times for move in self.result if move.to is None)
        return times_within_term(self.section.calendar, times, is_weekly(self.section.fit.times))


def check_event_size(size_bytes: int) -> None:
    if size_bytes > ENTRY_BYTES_MAX:
        message = "too many changes (cambios) for one event; send them in several messages"
        raise CorrectionRefused(commands.BAD_FIELD, message)


@lru_cache(maxsize=16)
def _positions_by_id(catalog: Catalog) -> dict[str, int]:
    return {room: position for position, room in enumerate(catalog.ids)}


def position_of(catalog: Catalog, room: str) -> int:
    position = _positions_by_id(catalog).get(room)
    if position is None or position in catalog.missing:
        raise CorrectionRefused(NO_SUCH_ROOM, f"the term has no room {room}")
    return position


def add_boundaries(boundaries: set[int], sets: Iterable[Times], subject: str) -> None:
    """Add the slots at which the sets start and end. Raises CorrectionRefused above BOUNDARIES_MAX."""
    boundaries.update(slot for times in sets for span in times.spans for slot in span[:2])
    if len(boundaries) > BOUNDARIES_MAX:
        limit = f"at most {BOUNDARIES_MAX} different start and end times per week"
        raise CorrectionRefused(commands.BAD_FIELD, f"{subject} may have {limit}")


def _date_scope(term: Term, command: CorrectPlacements) -> DateScope:
    calendar = term.calendar
    try:
        since = command.since if command.at is None else ""
        scope = date_scope(calendar, since, command.first, command.last, command.since_minute)
    except InvalidDates as error:
        raise CorrectionRefused(commands.BAD_FIELD, str(error)) from None
    if command.at is None:
        return scope
    # The exact form of a previewed amendment states its result instead of `cancels` or `dates`.
    if not command.exact and not all(amendment.may_be_limited_to_hours for amendment in command.amendments):
        raise CorrectionRefused(
            commands.BAD_FIELD, "amendments (necesita) are limited by days (desde, hasta), not by cuando"
        )
    if (reason := bad_periods_reason(command.at)) is not None:
        raise CorrectionRefused(commands.BAD_FIELD, reason)
    times = Times.during(command.at)
    if not any(weeks for _, weeks in command.at):  # hours alone name no dates, so the default applies
        scope = _date_scope(term, command._replace(at=None))
    times &= scope.times
    if calendar is not None and not command.exact and not times_within_term(calendar, times):
        message = f"at (cuando) has no date within the term, {calendar.first} to {calendar.last}"
        raise CorrectionRefused(commands.BAD_FIELD, message)
    return scope._replace(times=times, is_default=False)


class RequestedChanges:
    """The sections and steps of a correction, in the order in which it names them. Raises CorrectionRefused."""

    def __init__(self, state: WriteModel, term: Term, command: CorrectPlacements) -> None:
        self._state = state
        self._term = term
        self._command = command
        self._date_scope = _date_scope(term, command)
        self.scope = self._closure_scope()
        self.sections: dict[TransactionKey, AffectedAllocation] = {}
        self.steps: list[Step] = []
        self.amendments: list[Amended] = []
        self._event_bytes_min = 0
        self._scopes: dict[tuple[Hours, bool], DateScope] = {}
        for amendment in command.amendments:
            self._add_amendment(Amendment(*amendment))
        for change in command.changes:
            self._add_change(PlacementChange(*change))
        for section in self.sections.values():
            self._check_added_rooms(section)
        is_undivided = all(section.scope == ALWAYS for section in self.sections.values())
        if is_undivided and not (command.closes or command.reopens or (command.dismisses and command.at)):
            self.scope = ALWAYS  # the default had no effect, so the event needs no dates

    def _closure_scope(self) -> Times:
        """Return the correction's times. A closure begins now, not at midnight, if its rooms were in use today."""
        scope, calendar, catalog = self._date_scope, self._term.calendar, self._term.catalog
        if scope.now is None or calendar is None or not self._command.closes:
            return scope.times
        remaining_times = scope.from_minute(scope.now.end, calendar).times
        rooms = catalog.mask(position_of(catalog, room) for room in self._command.closes)
        earlier_today = (scope.times - remaining_times) & calendar.days(scope.now.day)
        was_in_use = rooms & ~FreeRooms(self._term).free_in_term(earlier_today, ())
        return remaining_times if was_in_use else scope.times

    def add(self, step: Step) -> None:
        step.is_for_seats |= step.section.is_spread
        self.steps.append(step)
        step.section.steps.append(step)

    def may_take(self, section: AffectedAllocation, room: int) -> bool:
        """Return whether the sender may give a section this room. A faculty cannot use rooms reserved for others."""
        catalog = self._term.catalog
        return is_operator(self._command.actor) or not catalog.bits[room] & ~catalog.rooms_open_to(section.key[0])

    def check_allowed(self, section: AffectedAllocation, room: int) -> None:
        if not self.may_take(section, room):
            message = f"room {self._term.catalog.ids[room]} is kept for other faculties"
            raise CorrectionRefused(commands.FORBIDDEN, message)

    def _affected_allocation(
        self, faculty_id: int, transaction_id: str, room: str = "", *, allows_denial: bool = False
    ) -> AffectedAllocation:
        key = faculty_id, request_id_of(transaction_id)
        if key in self.sections:
            return self.sections[key]
        outcome = self._state.find_outcome(*key)
        term = self._term
        endings = (outcomes.CONFIRMED, outcomes.DENIED) if allows_denial else (outcomes.CONFIRMED,)
        if outcome is None or outcome.ending not in endings or outcome.term != term.number:
            message = f"no confirmed allocation {transaction_id} of faculty {faculty_id} is known in this term"
            if outcome is not None and outcome.term != term.number:
                message += f"; it belongs to term {self._state.term_by_number(outcome.term).name}"
            raise CorrectionRefused(commands.UNKNOWN_TRANSACTION, message)
        label = f"transaction {transaction_id} of faculty {faculty_id}"
        if outcome.released_seq:
            if room:
                position_of(term.catalog, room)
            problem = f"has no room {room} now" if room else "was released"
            raise CorrectionRefused(commands.OVERTAKEN, f"{label} {problem}")
        requirements = outcome.fit
        placements = placements_of(outcome, term.split.get(key))
        self.sections[key] = AffectedAllocation(
            key,
            label,
            self._state.course_names(key[0], outcome.program_id),
            outcome,
            requirements,
            placements,
            placements,
            scope=self._scope_for(requirements).times,
            calendar=term.calendar,
        )
        return self.sections[key]

    def _add_amendment(self, amendment: Amendment) -> None:
        may_cancel = amendment.cancels or bool(amendment.restores) or self._command.exact
        allows_denial = may_cancel and may_amend_denial(self._state, self._command)
        section = self._affected_allocation(amendment.faculty_id, amendment.transaction_id, allows_denial=allows_denial)
        if section.is_amended or not (amendment.values or amendment.cancels or amendment.restores):
            rule = "must name each transaction once, with a value to change"
            raise CorrectionRefused(commands.BAD_FIELD, f"amendments (necesita) {rule}")
        calendar = self._term.calendar
        if self._command.exact:
            requirements = section.fit._replace(**amendment.values)
            if amendment.series is None and requirements.times != section.fit.times:
                requirements = requirements._replace(series=())
        else:
            _check_values(section.fit._replace(**amendment.values)._replace(details=()))
            _check_values(Requirements(dates=amendment.restores))
            try:
                requirements = self._amended_requirements(section.fit, amendment)
            except InvalidDates as error:
                name = section_name(self._state, section.key)
                raise CorrectionRefused(commands.BAD_FIELD, f"{name}: {error}") from None
        if section.is_spread:
            requirements = self._with_new_headcount(section, requirements, amendment)
        _check_values(requirements)
        if section.is_denied and is_misplaced_by_exchange(section.fit, calendar):
            message = f"{section.label} was denied before the term's dates changed; request its rooms again first"
            raise CorrectionRefused(commands.UNKNOWN_TRANSACTION, message)
        if section.is_denied and not only_cancels_or_restores(section.fit, requirements, calendar):
            message = f"{section.label} was denied; only single meetings of it can be cancelled or restored"
            raise CorrectionRefused(commands.UNKNOWN_TRANSACTION, message)
        section.placements = reschedule_placements(section.placements, section.fit.times, requirements.times)
        section.fit, section.is_amended, section.sets_seats = requirements, True, amendment.seats is not None
        is_checked = section.is_rescheduled and not self._command.exact
        if calendar is not None and is_checked and not requested_times(calendar, requirements.times):
            message = f"{section.label} would have no meeting within the term, {calendar.first} to {calendar.last}"
            raise CorrectionRefused(commands.BAD_FIELD, message)
        if amendment.unplaced:
            if (reason := section.bad_unplaced_reason(amendment.unplaced)) is not None:
                raise CorrectionRefused(commands.BAD_FIELD, reason)
            assert calendar is not None
            section.may_be_unplaced = times_of_meetings(amendment.unplaced, calendar)
        if requirements != section.stored.fit:
            self.amendments.append(Amended.from_difference(section.key, section.stored.fit, requirements))
            self._count_event_bytes(self.amendments[-1])

    def _with_new_headcount(
        self, section: AffectedAllocation, requirements: Requirements, amendment: Amendment
    ) -> Requirements:
        """Read the `seats` of a spread booking's amendment as its headcount, which has no history by date."""
        command = self._command
        name = section_name(self._state, section.key)
        # An exact amendment repeats the stored 0 if it has nothing else to state.
        if amendment.seats is not None and (amendment.seats or not command.exact):
            is_limited = command.first or command.last or command.at is not None
            meetings = requested_times(self._term.calendar, section.fit.times)
            if is_limited and meetings - whole_meetings(section.fit.times, section.scope):
                message = f"{name} has one headcount for all its meetings; change it without dates"
                raise CorrectionRefused(commands.BAD_FIELD, message)
            requirements = with_headcount(requirements, amendment.seats)
        if not is_valid_spread(requirements):
            message = f"{name} is spread over rooms by its headcount; give a number from 1 to {SEATS_MAX}"
            raise CorrectionRefused(commands.BAD_FIELD, message)
        return requirements

    def _count_event_bytes(self, part: tuple[object, ...]) -> None:
        """Count a part that the event must contain, so that an oversized one is refused before any room is sought."""
        self._event_bytes_min += len(msgpack.packb(part))
        check_event_size(self._event_bytes_min)

    def _scope_for(self, requirements: Requirements) -> DateScope:
        key = requirements.times, bool(requirements.hours)
        if key not in self._scopes:
            self._scopes[key] = self._date_scope.for_request(requirements, self._term.calendar)
        return self._scopes[key]

    def _amended_requirements(self, old: Requirements, amendment: Amendment) -> Requirements:
        scope = self._scope_for(old)
        calendar = self._term.calendar
        new = apply_amendment(old, amendment, scope, calendar)
        # A section that has not met yet must not get a past either: new hours may fall on an earlier day of this week,
        # a last day may leave only meetings in breaks, which then take place, and removing its start names no past day.
        removes_start = amendment.weeks == 0 or amendment.first == ""
        if old.hours and (amendment.hours or amendment.last or removes_start):
            new_scope = self._scope_for(new)
            if scope.times - new_scope.times:
                return apply_amendment(
                    old, amendment, new_scope._replace(times=new_scope.times & scope.times), calendar
                )
        return new

    def _add_change(self, change: PlacementChange) -> None:
        catalog, command = self._term.catalog, self._command
        section = self._affected_allocation(change.faculty_id, change.transaction_id, change.room)
        if section.is_amended and not command.exact:
            raise CorrectionRefused(commands.BAD_FIELD, f"{section.label} cannot be both amended and moved")
        if not change.room and change.to == "":
            raise CorrectionRefused(commands.BAD_FIELD, "a change (cambios) needs an old room (de) or a new one (a)")
        move = self._move_out_of_room(section, change)
        if change.to:
            move = move._replace(to=(destination := position_of(catalog, change.to)))
            if change.room and not move.as_lab and catalog.rooms[destination].kind == LAB:
                message = f"cannot replace classroom {change.room} with {change.to}, which is a lab"
                raise CorrectionRefused(commands.BAD_FIELD, message)
            self.check_allowed(section, destination)
        if move.room is not None:
            if (vacated_times := section.leaving.get(move.room, NEVER)) and vacated_times & move.times:
                message = "two changes (cambios) name the same room of one transaction"
                raise CorrectionRefused(commands.BAD_FIELD, message)
            section.leaving[move.room] = vacated_times | move.times
        is_limited = (command.at is not None or section.scope != ALWAYS) and not (
            change.hours or change.weeks or command.exact
        )
        if is_limited and not times_within_term(self._term.calendar, move.times, is_weekly(section.fit.times)):
            if change.to is None:
                return  # the section does not meet on these dates, so it needs no other room
            raise CorrectionRefused(commands.BAD_FIELD, f"{section.label} does not meet on these dates")
        # A section's further changes may merge with its first, and an amended section may get its own room again.
        if move.room != move.to and not section.steps and not section.is_amended:
            self._count_event_bytes(section.key)
        is_for_seats = section.counts_seats and not change.room and bool(move.times - _times_lacking_rooms(section))
        self.add(Step(section, move, is_open=change.to is None, is_for_seats=is_for_seats))

    def _move_out_of_room(self, section: AffectedAllocation, change: PlacementChange) -> Move:
        """Return a change's move without its new room, unless the section is not where the change expects it."""
        period = Period(change.hours, change.weeks)
        hours = section.fit.times
        if any(period) and not period.is_valid:
            raise CorrectionRefused(commands.BAD_FIELD, "a change (cambios) has invalid hours or weeks")
        scope = Times.during([period]) if any(period) else section.scope
        if not hours:
            placement_times = () if section.boundaries else (placement.times for placement in section.placements)
            add_boundaries(section.boundaries, (scope, *placement_times), f"the placements of {section.label}")
        room = position_of(self._term.catalog, change.room) if change.room else None
        move = move_during(section.placements, hours, room, None, scope)
        requested_meetings = move_during(section.placements, hours, None, None, scope).times
        if room is None and not any(period):
            gaps = requested_meetings & (_times_lacking_rooms(section) | self._times_lacking_seats(section))
            # A request for all week has no period in which to state the room that a preview or an undo adds.
            move = move._replace(times=gaps or (move.times if change.to and self._may_exceed_grant(section) else NEVER))
        if not move.times or (any(period) and move.times != requested_meetings):
            time_text = "now" if scope == ALWAYS else "at these times now"
            problem = f"has no room {change.room}" if change.room else "lacks no room"
            raise CorrectionRefused(commands.OVERTAKEN, f"{section.label} {problem} {time_text}")
        return move

    def _times_lacking_seats(self, section: AffectedAllocation) -> Times:
        if not section.counts_seats:
            return NEVER
        times = Times.of(section.fit.times)
        gaps = times_without_enough_seats(section.headcount, self._term.catalog, section.placements, times)
        return gaps if gaps.overlaps(requested_times(self._term.calendar, section.fit.times)) else NEVER

    def _may_exceed_grant(self, section: AffectedAllocation) -> bool:
        """Return whether rooms may be added without a gap. The read position keeps two senders from both doing so."""
        return section.counts_seats and bool(self._command.read_seq or section.leaving or section.is_amended)

    def _check_added_rooms(self, section: AffectedAllocation) -> None:
        """Check that added rooms only fill gaps, and determine whether each serves as a classroom or as a lab."""
        additions = [step for step in section.steps if step.move.room is None]
        if not additions:
            return
        rooms = [(placement.times, placement.as_lab) for placement in section.unmoved_placements()]
        rooms += [
            (step.move.times, step.move.as_lab)
            for step in section.steps
            if step.move.room is not None and (step.is_open or step.move.to is not None)
        ]
        classrooms = len(section.stored.classrooms)
        levels = times_by_overlap_count(placed_times for placed_times, _ in rooms)
        classroom_levels = times_by_overlap_count(placed_times for placed_times, as_lab in rooms if not as_lab)
        for step in additions:
            _, destination, times, _ = step.move
            surplus = (
                times if section.is_spread else _times_with_enough_rooms(levels, _granted_room_count(section)) & times
            )
            if surplus and not self._may_exceed_grant(section) and surplus - self._times_lacking_seats(section):
                raise CorrectionRefused(commands.OVERTAKEN, f"{section.label} lacks no room at these times now")
            is_lab = destination is not None and self._term.catalog.rooms[destination].kind == LAB
            if is_lab and classrooms == _granted_room_count(section):
                raise CorrectionRefused(commands.BAD_FIELD, f"{section.label} needs a classroom, not a lab")
            times_with_all_classrooms = _times_with_enough_rooms(classroom_levels, classrooms)
            as_lab = is_lab or (not classrooms if surplus else times_with_all_classrooms.overlaps(times))
            step.move = step.move._replace(as_lab=as_lab)
            levels = times_by_overlap_count([times], levels)
            classroom_levels = classroom_levels if as_lab else times_by_overlap_count([times], classroom_levels)


def _check_values(requirements: Requirements) -> None:
    if requirements.is_cancelled and not requirements.skips_breaks:
        raise CorrectionRefused(commands.BAD_FIELD, "a schedule (calendario) without weeks must be a series (serie)")
    if requirements.weeks and not requirements.hours:
        raise CorrectionRefused(commands.BAD_FIELD, "weeks (semanas) need hours (horario)")
    if (field_name := bad_requirements_field(requirements)) is not None:
        raise CorrectionRefused(commands.BAD_FIELD, bad_field_reason(field_name))


def _granted_room_count(section: AffectedAllocation) -> int:
    return len(section.stored.classrooms + section.stored.labs + section.stored.mobile)


def _times_lacking_rooms(section: AffectedAllocation) -> Times:
    """Return the times at which a section has fewer rooms than it was granted. A spread one has no such number."""
    if section.is_spread:
        return NEVER
    section.levels = section.levels or times_by_overlap_count(placement.times for placement in section.placements)
    return ALWAYS - _times_with_enough_rooms(section.levels, _granted_room_count(section))


def _times_with_enough_rooms(levels: list[Times], room_count: int) -> Times:
    """Return the times with at least this many rooms, given the result of `times_by_overlap_count`."""
    return [ALWAYS, *levels][room_count] if room_count <= len(levels) else NEVER
