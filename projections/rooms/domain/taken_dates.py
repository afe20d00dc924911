"""The rule by which a class keeps a room that is taken on a few of its dates.

A room is *nearly free* for a class if it is taken on at most a third of the dates of each weekly time, whatever takes
it. A weekly booking therefore blocks the room, but a talk or a closure of a few weeks does not.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.limits import DATES_MAX, EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import Hours, each_week, hours_from_spans, is_weekly, spans_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import merged_spans, span_on_date, spans_outside
from projections.rooms.domain.requirements import DatedSpan, Requirements
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar, parse_date, times_within_term

AROUND_TAKEN_DATES: Final = "its room is taken on some dates"
"""The reason of the correction that follows the confirmation of a request with `Reserve.elsewhere`."""


class Substitute(NamedTuple):
    """A meeting that does not have its class's room, and the id of the room that it has instead, or "" for none."""

    meeting: DatedSpan
    room: str = ""


class TakenDate(NamedTuple):
    """A meeting for which a class's usual room is taken by the booking `occupant`, or closed if that is empty.

    `room` is the id of the meeting's substitute, or empty if it has no room.
    """

    meeting: Occurrence
    room: str
    occupant: str


def may_have_taken_dates(requirements: Requirements, room_count: int) -> bool:
    """Return whether a request may get a nearly free room. An exam needs its room on each of its few dates."""
    is_exam = 0 < requirements.weeks.bit_count() <= EXAM_WEEKS_MAX or bool(requirements.headcount)
    return room_count == 1 and bool(requirements.hours) and not is_exam


def meetings_by_weekly_time(hours: Hours, calendar: TermCalendar, scope: Times | None = None) -> list[list[Times]]:
    """Return each meeting of a request (`Requirements.times`) that overlaps `scope`, grouped by its weekly time."""
    groups = []
    for start, end, weeks in spans_of(hours):
        if scope is not None:
            weeks &= scope.weeks_during(start, end)
        dates = times_within_term(calendar, Times(((start, end, weeks),)), is_weekly(hours))
        groups.append([Times(((start, end, week),)) for week in each_week(dates.weeks_during(start, end))])
    return groups


def nearly_free_rooms(
    meetings: Iterable[Sequence[Times]], rooms: int, free_during: Callable[[Times], int]
) -> list[int]:
    """Return the free and nearly free ones of `rooms`, as one bitmask for each number of taken dates from 0 on.

    `meetings` is the result of `meetings_by_weekly_time`.
    """
    by_count = [rooms]
    for dates in meetings:
        limit = len(dates) // 3
        by_weekly_count = [rooms]
        for meeting in dates:
            if taken := rooms & ~free_during(meeting):
                by_weekly_count = _count_one_more(by_weekly_count, taken)[: limit + 1]
                by_count = _count_one_more(by_count, taken)[: DATES_MAX + 1]  # a request can name no more
                rooms = sum(by_weekly_count)
            if not rooms:
                return [0]
    by_count = [level & rooms for level in by_count]
    while len(by_count) > 1 and not by_count[-1]:
        by_count.pop()
    return by_count


def nearly_free_rooms_in_term(
    hours: Hours, calendar: TermCalendar, since: str, rooms: int, free_during: Callable[[Times], int]
) -> list[int]:
    """Apply `nearly_free_rooms` to all meetings of a new request, and to those from the day `since` on.

    A row may have past dates. They must not excuse a room that is taken on its few coming ones.
    """
    meetings = meetings_by_weekly_time(hours, calendar)
    coming = meetings_by_weekly_time(hours, calendar, date_scope(calendar, since).times) if since else meetings
    if coming != meetings:
        rooms = sum(nearly_free_rooms(coming, rooms, free_during))
    return nearly_free_rooms(meetings, rooms, free_during)


def _count_one_more(by_count: Sequence[int], taken: int) -> list[int]:
    """Move the `taken` rooms to the next bitmask."""
    pairs = zip([*by_count, 0], [0, *by_count], strict=True)
    return [same & ~taken | fewer & taken for same, fewer in pairs]


def is_nearly_free(meetings: Iterable[Sequence[Times]], taken: Times) -> bool:
    """Return whether a room that is occupied at the times `taken` is free or nearly free for these meetings."""
    return any(nearly_free_rooms(meetings, 1, lambda meeting: int(not meeting.overlaps(taken))))


def without_meetings_elsewhere(hours: Hours, elsewhere: Iterable[Substitute], calendar: TermCalendar) -> Hours:
    """Return the meetings of a request (`Requirements.times`) for which it needs its planned room."""
    named = times_of_meetings((meeting for meeting, _ in elsewhere), calendar)
    return hours_from_spans(spans_outside(spans_of(hours), named), is_weekly(hours))


def times_of_meetings(meetings: Iterable[DatedSpan], calendar: TermCalendar) -> Times:
    """Convert meetings within the term to times."""
    spans = (span_on_date(parse_date(day), start, end, calendar) for day, start, end in meetings)
    return Times.of_spans(merged_spans(spans))
