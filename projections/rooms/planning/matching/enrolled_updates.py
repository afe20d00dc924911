"""Find the bookings whose rows state new numbers of enrolled students."""

from projections.rooms.domain.enrolled_counts import EnrolledCounts, counts_by_name, enrolled_counts, updated_counts
from projections.rooms.domain.origin import stored_counts
from projections.rooms.planning.matching.list_comparison import ListComparison


def find_enrolled_updates(comparison: ListComparison) -> dict[tuple[int, str], EnrolledCounts]:
    """Return the new counts by faculty id and transaction id. They apply even if the row has a conflict."""
    updates: dict[tuple[int, str], EnrolledCounts] = {}
    for index, compared in enumerate(comparison.rows):
        if (row := comparison.list_rows.get(index)) is None:  # it has no meeting times
            key = (compared.booking or compared).request.key
            listed = compared.request.enrolled
        elif row.booking is None:
            continue
        else:
            key = row.booking.request.key
            listed = row.origin.enrolled
            if row.classmates:  # it has only some sections of a cross-listed class
                listed = enrolled_counts(*map(counts_by_name(row.names, listed).get, row.booking.names))
        if listed and (booking := comparison.askable.get(key)):
            updates[key] = updated_counts(updates.get(key, booking.origin.enrolled), listed)
    logged = {key: stored_counts(comparison.askable[key].outcome.fit.origin) for key in updates}
    return {key: counts for key, counts in updates.items() if counts != logged[key]}
