"""Find the meetings that an interrupted import changed, and may not have seated.

Their rows are unchanged when the list is sent again, so only the history shows them. The log does not record whether an
import finished. A finished one left no meeting that a free room could seat, however, so seating its meetings again
changes nothing, unless a room has become free since.
"""

from collections.abc import Collection, Mapping

from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import times_in_room
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.term_bookings import MeetingsByBooking, RoomSources
from projections.rooms.planning.trial.seating import meetings_to_seat


def read_unseated_meetings(
    history: RequestHistory, term: str, import_ids: Collection[str], room_sources: Mapping[int, RoomSources]
) -> dict[str, MeetingsByBooking]:
    """Return the meetings that each of these imports may have left without a room or seats."""
    unseated: dict[str, MeetingsByBooking] = {}
    for booking in history.revised_bookings(term) if import_ids else ():
        # Skip bookings that were corrected after the import, because a small room may then be deliberate.
        import_id = _import_id(history, _last_change_seq(booking))
        if import_id in import_ids and (times := _unseated_times(history, booking, import_id)):
            if _import_id(history, booking.number) == import_id:  # a small room that it took over was chosen
                chosen = room_sources.get(booking.answered_seq, RoomSources()).by_hand
                times -= union(map(booking.times_in, chosen))
            unseated.setdefault(import_id, {})[booking.key] = times
    for import_id, bookings in unseated.items():
        last_seq = max(seq for seq, each in history.attributed_events() if each.import_id == import_id)
        vacated = _times_vacated_after(history, term, last_seq)
        unseated[import_id] = {key: times - vacated for key, times in bookings.items()}
    return unseated


def _last_change_seq(booking: Booking) -> int:
    changes = (seq for seq in reversed(booking.revision_seqs) if not booking.step_at(seq).changes_only_question)
    return next(changes, booking.revision_seqs[-1])


def _import_id(history: RequestHistory, seq: int) -> str:
    attribution = history.attribution(seq)
    return attribution.import_id if attribution else ""


def _unseated_times(history: RequestHistory, booking: Booking, import_id: str) -> Times:
    if booking.state != CONFIRMED or not _may_lack_seats(booking):
        return NEVER
    first_seq = min(seq for seq in booking.revision_seqs if _import_id(history, seq) == import_id)
    return meetings_to_seat(booking.at(first_seq - 1).to_state(), booking.to_state())


def _may_lack_seats(booking: Booking) -> bool:
    """This quick test ignores dates. It spares a repeated list the exact one for most of its changed classes."""
    requirements = booking.requirements
    if requirements.headcount or booking.unplaced_times:
        return True
    highest = max((requirements.seats, *(seats for _, seats in requirements.earlier_seats)))
    rooms = booking.term.catalog.rooms
    return any(0 < rooms[room].seats < highest for room, _, _ in booking.placements)


def _times_vacated_after(history: RequestHistory, term: str, seq: int) -> Times:
    """Return the times at which a room may have become free after an event."""
    rooms = history.terms[term]
    has_new_closures = any(change.seq > seq for change in rooms.closure_changes)
    if has_new_closures or rooms.catalog_at(seq) != rooms.catalog:
        return ALWAYS
    vacated = NEVER
    for booking in map(history.booking, history.rows_changed_after(seq)):
        if booking.term is rooms and booking.number <= seq:
            kept = () if booking.ended_seq else booking.placements
            for room, times, _ in booking.at(seq).placements:
                vacated |= times - times_in_room(kept, room)
    return vacated
