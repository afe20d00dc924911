"""Find the groups of rows that replace bookings together, or not at all.

If `Mo We 8-10` becomes a row for each day, both rows replace one booking. Applying only one would lose meetings.
"""

from collections.abc import Collection, Sequence

from projections.rooms.domain.date_scope import date_scope
from projections.rooms.planning.connected_groups import connected_groups
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.regrouping import Exchange
from projections.rooms.planning.matching.row_changes import ROOM
from projections.rooms.planning.matching.row_comparer import RowComparer
from projections.rooms.planning.matching.row_merger import RowMerger
from projections.rooms.planning.row_dates import is_over
from projections.rooms.planning.term_bookings import (
    TermBooking,
)
from projections.rooms.state.term import Term


class ExchangeFinder:
    """Group the rows by the bookings that they replace. The comparisons of those that cannot do so are updated."""

    def __init__(
        self, term: Term, since: str, merger: RowMerger, comparer: RowComparer, compared: dict[int, RowComparison]
    ) -> None:
        self._term = term
        self._since = since
        self._merger = merger
        self._comparer = comparer
        self._compared = compared
        self._replaced: dict[ListRow, list[TermBooking]] = {}

    def find(self, rows: Sequence[ListRow]) -> list[Exchange]:
        for row in rows:
            comparison = self._compared[row.index]
            if bookings := {*row.former, *comparison.former} - {comparison.booking}:
                self._replaced[row] = sorted(bookings, key=lambda booking: booking.outcome.seq)
        exchanges = self._exchanges_of_returning_rows(rows)
        if not self._replaced:
            return exchanges
        running_sections = self._running_sections(rows)
        for group in connected_groups(self._replaced):
            active = list({each: None for row in group for each in self._replaced[row] if each.is_active})
            self._accept_finished_parts(group, active, running_sections)
            conflict = self._find_conflict(group, active)
            if conflict is None:
                has_edits = any(map(self._comparer.inheritance.has_edits, active))
                exchanges.append(Exchange(sorted(row.index for row in group), has_edits))
            else:
                self._share_conflict(group, conflict)
        return exchanges

    def _exchanges_of_returning_rows(self, rows: Sequence[ListRow]) -> list[Exchange]:
        """Group the rows that take over the edits of the same released bookings."""
        predecessors = {}
        for row in rows:
            edits = self._compared[row.index].inherited
            if edits is not None and edits.released:
                predecessors[row.index] = [(old.faculty_id, old.transaction_id) for old in edits.released]
        return [Exchange(sorted(group), is_edited=True) for group in connected_groups(predecessors)]

    def _accept_finished_parts(
        self, group: Sequence[ListRow], active: Sequence[TermBooking], running_sections: Collection[tuple[str, ...]]
    ) -> None:
        """A part that is over, such as the weeks before a change of room, needs no request and stops no other part."""
        finished = [row for row in group if self._compared[row.index].conflict == Conflict.TERM_OVER]
        # Each booking must either pass its coming meetings to another part, or have none.
        settled = {booking for row in group if row not in finished for booking in self._replaced[row]}
        if all(row.names in running_sections for row in finished):
            settled.update(booking for booking in active if not self._merger.has_coming_meetings(booking))
        if settled.issuperset(active):
            for row in finished:
                self._compared[row.index] = RowComparison(row.request, self._replaced[row][0])

    def _find_conflict(self, group: Sequence[ListRow], active: Sequence[TermBooking]) -> Conflict | None:
        for row in group:
            if conflict := self._compared[row.index].conflict:
                return conflict
        # A row that only needs a new request, say for a lab, has merged the edits already. A regrouped one cannot.
        if not any(row.former for row in group) or any(map(self._comparer.list_overrides_booking, group)):
            return None
        conflict = None
        for booking in active:
            fields = self._comparer.inheritance.other_edited_fields(booking)
            heirs = [row for row in group if booking in self._replaced[row]]
            is_class_split = len({row.names for row in heirs}) > 1
            # It has more rooms than it needs at once if only some meetings were moved. Each section would need them.
            has_further_room = len(booking.rooms(self._term, self._since)) > sum(booking.room_counts)
            if is_class_split and booking.is_moved_by_hand and has_further_room:
                fields.add(ROOM)
            if fields:
                conflict = Conflict.CORRECTED
                self._name_edits(heirs, booking, sorted(fields))
        return conflict

    def _name_edits(self, rows: Sequence[ListRow], booking: TermBooking, fields: Sequence[str]) -> None:
        """Add to the rows' changes the edits that keep them from replacing a booking."""
        for row in rows:
            comparison = self._compared[row.index]
            if comparison.booking is None:
                edits = list(self._merger.describe(row, booking, fields, fields))
                edited_fields = {edit.field for edit in edits}
                changes = [change for change in comparison.changes if change.field not in edited_fields]
                self._compared[row.index] = comparison._replace(changes=[*changes, *edits])

    def _share_conflict(self, group: Sequence[ListRow], conflict: Conflict) -> None:
        for row in group:
            comparison = self._compared[row.index]
            if comparison.booking is not None:  # the row may still amend its own booking, but releases no other
                own = [comparison.booking] if comparison.booking in comparison.former else []
                self._compared[row.index] = comparison._replace(former=own)
            elif comparison.conflict is None:
                self._compared[row.index] = self._comparer.report_conflict(
                    row, conflict, self._replaced[row], comparison.changes
                )

    def _running_sections(self, rows: Sequence[ListRow]) -> set[tuple[str, ...]]:
        """Return the names of the rows that have coming meetings, if the term is running."""
        calendar = self._term.calendar
        today = date_scope(calendar, self._since).first
        if calendar is None or today is None:
            return set()
        return {row.names for row in rows if not is_over(row.origin.times, calendar, today)}
