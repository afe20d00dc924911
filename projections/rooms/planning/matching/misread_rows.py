"""Pair rows with the bookings that an earlier release made of them, when it read them differently."""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.meeting_times import hours_overlap, meetings
from projections.rooms.planning.connected_groups import connected_groups
from projections.rooms.planning.matching.list_row import ListRow, is_same_activity, room_kind
from projections.rooms.planning.matching.pairing_pool import Item, PairingPool, weekly_key
from projections.rooms.planning.term_bookings import TermBooking


def pair_misread_weeks(pool: PairingPool, misread: Mapping[ListRow, Sequence[TermBooking]]) -> None:
    """Let rows amend or replace the bookings that were made from them with other weeks."""
    bookings_by_row = {}
    for row in pool.open_rows() if misread else ():
        bookings = [booking for booking in pool.open_bookings(misread.get(row, ())) if booking.names == row.names]
        # A request without rooms counts only if it was the row's last.
        if found := [booking for booking in bookings if booking.is_active] or bookings[-1:]:
            bookings_by_row[row] = found
    for rows in connected_groups(bookings_by_row):
        bookings = list(dict.fromkeys(booking for row in rows for booking in bookings_by_row[row]))
        if all(len(bookings_by_row[row]) == len(bookings) == len(rows) for row in rows):
            # Parallel classes have the same times, but each row still has its booking's transaction id.
            for row in sorted(rows, key=lambda row: all(row.request.key != each.request.key for each in bookings)):
                unpaired = [booking for booking in bookings if booking not in pool.paired]
                pool.pair(row, max(unpaired, key=lambda booking: booking.request.key == row.request.key))
            continue
        for booking in bookings:
            if booking.is_active:
                pool.replace([row for row in rows if booking in bookings_by_row[row]], booking)


def pair_exams_without_dates(pool: PairingPool, bookings: Sequence[TermBooking]) -> None:
    """Pair exams with the weekly bookings without an origin that have their section, hours and size."""

    def key(item: Item) -> Hashable:
        is_short = is_short_event(item.origin.times)
        is_candidate = is_short if isinstance(item, ListRow) else not is_short
        return (weekly_key(item), item.origin.seats) if is_candidate else None

    older_imports = [booking for booking in bookings if booking.is_active and not booking.has_origin]
    for row, booking in pool.only_pairs(older_imports, key):
        is_same_kind = room_kind(row) == room_kind(booking) or not row.request.has_stated_field("rooms")
        if is_same_kind and pool.may_change(row, booking):
            pool.pair(row, booking)


def pair_misread_names(pool: PairingPool, bookings: Sequence[TermBooking]) -> None:
    """Let open rows replace a request without an origin if they cover each of its meetings.

    Reading more columns turns `BIOL` into `BIOL 1400` and `BIOL 2300`, or joins rows into one section.
    """
    unpaired = pool.open_bookings(booking for booking in bookings if not booking.has_origin)
    if not unpaired:
        return
    successors = _Successors(pool.open_rows(), {booking.request.course for booking in pool.paired})
    covered = set[tuple[ListRow, Hashable]]()
    misread = []
    # The largest request has the fewest rows to choose from.
    for booking in sorted(unpaired, key=lambda booking: -booking.origin.seats):
        by_meeting = successors.candidate_rows(booking)
        if not all(by_meeting.values()):
            continue
        if booking.request.course not in successors.listed_courses:
            misread += [(row, booking) for rows in by_meeting.values() for row in rows]
        if booking.is_active:
            # Each meeting passes to the smallest row that has none at that time yet.
            chosen = [
                (min(rows, key=lambda row: ((row, meeting) in covered, row.origin.seats)), meeting)
                for meeting, rows in by_meeting.items()
            ]
            covered.update(chosen)
            pool.replace(list(dict.fromkeys(row for row, _ in chosen)), booking)
    for row, booking in misread:
        # A request without rooms is the better explanation of why a row has none.
        if row.is_unpaired and (row.misread_as is None or row.misread_as.is_active):
            row.misread_as = booking


class _Successors:
    """Find the rows from which an earlier release may have made a request."""

    def __init__(self, rows: Sequence[ListRow], paired_courses: set[tuple[int, str]]) -> None:
        self.listed_courses = paired_courses | {row.request.course for row in rows}
        self._rows = defaultdict[Hashable, list[ListRow]](list)
        for row in rows:
            for meeting in meetings(row.origin.times.hours):
                for word in set(row.request.program.split()):
                    self._rows[row.request.faculty_id, row.request.requirements.group, word, meeting].append(row)

    def candidate_rows(self, booking: TermBooking) -> dict[Hashable, list[ListRow]]:
        """Return the possible rows for each of a request's meetings."""
        key = booking.request.faculty_id, booking.outcome.fit.group, *booking.request.program.split()[:1]
        candidates: dict[Hashable, list[ListRow]] = {}
        for meeting in meetings(booking.outcome.fit.hours):
            rows = self._rows.get((*key, meeting), ())
            candidates[meeting] = [row for row in rows if self._is_successor(row, booking)]
        return candidates

    def _is_successor(self, row: ListRow, booking: TermBooking) -> bool:
        program = booking.request.program
        has_words = {*program.split()} <= {*row.request.program.split()}
        has_name = row.request.program == program if booking.request.course in self.listed_courses else has_words
        # A row's enrollment may now be the larger of two columns.
        has_size = row.origin.seats >= booking.origin.seats and room_kind(row) == room_kind(booking)
        overlaps = is_same_activity(row, booking) and hours_overlap(booking.outcome.hours, row.origin.times.times)
        return has_name and has_size and overlaps
