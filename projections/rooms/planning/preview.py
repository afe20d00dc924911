"""Preview an import: plan its rooms, then run the real decisions on a copy of the servers' state."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date
from functools import partial
from typing import NamedTuple, TypeAlias
from uuid import NAMESPACE_OID, UUID, uuid5

from es.machine import Accepted, Decision
from projections.rooms.commands import (
    ACCEPTED,
    DENIED,
    NOT_ENOUGH_ROOMS,
    NOT_FREE,
    Amendment,
    Answer,
    Change,
    Correct,
    CorrectPlacements,
    Proposal,
    Release,
    Reserve,
    Result,
)
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.limits import ID_MAX, LABELS_ASKED_MAX
from projections.rooms.domain.name_matching import SimilarNameIndex, spelling
from projections.rooms.domain.requested_dates import resolve_dates, seats_during
from projections.rooms.domain.requirements import ANY, WHOLE_TERM, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.domain.tuple_compatibility import added_fields
from projections.rooms.events import faculty_actor
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.planning.changed_rows import ExistingRequest, RowMatch, match_rows
from projections.rooms.planning.changed_rows import ImportedRequest as ImportedRequest
from projections.rooms.planning.changed_rows import SupersededAllocation as SupersededAllocation
from projections.rooms.planning.planner import Plan, Progress, Section, Unassigned, plan_rooms
from projections.rooms.planning.row_dates import with_new_times, without_past
from projections.rooms.policies.best_fit import index_of
from projections.rooms.policies.planned import planned_room
from projections.rooms.state.outcomes import CONFIRMED, TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey

_Planner: TypeAlias = Callable[..., Plan]


@added_fields("has_other_times")
class PreviewRow(NamedTuple):
    """The previewed result of one imported request.

    result: The result that the request would get, or its stored result if it was sent before (`is_known`).
    had: The number of other rooms that its program already has in the term.
    alike: The faculty's programs whose names may be variants of this program's name.
    gone: Preferred labels that no room of the term has. They are dropped from requests with meeting times.
    former: Its section's allocations from rows that have since been edited.
    is_released: Whether it was sent before and its rooms have since been released.
    planned: The id of the room to send with the request as its planned room.
    original: The existing request that serves the row, as it was first sent. `wish` then has its transaction id.
    is_amended: Whether that request gets the row's enrollment and times.
    is_refused: Whether the row's change cannot be made. Nothing is sent for it, and its section keeps `former`.
    too_small: The rooms that it keeps although its enrollment exceeds their capacity.
    has_other_features: Whether the row's features or preferences differ from those that its request keeps.
    has_other_times: Whether its meetings differ from those of `former`, or else from those that its request keeps.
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
    has_other_times: bool = False

    @property
    def request(self) -> ImportedRequest:
        """The request to send. Repeating an existing one only fetches its result."""
        return self.original or self.wish

    @property
    def replaced(self) -> Sequence[SupersededAllocation]:
        """The allocations to release once the row has its rooms, if changed rows replace theirs."""
        return [allocation for allocation in self.former if allocation.transaction_id != self.wish.transaction_id]

    @property
    def has_room(self) -> bool:
        """Whether the request has a room once the import is sent."""
        if self.is_refused:
            return any(allocation.rooms for allocation in self.former)
        return self.result.status == ACCEPTED and self.result.now != () and not self.is_released


@added_fields("since")
class ImportOptions(NamedTuple):
    """The user's choices for an import.

    again: Retry requests that got no rooms, under new transaction ids.
    replaces: Whether changed rows change their sections' allocations instead of adding to them. None, while the user
        has not been asked, previews the change.
    in_order: Decide the rows one by one in file order, without a plan.
    ignore_order: Let the plan leave out a section that file order would serve, if more sections then fit.
    move: Let the plan move existing allocations to other rooms.
    by_faculty: Amend each faculty's requests in separate corrections, for a user without an operator's key.
    since: The day from which the import applies in a running term, as in `Requirements`.
    """

    again: bool = False
    replaces: bool | None = False
    in_order: bool = False
    ignore_order: bool = False
    move: bool = False
    by_faculty: bool = False
    since: str = ""


