"""Query the weekly timetable of a term, room, building or program."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import compress
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import (
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Weeks,
    do_meet,
    in_weeks,
    meetings,
    weeks_in,
)
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import ALL_WEEKS, ALWAYS, Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import is_weekly
from projections.rooms.history.records import RequestParameters, TermRoomHistory
from projections.rooms.history.store import CLOSED, CONFIRMED, HELD, RESULTS, RequestHistory
from projections.rooms.queries.room_status import RoomOccupant, RoomStatusQuery

DAY_MINUTES: Final = SLOT_MINUTES * SLOTS_A_DAY
_IS_ACTIVE: Final = bytes(result in (HELD, CONFIRMED, CLOSED) for result in RESULTS).ljust(256, b"\0")
"""A table for `bytes.translate` that marks the results with which a request has rooms, or had them at the end."""


class Meeting(NamedTuple):
    """A program's weekly meeting in a room.

    day          0 for Monday; None if the room is allocated for the whole week
    start, end   minutes since midnight
    seats        the requested enrollment, or 0 if none was given
    request      the request's number (see `RequestQuery.story`)
    waits        true for a pending proposal
    weeks        the bit set of term weeks; 0 for all
    """

    day: int | None
    start: int
    end: int
    room: Room
    program: str
    group: str
    seats: int
    faculty: str
    request: int
    waits: bool = False
    weeks: Weeks = 0

    @property
    def minutes(self) -> int:
        """The duration of the meeting."""
        return self.end - self.start


def week_of(
    chronicle: RequestHistory, term: str, seq: int | None = None, *,
    room: str | None = None, building: str | None = None, program: str | None = None,
) -> Sequence[Meeting]:  # fmt: skip
    """Return a term's meetings by day and time, optionally filtered by room, building or registered program name.

    The result reflects the state after event `seq`: by default the current state or, for a closed term, its final
    state. Occupying a joined room occupies its parts. Raise KeyError for an unknown term.
    """
    term_history = chronicle.terms[term]
    if seq is None:
        seq = term_history.last_seq
    rooms = {
        candidate.id: candidate
        for candidate in (term_history.catalog if seq is None else term_history.catalog_at(seq)).single
        if building in (None, candidate.building) and room in (None, candidate.id)
    }
    requests = None if program is None else _program_requests(chronicle, term, program)
    used_rooms = rooms.keys() if requests is None else rooms.keys() & _rooms_of(chronicle, term_history, requests, seq)
    occupants = RoomStatusQuery(chronicle).tenants(term, seq, used_rooms)
    return sorted(
        (
            meeting
            for room_id in occupants
            for occupant in occupants[room_id]
            if requests is None or occupant.request in requests
            for meeting in _meetings(chronicle, rooms[room_id], occupant, chronicle.seq if seq is None else seq)
        ),
        key=_sort_key,
    )


def _program_requests(history: RequestHistory, term: str, program: str) -> set[int]:
    """Return the numbers of a term's requests that belong to a program or are cross-listed under it."""
    ids = {key for key, name in history.programs.items() if name == program}
    requester_indexes = {number for number, requester in enumerate(history.askers.values) if requester[:2] in ids}
    cross_listed_indexes = {
        number for number, parameters in enumerate(history.wishes.values)
        if parameters.fit and parameters.fit.also and is_listed_under(program, parameters.fit.also)
    }  # fmt: skip
    return {
        number
        for number, requester_index, parameters_index in zip(history.decided, history.asker, history.wish, strict=True)
        if (requester_index in requester_indexes or parameters_index in cross_listed_indexes)
        and history.wishes.values[parameters_index].term == term
    }


def _rooms_of(history: RequestHistory, term: TermRoomHistory, requests: Iterable[int], seq: int | None) -> set[str]:
    """Return the single rooms of these requests after event `seq`, whether or not the requests have ended."""
    rows = (history.rows_until(number) - 1 for number in requests)
    seq = history.seq if seq is None else seq
    placements = (
        placement for row in rows if history.decided[row] <= seq for placement in history.placements(row, seq)
    )
    rooms = (term.catalog_at(seq).rooms[placement.room] for placement in placements)
    return {single_room for room in rooms for single_room in room.parts or (room.id,)}


