"""Tell apart the closures of a room, which may overlap. A closure is identified by the event that recorded it."""

from collections import defaultdict
from operator import attrgetter

from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.periods import Times
from projections.rooms.history.records import ClosureLink, TermRoomHistory
from projections.rooms.history.store import RequestHistory


def records_closure_links(history: RequestHistory) -> bool:
    """Return whether new corrections may name the closures that they concern."""
    return history.directory.format_level >= SEVENTH_LEVEL


def closures_in_force(term: TermRoomHistory, seq: int) -> dict[int, dict[int, Times]]:
    """Return the remaining times of each closure after event `seq`, by single room and then by event, both in order."""
    restorations = {(link.seq, link.room) for link in term.closure_links if link.restores}
    times_by_room = defaultdict[int, dict[int, Times]](dict)
    for record in sorted(term.closure_records, key=attrgetter("seq")):
        if record.seq > seq:
            break
        closures = times_by_room[record.room]
        if isinstance(record, ClosureLink):
            if (times := closures.get(record.closure_seq)) is not None:
                closures[record.closure_seq] = times | record.times if record.restores else times - record.times
        elif not record.closes:
            # An event below format level 7 names no closures, and ends all of them at the times that it opens.
            for closure_seq in closures:
                closures[closure_seq] &= record.times
        elif (record.seq, record.room) not in restorations:
            closures[record.seq] = record.scope
    remaining = {}
    for room, closures in sorted(times_by_room.items()):
        if any(closures.values()):
            remaining[room] = {closure_seq: times for closure_seq, times in closures.items() if times}
    return remaining
