"""Internal: find closures by date for an audit, whichever term stores them.

Closed terms and past dates count too, unlike in `other_closures`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import date
from functools import cache

from projections.rooms.domain.catalog import ALL_ROOMS, positions_in
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.history.records import ClosureChange
from projections.rooms.history.store import RequestHistory, TermRoomHistory
from projections.rooms.queries.placements import PlacementQuery, RoomClosure


def closures_on(
    history: RequestHistory, day: date, rooms_by_term: Mapping[str, int] | None
) -> Iterator[tuple[str, RoomClosure]]:
    """Yield the closures that cover any part of a date, one for each room and event, with the term that stores them.

    `rooms_by_term` selects rooms, as bitmasks in the catalogs of some terms. None selects all rooms.
    """
    for term in history.terms.values():
        calendar = term.calendar_at(history.seq)
        if calendar is None or day not in calendar:
            continue
        rooms = _selected_rooms(history, rooms_by_term, term)
        for closure in _closures_not_dropped_before(history, term, rooms, day):
            if _applies_between(calendar, closure.when.stored, day, day):
                yield term.name, closure


def closure_seqs_between(
    history: RequestHistory, first: date, last: date, rooms_by_term: Mapping[str, int] | None
) -> set[int]:
    """Return the events that closed or reopened a room on any date from `first` to `last`. See `closures_on`."""
    applies_between = cache(_applies_between)  # the rooms of a building share their times
    seqs = set()
    for term in history.terms.values():
        latest_calendar = term.calendar_at(history.seq)
        if latest_calendar is None or not term.closure_changes:
            continue
        rooms = _selected_rooms(history, rooms_by_term, term)
        closed_times: dict[int, Times] = {}
        for change in term.closure_changes:
            old_times = closed_times.get(change.room, NEVER)
            closed_times[change.room] = change.times
            calendar = _calendar_of_change(term, change, latest_calendar)
            if not rooms >> change.room & 1 or calendar.last < first or last < calendar.first:
                continue
            # A reopening often has no last day, but affects only the times that were closed.
            times = change.scope if change.closes else old_times - change.times
            if applies_between(calendar, times, first, last):
                seqs.add(change.seq)
    return seqs


def _closures_not_dropped_before(
    history: RequestHistory, term: TermRoomHistory, rooms: int, day: date
) -> Iterator[RoomClosure]:
    """Yield a term's closures. Removing a room or closing the term drops them, but only from that day on."""
    for seq in term.catalog_change_seqs:
        removed_rooms = rooms & term.catalog_at(seq - 1).every & ~term.catalog_at(seq).every
        if removed_rooms and day <= history.moment(seq).day:
            yield from PlacementQuery(history, term.name, seq - 1).closures_by_event(removed_rooms)
    if term.closed_seq is None or day <= history.moment(term.closed_seq).day:
        yield from PlacementQuery(history, term.name).closures_by_event(rooms)


def _applies_between(calendar: TermCalendar, times: Times, first: date, last: date) -> bool:
    """Return whether a closure's times include one of these dates. A closure ends with its term, and ignores breaks."""
    return times_within_term(calendar, times).overlaps(calendar.days(first, last))


def _calendar_of_change(term: TermRoomHistory, change: ClosureChange, latest_calendar: TermCalendar) -> TermCalendar:
    """Return the calendar that dates a change: usually the latest, because a closure grows and shrinks with its term.

    Week 1 can move once all limited closures are lifted, which must not shift their dates.
    """
    calendar = term.calendar_at(change.seq)
    if calendar is None or change.scope == ALWAYS or calendar.week_one_start == latest_calendar.week_one_start:
        return latest_calendar
    return calendar


def _selected_rooms(history: RequestHistory, rooms_by_term: Mapping[str, int] | None, term: TermRoomHistory) -> int:
    """Return the single rooms of a term that share space with the selected rooms."""
    if rooms_by_term is None:
        return ALL_ROOMS
    selected_rooms = 0
    for name, rooms in rooms_by_term.items():
        source = history.terms[name]
        selected_rooms |= translate_room_mask(rooms, source.catalog, term.catalog)
        # A room that only one of the terms has renamed or removed is no longer shared, but its closures still count.
        for position in positions_in(rooms):
            selected_rooms |= _room_with_same_name(source, position, term)
    return selected_rooms


def _room_with_same_name(source: TermRoomHistory, position: int, target: TermRoomHistory) -> int:
    """Return the bitmask in `target` of a room of `source`, found by its current or else a former name, or 0."""
    former_names = [name for name, former_position in source.former.items() if former_position == position]
    for name in (source.catalog.ids[position], *former_names):
        if (target_position := target.position_of(name)) is not None:
            return target.catalog.bits[target_position]
    return 0