class PreviewMove(NamedTuple):
    """A planned move of an existing allocation, with its program's name and its requirements."""

    change: Change
    program: str
    fit: Requirements


class ListPreview(NamedTuple):
    """The previewed result of a whole import, and the steps that produce it.

    `rows` is in file order; the other sequences of numbers are indexes into it. Send the import in these steps, each
    after the previous one has finished: `amendments`, `replacements`, `first`, `moves`, `planned`, `last`.

    amendments: The amendments of each correction.
    replacements: The changed rows to request one by one, each with the allocations to release once it has its rooms.
    first: The other requests that are not part of `plan`; without a plan, all of them.
    planned: The sections with a planned room, and the requests that were sent before.
    last: The sections without a planned room. They are sent so that their denial is logged and can be explained.
    sections: The row of each section of `plan`.
    may_move: Whether the term has allocations that a plan could move.
    moves_refused: Why the servers would refuse the moves. The plan then has none.
    is_plan_dropped: Whether there is no plan because it would leave out a row that file order serves.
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
    amendments: Sequence[Sequence[Amendment]] = ()
    replacements: Sequence[tuple[int, Sequence[SupersededAllocation]]] = ()
    calendar: TermCalendar | None = None

    @property
    def first_day(self) -> date | None:
        """The day from which the import applies, or None if it applies to the whole term."""
        return date_scope(self.calendar, self.options.since).first

    @property
    def since(self) -> str:
        """The `since` to send with the requests."""
        return _since_in_effect(self.options.since, self.calendar)

    @property
    def wishes(self) -> Sequence[ImportedRequest]:
        """The requests, in file order."""
        return [row.wish for row in self.rows]

    @property
    def planned_rooms(self) -> Mapping[str, str]:
        """The planned room of each request that has one, by transaction id."""
        return {row.wish.transaction_id: row.planned for row in self.rows if row.planned}

    @property
    def changed(self) -> Sequence[PreviewRow]:
        """The changed rows that are to change their sections' allocations."""
        return [row for row in self.rows if row.former] if self.options.replaces is not False else []

    @property
    def assigned(self) -> int:
        """The number of requests that have a room once the import is sent."""
        return sum(row.has_room for row in self.rows)

    @property
    def unassigned(self) -> Mapping[int, Unassigned]:
        """The plan's explanation for each section that it leaves without a room, by row index."""
        by_section = self.plan.unassigned.items() if self.plan else ()
        return {
            self.sections[index]: explanation
            for index, explanation in by_section
            if not self.rows[self.sections[index]].has_room
        }


