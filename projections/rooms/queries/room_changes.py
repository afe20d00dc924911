"""Track which rooms new events have affected, so that results cached for the other rooms stay valid."""

from collections.abc import Iterable
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_uses import overlapping_terms

_WITHOUT_EFFECT: Final = ("ProgramRegistered", "AlertRaised")
"""The events that affect no room. Any other event without a request, such as a correction, may affect every room."""

_UNREAD_MAX: Final = 10_000
"""After more new events than this, recomputing everything is cheaper than reading them."""


class RoomChanges:
    """Answer which single rooms may have changed after a given event, also through a term that shares them.

    The answer errs on the side of more rooms.
    """

    def __init__(self, history: RequestHistory) -> None:
        self._history = history
        self._last_read_seq = self._complete_after_seq = history.seq
        self._last_change_seq_by_room: dict[str, dict[str, int]] = {}
        """The last event that affected each room, by term and room id, if it came after `_complete_after_seq`."""

    def changed_since(self, seq: int, term: str, among: Iterable[str] | None = None) -> set[str] | None:
        """Return which rooms of a term, or `among` the given ones, changed after event `seq`; None if any may have."""
        self._read_new_events()
        if seq < self._complete_after_seq:
            return None
        changed_seq = self._last_change_seq_by_room.get(term, {})
        return {room for room in (changed_seq if among is None else among) if changed_seq.get(room, 0) > seq}

    def _read_new_events(self) -> None:
        history, previous_seq = self._history, self._last_read_seq
        self._last_read_seq = history.seq
        bookings = self._bookings_changed_after(previous_seq)
        if bookings is None:
            self._complete_after_seq = history.seq
            self._last_change_seq_by_room.clear()
            return
        for booking in bookings:
            term = booking.term
            room_mask = term.catalog.mask(placement.room for placement in booking.placements)
            for affected in (term, *overlapping_terms(history, term, history.seq)):
                changed_seq = self._last_change_seq_by_room.setdefault(affected.name, {})
                ids = affected.catalog.ids
                for position in positions_in(translate_room_mask(room_mask, term.catalog, affected.catalog)):
                    changed_seq[ids[position]] = max(booking.seq, changed_seq.get(ids[position], 0))

    def _bookings_changed_after(self, seq: int) -> Iterable[Booking] | None:
        """Return each booking that changed after `seq`, as of its last event; None if any room may be affected."""
        history, bookings = self._history, {}
        if history.seq - seq > _UNREAD_MAX:
            return None
        for event_seq in range(seq + 1, history.seq + 1):
            if booking := history.booking_of_event(event_seq):
                bookings[booking.number] = booking
            elif history.event_type(event_seq) not in _WITHOUT_EFFECT:
                return None
        return bookings.values()
