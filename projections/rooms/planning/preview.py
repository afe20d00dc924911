"""Preview an import: plan its rooms, then run the real decisions on a copy of the servers' state."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from functools import partial

from projections.rooms.domain.term_rules import FACULTY_ROLE, OPERATOR_ROLE
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.import_check import ImportCheck, SectionKey, Violation
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.matching.stopped_sections import rows_to_check, stop_sections
from projections.rooms.planning.preview_results import (
    ListPreview,
    PreviewRow,
    RowsByIndex,
    since_in_effect,
)
from projections.rooms.planning.solver.plan_types import Progress
from projections.rooms.planning.solver.planner import plan_rooms
from projections.rooms.planning.term_bookings import Outcomes, TermBooking
from projections.rooms.planning.trial.booking_changes import BookingChanges
from projections.rooms.planning.trial.department_counts import count_department_rooms
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.planning.trial.partial_rooms import rows_with_nearly_free_rooms, rows_with_partial_rooms
from projections.rooms.planning.trial.preview_rows import RowPreparer
from projections.rooms.planning.trial.questions import with_questions
from projections.rooms.planning.trial.room_details import (
    count_allocated_rooms,
    count_crowded,
    count_crowded_rows,
    rows_with_room_details,
)
from projections.rooms.planning.trial.row_clashes import rows_with_clashes, rows_with_held_rooms
from projections.rooms.planning.trial.row_requests import RequestTrial, RoomPlanner, is_plannable_section
from projections.rooms.policies.departments import has_departments
from projections.rooms.state.term import Term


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
            pairs = zip(resumed_preview.rows, earlier.rows, strict=True)
            if all(row.has_room for row, earlier_row in pairs if earlier_row.planned):
                return resumed_preview
            replanned = self.run(wishes, term, options, out_of_time, progress, context=context)
            return replanned if replanned.assigned_count > resumed_preview.assigned_count else resumed_preview
        is_reordered = options.spread or len(set(map(is_plannable_section, wishes))) > 1
        if options.in_order or options.ignore_order or not is_reordered:
            return self._run(wishes, term, options, planner, context)
        # Requests for several rooms are sent outside the plan, so they could take the room of an earlier row.
        unplanned = self._copy()
        planned_preview = self._run(wishes, term, options, planner, context)
        if all(row.has_room for row in planned_preview.rows):
            return planned_preview
        # Like the plan, the comparison ignores departments, which would otherwise cost the list its plan by chance.
        compared = unplanned
        if has_departments(unplanned._dry_run.term(term).catalog):
            compared = unplanned._copy()
            compared._dry_run.ignore_departments()
        in_order = compared._run(wishes, term, options._replace(in_order=True), planner, context)
        pairs = zip(planned_preview.rows, in_order.rows, strict=True)
        if all(row.has_room for row, ordered_row in pairs if ordered_row.has_room and not ordered_row.elsewhere):
            return planned_preview
        if compared is not unplanned:
            in_order = unplanned._run(wishes, term, options._replace(in_order=True), planner, context)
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
        planner: RoomPlanner,
        context: ListContext,
        earlier: ListPreview | None = None,
    ) -> ListPreview:
        """Match the rows, try the import and check the result. Start over without the sections that fail the check.

        The rooms that a stopped section keeps may change the results of others, so every attempt is checked.
        """
        open_term = self._dry_run.term(term)
        options = self._apply_term_rules(open_term, options, context)
        outcomes = list(self._dry_run.state.outcomes_in(open_term))
        comparison = ListComparison(requests, self._dry_run.state, open_term, outcomes, options, context)
        if comparison.unfinished:
            return self._run_without(comparison.unfinished, requests, term, options, planner, context, earlier)
        try_import = partial(self._try, comparison, term, outcomes, options, planner, context, earlier)
        stopped_sections: set[SectionKey] = set()
        violations: dict[int, Violation] = {}
        while check := self._start_check(requests, term, outcomes, comparison, options, context):
            restore = self._dry_run.checkpoint()
            preview = try_import()
            stopped = check.find_violations([row.wish.key for row in preview.rows])
            if stopped_sections.issuperset(stopped):
                return self._finish(preview, term, comparison, violations)
            stopped_sections.update(stopped)
            violations |= stop_sections(requests, comparison, stopped)
            self._dry_run = restore()
            self._apply_term_rules(self._dry_run.term(term), options, context)
        return self._finish(try_import(), term, comparison, violations)

    def _run_without(
        self,
        unfinished: Sequence[TermBooking],
        requests: Sequence[ImportedRequest],
        term: str,
        options: ImportOptions,
        planner: RoomPlanner,
        context: ListContext,
        earlier: ListPreview | None,
    ) -> ListPreview:
        """Withdraw the new bookings of an interrupted import, and go on as if they had never existed."""
        open_term = self._dry_run.term(term)
        withdrawn = [booking.as_superseded(open_term, options.since) for booking in unfinished]
        for allocation in withdrawn:
            self._dry_run.release(allocation.transaction_id, allocation.faculty_id)
        seqs = {booking.outcome.seq for booking in unfinished}
        history = context.history
        history = history._replace(withdrawn=seqs.union(history.withdrawn), undone=seqs.union(history.undone))
        preview = self._run(requests, term, options, planner, context._replace(history=history), earlier)
        return preview._replace(unfinished=[*withdrawn, *preview.unfinished])

    def _finish(
        self, preview: ListPreview, term: str, comparison: ListComparison, violations: Mapping[int, Violation]
    ) -> ListPreview:
        preview = _with_violations(preview, comparison, violations)
        return with_questions(self._dry_run, term, preview, comparison)

    def _start_check(
        self,
        requests: Sequence[ImportedRequest],
        term: str,
        outcomes: Outcomes,
        comparison: ListComparison,
        options: ImportOptions,
        context: ListContext,
    ) -> ImportCheck | None:
        """Return None if the import can harm no meeting. A term without dates has none."""
        open_term = self._dry_run.term(term)
        if not (outcomes and options.changes_bookings and open_term.calendar):
            return None
        missing = comparison.missing if options.releases_missing else ()
        rows = rows_to_check(requests, comparison, releases=bool(missing))
        options = options._replace(overruled=frozenset(comparison.answers.overruled))
        check = ImportCheck(self._dry_run.state, open_term, outcomes, options, context.history, rows, missing)
        return check if check.is_needed else None

    def _try(
        self,
        comparison: ListComparison,
        term: str,
        outcomes: Outcomes,
        options: ImportOptions,
        planner: RoomPlanner,
        context: ListContext,
        earlier: ListPreview | None,
    ) -> ListPreview:
        """Try the import's commands in the order in which they will be sent.

        Only this method changes `rows`: each step returns the rows that it has updated. `preview` gets them at the end.
        """
        dry_run = self._dry_run
        open_term = dry_run.term(term)
        room_counts = count_allocated_rooms(dry_run, open_term, outcomes)
        preparer = RowPreparer(dry_run, open_term, options, context.history)
        rows = {index: preparer.prepare(index, row) for index, row in enumerate(comparison.rows)}
        if earlier is not None:
            rows |= _rows_with_earlier_plan(rows, earlier)
        preview = ListPreview(
            rows=(),
            options=options,
            first=(),
            calendar=open_term.calendar,
            missing=list(map(preparer.describe_unpaired, comparison.missing)),
            unlisted=list(map(preparer.describe_unpaired, comparison.unlisted)),
            left_behind=list(map(preparer.describe_unpaired, comparison.left_behind)),
            unclear=[(key, preparer.describe_unpaired(booking)) for key, booking in comparison.unclear],
            changes=comparison.changes,
            seq=self._seq,
            continuable=context.history.continuable,
        )

        # Releases and changes go first, because they free rooms for the new rows.
        for booking in preview.withdrawn_bookings:
            dry_run.release(booking.transaction_id, booking.faculty_id)
        # What remains of a cross-listed class is tried like a row, although the list has none for it.
        remainders = {index: preparer.prepare(index, row) for index, row in enumerate(comparison.remainders, len(rows))}
        booking_changes = BookingChanges(dry_run, term, options, rows | remainders, comparison, context.history)
        changes = booking_changes.apply(context.books_around_dates)
        rows = {index: changes.rows[index] for index in rows}
        preview = preview._replace(steps=changes.steps)
        preview = preview._replace(missing_members=list(preparer.describe_missing_members(comparison, changes.rows)))

        trial = RequestTrial(
            dry_run, term, rows, planner, changes.awaited_rooms, context.history, context.books_around_dates
        )
        preview, decided_rows = trial.run(preview)
        rows |= decided_rows
        for index, stored_row in preparer.retried.items():
            if stored_row.result.status == rows[index].result.status:  # the log need not repeat a denial every night
                rows[index] = stored_row

        # The remaining steps only describe the final state.
        rows |= rows_with_room_details(dry_run, open_term, rows, room_counts)
        rows |= rows_with_partial_rooms(dry_run, dry_run.term(term), rows)
        if context.books_around_dates and not options.again:
            rows |= rows_with_nearly_free_rooms(dry_run, open_term, rows)
        rows |= rows_with_held_rooms(dry_run, open_term, rows)
        rows |= rows_with_clashes(dry_run, open_term, rows, preview.withdrawn_bookings, outcomes, context.history)
        rows |= _rows_with_remaining_conflicts(rows, comparison)
        for index in comparison.origin_updates:
            rows[index] = rows[index]._replace(starts_keeping_rooms=index in comparison.rows_that_start_keeping)
        for index in comparison.answers.kept_rows:
            rows[index] = rows[index]._replace(
                is_kept=True, unbooked=comparison.unbooked_sections([comparison.list_rows[index]])
            )
        for index, row in enumerate(comparison.rows):
            if row.same_as is not None:
                rows[index] = _as_cross_listed_member(rows[index].wish, rows[row.same_as])
        return preview._replace(
            rows=list(rows.values()),
            crowded_count=count_crowded(dry_run, open_term) if options.move else 0,
            listed_crowded_count=count_crowded_rows(dry_run, open_term, rows, context.history),
            department_counts=count_department_rooms(dry_run, dry_run.term(term), rows),
        )

    def _apply_term_rules(self, term: Term, options: ImportOptions, context: ListContext) -> ImportOptions:
        """Set the dry run's role and first day, and return the options that the term's rules leave to the sender."""
        dry_run = self._dry_run
        if term.rules is not None:
            dry_run.role = OPERATOR_ROLE if context.is_operator and not options.by_faculty else FACULTY_ROLE
            if term.rules.locks_past_for(dry_run.role):
                options = options._replace(since=max(options.since, str(dry_run.now.day)), is_past_locked=True)
        dry_run.since = since_in_effect(options.since, term.calendar)
        return options


def _with_violations(
    preview: ListPreview, comparison: ListComparison, violations: Mapping[int, Violation]
) -> ListPreview:
    if not violations:
        return preview
    rows = list(preview.rows)
    for index, row in enumerate(comparison.rows):
        if violation := violations.get(index if row.same_as is None else row.same_as):
            rows[index] = rows[index]._replace(violation=violation)
    return preview._replace(rows=rows)


def _rows_with_remaining_conflicts(rows: RowsByIndex, comparison: ListComparison) -> RowsByIndex:
    """Return the rows whose new bookings have taken over a value that the list has changed too."""
    conflicting = {}
    for index, compared in enumerate(comparison.rows):
        row = rows[index]
        if compared.inherited and compared.inherited.conflicts and row.has_room and not row.is_refused:
            conflicts = compared.inherited.conflicts
            fields = {conflict.field for conflict in conflicts}
            changes = [*(change for change in row.changes if change.field not in fields), *conflicts]
            conflicting[index] = row._replace(conflict=Conflict.CORRECTED, is_replaced_in_part=True, changes=changes)
    return conflicting


def _rows_with_earlier_plan(rows: RowsByIndex, earlier: ListPreview) -> RowsByIndex:
    """Return the rows that an interrupted import has not sent yet, with the rooms that it planned for them."""
    return {
        index: row._replace(planned=earlier_row.planned, elsewhere=earlier_row.elsewhere)
        for (index, row), earlier_row in zip(rows.items(), earlier.rows, strict=True)
        if not row.is_known
    }


def _as_cross_listed_member(request: ImportedRequest, lead: PreviewRow) -> PreviewRow:
    """Return a row that shares the request of `lead`, the row that stands for their cross-listed class."""
    if lead.original is not None or lead.is_refused:
        return lead._replace(wish=request)
    # The class gets a new request. Its old one must not be sent again with this row's values.
    request = request._replace(transaction_id=lead.wish.transaction_id, faculty_id=lead.wish.faculty_id)
    return lead._replace(wish=request, original=lead.wish)
