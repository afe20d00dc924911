"""Select the log events that affected a room, the meetings of a date, or a faculty."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from datetime import date
from functools import cache, cached_property

from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar, is_weekly, times_within_term
from projections.rooms.events import Corrected, TermDated
from projections.rooms.history.store import RequestHistory, TermRoomHistory


class EventFilter:
    """A test of events against the conditions that are not None. Valid until the history changes.

    room         a room's current or former name. A joined room and its parts match each other
    day          the date of a meeting or closure, not the date on which the event was logged
    faculty_id   the faculty of a request that the event decided or changed
    """

    def __init__(
        self,
        history: RequestHistory,
        *,
        room: str | None = None,
        day: date | None = None,
        faculty_id: int | None = None,
    ) -> None:
        self._history, self._room, self._day, self._faculty_id = history, room, day, faculty_id
        self._includes_day = cache(self._times_include_day)
        self._room_positions_by_term: dict[str, set[int]] = {}
        """The catalog positions of the matching rooms, for each term that can match."""
        for name, term in history.terms.items():
            calendar = term.calendar_at(history.seq)
            if day is None or (calendar is not None and day in calendar):
                self._room_positions_by_term[name] = _overlapping_positions(term, room)

    def matches(self, seq: int) -> bool:
        history = self._history
        note = history.event_summary(seq)
        if note is None:
            return self._matches_request_event(seq)
        if note.type == Corrected.__name__:
            return any(self.revised_requests(seq)) or self._matches_closure(dict(note.body)["term"], seq)
        if note.type == TermDated.__name__ and self._day is not None and self._faculty_id is None:
            term = history.terms[dict(note.body)["term"]]
            old_calendar, calendar = term.calendar_at(seq - 1), term.calendar_at(seq)
            if old_calendar is not None and calendar is not None and self._room_positions_by_term.get(term.name):
                return _has_classes(old_calendar, self._day) != _has_classes(calendar, self._day)
        return False

    def revised_requests(self, seq: int) -> Iterator[int]:
        """Yield the numbers of the requests that correction `seq` changed in a way that matches."""
        for row in self._rows_by_correction.get(seq, ()):
            if self._is_candidate(row) and self._matches_revision(row, seq):
                yield self._history.decided[row]

    @cached_property
    def _rows_by_correction(self) -> dict[int, list[int]]:
        """The rows of the requests that each correction moved, amended or dismissed."""
        rows = defaultdict[int, list[int]](list)
        for row, versions in self._history.versions.items():
            for version in versions[1:]:
                rows[version.seq].append(row)
        for row, seq in self._history.dismissed.items():
            rows[seq].append(row)
        return rows

    @cached_property
    def _rows_of_room(self) -> set[int]:
        """The rows of the requests that ever had the room."""
        rows: set[int] = set()
        for name, positions in self._room_positions_by_term.items():
            term = self._history.terms[name]
            for position in positions:
                rows.update(mark // 2 for mark in term.given.get(position, ()))
                rows.update(move.mark // 2 for move in term.moved.get(position, ()))
        return rows

    def _is_candidate(self, row: int) -> bool:
        history = self._history
        if self._room is not None and row not in self._rows_of_room:
            return False
        if self._faculty_id not in (None, history.requester_of(row).faculty_id):
            return False
        return history.term_of(row) in self._room_positions_by_term

    def _matches_request_event(self, seq: int) -> bool:
        history = self._history
        row = history.subjects[seq - 1]
        if not self._is_candidate(row):
            return False
        if self._room is None and self._day is None:
            return True
        scope = ALWAYS
        if release := history.dated_release_at(row, seq) or history.dated_release_at(row, seq - 1):
            scope = Times.during(release.at)  # earlier meetings were not cancelled
        return any(self._matches_times(row, seq, times & scope) for times in self._times_by_room(row, seq).values())

    def _matches_revision(self, row: int, seq: int) -> bool:
        history = self._history
        old_times, new_times = self._times_by_room(row, seq - 1), self._times_by_room(row, seq)
        old_requirements, new_requirements = (history.parameters_at(row, at).fit or ANY for at in (seq - 1, seq))
        is_redescribed = self._correctable_values(old_requirements) != self._correctable_values(new_requirements)
        affects_all_meetings = is_redescribed or row in history.dismissed
        for position in old_times.keys() | new_times.keys():
            before, after = old_times.get(position, NEVER), new_times.get(position, NEVER)
            changed_times = after if affects_all_meetings else after - before
            if self._matches_times(row, seq - 1, before - after) or self._matches_times(row, seq, changed_times):
                return True
        return False

    def _correctable_values(self, requirements: Requirements) -> tuple[object, ...]:
        """Return the values, other than rooms and times, that a correction can change for the selected meetings."""
        seats = requirements.seats if self._day is None else requirements.seats_on(self._day)
        return seats, requirements.details, requirements.also

    def _times_by_room(self, row: int, seq: int) -> dict[int | None, Times]:
        """Return a request's times in each matching room. Without a room filter, None has all of its times."""
        history = self._history
        parameters = history.parameters_at(row, seq)
        positions = self._room_positions_by_term[parameters.term]
        times_by_room: dict[int | None, Times] = {
            position: times for position, times, _ in history.placements(row, seq) if position in positions
        }
        if self._room is None:
            times_by_room[None] = Times.of((parameters.fit or ANY).times)
        return times_by_room

    def _matches_times(self, row: int, seq: int, times: Times) -> bool:
        parameters = self._history.parameters_at(row, seq)
        return self._includes_day(parameters.term, times, is_weekly((parameters.fit or ANY).times))

    def _matches_closure(self, term: str, seq: int) -> bool:
        return self._faculty_id is None and any(
            change.seq == seq
            and change.room in self._room_positions_by_term.get(term, ())
            and self._includes_day(term, change.scope, False)
            for change in self._history.terms[term].closure_changes
        )

    def _times_include_day(self, term: str, times: Times, skips_breaks: bool) -> bool:
        calendar = self._history.terms[term].calendar_at(self._history.seq)
        if self._day is None or calendar is None:
            return bool(times)
        return times_within_term(calendar, times, skips_breaks).overlaps(calendar.days(self._day, self._day))


def _overlapping_positions(term: TermRoomHistory, room: str | None) -> set[int]:
    """Return the positions of the rooms that share space with `room`, or all positions if it is None."""
    bits = term.catalog.bits
    if room is None:
        return set(range(len(bits)))
    position = term.position_of(room)
    if position is None:
        return set()
    return {position} | {other for other, other_bits in enumerate(bits) if other_bits & bits[position]}


def _has_classes(calendar: TermCalendar, day: date) -> bool:
    return day in calendar and calendar.break_on(day) is None
