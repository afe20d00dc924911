"""The previewed results of an import, and the steps that produce them."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple, TypeAlias

from projections.rooms.commands import ACCEPTED, Change, CorrectPlacements, Result
from projections.rooms.decisions.blocking_requests import HeldRoom
from projections.rooms.domain.clashes import Clash
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.questions import Question
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.domain.taken_dates import Substitute, TakenDate
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.planning.import_check import Violation
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_changes import ListChanges
from projections.rooms.planning.matching.row_changes import FieldChange
from projections.rooms.planning.solver.plan_types import Plan, Unassigned
from projections.rooms.planning.term_bookings import SupersededAllocation


class UnpairedBooking(NamedTuple):
    """A request that no row of a list stands for, with its current requirements and rooms."""

    transaction_id: str
    faculty_id: int
    program: str
    fit: Requirements
    rooms: Sequence[str]
    is_denied: bool


class RowQuestion(NamedTuple):
    """A row's question, and the faculty id and transaction id of the booking that holds it."""

    key: tuple[int, str]
    question: Question


class PreviewRow(NamedTuple):
    """The previewed result of one imported request.

    result: The result that the request would get, or its stored result if it was sent before (`is_known`).
    had: The number of other rooms that its program already has in the term.
    alike: The faculty's programs whose names may be variants of this program's name.
    gone: Preferred labels that no room of the term has. They are dropped from requests with meeting times.
    former: The allocations that it changes, replaces or conflicts with.
    is_released: Whether it was sent before and its rooms have since been released.
    planned: The id of the room to send with the request as its planned room.
    original: The existing request that serves the row, as it was first sent. `wish` then has its transaction id.
    is_amended: Whether that request gets the row's changed values.
    is_refused: Whether the row's change cannot be made. Nothing is sent for it, and its section keeps `former`.
    too_small: The rooms that it keeps although its enrollment exceeds their capacity.
    unseated: The number of people of its headcount who have no seat in those rooms.
    has_other_features: Whether the row's features or preferences differ from those that its request keeps.
    seq: The event that decided its request, if `result` is final and there is no need to send it.
    changes, conflict, corrections, postponed, hand_bookings, other_lists: See `RowComparison`.
    times: The meetings that its request has, if it was ever corrected.
    effects: For a changed row, what happens to the meetings of each of its `former` bookings.
    exceptions: The corrections that give its new request the cancelled and moved meetings of the one it replaces.
    is_room_unsuitable: Whether it could not have the room that it names even if that were free.
    starts_keeping_rooms: Whether it is unchanged, but its booking records that the list now keeps its rooms.
    has_other_room: Whether it names another room than its last import kept, while this import does not keep rooms.
    small_room_seats: The seats of the room that it names, if that room lacks nothing but seats.
    is_over_capacity: Whether it keeps that room anyway.
    held_room: A room that it would get but for a pending request, if it gets none, or not the one that it names.
    is_room_a_lab: Whether the room that it names is unsuitable only because it is a lab.
    clashes: The other classes that its instructors would newly have at the same time.
    violation: For `Conflict.FAILED_CHECK`, the harm that the row would do.
    elsewhere: What to send as `Reserve.elsewhere`, if its planned room is only nearly free.
    usual_room: The room of most of its meetings, if it needs one room and some meetings have another or none.
    taken_dates: If this import gives it a nearly free room, the coming meetings for which that room is taken.
    unplaced: Its booking's coming meetings without a room, whatever the cause.
    nearly_free_room: For an earlier denial that is not tried again, a room that it would get for most meetings.
    question: What the import asks about a row that it cannot apply, if a booking can hold the question.
    is_kept: Whether it differs from its booking, but someone has answered that the booking stays as it is.
    is_replaced_in_part: Whether it gets a new booking, although a field of that one is in conflict.
    is_dismissed: Whether it was denied before, and someone has dismissed the denial.
    is_returning: Whether it has returned to its list, and takes over the edits of the booking that was released.
    unbooked: If it `is_kept`, those of its sections that therefore have no booking.
    """

    wish: ImportedRequest
    result: Result
    is_known: bool
    had: int
    alike: Sequence[str]
    gone: Sequence[str] = ()
    former: Sequence[SupersededAllocation] = ()
    is_released: bool = False
    planned: str | None = None
    original: ImportedRequest | None = None
    is_amended: bool = False
    is_refused: bool = False
    too_small: Sequence[str] = ()
    has_other_features: bool = False
    seq: int = 0
    changes: Sequence[FieldChange] = ()
    conflict: Conflict | None = None
    corrections: Sequence[FieldChange] = ()
    postponed: Sequence[str] = ()
    hand_bookings: Sequence[SupersededAllocation] = ()
    times: Hours = ()
    other_lists: Sequence[SupersededAllocation] = ()
    effects: Sequence[BookingEffect] = ()
    exceptions: Sequence[CorrectPlacements] = ()
    is_room_unsuitable: bool = False
    has_other_room: bool = False
    small_room_seats: int = 0
    is_over_capacity: bool = False
    held_room: HeldRoom | None = None
    is_room_a_lab: bool = False
    clashes: Sequence[Clash] = ()
    unseated: int = 0
    violation: Violation | None = None
    elsewhere: tuple[Substitute, ...] = ()
    usual_room: str = ""
    taken_dates: Sequence[TakenDate] = ()
    unplaced: Sequence[Occurrence] = ()
    nearly_free_room: str = ""
    question: RowQuestion | None = None
    is_kept: bool = False
    is_replaced_in_part: bool = False
    is_dismissed: bool = False
    is_returning: bool = False
    unbooked: Sequence[str] = ()
    starts_keeping_rooms: bool = False

    @property
    def request(self) -> ImportedRequest:
        """The request to send. Repeating an existing one only fetches its result."""
        return self.original or self.wish

    @property
    def replaced_allocations(self) -> Sequence[SupersededAllocation]:
        """The allocations to release once the row has its rooms, if changed rows replace theirs."""
        former = () if self.conflict and not self.is_replaced_in_part else self.former
        return [allocation for allocation in former if allocation.transaction_id != self.wish.transaction_id]

    @property
    def is_unchanged(self) -> bool:
        """Whether it was sent before, as it is."""
        return bool(self.seq) and not (self.former or self.conflict)

    @property
    def has_change_to_apply(self) -> bool:
        """Whether it differs from its bookings, and a conflict does not hold back the whole change."""
        return bool(self.former) and (self.is_amended or self.is_replaced_in_part or not self.conflict)

    @property
    def yields_to_replace(self) -> bool:
        """Whether it has a conflict that `ImportOptions.replaces` lets the list win."""
        if self.violation is not None:
            return self.violation.is_waived_by_replace
        return self.conflict is not None and self.conflict.can_be_overruled

    @property
    def has_room(self) -> bool:
        """Whether the request has a room once the import is sent."""
        if self.is_refused:
            return any(allocation.rooms for allocation in self.former)
        return self.result.status == ACCEPTED and self.result.now != () and not self.is_released


