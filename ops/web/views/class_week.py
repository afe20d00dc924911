"""The week of a course, an instructor or a student's sections, combined from one part for each subject.

Almost every student has another set of sections, so only the parts are worth caching.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import date
from functools import cache, partial
from typing import NamedTuple

from ops.services.calendars.class_bookings import classes_in_address
from ops.services.calendars.class_chains import is_short_booking, members_of
from ops.services.calendars.class_keys import name_in_address
from ops.web.views.class_meetings import ClassMeetings, NextMeeting
from ops.web.views.links import SECTION
from ops.web.views.schedule_blocks import Block
from ops.web.views.schedule_context import ScheduleContext
from ops.web.views.versioned_cache import VersionedCache
from projections.rooms.history.columns import CLOSED, CONFIRMED, RELEASED
from projections.rooms.history.store import RequestHistory


class SubjectWeek(NamedTuple):
    """The week of one subject.

    address       its value in the query string: a name, or the key of a class
    name          its present name
    title         only for a section
    aliases       the present name and the keys of a section's classes; empty for an exam
    requests      the numbers of its bookings
    nearest_day   if the week has no meeting, the date of the next one or else of the last one
    next_meeting  only for a section
    is_over       true for a section whose meetings are all in the past
    is_cancelled  true for a section that has lost its remaining meetings
    """

    address: str
    name: str
    title: str
    aliases: tuple[str, ...]
    requests: frozenset[int]
    blocks: Mapping[date, Sequence[Block]]
    nearest_day: date | None
    next_meeting: NextMeeting | None
    is_over: bool
    is_cancelled: bool

    @property
    def exists(self) -> bool:
        return self.nearest_day is not None or any(self.blocks.values())


class ClassWeek:
    """The week of the subjects `names`. `kind` is their query parameter.

    Unless the reader chose a date, the week is that of `default_day`, for which `context_on` returns the context.
    """

    def __init__(
        self,
        context: ScheduleContext,
        context_on: Callable[[date], ScheduleContext],
        kind: str,
        names: Sequence[str],
        parts: VersionedCache,
    ) -> None:
        self._kind = kind
        self._meetings_of = cache(partial(ClassMeetings, context.terms, kind, week=context.week_of(context.day)))
        first_days: list[date] = []
        for name in names:
            key = "default day", context.cache_key, kind, name
            first_days += parts.get(key, partial(self._find_default_day, context, name), lambda _: 0)
        self.default_day = min(first_days, default=context.terms.default_day)
        if not context.builder.links_name_dates and self.default_day != context.day:
            context = context_on(self.default_day)
        self.context = context
        self.subjects = []
        for name in names:
            self.subjects.append(parts.get(("week", context.cache_key, kind, name), partial(self._build_part, name)))

    def _find_default_day(self, context: ScheduleContext, name: str) -> list[date]:
        day = self._meetings_of(name).default_day(context.week_of(context.today))
        return [] if day is None else [day]

    def _build_part(self, name: str) -> SubjectWeek:
        context = self.context
        meetings = self._meetings_of(name)
        blocks = {}
        for day in context.week_of(context.day):
            day_meetings = meetings.meetings_on(context.schedule, day)
            blocks[day] = context.builder_on(day).build_course_day_blocks(day_meetings) if day_meetings else []
        nearest_day = None if any(blocks.values()) else meetings.nearest_day(context.day)
        next_meeting = None
        is_over = False
        is_cancelled = False
        if self._kind == SECTION and (next_meeting := meetings.next_meeting()) is None:
            last_day = meetings.nearest_day(context.today)
            is_over = last_day is not None and last_day < context.today
            is_cancelled = _is_cancelled(context.terms.history, meetings.request_numbers)
        shown_name = name
        classes = []
        if self._kind == SECTION:
            history = context.terms.history
            shown_name = name_in_address(history, name)
            classes = classes_in_address(history, name, meetings.request_numbers)
        title = " / ".join(dict.fromkeys(each.title for each in classes if each.title))
        aliases = tuple(alias for each in classes for alias in (each.name, *each.keys))
        return SubjectWeek(
            name,
            shown_name,
            title,
            aliases,
            meetings.request_numbers,
            blocks,
            nearest_day,
            next_meeting,
            is_over,
            is_cancelled,
        )

    @property
    def nearest_day(self) -> date | None:
        """If the week has no meeting, the date of the next one or else of the last one."""
        if any(any(subject.blocks.values()) for subject in self.subjects):
            return None
        days = [subject.nearest_day for subject in self.subjects if subject.nearest_day]
        return min((day for day in days if day >= self.context.day), default=max(days, default=None))

    @property
    def next_meeting(self) -> NextMeeting | None:
        meetings = (subject.next_meeting for subject in self.subjects if subject.next_meeting)
        return min(meetings, key=lambda meeting: meeting.start, default=None)

    def distinct_subjects(self) -> list[list[SubjectWeek]]:
        """Group the subjects that are the same class, because they are cross-listed."""
        groups: dict[frozenset[int] | str, list[SubjectWeek]] = {}
        for subject in self.subjects:
            key = subject.requests if subject.exists and subject.requests else subject.address
            groups.setdefault(key, []).append(subject)
        return list(groups.values())

    def blocks_on(self, day: date) -> list[Block]:
        """Return a day's meetings in order of time. One that several subjects share appears once."""
        blocks: list[Block] = []
        for subject in self.subjects:
            # Sections that were joined share a meeting, but not the room that it had before.
            shown = {block._replace(note="", details=()) for block in blocks}
            blocks += [block for block in subject.blocks[day] if block._replace(note="", details=()) not in shown]
        blocks.sort(key=lambda block: (block.start, block.end))
        return [self._with_overlap_note(block, blocks, day) for block in blocks]

    def _with_overlap_note(self, block: Block, blocks: Sequence[Block], day: date) -> Block:
        rivals = []
        for other in blocks:
            is_simultaneous = other is not block and other.start < block.end and block.start < other.end
            if not (is_simultaneous and block.is_class_time and other.is_class_time):
                continue
            # One section may meet in two rooms at once, and a course has parallel sections.
            if not any(block in subject.blocks[day] and other in subject.blocks[day] for subject in self.subjects):
                rivals.append(other.label)
        if not rivals:
            return block
        note = self.context.builder.translate("timetable.overlap", names=", ".join(dict.fromkeys(rivals)))
        return block._replace(kind="problem", note=". ".join(filter(None, (block.note, note))))


def _is_cancelled(history: RequestHistory, numbers: Collection[int]) -> bool:
    """Return whether a class's latest booking was cancelled. Its exams and make-up classes do not count."""
    bookings = [booking for booking in map(history.booking_by_number, sorted(numbers)) if members_of(booking)]
    regular = [booking for booking in bookings if not is_short_booking(booking)] or bookings
    # An undo returns the class to its earlier booking, if it had one.
    regular = [booking for booking in regular if not booking.is_undone] or regular
    if not regular or any(booking.reported_state in (CONFIRMED, CLOSED) for booking in regular):
        return False
    return regular[-1].reported_state == RELEASED