class ImportPreview:
    """Dry-run imported requests in the order in which they will be sent.

    `machine` holds the state after event `seq`. The dry run modifies it, so it must be discarded afterwards. `now_us`
    is the current log time.
    """

    def __init__(self, machine: RoomsMachine, seq: int, now_us: int, faculties: Mapping[int, str]) -> None:
        self._machine, self._seq, self._now_us, self._faculties = machine, seq, now_us, faculties
        self._program_ids: dict[tuple[int, str], int] = {}
        self._next_program_id, self._since = ID_MAX, ""
        self._names: defaultdict[int, SimilarNameIndex] = defaultdict(SimilarNameIndex)
        for (faculty_id, program_id), name in machine.inventory.programs.items():
            self._program_ids[faculty_id, name] = program_id
            self._names[faculty_id].add(name)
        while due_events := machine.due(now_us, 1_000):
            self._evolve(Accepted(due_events, None))

    def trials(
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
    ) -> ListPreview:
        """Plan the rooms of the new sections and preview every request. A request sent before keeps its result.

        To preview the rest of an interrupted import, pass its `earlier` preview and that preview's requests. They keep
        their planned rooms where those are still free, unless planning them all again serves more of them.
        """
        planner = partial(plan_rooms, ignore_order=options.ignore_order, out_of_time=out_of_time, progress=progress)
        if earlier is not None and earlier.planned_rooms and not options.in_order:
            resumed_preview = self._copy()._run(wishes, term, options, planner, earlier.planned_rooms)
            if all(
                row.has_room
                for earlier_row, row in zip(earlier.rows, resumed_preview.rows, strict=True)
                if earlier_row.planned
            ):
                return resumed_preview
            replanned = self.run(wishes, term, options, out_of_time, progress)
            return replanned if replanned.assigned > resumed_preview.assigned else resumed_preview
        if options.in_order or options.ignore_order or len(set(map(_is_section, wishes))) < 2:
            return self._run(wishes, term, options, planner)
        # Requests for several rooms are sent before the plan, so they could take the room of an earlier row.
        in_order = self._copy()._run(wishes, term, options._replace(in_order=True), planner)
        planned_preview = self._run(wishes, term, options, planner)
        if all(
            row.has_room
            for row, ordered_row in zip(planned_preview.rows, in_order.rows, strict=True)
            if ordered_row.has_room
        ):
            return planned_preview
        return in_order._replace(options=options, is_plan_dropped=True)

    def _copy(self) -> ImportPreview:
        machine = self._machine.fresh()
        machine.restore(self._machine.to_plain())
        return ImportPreview(machine, self._seq, self._now_us, self._faculties)

    def _run(
        self,
        requests: Sequence[ImportedRequest],
        term: str,
        options: ImportOptions,
        planner: _Planner,
        planned_before: Mapping[str, str] | None = None,
    ) -> ListPreview:
        """Decide the requests in the order in which they will be sent."""
        self._since = _since_in_effect(options.since, self._term(term).calendar)
        rows = self._prepare_rows(requests, term, options)
        if planned_before:
            rows = [row._replace(planned=planned_before.get(row.wish.transaction_id)) for row in rows]
        rooms_by_program, rooms_by_transaction = self._rooms_allocated(term)
        preview = ListPreview(rows, options, (), calendar=self._term(term).calendar)
        if preview.changed:
            preview = preview._replace(amendments=self._amend(rows, term, options.by_faculty))
            preview = preview._replace(replacements=self._replace_allocations(rows, term))
        preview = self._decide_rows(preview, rows, term, planner)
        self._add_room_details(rows, term, rooms_by_program, rooms_by_transaction)
        return preview

    def _decide_rows(self, preview: ListPreview, rows: list[PreviewRow], term: str, planner: _Planner) -> ListPreview:
        """Set the result of each row that will be sent, with a plan if there are new sections to plan."""
        options = preview.options
        changed_indexes = {index for index, row in enumerate(rows) if row.former and options.replaces is not False}
        sent_indexes = [index for index, row in enumerate(rows) if not row.is_refused]
        new_indexes = [index for index in sent_indexes if not rows[index].is_known and index not in changed_indexes]
        section_indexes = []
        for index in () if options.in_order else new_indexes:
            request = rows[index].wish
            if _is_section(request) and _has_meetings(request.fit or ANY, preview.calendar):
                section_indexes.append(index)
        if not section_indexes:
            self._reserve_rows(rows, sent_indexes, term)
            return preview._replace(first=sent_indexes)
        preview = preview._replace(
            first=sorted(set(new_indexes) - set(section_indexes)),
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
        preview = preview._replace(
            planned=[*(index for index in section_indexes if rows[index].planned), *preview.planned],
            last=[index for index in section_indexes if not rows[index].planned],
        )
        if preview.moves:  # repeat these requests, to show the rooms that they have after the moves
            self._reserve_rows(rows, preview.first, term)
        self._reserve_rows(rows, (*preview.planned, *preview.last), term)
        return preview

    def _reserve_rows(self, rows: list[PreviewRow], indexes: Iterable[int], term: str) -> None:
        for index in indexes:
            row = rows[index]
            rows[index] = row._replace(result=self._reserve(row.request, row.planned, term))

    def _add_room_details(
        self,
        rows: list[PreviewRow],
        term: str,
        rooms_by_program: Counter[tuple[int, int]],
        rooms_by_transaction: Mapping[TransactionKey, int],
    ) -> None:
        """Set `had` and `too_small` in each row, given the numbers of rooms that were allocated before the import."""
        for index, (request, result, is_known, *_) in enumerate(rows):
            program = request.faculty_id, self._program_id(request.faculty_id, request.program)
            own_room_count = rooms_by_transaction.get((request.faculty_id, request_id_of(request.transaction_id)), 0)
            rows[index] = rows[index]._replace(had=rooms_by_program[program] - own_room_count)
            if rows[index].is_amended:
                rows[index] = rows[index]._replace(too_small=self._rooms_too_small(request, term))
            elif result.status == ACCEPTED and not is_known:
                rooms_by_program[program] += sum(map(len, (result.classrooms, result.labs, result.mobile)))

    def _prepare_rows(self, requests: Sequence[ImportedRequest], term: str, options: ImportOptions) -> list[PreviewRow]:
        """Return a row without a result for each request, with the existing requests of its section."""
        requests, open_term = [self._with_latest_id(request) for request in requests], self._term(term)
        state = self._machine.inventory
        # Scripts that send the same list every night must not come to need an operator's key or a choice.
        corrects_rounding = bool(options.replaces) and not options.by_faculty
        matches = match_rows(
            requests, state, open_term, again=options.again, replaces=bool(options.replaces), since=options.since,
            corrects_rounding=corrects_rounding,
        )  # fmt: skip
        used_keys = {match.unchanged.original.key for match in matches.values() if match.unchanged}
        rows = []
        for index, request in enumerate(requests):
            similar_names = self._names[request.faculty_id].alike(request.program)
            self._program_id(request.faculty_id, request.program)
            match = matches.get(index, RowMatch())
            superseded_allocations = tuple(allocation.superseded(open_term.catalog) for allocation in match.former)
            row = PreviewRow(request, Result("", ""), False, 0, similar_names, former=superseded_allocations)
            existing_request = match.unchanged or (match.amendable if options.replaces is not False else None)
            compared_requests = [existing_request] if existing_request else match.former
            if not all(other.has_times_of(request.fit or ANY, open_term, self._since) for other in compared_requests):
                row = row._replace(has_other_times=True)
            is_amended = existing_request is not match.unchanged
            if existing_request is not None and not (is_amended and existing_request.original.key in used_keys):
                used_keys.add(existing_request.original.key)
                row = self._served_by(row, existing_request, open_term, is_amended=is_amended)
                rows.append(_with_dates(row, row.wish.fit, open_term.calendar))
            else:
                is_new = bool(superseded_allocations) or request.key in used_keys
                is_replacement = bool(superseded_allocations) and options.replaces is not False
                row = self._as_request(row, open_term, again=options.again, is_new=is_new)
                rows.append(row if row.is_known else self._as_booked(row, open_term, is_replacement=is_replacement))
        return rows

    def _as_booked(self, row: PreviewRow, term: Term, *, is_replacement: bool) -> PreviewRow:
        """Give a new request the meetings that the primary will book, for the planner and for display."""
        requirements = row.wish.fit
        if requirements is None or not requirements.hours:
            return row
        if is_replacement:
            requirements = without_past(requirements, term.calendar, self._since)
        if date_scope(term.calendar, self._since).is_default:
            requirements = requirements._replace(since=self._since)
        return _with_dates(row, requirements, term.calendar)

    def _served_by(
        self, row: PreviewRow, existing_request: ExistingRequest, term: Term, *, is_amended: bool
    ) -> PreviewRow:
        """Return a row that an existing request serves."""
        requirements, existing_requirements, labelled = (
            row.wish.fit or ANY,
            existing_request.outcome.fit,
            index_of(term.catalog).labelled,
        )
        room_mask = sum(1 << room for room in existing_request.outcome.positions)
        preferred = (
            labelled.get(spelling(label), room_mask)
            for label in requirements.wishes
            if label not in existing_requirements.wishes
        )
        return row._replace(
            wish=row.wish._replace(
                transaction_id=existing_request.original.transaction_id, faculty_id=existing_request.original.faculty_id
            ),
            original=existing_request.original._replace(line=row.wish.line),
            is_known=not is_amended,
            is_amended=is_amended,
            has_other_features=set(requirements.needs) != set(existing_requirements.needs)
            or any(room_mask & ~labelled_rooms for labelled_rooms in preferred),
        )

    def _as_request(self, row: PreviewRow, term: Term, *, again: bool, is_new: bool) -> PreviewRow:
        """Return a row that is a request of its own. With `is_new`, it gets a transaction id that is still unused.

        Preferred labels that no room has are dropped from a request with meeting times, and one that was sent before
        keeps its requirements.
        """
        request = row.wish
        while (outcome := self._outcome(request)) is not None and (is_new or (again and outcome.ending != CONFIRMED)):
            request = request._replace(transaction_id=_next_id(request))
        key, missing_labels = (request.faculty_id, request_id_of(request.transaction_id)), list[str]()
        if request.fit is not None and request.fit.hours and outcome is not None:
            request = request._replace(fit=self._machine.inventory.requested(key, outcome))
        elif request.fit is not None and request.fit.hours:
            labelled = index_of(term.catalog).labelled
            missing_labels = [label for label in request.fit.wishes if spelling(label) not in labelled]
            preferences = [label for label in request.fit.wishes if label not in missing_labels]
            request = request._replace(fit=request.fit._replace(wishes=tuple(preferences[:LABELS_ASKED_MAX])))
        is_known = (outcome or self._machine.inventory.holds.find(*key)) is not None
        is_released = bool(outcome and outcome.released_seq)
        return row._replace(wish=request, is_known=is_known, gone=missing_labels, is_released=is_released)

    def _amend(self, rows: list[PreviewRow], term: str, by_faculty: bool) -> Sequence[Sequence[Amendment]]:
        """Apply the rows' amendments and return them in batches. Mark the rows whose amendments are refused."""
        groups, calendar = defaultdict[int | None, dict[int, RowAmendment]](dict), self._term(term).calendar
        for index, row in enumerate(rows):
            if row.is_amended and (outcome := self._outcome(row.wish)) is not None:
                requirements = row.wish.fit or ANY
                amendment = Amendment(row.wish.faculty_id, row.wish.transaction_id, requirements.seats)
                if row.has_other_times:
                    amendment = with_new_times(amendment, requirements, outcome.fit, calendar, self._since)
                amended_requirements = outcome.fit._replace(
                    seats=requirements.seats, hours=requirements.hours, weeks=requirements.weeks
                )
                group = groups[row.wish.faculty_id if by_faculty else None]
                group[index] = RowAmendment(amendment, row.request.program, amended_requirements)
        batches: list[Sequence[Amendment]] = []
        for group in groups.values():
            result = amend_in_batches(list(group.values()), lambda batch: self._correct(term, amendments=tuple(batch)))
            batches += result.batches
            for index, (amendment, *_) in group.items():
                if amendment in result.refused:
                    rows[index] = _mark_refused(rows[index], result.refused[amendment])
        return batches

    def _replace_allocations(
        self, rows: list[PreviewRow], term: str
    ) -> Sequence[tuple[int, Sequence[SupersededAllocation]]]:
        """Request rooms for the changes that cannot be amended, and return the steps. Mark the rows that find none.

        An allocation is released only after all rows that replace it have their rooms. That may free a room for an
        earlier row, so the remaining rows are tried until none succeeds.
        """
        pending_rows = {index: row for index, row in enumerate(rows) if row.replaced}
        remaining_uses = Counter(allocation for row in rows for allocation in row.former)
        steps, refusals, is_progress = list[tuple[int, Sequence[SupersededAllocation]]](), {}, True
        while is_progress:
            is_progress = False
            for index, row in list(pending_rows.items()):
                answer = row.result if row.is_refused else self._decide_request(row.request, None, term).answer
                if isinstance(answer, Result) and answer.status != ACCEPTED:
                    refusals[index] = answer
                    continue
                self._reserve(row.request, None, term)
                remaining_uses.subtract(allocation for allocation in row.replaced)
                steps.append(
                    (
                        index,
                        allocations_to_release := [
                            allocation for allocation in row.replaced if not remaining_uses[allocation]
                        ],
                    )
                )
                for allocation in allocations_to_release:
                    release = Release(
                        allocation.transaction_id,
                        allocation.faculty_id,
                        faculty_actor(allocation.faculty_id),
                        "",
                        since=self._since,
                    )
                    self._evolve(self._machine.decide(release, self._now_us))
                del pending_rows[index]
                is_progress = True
        for index, row in pending_rows.items():
            rows[index] = _mark_refused(row, refusals[index])
        return steps

    def _rooms_too_small(self, request: ImportedRequest, term: str) -> Sequence[str]:
        """Return the rooms that are too small for the enrollment on the dates when the request has them."""
        outcome, open_term = self._outcome(request), self._term(term)
        if outcome is None or outcome.ending != CONFIRMED or outcome.released_seq:
            return []
        key = request.faculty_id, request_id_of(request.transaction_id)
        requirements, placements = self._machine.inventory.placements(key)
        rooms, seats = open_term.catalog.rooms, (request.fit or ANY).seats
        return [
            rooms[room].id
            for room, times, _ in placements
            if 0 < rooms[room].seats < min(seats, seats_during(requirements, times, open_term.calendar))
        ]

    def _correct(
        self, term: str, changes: tuple[Change, ...] = (), amendments: tuple[Amendment, ...] = ()
    ) -> Result | None:
        """Apply a correction, or return its refusal."""
        name = f"preview-{self._seq}", term, "operator:preview", "preview"
        correction: Correct | CorrectPlacements = Correct(*name, changes=changes)
        if amendments or self._since:
            correction = CorrectPlacements(*name, changes=changes, amendments=amendments, since=self._since)
        decision = self._machine.decide(correction, self._now_us)
        self._evolve(decision)
        return decision.answer if isinstance(decision.answer, Result) else None

    def _rooms_allocated(self, term: str) -> tuple[Counter[tuple[int, int]], Mapping[TransactionKey, int]]:
        """Count the allocated rooms of each program, and of each transaction."""
        by_program, by_transaction = Counter[tuple[int, int]](), {}
        for allocation in self._machine.inventory.allocations(self._term(term)):
            by_program[allocation.faculty_id, allocation.program_id] += len(allocation.positions)
            by_transaction[allocation.faculty_id, allocation.request_id] = len(allocation.positions)
        return by_program, by_transaction

    def _plan(self, preview: ListPreview, term: str, planner: _Planner) -> ListPreview:
        """Add a plan for the preview's sections, and apply its moves. If they are refused, plan without moves."""
        state, open_term = self._machine.inventory, self._term(term)
        sections = [
            Section(
                request.faculty_id,
                self._program_id(request.faculty_id, request.program),
                request.fit or ANY,
                bool(request.labs),
            )
            for request in (preview.rows[index].wish for index in preview.sections)
        ]
        plan = planner(state, open_term, sections, move=preview.options.move, since=self._since)
        moves = [
            PreviewMove(Change(*move[:4]), state.programs[move.faculty_id, move.program_id], move.fit)
            for move in plan.moves
        ]
        if moves:
            changes = tuple(move.change for move in moves)
            if (refusal := self._correct(term, changes=changes)) is not None:
                plan, moves = planner(state, open_term, sections, move=False, since=self._since), []
                preview = preview._replace(moves_refused=refusal.reason)
        may_move = any(allocation.hours for allocation in state.allocations(open_term))
        return preview._replace(plan=plan, moves=moves, may_move=may_move)

    def _is_planned_room_free(self, row: PreviewRow, term: str) -> bool:
        request = row.wish
        if row.planned is None or request.fit is None:
            return False
        open_term = self._term(term)
        free_mask = open_term.free_at(request.fit.times) & open_term.catalog.open_to(request.faculty_id)
        return (
            planned_room(open_term.catalog, free_mask, request.classrooms, request.labs, request.fit, row.planned)
            is not None
        )

    def _term(self, term_name: str) -> Term:
        """Return an open term, or an empty one with the rooms and dates that its first request would give it."""
        if (term := self._machine.inventory.terms.get(term_name)) is None:
            term = Term(term_name, 0, self._machine.settings.catalog)
            if (calendar := self._machine.settings.calendar_of(term_name)) is not None:
                term.set_calendar(calendar, ())
                term.neighbors = self._machine.inventory.overlapping_terms(term_name, calendar)
        return term

    def _outcome(self, request: ImportedRequest) -> TransactionOutcome | None:
        return self._machine.inventory.finished(request.faculty_id, request_id_of(request.transaction_id))

    def _with_latest_id(self, request: ImportedRequest) -> ImportedRequest:
        """Return an imported request with the transaction id under which it was last sent.

        A request with meeting times gets a new id each time it is resent after its rooms were released.
        """
        while request.fit is not None and request.fit.hours:
            successor = request._replace(transaction_id=_next_id(request))
            if self._outcome(successor) is None:
                break
            request = successor
        return request

    def _decide_request(self, request: ImportedRequest, planned_room_id: str | None, term: str) -> Decision:
        reserve = Reserve(
            transaction_id=request.transaction_id,
            faculty_id=request.faculty_id,
            faculty=self._faculties[request.faculty_id],
            program_id=self._program_id(request.faculty_id, request.program),
            program=request.program,
            term=term,
            classrooms=request.classrooms,
            labs=request.labs,
            fit=as_sent(request.fit, self._since),
            planned=planned_room_id,
        )
        return self._machine.decide(reserve, self._now_us)

    def _reserve(self, request: ImportedRequest, planned_room_id: str | None, term: str) -> Result:
        decision = self._decide_request(request, planned_room_id, term)
        self._evolve(decision)
        if isinstance(decision.answer, Proposal):
            decision = self._machine.decide(
                Answer(request.transaction_id, request.faculty_id, accept=True), self._now_us
            )
            self._evolve(decision)
        assert isinstance(decision.answer, Result), "accepting a proposal must produce a result"
        return decision.answer

    def _evolve(self, decision: Decision) -> None:
        for event in decision.events if isinstance(decision, Accepted) else ():
            self._seq += 1
            self._machine.evolve(event, self._seq, self._now_us)

    def _program_id(self, faculty_id: int, name: str) -> int:
        """Return a program's id.

        A new program gets an arbitrary unused id, since the id that its faculty will assign does not affect the
        preview.
        """
        number = self._program_ids.get((faculty_id, name))
        if number is None:
            while (faculty_id, self._next_program_id) in self._machine.inventory.programs:
                self._next_program_id -= 1
            number = self._program_ids[faculty_id, name] = self._next_program_id
            self._next_program_id -= 1
            self._names[faculty_id].add(name)
        return number


def _mark_refused(row: PreviewRow, refusal: Result) -> PreviewRow:
    """Return a row whose change is refused. A lack of rooms is reported as a denial, as for a new request."""
    if refusal.code == NOT_FREE:
        refusal = refusal._replace(status=DENIED, code=NOT_ENOUGH_ROOMS)
    result = refusal._replace(transaction_id=row.wish.transaction_id)
    return row._replace(result=result, is_amended=False, is_refused=True)


def _since_in_effect(since_date: str, calendar: TermCalendar | None) -> str:
    """Return "" unless the term is running, so that messages keep the form that older servers understand."""
    return since_date if since_date == WHOLE_TERM or date_scope(calendar, since_date).is_default else ""


def as_sent(requirements: Requirements | None, since: str) -> Requirements | None:
    """Return a row's requirements as they are sent. The primary derives their schedule again."""
    if not since:
        return requirements
    return (requirements or ANY)._replace(since=since, schedule=(), cancelled=(), earlier_seats=())


def _with_dates(row: PreviewRow, requirements: Requirements | None, calendar: TermCalendar | None) -> PreviewRow:
    """Return a row with these requirements, and with the schedule that their dates mean."""
    with suppress(InvalidDates):  # the request's result reports them
        requirements = requirements and resolve_dates(requirements, calendar)
    return row if requirements is row.wish.fit else row._replace(wish=row.wish._replace(fit=requirements))


def _has_meetings(requirements: Requirements, calendar: TermCalendar | None) -> bool:
    try:
        return bool(requested_times(calendar, resolve_dates(requirements, calendar).times))
    except InvalidDates:
        return False


def _is_section(request: ImportedRequest) -> bool:
    """Return whether a request can be planned: it has meeting times and asks for one room."""
    return request.classrooms + request.labs == 1 and bool((request.fit or ANY).hours)


def _next_id(request: ImportedRequest) -> str:
    """Derive a new transaction id for resending a request, so that the server does not treat it as a retry."""
    try:
        return str(uuid5(UUID(request.transaction_id), "again"))
    except ValueError:  # the id of a matched request that was not imported
        return str(uuid5(NAMESPACE_OID, request.transaction_id))
