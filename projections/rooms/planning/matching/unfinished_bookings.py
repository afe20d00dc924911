"""Find the new bookings to which an interrupted import may not have copied all edits.

Until an old booking is released, it alone has the class's edits. The booking of a row that returns has a mark instead,
because its predecessor was released earlier.
"""

from collections.abc import Sequence

from projections.rooms.planning.term_bookings import Outcomes, TermBooking
from projections.rooms.state.outcomes import CONFIRMED


def find_unfinished_bookings(
    bookings: Sequence[TermBooking], outcomes: Outcomes
) -> dict[TermBooking, list[TermBooking]]:
    """Return each unfinished one of these bookings, with the active bookings that it was to replace."""
    active = {booking.outcome.seq: booking for booking in bookings if booking.is_active}
    unfinished: dict[TermBooking, list[TermBooking]] = {}
    confirmed_seqs = None
    for booking in active.values():
        origin = booking.origin
        if origin.is_unfinished:
            unfinished[booking] = []
        # A booking that was made by hand for a denied row inherits that row's origin, with its room counts.
        elif origin.replaces and not origin.room_counts and not active.keys().isdisjoint(origin.replaces):
            confirmed_seqs = confirmed_seqs or {outcome.seq for _, outcome in outcomes if outcome.ending == CONFIRMED}
            replaced_seqs = confirmed_seqs.intersection(origin.replaces)
            if replaced_seqs <= active.keys():
                unfinished[booking] = [active[seq] for seq in sorted(replaced_seqs)]
    return unfinished
