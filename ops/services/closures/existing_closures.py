"""Find the closures that a reopening meets or lifts, and those that already cover a new closure."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import NamedTuple

from ops.services.closures.closed_rooms import ClosedRooms, find_unknown_room
from ops.text.corrections import correction_times
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.term_calendar import times_within_term
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closures_in_force import closures_in_force
from projections.rooms.queries.room_uses import overlapping_terms


class ExistingClosure(NamedTuple):
    """The closure that event `seq` recorded, in those single rooms where it has the same times.

    `when` holds its times before a correction, and `overlap` the part that the correction concerns.
    """

    term: str
    seq: int
    rooms: tuple[str, ...]
    reason: str
    when: DatedTimes
    overlap: DatedTimes

    @property
    def remainder(self) -> DatedTimes:
        return self.when._replace(stored=self.when.stored - self.overlap.stored)


def find_closures(history: RequestHistory, term: str, rooms: Sequence[str], times: Times) -> list[ExistingClosure]:
    """Return the closures that one term has of some single rooms at any of these times."""
    room_set = frozenset(rooms)
    return _select_closures(history, term, lambda room, _: times if room in room_set else NEVER)


def find_met_closures(history: RequestHistory, command: CorrectPlacements) -> list[ExistingClosure]:
    """Return the closures, in any term, that cover the rooms of `command.reopens` at some of the command's times."""
    if not _single_rooms(history, command.term, command.reopens):
        return []
    term = history.terms[command.term]
    rooms = ClosedRooms(term.catalog, command.reopens)
    calendar = term.calendar_at(history.seq)
    times = correction_times(command, calendar)
    closures = find_closures(history, term.name, rooms.ids, times)
    for other in overlapping_terms(history, term, history.seq):
        other_calendar = other.calendar_at(history.seq)
        assert calendar is not None and other_calendar is not None, "only terms with dates overlap"
        other_times = calendar.convert_to_calendar(times, other_calendar)
        closures += find_closures(history, other.name, rooms.ids_in(other.catalog), other_times)
    return closures


def find_lifted_closures(history: RequestHistory, command: CorrectPlacements) -> list[ExistingClosure]:
    """Return the closures that a correction would shorten or end."""
    if command.term not in history.terms or not command.concerns_closures:
        return []
    if command.lifts:
        lifted_times = defaultdict[tuple[str, int], Times](Times)
        for part in command.lifts:
            for room in part.rooms:
                lifted_times[room, part.seq] |= Times.during([(part.hours, part.weeks)])
        return _select_closures(history, command.term, lambda room, seq: lifted_times[room, seq])
    scope = correction_times(command, history.terms[command.term].calendar_at(history.seq))
    opened_times = dict.fromkeys(_single_rooms(history, command.term, command.reopens), scope)
    for room, closes, *period in command.closures:
        if not closes:
            opened_times[room] = opened_times.get(room, NEVER) | Times.during([period])
    return _select_closures(history, command.term, lambda room, _: opened_times.get(room, NEVER))


def find_covering_closures(history: RequestHistory, command: CorrectPlacements) -> list[ExistingClosure]:
    """Return the closures of those rooms that the correction's term has already closed at all its times."""
    rooms = _single_rooms(history, command.term, command.closes)
    if not rooms:
        return []
    term = history.terms[command.term]
    calendar = term.calendar_at(history.seq)
    times = correction_times(command, calendar)
    covered_rooms = []
    for position, closed_times in term.closures_at(history.seq).items():
        if term.catalog.ids[position] in rooms and not times_within_term(calendar, times) - closed_times:
            covered_rooms.append(term.catalog.ids[position])
    return find_closures(history, term.name, covered_rooms, times)


def _single_rooms(history: RequestHistory, term_name: str, rooms: Sequence[str]) -> tuple[str, ...]:
    """Return the parts of some rooms, or none if the term or a room is unknown, which the servers report."""
    term = history.terms.get(term_name)
    if not rooms or term is None or find_unknown_room(term.catalog, rooms):
        return ()
    return ClosedRooms(term.catalog, rooms).ids


def _select_closures(
    history: RequestHistory, term_name: str, times_of: Callable[[str, int], Times]
) -> list[ExistingClosure]:
    """Return a term's closures that have some of the times which `times_of` gives for their room and event."""
    term = history.terms[term_name]
    calendar = term.calendar_at(history.seq)
    rooms_by_closure = defaultdict[tuple[int, Times, Times], list[str]](list)
    for position, times_by_seq in closures_in_force(term, history.seq).items():
        room = term.catalog.ids[position]
        for seq, closed_times in times_by_seq.items():
            overlap = closed_times & times_of(room, seq)
            if times_within_term(calendar, overlap):
                rooms_by_closure[seq, closed_times, overlap].append(room)
    closures = []
    for (seq, closed_times, overlap), rooms in rooms_by_closure.items():
        summary = history.event_summary(seq)
        assert summary is not None, "a correction has a summary"
        closure = ExistingClosure(
            term=term.name,
            seq=seq,
            rooms=tuple(rooms),
            reason=str(dict(summary.body)["reason"]),
            when=DatedTimes(closed_times, (), calendar),
            overlap=DatedTimes(overlap, (), calendar),
        )
        closures.append(closure)
    return closures
