"""List what occupies a term's rooms: its requests, the past meetings of released ones, and overlapping terms."""

from collections.abc import Collection, Iterable, Iterator
from datetime import date
from functools import cache, partial
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import hours_from_spans
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import remaining_after_release
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.history.records import OccupiedRoom, TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.upcoming import upcoming_times


class RoomUse(NamedTuple):
    """A use of rooms that `RequestHistory.room_occupants` does not report for the term in question.

    term     the term that the use belongs to
    holder   the request that has the rooms, or None for a closure
    rooms    a bitmask of single rooms in the catalog of the term in question
    times    the times in effect, in the weeks of the term in question
    """

    term: str
    holder: OccupiedRoom | None
    rooms: int
    times: Times

    def dated_times(self, calendar: TermCalendar | None) -> DatedTimes:
        """Return the times with the calendar of the term in question, for showing them."""
        return DatedTimes(
            self.times, () if self.holder is None else hours_from_spans(self.times.spans, False), calendar
        )


def occupant_times(
    history: RequestHistory, holder: OccupiedRoom, seq: int, calendar: TermCalendar | None, today: date | None = None
) -> DatedTimes | None:
    """Return when an occupant has its room after event `seq`: with `today`, as in `upcoming_times`."""
    booking = history.booking(holder.row, seq)
    hours = booking.hours
    times = booking.times_in(holder.position) if booking.revision_seqs else Times.of(hours)
    dated_times = DatedTimes(times, hours, calendar)
    return dated_times if today is None else upcoming_times(dated_times, booking.requirements, today)


def occupants(
    history: RequestHistory,
    term: TermRoomHistory,
    seq: int,
    rooms: Collection[str] | None = None,
    *,
    today: date | None = None,
    with_past: bool = False,
    until_closing: bool = False,
) -> Iterator[tuple[OccupiedRoom, DatedTimes]]:
    """Yield `RequestHistory.room_occupants` with their times, and with `with_past` also `past_occupants`.

    `until_closing` describes a closed term's final state, which lacks the meetings after its closing.
    """
    calendar = term.calendar_at(seq)
    catalog = term.catalog_at(seq)
    uses = [
        (holder, occupant_times(history, holder, seq, calendar, today))
        for holder in history.room_occupants(term, seq, rooms)
    ]
    for holder, past_times in past_occupants(history, term, seq) if with_past else ():
        room = catalog.rooms[holder.position]
        if rooms is None or any(name in rooms for name in (room.id, *room.parts)):
            uses.append((holder, past_times))
    omits_meetings = until_closing and term.closed_seq is not None
    for holder, dated_times in uses:
        if dated_times and omits_meetings and (dropped_times := history.booking(holder.row).dropped_times):
            dated_times = dated_times._replace(stored=dated_times.stored - dropped_times)
            if not dated_times.times:
                continue
        if dated_times is not None:
            yield holder, dated_times


def past_occupants(
    history: RequestHistory, term: TermRoomHistory, seq: int
) -> Iterator[tuple[OccupiedRoom, DatedTimes]]:
    """Yield the rooms that released requests keep for the meetings before their release, with those meetings."""
    catalog = term.catalog_at(seq)
    for booking in history.past_bookings(term.name, seq):
        for position, times, as_lab in remaining_after_release(booking.past_placements, booking.dropped_times):
            is_mobile = as_lab and not catalog.bits[position] & catalog.labs
            yield OccupiedRoom(position, booking.row, False, is_mobile), booking.dated_times(times)


def past_uses(history: RequestHistory, term: TermRoomHistory, seq: int) -> list[RoomUse]:
    """Return the past meetings that still block their rooms. The servers free a room that a new list changes."""
    uses = []
    for holder, dated_times in past_occupants(history, term, seq):
        released_seq = history.booking(holder.row, seq).ended_seq
        later_lists = (list_seq for list_seq in term.catalog_change_seqs if released_seq < list_seq <= seq)
        if all(
            term.catalog_at(later).has_unchanged_room(holder.position, term.catalog_at(later - 1))
            for later in later_lists
        ):
            uses.append(RoomUse(term.name, holder, term.catalog_at(seq).bits[holder.position], dated_times.times))
    return uses


def overlapping_terms(history: RequestHistory, term: TermRoomHistory, seq: int) -> list[TermRoomHistory]:
    """Return the other terms that are open after event `seq` and share their rooms with this one."""
    if (calendar := term.calendar_at(seq)) is None:
        return []
    return [other for other in terms_overlapping(history, calendar, seq) if other is not term]


def terms_overlapping(history: RequestHistory, calendar: TermCalendar, seq: int) -> list[TermRoomHistory]:
    """Return the terms that are open after event `seq` and share a date with this calendar."""
    overlapping = []
    for term in history.terms.values():
        term_calendar = None if 0 < (term.closed_seq or 0) <= seq else term.calendar_at(seq)
        if term_calendar is not None and term_calendar.overlaps(calendar):
            overlapping.append(term)
    return overlapping


def uses_in_other_terms(history: RequestHistory, term: TermRoomHistory, seq: int) -> list[RoomUse]:
    """Return the holds, bookings, past meetings and closures of other terms that fall on this term's dates."""
    return uses_in_terms(
        history, overlapping_terms(history, term, seq), term.catalog_at(seq), term.calendar_at(seq), seq
    )


def uses_in_terms(
    history: RequestHistory, terms: Iterable[TermRoomHistory], catalog: Catalog, calendar: TermCalendar | None, seq: int
) -> list[RoomUse]:
    """Return what overlapping `terms` do with the rooms of `catalog` on the dates of `calendar`."""
    uses = []
    for other in terms:
        other_catalog = other.catalog_at(seq)
        other_calendar = other.calendar_at(seq)
        assert calendar is not None and other_calendar is not None
        convert = cache(partial(other_calendar.convert_to_calendar, target=calendar))
        entries: list[tuple[OccupiedRoom | None, int, Times]] = [
            (holder, other_catalog.bits[holder.position], dated_times.times)
            for holder, dated_times in occupants(history, other, seq)
        ]
        entries += [(use.holder, use.rooms, use.times) for use in past_uses(history, other, seq)]
        entries += [
            (None, 1 << room, times_within_term(other_calendar, times))
            for room, times in other.closures_at(seq).items()
        ]
        for holder, other_rooms, other_times in entries:
            if (times := convert(other_times)) and (rooms := translate_room_mask(other_rooms, other_catalog, catalog)):
                uses.append(RoomUse(other.name, holder, rooms, times))
    return uses
