"""Read from the log what an import's rows got on their taken dates. A reply names only their rooms."""

from collections.abc import Iterable

from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.preview_results import PreviewRow
from projections.rooms.planning.trial.taken_dates import room_of_meeting


def read_booked_dates(history: RequestHistory, rows: Iterable[PreviewRow]) -> dict[str, PreviewRow]:
    """Return the rows that the log has, by transaction id, with the rooms that their `taken_dates` really got."""
    booked_rows = {}
    for row in rows:
        faculty_id, transaction_id = row.wish.key
        bookings = history.bookings_with_id(transaction_id, faculty_id)
        if not bookings or not bookings[-1].confirmed_seq:
            continue
        booking = bookings[-1].to_state()
        taken_dates = []
        # Without its planned room, the request was decided like any other, and has one room for all its meetings.
        has_usual_room = any(room.id == row.usual_room for room in booking.rooms_during(booking.meetings))
        for taken in row.taken_dates if has_usual_room else ():
            room_id = room_of_meeting(booking, taken.meeting)
            if room_id != row.usual_room:
                taken_dates.append(taken._replace(room=room_id))
        previewed = {taken.meeting for taken in row.taken_dates}
        unplaced = {*row.unplaced} - previewed | {taken.meeting for taken in taken_dates if not taken.room}
        booked_rows[transaction_id] = row._replace(taken_dates=taken_dates, unplaced=sorted(unplaced))
    return booked_rows
