"""Find out what the changes of an import do to the meetings of each changed row."""

from collections import defaultdict
from collections.abc import Mapping
from datetime import date
from itertools import product

from projections.rooms.domain.effects import BookingState, effect_between
from projections.rooms.domain.periods import ALWAYS, Times, union
from projections.rooms.planning.preview_results import RowsByIndex
from projections.rooms.planning.trial.dry_run import DryRun


def rows_with_effects(
    dry_run: DryRun, rows: RowsByIndex, before: Mapping[str, BookingState], first_day: date | None
) -> RowsByIndex:
    """Return the changed rows with their `effects`, which omit meetings that only pass between a section's parts.

    `before` has their former bookings by transaction id.
    """
    applied = {index: row for index, row in rows.items() if row.former and not row.is_refused}
    indexes = [index for index, row in applied.items() if row.is_amended or row.replaced_allocations]
    after = {index: dry_run.booking(*rows[index].wish.key) for index in indexes}
    parts = defaultdict[tuple[str, str], list[BookingState]](list)
    for index, new in after.items():
        for allocation, name in product(rows[index].former, rows[index].wish.names):
            parts[allocation.transaction_id, name].append(new)
    updated = {}
    for index, new in after.items():
        row, effects = rows[index], []
        old_states = [before[allocation.transaction_id] for allocation in row.former]
        for old in old_states:
            if (old.requirements.times, old.placements) == (new.requirements.times, new.placements):
                continue
            if not row.replaced_allocations:
                effects.append(effect_between(old, new))
                continue
            successors = (part for name in row.wish.names for part in parts[old.transaction_id, name])
            passed_on = union(part.meetings for part in successors) - new.meetings
            taken_over = union(each.meetings for each in old_states) - old.meetings
            effects.append(
                effect_between(
                    _without_past_meetings(old, first_day, passed_on),
                    _without_past_meetings(new, first_day, taken_over),
                )
            )
        updated[index] = row._replace(effects=tuple(effects))
    return updated


def _without_past_meetings(booking: BookingState, first_day: date | None, others: Times) -> BookingState:
    """Leave out the past meetings, which a replaced booking keeps, and `others`."""
    if first_day is None or booking.calendar is None:
        return booking._replace(released=others)
    return booking._replace(released=others | (ALWAYS - booking.calendar.days(first_day)))
