"""Find the closures that a reopening lifts, and those that already cover a new closure.

A term stores only when each room is closed, so a reopening lifts every closure on its dates, and a closure within
another of the same term leaves no record.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from ops.services.closures.closed_rooms import ClosedRooms, find_unknown_room
from ops.text.corrections import correction_times
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import times_within_term
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory


class ExistingClosure(NamedTuple):
    """A closure of some single rooms, and its times before a correction. `overlap` is the part that both have."""

    term: str
    rooms: tuple[str, ...]
    reason: str
    when: DatedTimes
    overlap: DatedTimes

    @property
    def remainder(self) -> DatedTimes:
        return self.when._replace(stored=self.when.stored - self.overlap.stored)


def find_lifted_closures(history: RequestHistory, command: CorrectPlacements) -> list[ExistingClosure]:
    """Return the closures that a correction would shorten or end by reopening rooms."""
    rooms = _single_rooms(history, command.term, command.reopens)
    return _closures_during(history, command, rooms) if rooms else []


def find_covering_closures(history: RequestHistory, command: CorrectPlacements) -> list[ExistingClosure]:
    """Return the closures of those rooms that the correction's term has already closed at all its times."""
    rooms = _single_rooms(history, command.term, command.closes)
    if not rooms:
        return []
    term = history.terms[command.term]
    calendar = term.calendar_at(history.seq)
    times = times_within_term(calendar, correction_times(command, calendar))
    closed_rooms = set()
    for position, closed_times in term.closures_at(history.seq).items():
        if not times - closed_times:
            closed_rooms.add(term.catalog.ids[position])
    return _closures_during(history, command, closed_rooms.intersection(rooms))


def _single_rooms(history: RequestHistory, term_name: str, rooms: Sequence[str]) -> tuple[str, ...]:
    """Return the parts of some rooms, or none if the term or a room is unknown, which the servers report."""
    term = history.terms.get(term_name)
    if not rooms or term is None or find_unknown_room(term.catalog, rooms):
        return ()
    return ClosedRooms(term.catalog, rooms).ids


def _closures_during(
    history: RequestHistory, command: CorrectPlacements, rooms: Collection[str]
) -> list[ExistingClosure]:
    term = history.terms[command.term]
    calendar = term.calendar_at(history.seq)
    times = correction_times(command, calendar)
    rooms_by_closure = defaultdict[tuple[int, Times], list[str]](list)
    for room, seq, closed_times in _closures_in_force(term):
        if room in rooms and times_within_term(calendar, closed_times & times):
            rooms_by_closure[seq, closed_times].append(room)
    closures = []
    for (seq, closed_times), closed_rooms in rooms_by_closure.items():
        summary = history.event_summary(seq)
        assert summary is not None, "a correction has a summary"
        closure = ExistingClosure(
            term=term.name,
            rooms=tuple(closed_rooms),
            reason=str(dict(summary.body)["reason"]),
            when=DatedTimes(closed_times, (), calendar),
            overlap=DatedTimes(closed_times & times, (), calendar),
        )
        closures.append(closure)
    return closures


def _closures_in_force(term: TermRoomHistory) -> Iterator[tuple[str, int, Times]]:
    """Yield each closure's room and event, and all its times that were not reopened since, even if others have them."""
    times_by_room = defaultdict[int, dict[int, Times]](dict)
    for change in term.closure_changes:
        times_by_seq = times_by_room[change.room]
        if change.closes:
            times_by_seq[change.seq] = change.scope
        for seq in times_by_seq:
            times_by_seq[seq] &= change.times
    for position, times_by_seq in sorted(times_by_room.items()):
        for seq, times in times_by_seq.items():
            yield term.latest_id(position, seq), seq, times
