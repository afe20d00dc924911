"""Find the edited bookings that an import released as missing, and whose sections have returned to the list."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from projections.rooms.planning.matching.inherited_edits import EditInheritance
from projections.rooms.planning.matching.list_row import ListRow, is_same_activity
from projections.rooms.planning.matching.regrouping import Section, is_same_room_kind, sections_of
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.state.outcomes import DENIED


class ReleasedEdits:
    """`released` are the term's released bookings, and `withdrawn` the list's requests that nothing has replaced."""

    def __init__(
        self, inheritance: EditInheritance, released: Iterable[TermBooking], withdrawn: Iterable[TermBooking]
    ) -> None:
        self._inheritance = inheritance
        self._released = {booking.outcome.seq: booking for booking in released}
        self._withdrawn = defaultdict[Section, list[TermBooking]](list)
        for booking in withdrawn:
            for section in sections_of(booking):
                self._withdrawn[section].append(booking)

    def behind(self, requests: Iterable[TermBooking]) -> list[TermBooking]:
        """Return the edited ones of these ended requests. A denial stands for the bookings that it was to succeed."""
        bookings: list[TermBooking] = []
        for request in requests:
            if request.outcome.ending == DENIED:
                bookings += [self._released[seq] for seq in request.origin.replaces if seq in self._released]
            else:
                bookings.append(request)
        return list(filter(self._inheritance.was_released_with_edits, dict.fromkeys(bookings)))

    def are_lost_by(self, row: ListRow) -> bool:
        """Return whether a section returns as a member of an existing class, which cannot take over its edits."""
        booked_names = {name for booking in row.former for name in booking.names}
        requests = [booking for booking in row.former if booking.outcome.ending == DENIED]
        for faculty_id, name in sections_of(row):
            if name not in booked_names:
                requests += _last_withdrawn(self._withdrawn.get((faculty_id, name), ()))
        inheritance = self._inheritance
        for booking in self.behind(requests):
            is_same_class = is_same_activity(row, booking) and is_same_room_kind(row, booking)
            # A move for a closure is no edit.
            if is_same_class and (inheritance.has_edits(booking) or inheritance.chosen_rooms(booking)):
                return True
        return False


def _last_withdrawn(requests: Sequence[TermBooking]) -> list[TermBooking]:
    """Leave out the requests that had ended before the section's latest one was made."""
    last_seq = max((request.outcome.seq for request in requests), default=0)
    return [request for request in requests if (request.outcome.released_seq or request.outcome.seq) >= last_seq]
