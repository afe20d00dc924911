"""Preview an import: plan its rooms, then run the real decisions on a copy of the servers' state."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from copy import copy
from functools import partial
from typing import TypeAlias

from projections.rooms.commands import ACCEPTED, Change
from projections.rooms.decisions.booking_states import booking_from_state
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import resolve_dates, seats_during
from projections.rooms.domain.requirements import Requirements, shown_program
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times
from projections.rooms.domain.term_rules import FACULTY_ROLE, OPERATOR_ROLE
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.import_options import ImportOptions as ImportOptions
from projections.rooms.planning.import_options import ListContext
from projections.rooms.planning.imported_request import ImportedRequest as ImportedRequest
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.preview_results import ListPreview as ListPreview
from projections.rooms.planning.preview_results import PreviewMove as PreviewMove
from projections.rooms.planning.preview_results import PreviewRow as PreviewRow
from projections.rooms.planning.preview_results import since_in_effect
from projections.rooms.planning.solver.planner import Plan, Progress, Section, plan_rooms
from projections.rooms.planning.term_bookings import Outcomes
from projections.rooms.planning.term_bookings import SupersededAllocation as SupersededAllocation
from projections.rooms.planning.trial.booking_changes import BookingChanges
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.planning.trial.kept_rooms import is_suitable
from projections.rooms.planning.trial.preview_rows import RowPreparer
from projections.rooms.planning.trial.row_clashes import add_clashes, add_held_rooms
from projections.rooms.state.outcomes import CONFIRMED
from projections.rooms.state.term import Term, TransactionKey

_Planner: TypeAlias = Callable[..., Plan]


class ImportPreview:
    """Dry-run imported requests in the order in which they will be sent.

    `machine` holds the state after event `seq`. The dry run modifies it, so it must be discarded afterwards. `now_us`
    is the current log time.
    """

    def __init__(self, machine: RoomsMachine, seq: int, now_us: int, faculties: Mapping[int, str]) -> None:
        self._dry_run = DryRun(machine, seq, now_us, faculties)
        self._seq = seq

    def preview_rows(
        self, wishes: Sequence[ImportedRequest], term: str, *, again: bool = False, replaces: bool = False
    ) -> Iterator[PreviewRow]:
        """Yield the preview of each request, decided in file order without a plan. See `ImportOptions`."""
        yield from self.run(wishes, term, ImportOptions(again, replaces, in_order=True)).rows

    def run(
        self,
        wishes: Sequence[ImportedRequest],
        term: str,
        options: ImportOptions,
        out_of_time: Callable[[], bool] = lambda: False,
        progress: Progress = lambda _phase, _assigned: None,
        earlier: ListPreview | None = None,
        context: ListContext | None = None,
    ) -> ListPreview:
        """Compare the rows with the term's bookings, plan the rooms of the new sections and preview every request.

        To preview the rest of an interrupted import, pass the same rows and its `earlier` preview. They keep their
        planned rooms where those are still free, unless planning them all again serves more of them.
        """
        context = context or ListContext()
        planner = partial(plan_rooms, ignore_order=options.ignore_order, out_of_time=out_of_time, progress=progress)
        if earlier is not None and earlier.planned_rooms and not options.in_order:
            resumed_preview = self._copy()._run(wishes, term, options, planner, context, earlier)
            if all(
                row.has_room
                for earlier_row, row in zip(earlier.rows, resumed_preview.rows, strict=True)
                if earlier_row.planned
            ):
                return resumed_preview
            replanned = self.run(wishes, term, options, out_of_time, progress, context=context)
            return replanned if replanned.assigned_count > resumed_preview.assigned_count else resumed_preview
        is_reordered = options.spread or len(set(map(_is_plannable_section, wishes))) > 1
        if options.in_order or options.ignore_order or not is_reordered:
            return self._run(wishes, term, options, planner, context)
        # Requests for several rooms are sent outside the plan, so they could take the room of an earlier row.
        unplanned = self._copy()
        planned_preview = self._run(wishes, term, options, planner, context)
        if all(row.has_room for row in planned_preview.rows):
            return planned_preview
        in_order = unplanned._run(wishes, term, options._replace(in_order=True), planner, context)
        if all(
            row.has_room
            for row, ordered_row in zip(planned_preview.rows, in_order.rows, strict=True)
            if ordered_row.has_room
        ):
            return planned_preview
        return in_order._replace(options=options, is_plan_dropped=True)

    def _copy(self) -> ImportPreview:
        preview = copy(self)
        preview._dry_run = self._dry_run.copy()
        return preview

    def _run(
        self,
        requests: Sequence[ImportedRequest],
        term: str,
        options: ImportOptions,
        planner: _Planner,
        context: ListContext,
        earlier: ListPreview | None = None,
    ) -> ListPreview:
        """Decide the requests in the order in which they will be sent."""
        dry_run = self._dry_run
        open_term = self._dry_run.term(term)
        if open_term.rules is not None:
            dry_run.role = OPERATOR_ROLE if context.is_operator and not options.by_faculty else FACULTY_ROLE
            if open_term.rules.locks_past_for(dry_run.role):
                options = options._replace(since=max(options.since, str(dry_run.now.day)), is_past_locked=True)
        dry_run.since = since_in_effect(options.since, open_term.calendar)
        outcomes = list(dry_run.state.outcomes_in(open_term))
        comparison = ListComparison(requests, dry_run.state, open_term, outcomes, options, context)
        preparer = RowPreparer(dry_run, open_term, options, context.history)
        rows = [preparer.prepare(index, row) for index, row in enumerate(comparison.rows)]
        if earlier is not None:
            rows = [
                row if row.is_known else row._replace(planned=earlier_row.planned)
                for row, earlier_row in zip(rows, earlier.rows, strict=True)
            ]
        preview = ListPreview(
            rows,
            options,
            (),
            calendar=open_term.calendar,
            missing=list(map(preparer.describe_unpaired, comparison.missing)),
            unlisted=list(map(preparer.describe_unpaired, comparison.unlisted)),
            unclear=[(key, preparer.describe_unpaired(booking)) for key, booking in comparison.unclear],
            seq=self._seq,
            continuable=context.history.continuable,
        )
        room_counts = self._count_allocated_rooms(open_term, outcomes)
        for booking in preview.withdrawn_bookings:
            dry_run.release(booking.transaction_id, booking.faculty_id)
        row_count = len(rows)
        rows += [preparer.prepare(index, row) for index, row in enumerate(comparison.remainders, row_count)]
        changes = BookingChanges(dry_run, term, preview, rows, comparison)
        preview = changes.apply(context.follows_steps)
        preview = preview._replace(missing_members=list(preparer.describe_missing_members(comparison, rows)))
        del rows[row_count:]
        self._awaited_rooms, self._over_capacity = changes.awaited_rooms(), context.history.over_capacity
        preview = self._decide_rows(preview, rows, term, planner)
        for index, stored_row in preparer.retried.items():
            if stored_row.result.status == rows[index].result.status:  # the log need not repeat a denial every night
                rows[index] = stored_row
        self._add_room_details(rows, open_term, *room_counts)
        add_held_rooms(dry_run, open_term, rows)
        add_clashes(dry_run, open_term, preview, rows, outcomes, context.history)
        for index, row in enumerate(comparison.rows):
            if row.same_as is not None:
                rows[index] = _as_cross_listed_member(rows[index].wish, rows[row.same_as])
        return preview._replace(crowded_count=self._count_crowded(open_term) if options.move else 0)

    def _keep_rooms(
        self, rows: list[PreviewRow], indexes: Iterable[int], term: str, over_capacity: Set[int]
    ) -> list[int]:
        """Give each new section the room that its row names if it fits and is free, and return those sections."""
        kept_indexes = []
        for index in indexes:
            request = rows[index].wish
            if not (request.keeps_room and _is_plannable_section(request)):
                continue
            open_term = self._dry_run.term(term)
            rows[index] = rows[index]._replace(small_room_seats=_seats_if_too_small(request, open_term))
            is_over_capacity = index in over_capacity and rows[index].small_room_seats > 0
            if is_over_capacity:
                request = _without_enrollment(request)
            if not is_suitable(request.room, request, open_term):
                is_lab = is_suitable(request.room, request._replace(classrooms=0, labs=1), open_term)
                rows[index] = rows[index]._replace(is_room_unsuitable=True, is_room_a_lab=is_lab)
            elif is_suitable(request.room, request, open_term, must_be_free=True):
                if is_over_capacity:  # the user chose this one room for everyone
                    rows[index] = rows[index]._replace(wish=rows[index].wish._replace(is_spread=False))
                rows[index] = rows[index]._replace(planned=request.room, is_over_capacity=is_over_capacity)
                self._reserve_rows(rows, [index], term)
                kept_indexes.append(index)
        return sorted(kept_indexes, key=lambda index: rows[index].wish.faculty_id)

    def _decide_rows(self, preview: ListPreview, rows: list[PreviewRow], term: str, planner: _Planner) -> ListPreview:
        """Set the result of each row that will be sent, with a plan if there are new sections or classes to seat."""
        options = preview.options
        changed_indexes = {index for index, row in enumerate(rows) if row.former and options.changes_bookings}
        sent_indexes = [index for index, row in enumerate(rows) if not row.is_refused]
        new_indexes = [index for index in sent_indexes if not rows[index].is_known and index not in changed_indexes]
        # These go first, because any other request could take their rooms.
        kept_indexes = self._keep_rooms(rows, new_indexes, term, options.over_capacity)
        spread_indexes = [] if options.in_order else _spread_rows_in_order(rows, set(new_indexes) - set(kept_indexes))
        preview = preview._replace(last=spread_indexes)
        set_aside = {*kept_indexes, *spread_indexes}
        sent_indexes, new_indexes = (sorted(set(part) - set_aside) for part in (sent_indexes, new_indexes))
        section_indexes = []
        for index in () if options.in_order else new_indexes:
            request = rows[index].wish
            if _is_plannable_section(request) and _has_meetings(request.requirements, preview.calendar):
                section_indexes.append(index)
        may_seat = options.move and not options.in_order
        if not (section_indexes or (may_seat and self._count_crowded(self._dry_run.term(term)))):
            self._reserve_rows(rows, (*sent_indexes, *preview.last), term)
            return preview._replace(first=[*kept_indexes, *sent_indexes])
        preview = preview._replace(
            first=[*kept_indexes, *sorted(set(new_indexes) - set(section_indexes))],
            sections=section_indexes,
            planned=sorted(set(sent_indexes) - set(new_indexes)),
        )
        return self._decide_with_plan(preview, rows, term, planner)

    def _decide_with_plan(
        self, preview: ListPreview, rows: list[PreviewRow], term: str, planner: _Planner
    ) -> ListPreview:
        """Decide the preview's `first` rows, then plan and decide its `sections`, along with its `planned` rows."""
        self._reserve_rows(rows, preview.first, term)
        # A section of an interrupted import keeps its planned room while that room is free.
        resumed_indexes = [index for index in preview.sections if self._is_planned_room_free(rows[index], term)]
        self._reserve_rows(rows, resumed_indexes, term)
        section_indexes = sorted(set(preview.sections) - set(resumed_indexes))
        preview = preview._replace(first=[*preview.first, *resumed_indexes], sections=section_indexes)
        preview = self._plan(preview, term, planner)
        assert preview.plan is not None
        for index, room in zip(section_indexes, preview.plan.rooms, strict=True):
            rows[index] = rows[index]._replace(planned=room)
        planned_indexes = [index for index in section_indexes if rows[index].planned]
        # Planned rooms do not depend on the order, and one faculty's requests need not wait for each other.
        planned_indexes.sort(key=lambda index: rows[index].wish.faculty_id)
        preview = preview._replace(
            planned=[*planned_indexes, *preview.planned],
            last=[*(index for index in section_indexes if not rows[index].planned), *preview.last],
        )
        if preview.moves:  # repeat these requests, to show the rooms that they have after the moves
            self._reserve_rows(rows, preview.first, term)
        self._reserve_rows(rows, (*preview.planned, *preview.last), term)
        return preview

    def _reserve_rows(self, rows: list[PreviewRow], indexes: Iterable[int], term: str) -> None:
        for index in indexes:
            row = rows[index]
            if not row.seq:
                result = self._dry_run.reserve(row.request, row.planned, term, row.is_over_capacity)
                rows[index] = row._replace(result=result)
            elif row.wish.key in self._dry_run.moved:
                rows[index] = row._replace(result=self._dry_run.stored_result(row.request))

    def _add_room_details(
        self,
        rows: list[PreviewRow],
        term: Term,
        rooms_by_program: Counter[tuple[int, int]],
        rooms_by_transaction: Mapping[TransactionKey, int],
    ) -> None:
        """Set `had` and `too_small` in each row, given the numbers of rooms that were allocated before the import."""
        for index, row in enumerate(rows):
            request, result = row.wish, row.result
            program = request.faculty_id, self._dry_run.program_id(request.faculty_id, request.program)
            key = request.faculty_id, request_id_of(request.transaction_id)
            own_room_count = rooms_by_transaction.get(key, 0)
            # A room is too small only after a correction, or if a row without meeting times has grown.
            may_be_too_small = result.now or (row.is_known and not request.requirements.hours)
            too_small = self._rooms_too_small(key, term, request.fit) if may_be_too_small else ()
            outcome = self._dry_run.outcome(request) if result.now is not None else None
            had = rooms_by_program[program] - own_room_count
            if had or too_small or outcome:
                rows[index] = row._replace(had=had, too_small=tuple(too_small), times=outcome.hours if outcome else ())
            if too_small and (unseated := self._unseated_people(key, term)):
                rows[index] = rows[index]._replace(unseated=max(unseated))
            if result.status == ACCEPTED and not row.is_known and not row.is_amended:
                rooms_by_program[program] += sum(map(len, (result.classrooms, result.labs, result.mobile)))

    def _count_crowded(self, term: Term) -> int:
        outcomes = self._dry_run.state.confirmed_outcomes(term)
        rooms = term.catalog.rooms
        keys = (
            key
            for key, each in outcomes
            if each.fit.headcount or any(rooms[room].seats < each.fit.seats for room in each.positions)
        )
        return sum(bool(self._rooms_too_small(key, term)) for key in keys)

    def _unseated_people(self, key: TransactionKey, term: Term) -> dict[int, Times]:
        remaining = date_scope(term.calendar, self._dry_run.since).times
        return booking_from_state(self._dry_run.state, key).unseated_during(remaining)

    def _rooms_too_small(self, key: TransactionKey, term: Term, listed: Requirements | None = None) -> Sequence[str]:
        """Return the rooms that are too small for the current enrollment on the dates when the request has them."""
        outcome = self._dry_run.state.find_outcome(*key)
        if outcome is None or outcome.ending != CONFIRMED or outcome.released_seq:
            return []
        requirements, placements = self._dry_run.state.placements(key)
        if not requirements.hours and listed is not None and outcome.now is None:
            requirements = listed
        rooms = term.catalog.rooms
        remaining = date_scope(term.calendar, self._dry_run.since).times
        if requirements.headcount and (lacking := union(self._unseated_people(key, term).values())):
            return [rooms[room].id for room, times, _ in placements if times.overlaps(lacking)]
        return [
            rooms[room].id
            for room, times, _ in placements
            if 0 < rooms[room].seats < requirements.seats
            and times.overlaps(remaining)
            and rooms[room].seats < seats_during(requirements, times & remaining, term.calendar)
        ]

    def _count_allocated_rooms(
        self, term: Term, outcomes: Outcomes
    ) -> tuple[Counter[tuple[int, int]], Mapping[TransactionKey, int]]:
        """Count the allocated and held rooms of each program, and of each transaction."""
        by_program = Counter[tuple[int, int]]()
        by_transaction = {}
        for key, outcome in outcomes:
            if not outcome.released_seq:
                by_transaction[key] = len(outcome.positions)
                by_program[key[0], outcome.program_id] += by_transaction[key]
        for hold in self._dry_run.state.holds.holds_in_term(term):
            reserved = hold.reserved
            room_count = len(reserved.classrooms + reserved.labs + reserved.mobile)
            by_transaction[reserved.faculty_id, hold.request_id] = room_count
            by_program[reserved.faculty_id, reserved.program_id] += room_count
        return by_program, by_transaction

    def _plan(self, preview: ListPreview, term: str, planner: _Planner) -> ListPreview:
        """Add a plan for the preview's sections, and apply its moves. If they are refused, plan without moves."""
        state = self._dry_run.state
        open_term = self._dry_run.term(term)
        requests = [preview.rows[index].wish for index in preview.sections]
        sections = [
            Section(
                request.faculty_id,
                self._dry_run.program_id(request.faculty_id, request.program),
                # Equal demands must compare equal.
                request.requirements._replace(details=(), origin=(), accounts=(), assignments=()),
                bool(request.labs),
            )
            for request in requests
        ]
        named = {index: request.room for index, request in enumerate(requests) if request.keeps_room}
        kept = {(*row.wish.key, row.wish.room) for row in preview.rows if row.is_over_capacity}
        planner = partial(planner, named_rooms=named | self._awaited_rooms, over_capacity={*kept, *self._over_capacity})
        is_moving = preview.options.move and not preview.is_term_over
        plan = planner(state, open_term, sections, move=is_moving, since=self._dry_run.since)
        moves = []
        for move in plan.moves:
            change = Change(move.faculty_id, move.transaction_id, move.room, move.to)
            moves.append(
                PreviewMove(change, shown_program(state.programs[move.faculty_id, move.program_id], move.fit), move.fit)
            )
        if moves:
            changes = tuple(move.change for move in moves)
            if (refusal := self._dry_run.correct(term, changes=changes)) is not None:
                plan = planner(state, open_term, sections, move=False, since=self._dry_run.since)
                moves = []
                preview = preview._replace(moves_refused=refusal.reason)
        may_move = not preview.is_term_over and any(allocation.hours for allocation in state.allocations(open_term))
        return preview._replace(plan=plan, moves=moves, may_move=may_move)

    def _is_planned_room_free(self, row: PreviewRow, term: str) -> bool:
        if row.planned is None or row.wish.fit is None:
            return False
        return is_suitable(row.planned, row.wish, self._dry_run.term(term), must_be_free=True)


def _spread_rows_in_order(rows: Sequence[PreviewRow], indexes: Iterable[int]) -> list[int]:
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


def _as_cross_listed_member(request: ImportedRequest, lead: PreviewRow) -> PreviewRow:
    """Return a row that shares the request of `lead`, the row that stands for their cross-listed class."""
    if lead.original is not None or lead.is_refused:
        return lead._replace(wish=request)
    # The class gets a new request. Its old one must not be sent again with this row's values.
    request = request._replace(transaction_id=lead.wish.transaction_id, faculty_id=lead.wish.faculty_id)
    return lead._replace(wish=request, original=lead.wish)


def _has_meetings(requirements: Requirements, calendar: TermCalendar | None) -> bool:
    try:
        return bool(requested_times(calendar, resolve_dates(requirements, calendar).times))
    except InvalidDates:
        return False


def _is_plannable_section(request: ImportedRequest) -> bool:
    """Return whether a request can be planned: it has meeting times and asks for one room."""
    return request.classrooms + request.labs == 1 and bool(request.requirements.hours)
