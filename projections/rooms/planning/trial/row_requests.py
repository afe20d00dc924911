"""Dry-run the requests of an import, and choose their rooms and the order in which they are sent."""

from collections.abc import Callable, Iterable, Sequence, Set
from functools import partial
from typing import TypeAlias

from projections.rooms.commands import ACCEPTED, Change
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements, shown_program
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import (
    ListPreview,
    PreviewMove,
    PreviewRow,
    RowsByIndex,
)
from projections.rooms.planning.solver.plan_types import Plan
from projections.rooms.planning.term_bookings import ImportHistory
from projections.rooms.planning.trial.chosen_rooms import find_chosen_rooms
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.planning.trial.kept_rooms import is_suitable
from projections.rooms.planning.trial.room_details import count_crowded
from projections.rooms.planning.trial.taken_dates import (
    best_nearly_free_room,
    is_only_nearly_free,
    seek_substitutes,
    substitutes_in,
    with_planned_room,
)
from projections.rooms.policies.other_times import OtherTime
from projections.rooms.state.term import Term

RoomPlanner: TypeAlias = Callable[..., Plan]
"""`plan_rooms`, with the import's time limit and progress callback."""


class RequestTrial:
    """Decide each row's request, once the existing bookings have been changed.

    Rows that keep their named rooms go first, because any other request could take those rooms. Then come the requests
    that cannot be planned, the plan's moves and sections, and last the spread rows, which can use any rooms.

    With `books_around_dates`, a row may get a nearly free room. Its substitutes are sought after all requests, because
    they could take dates from rooms that other classes need.

    `awaited_rooms` is as in `AppliedChanges`.
    """

    def __init__(
        self,
        dry_run: DryRun,
        term: str,
        rows: RowsByIndex,
        planner: RoomPlanner,
        awaited_rooms: dict[tuple[int, str], str],
        history: ImportHistory,
        books_around_dates: bool = False,
    ) -> None:
        self._dry_run = dry_run
        self._term = term  # only its name, because the first request may open the term
        self._rows = dict(rows)
        self._planner = planner
        self._awaited_rooms = awaited_rooms
        self._history = history
        self._books_around_dates = books_around_dates

    def run(self, preview: ListPreview) -> tuple[ListPreview, RowsByIndex]:
        """Return the preview with its plan and its order of sending, and the rows with their results."""
        rows, options = self._rows, preview.options
        changed = {index for index, row in rows.items() if row.former and options.changes_bookings}
        changed.update(index for index, row in rows.items() if row.is_returning)
        sent = {index for index, row in rows.items() if not row.is_refused}
        new = {index for index in sent - changed if not rows[index].is_known}
        kept = self._keep_named_rooms(sorted(new), options.over_capacity)
        spread = [] if options.in_order else _spread_rows_in_order(rows, new.difference(kept))
        sent = sent.difference(kept, spread)
        new = new.difference(kept, spread)
        sections = [] if options.in_order else self._plannable_rows(sorted(new), preview.calendar)

        # With `move`, a plan can find larger rooms for crowded classes even if no section is new.
        may_seat = options.move and not options.in_order
        if sections or (may_seat and count_crowded(self._dry_run, self._dry_run.term(self._term))):
            unplannable = sorted(new.difference(sections))
            self._reserve_rows(unplannable)
            preview = preview._replace(first=[*kept, *unplannable], planned=sorted(sent - new), last=spread)
            preview = self._decide_with_plan(preview, sections)
        else:
            first, postponed = self._decide_in_order(sorted(sent), new)
            self._reserve_rows(spread)
            preview = preview._replace(first=[*kept, *first], last=[*postponed, *spread])
        return self._add_substitutes(preview, changed), rows

    def _decide_in_order(self, indexes: Sequence[int], new: Set[int]) -> tuple[list[int], list[int]]:
        """Decide rows without a plan. Return those that keep their turn, and those that follow them.

        A row that finds only nearly free rooms waits, so that it takes no room from a row that fits on every date.
        """
        first, postponed = [], []
        for index in indexes:
            if index in new and self._best_nearly_free_room(index):
                postponed.append(index)
            else:
                first.append(index)
                self._reserve_rows([index])
        for index in postponed:
            self._plan_room(index, self._best_nearly_free_room(index))
            self._reserve_rows([index])
        return first, postponed

    def _best_nearly_free_room(self, index: int) -> str | None:
        if not self._books_around_dates:
            return None
        return best_nearly_free_room(self._rows[index].wish, self._dry_run.term(self._term), self._dry_run)

    def _plan_room(self, index: int, room: str | None) -> None:
        self._rows[index] = with_planned_room(self._rows[index], room, self._dry_run.term(self._term))

    def _add_substitutes(self, preview: ListPreview, changed: Set[int]) -> ListPreview:
        """Seek rooms for the meetings that are elsewhere, and return the preview with its final order of sending.

        The `changed` rows are sent earlier, and `BookingChanges` has seated them.
        """
        rows, dry_run = self._rows, self._dry_run
        booked = (index for index, row in rows.items() if row.elsewhere and row.result.status == ACCEPTED)
        indexes = [index for index in booked if index not in changed]
        seek_substitutes(dry_run, self._term, (rows[index].wish.key for index in indexes), includes_past=True)
        for index in indexes:
            row = rows[index]
            elsewhere = substitutes_in(dry_run.booking(*row.wish.key), (meeting for meeting, _ in row.elsewhere))
            rows[index] = row._replace(elsewhere=elsewhere, result=dry_run.stored_result(row.request))
        if indexes:
            preview = self._without_taken_suggestions(preview)
        if not preview.moves:
            return preview
        # The moves may be what frees a substitute.
        first, late = [], []
        for index in preview.first:
            has_substitute = any(room for _, room in rows[index].elsewhere)
            # A section that is moved must be booked before the moves. Its taken dates are all past.
            if has_substitute and rows[index].wish.key not in dry_run.moved:
                late.append(index)
            else:
                first.append(index)
        return preview._replace(first=first, planned=[*late, *preview.planned])

    def _without_taken_suggestions(self, preview: ListPreview) -> ListPreview:
        """Drop the other times that the plan suggests in rooms which substitutes have taken since."""
        if preview.plan is None:
            return preview
        term = self._dry_run.term(self._term)
        unassigned = {}
        for section, shortage in preview.plan.unassigned.items():
            other_times = [each for each in shortage.other_times if _is_free(each, term)]
            unassigned[section] = shortage._replace(other_times=other_times)
        return preview._replace(plan=preview.plan._replace(unassigned=unassigned))

    def _keep_named_rooms(self, indexes: Iterable[int], over_capacity: Set[int]) -> list[int]:
        """Give each new section the room that its row names if it fits and is free, and return those sections."""
        rows = self._rows
        kept_indexes = []
        for index in indexes:
            request = rows[index].wish
            if not (request.keeps_room and is_plannable_section(request)):
                continue
            open_term = self._dry_run.term(self._term)
            rows[index] = rows[index]._replace(small_room_seats=_seats_if_too_small(request, open_term))
            is_over_capacity = index in over_capacity and rows[index].small_room_seats > 0
            if is_over_capacity:
                request = _without_enrollment(request)
            if not is_suitable(request.room, request, open_term):
                is_lab = is_suitable(request.room, request._replace(classrooms=0, labs=1), open_term)
                rows[index] = rows[index]._replace(is_room_unsuitable=True, is_room_a_lab=is_lab)
            elif self._may_have_room(request, request.room):
                if is_over_capacity:  # the user chose this one room for everyone
                    rows[index] = rows[index]._replace(wish=rows[index].wish._replace(is_spread=False))
                rows[index] = rows[index]._replace(is_over_capacity=is_over_capacity)
                self._plan_room(index, request.room)
                self._reserve_rows([index])
                kept_indexes.append(index)
        return sorted(kept_indexes, key=lambda index: rows[index].wish.faculty_id)

    def _may_have_room(self, request: ImportedRequest, room: str) -> bool:
        """Return whether a suitable room is free or nearly free."""
        term = self._dry_run.term(self._term)
        if is_suitable(room, request, term, must_be_free=True):
            return True
        return self._books_around_dates and is_only_nearly_free(request, room, term, self._dry_run.since)

    def _plannable_rows(self, indexes: Iterable[int], calendar: TermCalendar | None) -> list[int]:
        plannable = []
        for index in indexes:
            request = self._rows[index].wish
            if is_plannable_section(request) and _has_meetings(request.requirements, calendar):
                plannable.append(index)
        return plannable

    def _decide_with_plan(self, preview: ListPreview, sections: Sequence[int]) -> ListPreview:
        """Plan and decide the sections, along with the preview's `planned` and `last` rows."""
        rows = self._rows
        # A section of an interrupted import keeps its planned room while that room is free.
        resumed_indexes = [index for index in sections if self._keeps_planned_room(rows[index])]
        for index in resumed_indexes:
            self._plan_room(index, rows[index].planned)
            self._reserve_rows([index])
        section_indexes = sorted(set(sections) - set(resumed_indexes))
        preview = preview._replace(first=[*preview.first, *resumed_indexes], sections=section_indexes)
        preview = self._plan(preview)
        assert preview.plan is not None
        for index, room in zip(section_indexes, preview.plan.rooms, strict=True):
            self._plan_room(index, room)
        planned_indexes = [index for index in section_indexes if rows[index].planned]
        # Planned rooms do not depend on the order, and one faculty's requests need not wait for each other.
        planned_indexes.sort(key=lambda index: rows[index].wish.faculty_id)
        preview = preview._replace(
            planned=[*planned_indexes, *preview.planned],
            last=[*(index for index in section_indexes if not rows[index].planned), *preview.last],
        )
        self._refresh_moved_rows(preview.first, preview.moves)
        self._reserve_rows((*preview.planned, *preview.last))
        return preview

    def _refresh_moved_rows(self, indexes: Iterable[int], moves: Sequence[PreviewMove]) -> None:
        """Repeat the requests that the plan has moved since they were decided, to show their new rooms."""
        moved = {(move.change.faculty_id, request_id_of(move.change.transaction_id)) for move in moves}
        if not moved:
            return
        for index in indexes:
            request = self._rows[index].request
            if (request.faculty_id, request_id_of(request.transaction_id)) in moved:
                self._reserve_rows([index])

    def _reserve_rows(self, indexes: Iterable[int]) -> None:
        rows = self._rows
        for index in indexes:
            row = rows[index]
            if not row.seq:
                result = self._dry_run.reserve(
                    row.request, row.planned, self._term, row.is_over_capacity, row.elsewhere
                )
                rows[index] = row._replace(result=result)
            elif row.wish.key in self._dry_run.moved:  # the row is not sent, but the plan has moved its booking
                rows[index] = row._replace(result=self._dry_run.stored_result(row.request))

    def _plan(self, preview: ListPreview) -> ListPreview:
        """Add a plan for the preview's sections, and apply its moves. If they are refused, plan without moves."""
        state = self._dry_run.state
        open_term = self._dry_run.term(self._term)
        requests = [self._rows[index].wish for index in preview.sections]
        sections = [
            self._dry_run.section_to_plan(open_term, *request.course, request.requirements, is_lab=bool(request.labs))
            for request in requests
        ]
        named = {index: request.room for index, request in enumerate(requests) if request.keeps_room}
        chosen_rooms = {(*row.wish.key, row.wish.room) for row in self._rows.values() if row.is_over_capacity}
        if preview.options.move:
            overrides_edits = bool(preview.options.replaces)
            chosen_rooms |= find_chosen_rooms(state, open_term, self._history, overrides_edits=overrides_edits)
        planner = partial(
            self._planner,
            named_rooms=named | self._awaited_rooms,
            chosen_rooms=chosen_rooms,
            uses_nearly_free_rooms=self._books_around_dates,
        )
        plan = planner(state, open_term, sections, move=preview.options.move, since=self._dry_run.since)
        moves = []
        for move in plan.moves:
            change = Change(move.faculty_id, move.transaction_id, move.room, move.to)
            moves.append(
                PreviewMove(change, shown_program(state.programs[move.faculty_id, move.program_id], move.fit), move.fit)
            )
        if moves:
            changes = tuple(move.change for move in moves)
            if (refusal := self._dry_run.correct(self._term, changes=changes)) is not None:
                plan = planner(state, open_term, sections, move=False, since=self._dry_run.since)
                moves = []
                preview = preview._replace(moves_refused=refusal.reason)
        may_move = any(allocation.hours for allocation in state.allocations(open_term))
        return preview._replace(plan=plan, moves=moves, may_move=may_move)

    def _keeps_planned_room(self, row: PreviewRow) -> bool:
        """Return whether the room of an earlier plan is still free, or nearly free if it was no more than that."""
        term = self._dry_run.term(self._term)
        if row.planned is None or row.wish.fit is None or not is_suitable(row.planned, row.wish, term):
            return False
        if row.elsewhere:
            return self._may_have_room(row.wish, row.planned)
        return is_suitable(row.planned, row.wish, term, must_be_free=True)


