"""Internal: dry-run the replacement of bookings by new requests, all together or not at all."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final

from projections.rooms.commands import ACCEPTED, DENIED, CorrectPlacements, Result
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.matching.row_changes import SECTIONS
from projections.rooms.planning.preview_results import PreviewRow, ReplacementStep, RowsByIndex
from projections.rooms.planning.trial.carried_exceptions import corrections_for_exceptions
from projections.rooms.planning.trial.dry_run import DryRun

OTHER_PART_REFUSED: Final = "another part of the same change gets no room"


class ReplacementTrial:
    """Try replacements on a dry run. A failed one is reversed, because a copy of the state would take too long.

    `refusals` has the latest refusal of each row, by index. `handovers` are as in `MovedMeetingMatcher`.
    """

    def __init__(
        self,
        dry_run: DryRun,
        term: str,
        first_day: date | None,
        handovers: Mapping[int, Mapping[Occurrence, int]],
    ) -> None:
        self._dry_run = dry_run
        self._term = term
        self._rows: dict[int, PreviewRow] = {}  # those of the current attempt
        self._first_day = first_day
        self._handed_over = defaultdict[int, set[Occurrence]](set)
        for holders in handovers.values():
            for meeting, index in holders.items():
                self._handed_over[index].add(meeting)
        self.refusals: dict[int, Result] = {}

    def run(self, rows: RowsByIndex, *, may_release_first: bool) -> tuple[ReplacementStep | None, RowsByIndex]:
        """Replace the bookings of these rows. Return the step, or None if the bookings stay, and the updated rows.

        Even a failed attempt updates the rows, because it uses up transaction ids.
        """
        self._rows = dict(rows)
        step = self._replace_bookings(list(rows), may_release_first)
        return step, self._rows

    def _replace_bookings(self, indexes: Sequence[int], may_release_first: bool) -> ReplacementStep | None:
        dry_run, rows = self._dry_run, self._rows
        replaced = list({allocation: None for index in indexes for allocation in rows[index].replaced_allocations})
        new_indexes = [index for index in indexes if rows[index].original is None]
        if may_release_first:  # the largest part has the fewest rooms to choose from
            new_indexes.sort(key=lambda index: -rows[index].wish.requirements.seats)
        waiting = [index for index in new_indexes if not self._reserve_if_free(index)]
        # Releasing the old bookings can help only the parts that lack nothing but a free room.
        lack_only_rooms = all(self.refusals[index].status == DENIED for index in waiting)
        if waiting and not (may_release_first and lack_only_rooms):
            self._withdraw(new_indexes)
            return None
        attempts = {index: self._denied_attempt(index) for index in waiting}
        if not waiting:
            for index in indexes:
                rows[index] = rows[index]._replace(exceptions=self._copy_exceptions(index, indexes))
        for allocation in replaced:
            dry_run.release(allocation.transaction_id, allocation.faculty_id)
        if not all(map(self._reserve_if_free, waiting)):
            self._withdraw(new_indexes)
            for allocation in replaced:
                dry_run.reverse_release(allocation.transaction_id, allocation.faculty_id)
            return None
        parts = [attempts.get(index, rows[index]) for index in dict.fromkeys((*new_indexes, *indexes))]
        return ReplacementStep(parts, replaced, [rows[index] for index in waiting])

    def _reserve_if_free(self, index: int) -> bool:
        row = self._rows[index]
        answer = self._dry_run.decide_request(row.wish, None, self._term).answer
        if isinstance(answer, Result) and answer.status != ACCEPTED:
            self.refusals[index] = answer
            return False
        self.refusals.pop(index, None)
        self._rows[index] = row._replace(result=self._dry_run.reserve(row.wish, None, self._term), planned=None)
        return True

    def _denied_attempt(self, index: int) -> PreviewRow:
        """Return a row's request before the release. It needs its own id, because its denial is final."""
        row = self._rows[index]
        request = row.wish._replace(transaction_id=derive_next_id(f"before {row.wish.transaction_id}"))
        return row._replace(wish=self._dry_run.with_unused_id(request), result=self.refusals[index])

    def _withdraw(self, indexes: Sequence[int]) -> None:
        for index in indexes:
            request = self._rows[index].wish
            if self._dry_run.outcome(request) is not None:
                self._dry_run.release(request.transaction_id, request.faculty_id)
                self._rows[index] = self._rows[index]._replace(wish=self._dry_run.with_unused_id(request))

    def _copy_exceptions(self, index: int, indexes: Sequence[int]) -> tuple[CorrectPlacements, ...]:
        """Give a row's new booking the exceptions of those that it replaces. Return the corrections that succeed."""
        dry_run, row, corrections = self._dry_run, self._rows[index], []
        keeps_name = not any(change.field == SECTIONS for change in row.changes)
        old_states = [dry_run.booking(each.faculty_id, each.transaction_id) for each in row.replaced_allocations]
        siblings = [self._rows[other].wish for other in indexes if {*self._rows[other].wish.names} & {*row.wish.names}]
        section_times = union(Times.of(request.requirements.hours) for request in siblings)
        handed_over = {meeting for other in indexes for meeting in self._handed_over[other]}
        for old in old_states:
            shared = union(other.meetings for other in old_states if other is not old)
            new = dry_run.booking(*row.wish.key)
            proposed = corrections_for_exceptions(
                old, new, self._first_day, section_times, shared, keeps_name=keeps_name, handed_over=handed_over
            )
            corrections += [correction for correction in proposed if dry_run.apply(self._term, correction) is None]
        return tuple(corrections)
