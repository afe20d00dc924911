"""Count how far a file departs from the bookings of its list."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from projections.rooms.planning.matching.comparison_results import RowComparison
from projections.rooms.planning.matching.continued_bookings import ListedMeetings
from projections.rooms.planning.matching.list_ownership import ListOwnership
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.term_bookings import TermBooking


class ListChanges(NamedTuple):
    """The numbers of a list's sections with coming meetings, by what a file does to them, and of its new rows.

    - `rescheduled`: they lose a meeting, and no earlier import has asked about that
    - `taken_over`: they come from another list, as all do if the list is getting a new name
    - `former_name`: the name that it had, which may be empty, or None if it keeps its name
    """

    kept: int = 0
    rescheduled: int = 0
    missing: int = 0
    added: int = 0
    taken_over: int = 0
    former_name: str | None = None

    @property
    def total(self) -> int:
        return self.kept + self.rescheduled + self.missing


def count_changes(
    compared: Sequence[RowComparison],
    rows: Mapping[int, ListRow],
    listed: Iterable[TermBooking],
    ownership: ListOwnership,
    meetings: ListedMeetings,
) -> ListChanges:
    """Count what the `rows` with meeting times do to the `listed` bookings, for which the file has a row."""
    running = {
        booking
        for booking in listed
        if ownership.counts(booking) and (not booking.origin.times.hours or meetings.coming(booking))
    }
    changing_rows = defaultdict[TermBooking, list[ListRow]](list)
    for index, row in rows.items():
        for booking in compared[index].former:
            changing_rows[booking].append(row)
    rescheduled_count = sum(
        booking in running and not booking.origin.question and not meetings.coming(booking) <= meetings.coming(*changed)
        for booking, changed in changing_rows.items()
    )
    return ListChanges(
        kept=len(running) - rescheduled_count,
        rescheduled=rescheduled_count,
        added=sum(row.is_unpaired and _is_new(compared[index]) for index, row in rows.items()),
        taken_over=len(ownership.offered.intersection(changing_rows)),
        former_name=ownership.former_name if ownership.is_renamed else None,
    )


def _is_new(comparison: RowComparison) -> bool:
    return not (comparison.booking or comparison.former or comparison.conflict)
