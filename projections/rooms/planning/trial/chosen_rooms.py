"""Find the bookings that are in rooms which a person chose, so that a plan does not move them."""

from projections.rooms.domain.origin import Origin
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.planning.term_bookings import ImportHistory, RoomSources
from projections.rooms.state.outcomes import CONFIRMED
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def find_chosen_rooms(
    state: WriteModel, term: Term, history: ImportHistory, *, overrides_edits: bool
) -> set[tuple[int, str, str]]:
    """Return the faculty id, transaction id and room of each such booking.

    A choice ends when the booking outgrows the room. With `overrides_edits`, a move of an imported booking does not
    count, because that is an edit of its row.
    """
    choices: dict[int, tuple[set[int], int]] = {}
    chosen_rooms = set(history.over_capacity)
    # Released bookings count too, and go first, because a replacement inherits the choice along with the room.
    outcomes = sorted(state.outcomes_in(term), key=lambda pair: pair[1].seq)
    for (faculty_id, request_id), outcome in outcomes:
        if outcome.ending != CONFIRMED:
            continue
        origin = Origin.from_stored(outcome.fit.origin)
        sources = history.room_sources.get(outcome.seq, RoomSources())
        positions = set(history.requested_rooms.get(outcome.seq, ()))
        if not (origin and overrides_edits):
            positions |= sources.by_hand
        accepted_seats = sources.accepted_seats
        for seq in origin.replaces if origin else ():
            earlier_positions, earlier_seats = choices.get(seq, ((), 0))
            positions.update(earlier_positions)
            accepted_seats = max(accepted_seats, earlier_seats)
        positions.intersection_update(outcome.positions)
        choices[outcome.seq] = positions, accepted_seats
        for position in sorted(positions):
            room = term.catalog.rooms[position]
            is_outgrown = room.seats > 0 and outcome.fit.seats > max(room.seats, accepted_seats)
            if not is_outgrown:
                chosen_rooms.add((faculty_id, transaction_id_of(request_id), room.id))
    return chosen_rooms