RowsByIndex: TypeAlias = Mapping[int, PreviewRow]
"""What a step of the trial takes and returns: rows by their position in the list."""


class PreviewMove(NamedTuple):
    """A planned move of an existing allocation, with its program's name and its requirements."""

    change: Change
    program: str
    fit: Requirements


class ReplacementStep(NamedTuple):
    """A step that requests the `parts`, applies their exceptions, releases `replaced` and requests the `retries`.

    A part that finds no room before the release is denied, and has a retry. Its denial keeps the class under *Today* if
    the import stops in between. If any request gets another status than previewed, reverse the whole step.
    """

    parts: Sequence[PreviewRow]
    replaced: Sequence[SupersededAllocation]
    retries: Sequence[PreviewRow] = ()


class UnlistedMember(NamedTuple):
    """A section that has left the list, while its cross-listed class goes on. `booking` has its own enrollment."""

    faculty_id: int
    name: str
    booking: UnpairedBooking
    is_removed: bool


class DepartmentCounts(NamedTuple):
    """The list's classes that have a room and fit one of their department's, by whether they have such a room."""

    in_own_room: int = 0
    elsewhere: int = 0


class ListPreview(NamedTuple):
    """The previewed result of a whole import, and the steps that produce it.

    `rows` is in file order; the other sequences of numbers are indexes into it. Send the import in these steps, each
    after the previous one has finished: `withdrawn_bookings`, `steps`, `first`, `moves`, `planned`, `last`.

    first: The other requests that are not part of `plan`; without a plan, all of them.
    planned: The sections with a planned room, and the requests that were sent before.
    last: The sections without a planned room, so that their denial is logged and can be explained; then spread rows.
    sections: The row of each section of `plan`.
    may_move: Whether the term has allocations that a plan could move.
    moves_refused: Why the servers would refuse the moves. The plan then has none.
    is_plan_dropped: Whether there is no plan because it would leave out a row that file order serves.
    missing, unlisted, left_behind, unclear: The bookings without a row; see `ListComparison`.
    seq: The last event of the state that it was compared with.
    continuable: The imports that sending it may continue; see `ImportHistory`.
    steps: The amendments, replacements and room changes in order. One may free a room for another.
    missing_members: The sections that have left cross-listed classes.
    crowded_count: With `move`, the number of the term's bookings that still have a room with too few seats.
    listed_crowded_count: The number of such bookings in this list, with or without `move`.
    changes: How far the file departs from its list.
    questions: The corrections that record questions and act on answers. They are sent last, and start no import.
        Those without a `read_seq` concern bookings that the import changes too.
    enrolled_updates: The corrections that only record new numbers of enrolled students. They are sent like `questions`.
    unfinished: The new bookings of an interrupted import, which are withdrawn before all other steps.
    """

    rows: Sequence[PreviewRow]
    options: ImportOptions
    first: Sequence[int]
    moves: Sequence[PreviewMove] = ()
    planned: Sequence[int] = ()
    last: Sequence[int] = ()
    plan: Plan | None = None
    sections: Sequence[int] = ()
    may_move: bool = False
    moves_refused: str | None = None
    is_plan_dropped: bool = False
    calendar: TermCalendar | None = None
    missing: Sequence[UnpairedBooking] = ()
    unlisted: Sequence[UnpairedBooking] = ()
    left_behind: Sequence[UnpairedBooking] = ()
    unclear: Sequence[tuple[tuple[int | None, str], UnpairedBooking]] = ()
    seq: int = 0
    continuable: Mapping[str, str] = frozendict()
    steps: Sequence[CorrectPlacements | ReplacementStep] = ()
    missing_members: Sequence[UnlistedMember] = ()
    crowded_count: int = 0
    listed_crowded_count: int = 0
    department_counts: DepartmentCounts = DepartmentCounts()
    changes: ListChanges = ListChanges()
    questions: Sequence[CorrectPlacements] = ()
    enrolled_updates: Sequence[CorrectPlacements] = ()
    unfinished: Sequence[SupersededAllocation] = ()

    @property
    def withdrawn_bookings(self) -> Sequence[UnpairedBooking]:
        """The missing bookings to release, or to dismiss if they were denied."""
        return self.missing if self.options.releases_missing else ()

    @property
    def release_count(self) -> int:
        """The number of missing bookings and members that the import releases."""
        return len(self.withdrawn_bookings) + sum(member.is_removed for member in self.missing_members)

    @property
    def first_day(self) -> date | None:
        """The day from which the import applies, or None if it applies to the whole term."""
        return date_scope(self.calendar, self.options.since).first

    @property
    def since(self) -> str:
        """The `since` to send with the requests."""
        return since_in_effect(self.options.since, self.calendar)

    @property
    def imported_requests(self) -> Sequence[ImportedRequest]:
        """The requests, in file order."""
        return [row.wish for row in self.rows]

    @property
    def planned_rooms(self) -> Mapping[str, str]:
        """The planned room of each request that has one, by transaction id."""
        return {row.wish.transaction_id: row.planned for row in self.rows if row.planned}

    @property
    def changed_rows(self) -> Sequence[PreviewRow]:
        """The changed rows that are to change their sections' allocations."""
        rows = self.rows if self.options.changes_bookings else ()
        return [row for row in rows if row.has_change_to_apply]

    @property
    def changed_faculties(self) -> set[int]:
        """The ids of the faculties whose existing requests the import changes or releases."""
        applied_rows = [row for row in self.changed_rows if not row.is_refused]
        faculty_ids = {allocation.faculty_id for row in applied_rows for allocation in row.former}
        for step in self.steps:
            if isinstance(step, ReplacementStep):
                faculty_ids.update(part.wish.faculty_id for part in step.parts if not part.wish.line)  # it has no row
            else:
                faculty_ids.update(amendment.faculty_id for amendment in step.amendments)
        faculty_ids.update(member.booking.faculty_id for member in self.missing_members if member.is_removed)
        faculty_ids.update(allocation.faculty_id for allocation in self.unfinished)
        return faculty_ids | {booking.faculty_id for booking in self.withdrawn_bookings}

    @property
    def rows_to_send(self) -> Sequence[PreviewRow]:
        """The rows that are to be sent, because they are new or changed."""
        return [row for row in self.rows if not row.is_refused and (not row.seq or row.replaced_allocations)]

    @property
    def assigned_count(self) -> int:
        """The number of requests that have a room once the import is sent."""
        return sum(row.has_room for row in self.rows)

    @property
    def unassigned_reasons(self) -> Mapping[int, Unassigned]:
        """The plan's explanation for each section that it leaves without a room, by row index."""
        by_section = self.plan.unassigned.items() if self.plan else ()
        return {
            self.sections[index]: explanation
            for index, explanation in by_section
            if not self.rows[self.sections[index]].has_room
        }


def since_in_effect(since_date: str, calendar: TermCalendar | None) -> str:
    """Return "" unless the term is running, because the date has no effect otherwise."""
    return since_date if since_date == WHOLE_TERM or date_scope(calendar, since_date).is_default else ""
