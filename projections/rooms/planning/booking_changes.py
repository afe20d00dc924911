"""Dry-run the changed rows of an import: amend, move or replace their bookings. Internal."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from datetime import date

from projections.rooms.commands import (
    ACCEPTED,
    DENIED,
    NOT_ENOUGH_ROOMS,
    NOT_FREE,
    Amendment,
    CorrectPlacements,
    Result,
)
from projections.rooms.domain.effects import BookingState, effect_between
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.planning.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.planning.carried_exceptions import corrections_for_exceptions
from projections.rooms.planning.dry_run import DryRun
from projections.rooms.planning.kept_rooms import change_rooms, move_replacement_to_kept_room
from projections.rooms.planning.list_comparison import Conflict, RowComparison
from projections.rooms.planning.preview_results import ListPreview, PreviewRow
from projections.rooms.planning.row_changes import SECTIONS
from projections.rooms.planning.term_bookings import SupersededAllocation


class BookingChanges:
    """Add the steps for changed rows to a preview. The methods update `rows` in place."""

    def __init__(self, dry_run: DryRun) -> None:
        self._dry_run = dry_run

    def apply(
        self, preview: ListPreview, rows: list[PreviewRow], comparisons: Sequence[RowComparison], term: str
    ) -> ListPreview:
        """Amend, move and replace the bookings of the changed rows, and set the effects on their meetings."""
        dry_run, by_faculty = self._dry_run, preview.options.by_faculty
        before = {
            allocation: dry_run.booking(allocation.faculty_id, allocation.transaction_id)
            for row in preview.changed_rows
            for allocation in row.former
        }
        preview = preview._replace(amendments=self._amend(rows, comparisons, term, by_faculty))
        preview = preview._replace(replacements=self._replace_allocations(rows, term, preview.first_day))
        room_changes = self._change_rooms(rows, comparisons, term, by_faculty)
        for index, _ in preview.replacements:
            room_changes += move_replacement_to_kept_room(
                dry_run, dry_run.term(term), rows[index], before[rows[index].replaced_allocations[0]]
            )
        preview = preview._replace(room_changes=room_changes)
        for index, row in enumerate(rows):
            if row.is_refused or not (row.is_amended or row.replaced_allocations):
                continue
            new, effects = dry_run.booking(*row.wish.key), []
            for old in map(before.__getitem__, row.former):
                if (old.requirements.times, old.placements) != (new.requirements.times, new.placements):
                    versions = (
                        _without_past_meetings(old, preview.first_day),
                        _without_past_meetings(new, preview.first_day),
                    )
                    effects.append(effect_between(*versions if row.replaced_allocations else (old, new)))
            rows[index] = row._replace(effects=tuple(effects))
        return preview

    def _change_rooms(
        self, rows: list[PreviewRow], comparisons: Sequence[RowComparison], term: str, by_faculty: bool
    ) -> tuple[CorrectPlacements, ...]:
        """Move the bookings whose rows name new rooms, and return the corrections. Mark the rows that cannot move."""
        groups = defaultdict[int | None, dict[int, RowComparison]](dict)
        for index, comparison in enumerate(comparisons):
            if comparison.room_amendment is not None and not rows[index].is_refused:
                groups[comparison.room_amendment.faculty_id if by_faculty else None][index] = comparison
        corrections: list[CorrectPlacements] = []
        for group in groups.values():
            changes = change_rooms(self._dry_run, self._dry_run.term(term), group)
            corrections += changes.corrections
            for index in changes.refused:
                rows[index] = rows[index]._replace(conflict=Conflict.ROOM_UNAVAILABLE)
                if group[index].amendment is None and (booking := group[index].booking):  # nothing is left to send
                    rows[index] = rows[index]._replace(is_amended=False, is_known=True, seq=booking.outcome.seq)
        return tuple(corrections)

    def _amend(
        self, rows: list[PreviewRow], comparisons: Sequence[RowComparison], term: str, by_faculty: bool
    ) -> Sequence[Sequence[Amendment]]:
        """Apply the rows' amendments and return them in batches. Mark the rows whose amendments are refused."""
        groups = defaultdict[int | None, dict[int, RowAmendment]](dict)
        for index, (_, booking, amendment, *_) in enumerate(comparisons):
            if booking is not None and amendment is not None:
                requirements = booking.outcome.fit._replace(**amendment.values)
                group = groups[amendment.faculty_id if by_faculty else None]
                group[index] = RowAmendment(amendment, booking.request.program, requirements)
        batches: list[Sequence[Amendment]] = []
        for group in groups.values():
            result = amend_in_batches(
                list(group.values()), lambda batch: self._dry_run.correct(term, amendments=tuple(batch))
            )
            batches += result.batches
            for index, (amendment, *_) in group.items():
                if amendment in result.refused:
                    rows[index] = _mark_refused(rows[index], result.refused[amendment])
        return batches

    def _replace_allocations(
        self, rows: list[PreviewRow], term: str, first_day: date | None
    ) -> Sequence[tuple[int, Sequence[SupersededAllocation]]]:
        """Request rooms for the changes that cannot be amended, and return the steps. Mark the rows that find none.

        An allocation is released only after all rows that replace it have their rooms. That may free a room for an
        earlier row, so the remaining rows are tried until none succeeds.
        """
        pending_rows = {index: row for index, row in enumerate(rows) if row.replaced_allocations}
        remaining_uses = Counter(allocation for row in rows for allocation in row.former)
        steps, refusals, is_progress = list[tuple[int, Sequence[SupersededAllocation]]](), {}, True
        while is_progress:
            is_progress = False
            for index, row in list(pending_rows.items()):
                answer = row.result if row.is_refused else self._dry_run.decide_request(row.request, None, term).answer
                if isinstance(answer, Result) and answer.status != ACCEPTED:
                    refusals[index] = answer
                    continue
                self._dry_run.reserve(row.request, None, term)
                rows[index] = row._replace(exceptions=self._copy_meeting_exceptions(row, term, first_day))
                remaining_uses.subtract(allocation for allocation in row.replaced_allocations)
                released = [allocation for allocation in row.replaced_allocations if not remaining_uses[allocation]]
                steps.append((index, released))
                for allocation in released:
                    self._dry_run.release(allocation.transaction_id, allocation.faculty_id)
                del pending_rows[index]
                is_progress = True
        for index, row in pending_rows.items():
            rows[index] = _mark_refused(row, refusals[index])
        return steps

    def _copy_meeting_exceptions(
        self, row: PreviewRow, term: str, first_day: date | None
    ) -> tuple[CorrectPlacements, ...]:
        """Apply a replaced booking's exceptions to the row's new one, and return the corrections that succeed."""
        if len(row.replaced_allocations) > 1:
            return ()
        old = self._dry_run.booking(row.replaced_allocations[0].faculty_id, row.replaced_allocations[0].transaction_id)
        keeps_name = not any(change.field == SECTIONS for change in row.changes)
        corrections = corrections_for_exceptions(
            old, self._dry_run.booking(*row.wish.key), first_day, keeps_name=keeps_name
        )
        return tuple(correction for correction in corrections if self._dry_run.apply(term, correction) is None)


def _without_past_meetings(booking: BookingState, first_day: date | None) -> BookingState:
    """Leave out the past meetings, which a replaced booking keeps."""
    if first_day is None or booking.calendar is None:
        return booking
    return booking._replace(released=ALWAYS - booking.calendar.days(first_day))


def _mark_refused(row: PreviewRow, refusal: Result) -> PreviewRow:
    """Return a row whose change is refused. A lack of rooms is reported as a denial, as for a new request."""
    if refusal.code == NOT_FREE:
        refusal = refusal._replace(status=DENIED, code=NOT_ENOUGH_ROOMS)
    result = refusal._replace(transaction_id=row.wish.transaction_id)
    return row._replace(result=result, is_amended=False, is_refused=True)