def _is_free(other_time: OtherTime, term: Term) -> bool:
    parts = term.catalog.bits[term.catalog.ids.index(other_time.room)]
    return not parts & ~term.free_at(other_time.hours)


def _spread_rows_in_order(rows: RowsByIndex, indexes: Iterable[int]) -> list[int]:
    """Order the spread rows, which follow the plan because they can use any rooms that it leaves.

    Rows with required features have the least choice. Then larger ones go first, so that no small exam wastes a hall.
    """
    fits = {index: rows[index].wish.requirements for index in indexes if rows[index].wish.is_spread}
    return sorted(fits, key=lambda index: (-len(fits[index].needs), -fits[index].seats, index))


def _seats_if_too_small(request: ImportedRequest, term: Term) -> int:
    """Return the seats of the room that a row names if that room lacks nothing but seats, or else 0."""
    if is_suitable(request.room, request, term) or not is_suitable(request.room, _without_enrollment(request), term):
        return 0
    return term.catalog.rooms[term.catalog.ids.index(request.room)].seats


def _without_enrollment(request: ImportedRequest) -> ImportedRequest:
    return request._replace(fit=request.requirements._replace(seats=0))


def _has_meetings(requirements: Requirements, calendar: TermCalendar | None) -> bool:
    try:
        return bool(requested_times(calendar, resolve_dates(requirements, calendar).times))
    except InvalidDates:
        return False


def is_plannable_section(request: ImportedRequest) -> bool:
    """Return whether a request can be planned: it has meeting times and asks for one room."""
    return request.classrooms + request.labs == 1 and bool(request.requirements.hours)