def meeting_dates(history: RequestHistory, meeting: Meeting, seq: int | None = None) -> DatedTimes:
    """Return the dates on which a meeting of `week_of` is in its room. They are whole if that is every week."""
    parameters = _request_parameters(history, meeting, seq)
    calendar = history.terms[parameters.term].calendar_at(history.seq if seq is None else seq)
    if meeting.day is None:
        return DatedTimes(ALWAYS, (), calendar)
    start = meeting.day * SLOTS_A_DAY + meeting.start // SLOT_MINUTES
    hours = start, start + meeting.minutes // SLOT_MINUTES
    every_week = hours if is_weekly((parameters.fit or ANY).times) else in_weeks(hours, ALL_WEEKS)
    return DatedTimes(Times.of(in_weeks(hours, meeting.weeks)), every_week, calendar)


def further_names(history: RequestHistory, meeting: Meeting) -> Sequence[str]:
    """Return the names of the sections that are cross-listed with a meeting's section."""
    return (_request_parameters(history, meeting).fit or ANY).also


def _request_parameters(history: RequestHistory, meeting: Meeting, seq: int | None = None) -> RequestParameters:
    row = history.row_of(meeting.request)
    assert row is not None, "every meeting belongs to a request"
    return history.wish_of(row) if seq is None else history.wish_at(row, seq)


class TimetableExtent(NamedTuple):
    """The extent of a timetable grid.

    `start` and `end` are the earliest start and latest end of any meeting, in minutes since midnight. `days` counts the
    days from Monday on.
    """

    start: int
    end: int
    days: int


def opening_of(chronicle: RequestHistory, term: str) -> TimetableExtent | None:
    """Return the grid extent that fits all of a term's meetings, or None if no request has meeting times."""
    all_parameters = chronicle.wishes.values
    active = set(compress(chronicle.wish, chronicle.result.translate(_IS_ACTIVE)))
    distinct_hours = {
        parameters.fit.hours
        for parameters in map(all_parameters.__getitem__, active)
        if parameters.term == term and parameters.fit
    }
    spans = [(*divmod(start, SLOTS_A_DAY), end - start) for hours in distinct_hours for start, end in meetings(hours)]
    if not spans:
        return None
    first, last = min(start for _, start, _ in spans), max(start + length for _, start, length in spans)
    return TimetableExtent(SLOT_MINUTES * first, SLOT_MINUTES * last, 1 + max(day for day, *_ in spans))


def programs_in(chronicle: RequestHistory, term: str) -> Sequence[str]:
    """Return the sorted names of the programs that have rooms in a term, including cross-listed courses."""
    rows = list(_active_rows(chronicle, term))
    cross_listed_courses = {name for row in rows for name in _course_names((chronicle.wish_of(row).fit or ANY).also)}
    return sorted({chronicle.program_of(row) for row in rows} | cross_listed_courses, key=name_sort_key)


def is_listed_under(program: str, also: Sequence[str]) -> bool:
    """Return whether any of a section's further names is `program`, or a section of it."""
    return program in also or program in _course_names(also)


def _course_names(sections: Sequence[str]) -> set[str]:
    """Drop the last word, the section, from further names such as `BIOL 3560 B`."""
    return {name.rpartition(" ")[0] or name for name in sections}


def _active_rows(history: RequestHistory, term: str) -> Iterator[int]:
    """Return the row indexes of the requests that have rooms in a term, or had them when it was closed."""
    active = compress(range(len(history.result)), history.result.translate(_IS_ACTIVE))
    return (row for row in active if history.wish_of(row).term == term)


def _meetings(history: RequestHistory, room: Room, occupant: RoomOccupant, seq: int) -> Iterator[Meeting]:
    row = history.row_of(occupant.request)
    assert row is not None, "every occupied room belongs to a request"
    requirements, faculty = history.wish_at(row, seq).fit or ANY, history.faculties[history.asker_of(row).faculty_id]
    weeks = weeks_in(occupant.hours)
    shared_fields = (
        room,
        history.program_of(row),
        requirements.group,
        requirements.seats,
        faculty,
        occupant.request,
        occupant.waits,
        weeks,
    )
    if not occupant.hours:
        yield Meeting(None, 0, DAY_MINUTES, *shared_fields)
    # The hours of a placement join meetings that follow each other without a gap.
    matching_meetings = [meeting for meeting in meetings(requirements.hours) if do_meet(meeting, occupant.hours)]
    for start, end in matching_meetings or meetings(occupant.hours):
        day, first = divmod(start, SLOTS_A_DAY)
        yield Meeting(day, SLOT_MINUTES * first, SLOT_MINUTES * (first + end - start), *shared_fields)


def _sort_key(meeting: Meeting) -> tuple[object, ...]:
    day = -1 if meeting.day is None else meeting.day
    names = meeting.program, meeting.group, meeting.room.id
    return day, meeting.start, meeting.end, *map(name_sort_key, names)
