"""Lay out the typical week of a room or program. Time runs downward, and the columns are weekdays."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from ops.config.time_zone import today
from ops.text.dates import dates_in_words
from ops.text.meeting_times import time_range_in_words, weeks_in_words
from ops.text.translations import Translations
from ops.web.views.links import booking_url, url_with_query
from ops.web.views.repetitions import WEEKLY
from projections.rooms.domain.catalog import LAB, Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.displayed_times import displayed_span
from projections.rooms.domain.meeting_times import ALL_WEEKS, DAYS, SLOT_MINUTES, SLOTS_A_DAY
from projections.rooms.domain.periods import Times
from projections.rooms.domain.real_week import next_weekday
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.placements import RoomClosure
from projections.rooms.queries.timetable import Meeting, TimetableExtent

USUAL: Final = TimetableExtent(8 * 60, 18 * 60, 5)
"""The grid always covers these hours and days, so that users can request an empty room from it."""

LINK_MINUTES_MIN: Final = 60
"""The shortest free period that gets a link for requesting the room."""


class GridBlock(NamedTuple):
    """A block of a timetable column from `start` to `end`, in minutes since midnight.

    It is a meeting, a free period, or several overlapping meetings side by side in `lanes`. `closure_dates` has the
    dates of a closure during an otherwise free period.
    """

    start: int
    end: int
    meeting: Meeting | None = None
    lanes: Sequence[Sequence[GridBlock]] = ()
    closure_dates: str = ""

    @property
    def height_classes(self) -> str:
        """The CSS classes that set the block's height."""
        return duration_css_classes(self.end - self.start)

    @property
    def times(self) -> str:
        """The start and end time, formatted."""
        return time_range_in_words(self.start, self.end)

    @property
    def weeks(self) -> str:
        """The meeting's weeks, formatted; empty if it takes place every week."""
        return weeks_in_words(self.meeting.weeks) if self.meeting else ""

    @property
    def is_free(self) -> bool:
        return not (self.meeting or self.lanes or self.closure_dates)

    @property
    def is_long_enough_for_link(self) -> bool:
        """Whether a free period is long enough to show a link for requesting the room."""
        return self.end - self.start >= LINK_MINUTES_MIN


class GridColumn(NamedTuple):
    """One weekday. `request_url` links to the request form for a start and end, if the room can be requested."""

    title: str
    blocks: Sequence[GridBlock]
    request_url: Callable[[int, int], str] | None = None

    @property
    def is_empty(self) -> bool:
        """Whether the column has neither meetings nor closures."""
        return len(self.blocks) == 1 and self.blocks[0].is_free


def request_url(term: str, room: Room, times: str) -> str:
    """Return the URL of the request form (`new_request`) for a room, with the meeting times as one types them."""
    kind = "laboratorios" if room.kind == LAB else "salones"
    return url_with_query("/pedir", {"periodo": term, kind: "1", "necesita": room.id, "cuando": times})


def weekly_request_url(
    term: str, room: Room, weekday: int, start: int, end: int, translate: Translations, calendar: TermCalendar | None
) -> str:
    """Return the URL of the form that books a room every week from now on."""
    if calendar is None:
        times = f"{translate.table('short_days')[DAYS[weekday]]} {time_range_in_words(start, end)}"
        return request_url(term, room, times)
    first_day = next_weekday(max(today(), calendar.first), weekday)
    if calendar.has_other_weekdays_classes(first_day):
        first_day += timedelta(weeks=1)  # the column does not show that day's classes
    return booking_url(term=term, room=room.id, day=first_day, start=start, end=end) + f"&repetir={WEEKLY}"


def duration_css_classes(minutes: int) -> str:
    """Return the CSS classes for a duration, such as `h1 m50`. The content security policy forbids inline styles."""
    return f"h{minutes // 60} m{minutes % 60}"


def grid_extent_for(opening: TimetableExtent | None) -> TimetableExtent:
    """Return the hours and days that the timetable grid covers: at least 8:00–18:00 on weekdays, from a full hour."""
    first, last, days = opening or USUAL
    return TimetableExtent(min(first // 60 * 60, USUAL.start), max(last, USUAL.end), max(days, USUAL.days))


def build_grid_blocks(meetings: Iterable[Meeting], start: int, end: int) -> Iterator[GridBlock]:
    """Yield the blocks of a column from `start` to `end`.

    `meetings` must be sorted; an all-week one fills the column.
    """
    minute = start
    for overlapping_meetings in _group_overlapping_meetings(meetings):
        first = max(overlapping_meetings[0].start, start)
        last = min(max(meeting.end for meeting in overlapping_meetings), end)
        if first > minute:
            yield GridBlock(minute, first)
        if len(overlapping_meetings) == 1:
            yield GridBlock(first, last, overlapping_meetings[0])
        else:
            yield GridBlock(
                first,
                last,
                lanes=[list(build_grid_blocks(lane, first, last)) for lane in _assign_lanes(overlapping_meetings)],
            )
        minute = last
    if minute < end:
        yield GridBlock(minute, end)


def meetings_in_blocks(blocks: Iterable[GridBlock]) -> Iterator[Meeting]:
    for block in blocks:
        if block.meeting is not None:
            yield block.meeting
        for lane in block.lanes:
            yield from meetings_in_blocks(lane)


def mark_closed_periods(
    blocks: Iterable[GridBlock], closure: RoomClosure | None, day: int, translate: Translations
) -> Iterator[GridBlock]:
    """Mark the free periods of a room's weekday during which it is closed in any week."""
    midnight = day * SLOTS_A_DAY
    stored_spans = closure.when.times.spans if closure else ()
    calendar = closure.when.calendar if closure else None
    spans = sorted((displayed_span(span, calendar)[:2], span) for span in stored_spans)
    spans = [(hours, span) for hours, span in spans if hours[0] // SLOTS_A_DAY == day]
    for block in blocks:
        minute = block.start
        for (start, end), span in spans if block.is_free else ():
            first = max(SLOT_MINUTES * (start - midnight), minute)
            last = min(SLOT_MINUTES * (end - midnight), block.end)
            if first < last:
                if minute < first:
                    yield GridBlock(minute, first)
                dated_times = DatedTimes(Times((span,)), (span[0], span[1], ALL_WEEKS), calendar)
                yield GridBlock(
                    first,
                    last,
                    closure_dates=dates_in_words(dated_times, translate) or translate("placements.whole_term"),
                )
                minute = last
        if minute < block.end:
            yield block._replace(start=minute)


def _group_overlapping_meetings(meetings: Iterable[Meeting]) -> Iterator[Sequence[Meeting]]:
    """Split sorted meetings into groups that overlap."""
    overlapping_meetings: list[Meeting] = []
    for meeting in meetings:
        if overlapping_meetings and meeting.start >= max(other.end for other in overlapping_meetings):
            yield overlapping_meetings
            overlapping_meetings = []
        overlapping_meetings.append(meeting)
    if overlapping_meetings:
        yield overlapping_meetings


def _assign_lanes(overlapping_meetings: Sequence[Meeting]) -> Sequence[Sequence[Meeting]]:
    """Distribute overlapping meetings over as few lanes as possible."""
    lanes: list[list[Meeting]] = []
    for meeting in overlapping_meetings:
        lane = next((lane for lane in lanes if lane[-1].end <= meeting.start), None)
        if lane is None:
            lanes.append([meeting])
        else:
            lane.append(meeting)
    return lanes
