"""Faults planted in the importer's merge with edits by hand. They measure the tester, which must find each one."""

from pkgutil import resolve_name
from unittest.mock import patch

from projections.rooms.commands import Amendment
from projections.rooms.domain.series import Series
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.row_changes import HOURS, SEATS
from projections.rooms.planning.trial.dry_run import NO_CORRECTION

MUTANTS = {}
"""By name, a patch that plants the fault. Each name says what a resent list then does."""


def mutant(target):
    """Replace a function of `projections.rooms.planning` by the decorated one, whose first argument is the original."""
    path = f"projections.rooms.planning.{target}"
    original = resolve_name(path)

    def register(fault):
        MUTANTS[fault.__name__] = patch(path, lambda *arguments, **options: fault(original, *arguments, **options))

    return register


def _is_edited(merger, booking):
    return booking.is_moved_by_hand or bool(merger.corrected_fields(booking))


@mutant("matching.row_comparer.RowComparer._compare_booked")
def books_an_edited_class_twice(compare, self, row, booking):
    if _is_edited(self._merger, booking) and self._merger.changed_fields(row, booking):
        return RowComparison(self._new_request(row))
    return compare(self, row, booking)


@mutant("matching.row_comparer.RowComparer._compare_booked")
def ignores_the_changed_row_of_an_edited_class(compare, self, row, booking):
    if _is_edited(self._merger, booking):
        return RowComparison(row.request, booking)
    return compare(self, row, booking)


@mutant("matching.row_comparer.RowComparer._compare_booked")
def conflicts_after_any_edit(compare, self, row, booking):
    is_protected = _is_edited(self._merger, booking) and not self.list_overrides_booking(row)
    if is_protected and self._merger.changed_fields(row, booking):
        return self.report_conflict(row, Conflict.CORRECTED, [booking])
    return compare(self, row, booking)


@mutant("matching.list_comparison.ListComparison._add_optional_changes")
def reverses_a_move_by_hand(add_changes, self, row, comparison):
    if comparison.booking:
        comparison.booking.is_moved_by_hand = False
    add_changes(self, row, comparison)


@mutant("matching.list_comparison.ListComparison._may_be_missing")
def keeps_a_dropped_class_that_was_edited(may_be_missing, self, booking):
    return may_be_missing(self, booking) and not _is_edited(self._merger, booking)


@mutant("matching.row_comparer.RowComparer._compare_booked")
def overwrites_an_edit_without_a_conflict(compare, self, row, booking):
    with patch.object(self, "list_overrides_booking", return_value=True):
        return compare(self, row, booking)


@mutant("matching.row_merger.RowMerger.amendment")
def resets_an_edited_enrollment_when_the_hours_change(amend, self, row, booking, fields, *arguments):
    if HOURS in fields and row.origin.seats and SEATS in self.corrected_fields(booking):
        fields = [*fields, SEATS]
    return amend(self, row, booking, fields, *arguments)


@mutant("matching.list_comparison.ListComparison._group_replacements")
def regroups_despite_edits(group, self, *arguments):
    with patch.object(self._comparer, "list_overrides_booking", return_value=True):
        group(self, *arguments)


@mutant("trial.replacements.corrections_for_exceptions")
def forgets_a_rescheduled_meeting_in_a_replacement(carry_over, *arguments, **options):
    return [each for each in carry_over(*arguments, **options) if not _is_rescheduling(each)]


@mutant("trial.replacements.corrections_for_exceptions")
def drops_a_meeting_in_a_replacement(carry_over, old, new, *arguments, **options):
    corrections = list(carry_over(old, new, *arguments, **options))
    if not corrections:  # the fault is harder to see beside a cancelled or rescheduled meeting
        return []
    last_day = Series.of(new.requirements, new.calendar).meetings[-1].day
    cancellation = Amendment(new.faculty_id, new.transaction_id, cancels=True)
    periods = (new.meetings & new.calendar.days(last_day, last_day)).periods()
    return [*corrections, NO_CORRECTION._replace(amendments=(cancellation,), at=periods)]


def _is_rescheduling(correction):
    return correction.at and any(amendment.dates for amendment in correction.amendments)
