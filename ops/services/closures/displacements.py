"""Find the events that moved a term's sections because of closures, whichever term stores those."""

from collections import defaultdict
from collections.abc import Iterator, Set
from functools import cached_property
from typing import NamedTuple

from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placement_differences import subtract_placements
from projections.rooms.domain.placements import unchanged_meetings
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.history.booking import Booking
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_uses import overlapping_terms


class RoomClosing(NamedTuple):
    """Event `seq` closed or emptied a single room at `times`."""

    seq: int
    room: str
    times: Times


class _SharedChange(NamedTuple):
    """A `ClosureChange` of any term, in this term's rooms and weeks. `source` is the term and its own position."""

    seq: int
    source: tuple[str, int]
    room: str
    times: Times
    scope: Times
    closes: bool


class Displacements:
    """The closures of some single rooms of a term until event `seq`, including those of overlapping terms."""

    def __init__(self, history: RequestHistory, term: TermRoomHistory, seq: int, rooms: Set[str]) -> None:
        self._history = history
        self._term = term
        self._seq = seq
        self._rooms = rooms
        self._other_terms = overlapping_terms(history, term, seq)
        self._changes = sorted(self._shared_changes(), key=lambda change: change.seq)
        self._closed_times = defaultdict[str, dict[tuple[str, int], Times]](dict)
        self._openings = defaultdict[str, dict[int, Times]](dict)
        """The times at which each event left a room without any closure."""
        self._replay_changes()

    def closed_times(self, room: str, *, in_all_terms: bool) -> Times:
        sources = self._closed_times[room].items()
        return union(times for (term, _), times in sources if in_all_terms or term == self._term.name)

    def times_opened_since(self, room: str, seq: int) -> Times:
        return union(times for opening_seq, times in self._openings[room].items() if opening_seq > seq)

    def closings(self) -> list[RoomClosing]:
        return [RoomClosing(change.seq, change.room, change.scope) for change in self._changes if change.closes]

    def vacating_events(self) -> Iterator[RoomClosing]:
        """Yield this term's events whose moves made way for a closure of one of the rooms."""
        ids = self._term.catalog_at(self._seq).ids
        own_seqs = {change.seq for change in self._term.closure_changes}
        for seq, position in self._term.vacated:
            if seq <= self._seq and seq not in own_seqs and ids[position] in self._rooms:
                yield RoomClosing(seq, ids[position], ALWAYS)
        for change in self._changes:
            if change.closes:
                is_own = change.source[0] == self._term.name
                seqs = [change.seq] if is_own else self._unlinked_moves.get(change.seq, [])
                yield from (RoomClosing(seq, change.room, change.scope) for seq in seqs)

    def times_moved_by_hand(self, booking: Booking, since_seq: int) -> Times:
        """Return the meetings that have left a room after an event, other than for a closure or a reopening.

        Finding a room for a meeting that a closure left without one is no move, so that meeting still returns.
        """
        times = NEVER
        for seq in booking.revision_seqs:
            if seq > since_seq and seq not in self._closure_seqs:
                old = booking.at(seq - 1)
                new = booking.at(seq)
                lost = subtract_placements(old.placements, new.placements)
                times |= union(each.times for each in lost) & unchanged_meetings(old.hours, new.hours)
        return times

    @cached_property
    def _closure_seqs(self) -> set[int]:
        """The events of this term that belong to a closure or a reopening of any room."""
        term = self._term
        seqs = {record.seq for record in term.closure_records}
        seqs.update(seq for seq, _ in term.vacated)
        return seqs.union(term.refills, *self._unlinked_moves.values())

    @cached_property
    def _unlinked_moves(self) -> dict[int, list[int]]:
        """For each closure of another term below format level 7: this term's earlier corrections with its reason."""
        closing_seqs = set[int]()
        for other in self._other_terms:
            linked_seqs = {seq for seq, _ in other.vacated}
            closing_seqs |= {change.seq for change in other.closure_changes if change.closes} - linked_seqs
        seqs_by_reason = defaultdict[str, set[int]](set)
        for booking in self._history.revised_bookings(self._term.name, self._seq) if closing_seqs else ():
            for seq in booking.revision_seqs:
                seqs_by_reason[self._reason_of(seq)].add(seq)
        moves = {}
        for closing_seq in closing_seqs:
            moves[closing_seq] = [seq for seq in seqs_by_reason[self._reason_of(closing_seq)] if seq < closing_seq]
        return moves

    def _reason_of(self, seq: int) -> str:
        summary = self._history.event_summary(seq)
        return "" if summary is None else str(dict(summary.body).get("reason", ""))

    def _shared_changes(self) -> Iterator[_SharedChange]:
        catalog = self._term.catalog_at(self._seq)
        for term in (self._term, *self._other_terms):
            for change in term.closure_changes:
                position = term.position_of(term.latest_id(change.room, change.seq))
                if change.seq > self._seq or position is None:
                    continue
                mask = 1 << position
                if term is not self._term:
                    mask = translate_room_mask(mask, term.catalog, self._term.catalog)
                # A position beyond the catalog belongs to a later list.
                for room in (catalog.ids[each] for each in positions_in(mask) if each < len(catalog.ids)):
                    if room in self._rooms:
                        times = self._in_own_weeks(term, change.times)
                        scope = self._in_own_weeks(term, change.scope)
                        yield _SharedChange(change.seq, (term.name, position), room, times, scope, change.closes)

    def _in_own_weeks(self, term: TermRoomHistory, times: Times) -> Times:
        if term is self._term:
            return times
        calendar = self._term.calendar_at(self._seq)
        other_calendar = term.calendar_at(self._seq)
        assert calendar is not None and other_calendar is not None, "only terms with dates overlap"
        return other_calendar.convert_to_calendar(times, calendar)

    def _replay_changes(self) -> None:
        links = (link for term in (self._term, *self._other_terms) for link in term.closure_links)
        restored_seqs = {link.seq: link.closure_seq for link in links if link.restores}
        for change in self._changes:
            sources = self._closed_times[change.room]
            openings = self._openings[change.room]
            old_times = union(sources.values())
            sources[change.source] = change.times
            if not change.closes:
                openings[change.seq] = openings.get(change.seq, NEVER) | (old_times - union(sources.values()))
            elif change.seq in restored_seqs:  # a reopening that was undone no longer counts
                for seq in openings:
                    if seq > restored_seqs[change.seq]:
                        openings[seq] -= change.scope
