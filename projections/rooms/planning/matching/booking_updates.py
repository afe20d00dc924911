"""Choose how a booking gets the fields of its row: by an amendment, a move or a new request."""

from collections.abc import Sequence

from projections.rooms.commands import Amendment
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import NamedTexts
from projections.rooms.planning.matching.comparison_results import InheritedEdits, RowComparison
from projections.rooms.planning.matching.inherited_edits import EditInheritance
from projections.rooms.planning.matching.inherited_values import with_origin
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.raised_enrollments import ListedEnrollment
from projections.rooms.planning.matching.row_changes import (
    ROOM,
    ROOMS,
    SEATS,
    FieldChange,
)
from projections.rooms.planning.matching.row_merger import RowMerger
from projections.rooms.planning.term_bookings import TermBooking


class BookingUpdates:
    """Build the comparison of a row whose fields `RowComparer` has chosen.

    `listed_enrollments` gets, by index, the amended rows whose new enrollment is only for the meetings that were not
    raised above it.
    """

    def __init__(self, merger: RowMerger, inheritance: EditInheritance) -> None:
        self._merger = merger
        self._inheritance = inheritance
        self.listed_enrollments: dict[int, ListedEnrollment] = {}

    def change(
        self,
        row: ListRow,
        booking: TermBooking,
        imported: Sequence[str],
        applied: Sequence[str],
        changes: Sequence[FieldChange],
    ) -> RowComparison:
        """Give a booking the `applied` fields of its row, and record the `imported` ones in its origin."""
        merger = self._merger
        origin = merger.merged_origin(row, booking, imported)
        if not merger.needs_new_request(row, booking, applied):
            if ROOM in applied:
                return self._change_with_room(row, booking, imported, applied, changes)
            amendment = merger.amendment(row, booking, applied, origin)
            return RowComparison(row.request, booking, amendment, [booking], changes)
        request = row.request._replace(is_spread=booking.request.is_spread)
        if ROOMS not in applied:
            request = request._replace(classrooms=booking.request.classrooms, labs=booking.request.labs)
        requirements = merger.merged_requirements(row, booking, applied)
        request = with_origin(request, requirements, origin._replace(replaces=(booking.outcome.seq,)))
        is_overridden = ROOM in applied and self._inheritance.has_left_named_room(booking)
        chosen_rooms = frozenset() if is_overridden else self._inheritance.chosen_rooms(booking)
        return RowComparison(request, former=[booking], changes=changes, inherited=InheritedEdits(row, chosen_rooms))

    def change_some_enrollments(
        self,
        row: ListRow,
        booking: TermBooking,
        imported: Sequence[str],
        applied: Sequence[str],
        changes: Sequence[FieldChange],
    ) -> RowComparison:
        """Leave the enrollments to a later step, because an amendment gives all its dates the same."""
        enrollment = ListedEnrollment(booking.origin.seats, row.origin.seats)
        other_fields = [field for field in applied if field != SEATS]
        comparison = self.change(row, booking, imported, other_fields, changes)
        # The origin follows in that step too. Otherwise an interruption would make the old number look like an edit.
        if (amendment := comparison.amendment) is not None:
            self.listed_enrollments[row.index] = enrollment
            return comparison._replace(
                amendment=amendment._replace(origin=_with_seats(amendment.origin, enrollment.base))
            )
        assert comparison.inherited is not None
        requirements = comparison.request.requirements
        requirements = requirements._replace(origin=_with_seats(requirements.origin, enrollment.base))
        return comparison._replace(
            request=comparison.request._replace(fit=requirements),
            inherited=comparison.inherited._replace(enrollment=enrollment),
        )

    def _change_with_room(
        self,
        row: ListRow,
        booking: TermBooking,
        imported: Sequence[str],
        applied: Sequence[str],
        changes: Sequence[FieldChange],
    ) -> RowComparison:
        """Apply the other fields first, because the new room may be free only at the new times."""
        origin = self._merger.merged_origin(row, booking, imported)
        amendment = self._merger.amendment(row, booking, applied, origin._replace(room=booking.origin.room))
        return RowComparison(
            row.request,
            booking,
            amendment if imported != [ROOM] else None,
            [booking],
            changes,
            room_amendment=Amendment(*booking.request.key, origin=origin.to_stored()),
        )


def _with_seats(stored_origin: NamedTexts | None, seats: int) -> NamedTexts:
    origin = Origin.from_stored(stored_origin or ())
    assert origin is not None
    return origin._replace(seats=seats).to_stored()
