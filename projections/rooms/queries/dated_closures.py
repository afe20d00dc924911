"""Find closures by date for an audit, whichever term stores them.

Closed terms and past dates count too, unlike in `other_closures`.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from datetime import date
from functools import cache
from typing import TypeAlias

from projections.rooms.domain.catalog import ALL_ROOMS, positions_in
from projections.rooms.domain.exchange_obstacles import find_misplaced_closure
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.history.records import ClosureChange, TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacementQuery, RoomClosure

RoomsByTerm: TypeAlias = Mapping[str, AbstractSet[str]]
"""Single rooms, by their latest names in some terms. Unlike positions, names survive a new room list."""


def closures_on(
    history: RequestHistory, day: date, rooms_by_term: RoomsByTerm | None
) -> Iterator[tuple[str, RoomClosure]]:
    """Yield the closures that cover any part of a date, one for each room and event, with the term that stores them.

    If `rooms_by_term` is None, all rooms are selected.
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
    history: RequestHistory, first: date, last: date, rooms_by_term: RoomsByTerm | None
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
            is_selected = rooms is None or term.latest_id(change.room, change.seq) in rooms
            if not is_selected or calendar.last < first or last < calendar.first:
                continue
            # A reopening often has no last day, but affects only the times that were closed.
            times = change.scope if change.closes else old_times - change.times
            if applies_between(calendar, times, first, last):
                seqs.add(change.seq)
    return seqs


def _closures_not_dropped_before(
    history: RequestHistory, term: TermRoomHistory, rooms: AbstractSet[str] | None, day: date
) -> Iterator[RoomClosure]:
    """Yield a term's closures. Removing a room or closing the term drops them, but only from that day on."""
    for seq in term.catalog_change_seqs:
        removed_rooms = term.catalog_at(seq - 1).every & ~term.catalog_at(seq).every
        if removed_rooms and day <= history.moment(seq).day:
            query = PlacementQuery(history, term.name, seq - 1)
            yield from query.closures_by_event(removed_rooms & _room_mask(term, rooms, seq - 1))
    if term.closed_seq is None or day <= history.moment(term.closed_seq).day:
        yield from PlacementQuery(history, term.name).closures_by_event(_room_mask(term, rooms, history.seq))


def _room_mask(term: TermRoomHistory, rooms: AbstractSet[str] | None, seq: int) -> int:
    """Return the bitmask of the selected rooms in the catalog after event `seq`."""
    if rooms is None:
        return ALL_ROOMS
    catalog = term.catalog_at(seq)
    return catalog.mask(position for position in range(len(catalog.ids)) if term.latest_id(position, seq) in rooms)


def _applies_between(calendar: TermCalendar, times: Times, first: date, last: date) -> bool:
    """Return whether a closure's times include one of these dates. A closure ends with its term, and ignores breaks."""
    return times_within_term(calendar, times).overlaps(calendar.days(first, last))


def _calendar_of_change(term: TermRoomHistory, change: ClosureChange, latest_calendar: TermCalendar) -> TermCalendar:
    """Return the calendar that dates a change: usually the latest, because a closure grows and shrinks with its term.

    Week 1 can move, and days can be exchanged, once limited closures are lifted. That must not shift their dates.
    """
    calendar = term.calendar_at(change.seq)
    if calendar is None or change.scope == ALWAYS:
        return latest_calendar
    moves_week_one = calendar.week_one_start != latest_calendar.week_one_start
    return (
        calendar
        if moves_week_one or find_misplaced_closure(change.scope, calendar, latest_calendar)
        else latest_calendar
    )


def _selected_rooms(
    history: RequestHistory, rooms_by_term: RoomsByTerm | None, term: TermRoomHistory
) -> set[str] | None:
    """Return the latest names of a term's single rooms that share space with the selected rooms, or None for all."""
    if rooms_by_term is None:
        return None
    selected_rooms = set[str]()
    for name, rooms in rooms_by_term.items():
        source = history.terms[name]
        shared_rooms = translate_room_mask(_room_mask(source, rooms, history.seq), source.catalog, term.catalog)
        selected_rooms.update(term.catalog.ids[position] for position in positions_in(shared_rooms))
        # A room that only one of the terms has renamed or removed is no longer shared, but its closures still count.
        former_names = defaultdict[str | None, list[str]](list)
        for former_name in source.former:
            former_names[source.find_latest_id(former_name)].append(former_name)
        for room in rooms:
            parts_by_name = map(term.find_latest_part_ids, (room, *former_names[room]))
            selected_rooms.update(next(filter(None, parts_by_name), ()))
    return selected_rooms
