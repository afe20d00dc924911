"""Find the released bookings of a row's section, so that a row that returns does not book its past again."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from datetime import date, timedelta

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.periods import Times, union
from projections.rooms.planning.matching.meeting_edits import listed_meetings
from projections.rooms.planning.matching.row_identity import Listed, RowIds, has_become_exam_or_course
from projections.rooms.planning.term_bookings import ImportHistory, TermBooking
from projections.rooms.state.term import Term


class ReleasedSections:
    """The released bookings of a term, by the names and the row id of their sections.

    `replaced` are the bookings that the import is about to release, because new requests replace them.
    """

    def __init__(
        self,
        bookings: Iterable[TermBooking],
        replaced: Iterable[TermBooking],
        term: Term,
        history: ImportHistory,
        row_ids: RowIds,
    ) -> None:
        self._term = term
        self._row_ids = row_ids
        self._replaced_by_key = defaultdict[Hashable, list[TermBooking]](list)
        for booking in replaced:
            for key in self._keys_of(booking):
                self._replaced_by_key[key].append(booking)
        self._bookings_by_key = defaultdict[Hashable, list[TermBooking]](list)
        for booking in bookings:
            # A booking that was undone or made by hand matters only if it has met.
            was_listed = booking.is_imported and booking.outcome.seq not in history.undone
            if booking.outcome.fit.hours and (was_listed or booking.past_times(term)):
                for key in self._keys_of(booking):
                    self._bookings_by_key[key].append(booking)

    def bookings_of(self, row: Listed) -> list[TermBooking]:
        """Return the released bookings that a row continues, oldest first."""
        candidates = {booking for key in self._keys_of(row) for booking in self._bookings_by_key.get(key, ())}
        bookings = [booking for booking in candidates if self._is_same_activity(row, booking)]
        return sorted(bookings, key=lambda booking: booking.outcome.seq)

    def is_being_replaced(self, row: Listed) -> bool:
        """Return whether a row continues a booking that keeps its past meetings once the import has released it."""
        candidates = (booking for key in self._keys_of(row) for booking in self._replaced_by_key.get(key, ()))
        return any(self._is_same_activity(row, booking) for booking in candidates)

    def last_holder(self, row: Listed, bookings: Sequence[TermBooking]) -> TermBooking:
        """Return the latest of these bookings in which meetings of a row took place, or else the latest of all."""
        times = Times.of(row.origin.times.times)
        return next((each for each in reversed(bookings) if each.past_times(self._term).overlaps(times)), bookings[-1])

    def first_free_day(self, bookings: Iterable[TermBooking], today: date) -> date:
        """Return today, or tomorrow if one of these bookings kept a meeting of today."""
        assert self._term.calendar is not None
        past_times = union(booking.past_times(self._term) for booking in bookings)
        has_met_today = past_times.overlaps(self._term.calendar.days(today, today))
        return today + timedelta(days=1) if has_met_today else today

    def _keys_of(self, item: Listed) -> Iterator[Hashable]:
        yield from (("name", name_key(name)) for name in item.names)
        if row_id := self._row_ids.stable_id(item):
            yield "id", row_id

    def _is_same_activity(self, row: Listed, booking: TermBooking) -> bool:
        """Return False for a section of another list, and for a section's exam as against its classes."""
        new, old = row.origin, booking.origin
        if old.list_name not in ("", new.list_name):
            return False
        if is_short_event(new.times) == is_short_event(old.times) or new.times.hours == old.times.hours:
            return True
        if self._has_taken_place(row, booking):  # such as a meeting that was moved by hand
            return True
        return has_become_exam_or_course(
            row, booking, has_same_id=not self._row_ids.are_different_sections(row, booking)
        )

    def _has_taken_place(self, row: Listed, booking: TermBooking) -> bool:
        """Return whether a row states only past meetings of a booking."""
        calendar = self._term.calendar
        assert calendar is not None
        meetings = listed_meetings(row.origin.times, calendar)
        return bool(meetings) and meetings.issubset(calendar.occurrences(booking.past_times(self._term)))
