"""Turn sections into calendar events: one for each meeting date, or weekly series.

Calendar applications match events by UID, and keep an event that a newer file merely omits. Events are therefore
derived from every version of a section, and a UID that only an earlier version has is reported as cancelled. An
event carries the stamp of the last version that changed it, so a change from today leaves past events identical.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple, TypeAlias

from ops.services.calendars.calendar_sections import NO_ROOM, CalendarSection, ChangeStamp, SectionVersion, TermSections
from ops.services.calendars.meeting_notices import MeetingNotice
from ops.text.places import Place
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.meeting_times import (
    DAYS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Weeks,
    each_week,
    is_weekly,
    spans_of,
    weeks_in,
)
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import WHOLE_DAYS, Times
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term

TimeOfDay: TypeAlias = tuple[int, int]
"""A start and an end, in minutes since local midnight."""

Rooms: TypeAlias = tuple[Place, ...]


class Recurrence(NamedTuple):
    """Weekly repetition on some weekdays (0 for Monday) until a date, except on the `excluded` dates."""

    weekdays: Sequence[int]
    until: date
    excluded: Sequence[date]


class CalendarEvent(NamedTuple):
    """A meeting or a series of meetings. `time` is None for a section that has its rooms all week."""

    uid: str
    day: date
    time: TimeOfDay | None
    rooms: Rooms
    recurrence: Recurrence | None = None
    is_cancelled: bool = False
    summary: str = ""
    stamp: ChangeStamp = ChangeStamp(0, 0)


class _WeeklyMeeting(NamedTuple):
    """A meeting of the week, and its rooms on each date on which it takes place."""

    weekday: int
    time: TimeOfDay
    rooms: Mapping[date, Rooms]


class _MeetingSeries(NamedTuple):
    """The meetings of a section that share a time of day."""

    uid: str
    weekdays: frozenset[int]
    usual_rooms: Rooms


def build_dated_events(term: TermSections, section: CalendarSection) -> list[CalendarEvent]:
    """Return one event for each meeting date. The UID contains the date and the meeting's position within that day."""
    calendar = term.calendar
    assert calendar is not None, "only a term with dates has meeting dates"
    # Nightly imports of enrollments add many versions that differ only in their stamp, and so change no event.
    runs = groupby(section.versions, key=lambda version: version._replace(stamp=section.term_stamp))
    section = section._replace(versions=tuple(next(run) for _, run in runs))
    events_by_version = (dated_events_of_version(section.id, version, calendar) for version in section.versions)
    return filter_events_by_room(_current_and_cancelled_events(section, events_by_version), term.rooms)


def dated_events_of_version(
    section_id: str, version: SectionVersion, calendar: TermCalendar
) -> Iterator[CalendarEvent]:
    positions: dict[date, int] = {}
    for meeting in _weekly_meetings(version, calendar):
        time = None if version.is_all_week else meeting.time
        for day, rooms in meeting.rooms.items():
            position = positions[day] = positions.get(day, 0) + 1
            uid = _dated_uid(section_id, day, position)
            yield CalendarEvent(uid, day, time, rooms, None, False, version.summary, version.stamp)


def build_feed_events(term: TermSections, section: CalendarSection) -> list[CalendarEvent]:
    """Return a section's meetings and notices. A subscription drops its other former events by itself."""
    events = build_dated_events(term, section)
    current = [event for event in events if not event.is_cancelled]
    stamps = {event.uid: event.stamp for event in events}
    # No version records that a break or a later booking has removed a meeting.
    last_stamp = max(section.versions[-1].stamp, section.term_stamp)
    next_stamp = last_stamp._replace(sequence=last_stamp.sequence + 1)
    notices = []
    for notice in section.notices:
        uid = notice_uid(section.id, notice, current)
        notices.append(build_notice_event(notice, uid, stamps.get(uid, next_stamp)))
    return current + notices


def build_notice_event(notice: MeetingNotice, uid: str, stamp: ChangeStamp) -> CalendarEvent:
    rooms = tuple(sorted(notice.rooms, key=lambda room: name_sort_key(room.id))) or (NO_ROOM,)
    return CalendarEvent(uid, notice.day, notice.time, rooms, is_cancelled=True, summary=notice.summary, stamp=stamp)


def notice_uid(section_id: str, notice: MeetingNotice, current: Iterable[CalendarEvent]) -> str:
    """A UID has the meeting's position within its day, so one of the `current` events may have taken the notice's."""
    return _dated_uid(section_id, notice.day, notice.ordinal + sum(event.day == notice.day for event in current))


def _dated_uid(section_id: str, day: date, position: int) -> str:
    return f"{section_id}-{_format_compact_date(day)}-{position}"


def build_weekly_events(term: TermSections, section: CalendarSection, first: date, last: date) -> list[CalendarEvent]:
    """Return weekly series from `first` to `last`, which are the term's first and last day if it has no dates.

    Meetings at the same time of day form one series, whose UID contains the time at which it was first held. Meetings
    outside the series' usual rooms get their own events. Raises InvalidDates.
    """
    calendar = term.calendar or _calendar_for_undated_term(first, last)
    if term.calendar is not None:
        first = max(first, calendar.first)
        last = min(last, calendar.last)
    series: dict[TimeOfDay, _MeetingSeries] = {}
    versions = []
    for number, version in enumerate(section.versions):
        by_time: defaultdict[TimeOfDay, list[_WeeklyMeeting]] = defaultdict(list)
        for meeting in _weekly_meetings(version, calendar):
            by_time[meeting.time].append(meeting)
        series = _series_for_next_version(series, by_time, section.id, number)
        versions.append(
            [
                event
                for time, each_series in series.items()
                for event in _series_events(each_series, by_time[time], version, calendar, first, last)
            ]
        )
    return filter_events_by_room(_current_and_cancelled_events(section, versions), term.rooms)


@lru_cache(maxsize=1)
def _calendar_for_undated_term(first: date, last: date) -> TermCalendar:
    """Return the calendar of a term without dates. A series continues beyond its at most WEEKS_MAX weeks."""
    week_one = TermCalendar(first, first).week_one_start
    return TermCalendar(first, min(last, week_one + timedelta(days=-1, weeks=WEEKS_MAX)))


def _weekly_meetings(version: SectionVersion, calendar: TermCalendar) -> Iterator[_WeeklyMeeting]:
    requested = times_within_term(calendar, version.meetings, is_weekly(version.hours))
    placements = sorted(version.placements, key=lambda placement: name_sort_key(placement[0].id))
    for start, end, meeting_weeks in spans_of(version.hours or WHOLE_DAYS):
        weekday, slot = divmod(start, SLOTS_A_DAY)
        placed = [(room, times.weeks_during(start, end)) for room, times in placements]
        rooms: dict[date, Rooms] = {}
        weeks = meeting_weeks & requested.weeks_during(start, end)
        usual_rooms = tuple(dict.fromkeys(room for room, room_weeks in placed if room_weeks & weeks))
        is_constant = all(room_weeks & weeks in (0, weeks) for _, room_weeks in placed)
        for week, day in _weeks_with_dates(calendar, weekday, weeks):
            rooms[day] = (
                usual_rooms
                if is_constant
                else tuple(dict.fromkeys(room for room, room_weeks in placed if room_weeks & week))
            )
        yield _WeeklyMeeting(weekday, (slot * SLOT_MINUTES, (slot + end - start) * SLOT_MINUTES), rooms)


@lru_cache(maxsize=1_024)
def _weeks_with_dates(calendar: TermCalendar, weekday: int, weeks: Weeks) -> Sequence[tuple[Weeks, date]]:
    """Return each of the weeks with the date of its stored weekday."""
    return [(week, calendar.date_of(week.bit_length(), weekday)) for week in each_week(weeks)]


def _series_for_next_version(
    previous_series: Mapping[TimeOfDay, _MeetingSeries],
    by_time: Mapping[TimeOfDay, Sequence[_WeeklyMeeting]],
    prefix: str,
    version: int,
) -> dict[TimeOfDay, _MeetingSeries]:
    """Return the series of a section's next version. A new time of day takes over the UID of one that was dropped."""
    weekdays = {time: frozenset(meeting.weekday for meeting in same_time) for time, same_time in by_time.items()}
    continued = {time: previous_series[time] for time in by_time if time in previous_series}
    pairs = [
        (new, old) for new in by_time if new not in previous_series for old in previous_series if old not in by_time
    ]
    for new, old in sorted(pairs, key=lambda pair: (-len(weekdays[pair[0]] & previous_series[pair[1]].weekdays), pair)):
        if new not in continued and previous_series[old] not in continued.values():
            continued[new] = previous_series[old]
    series = {}
    for time, same_time in by_time.items():
        # An earlier series may have taken the UID of this time with it, so later ones include the version number.
        uid = f"{prefix}-{time[0]}-{time[1]}{f'-v{version}' if version else ''}"
        previous = continued.get(time)
        room_counts = Counter(rooms for meeting in same_time for rooms in meeting.rooms.values())
        usual_rooms = (
            previous.usual_rooms
            if previous and previous.usual_rooms in room_counts
            else max(room_counts, key=room_counts.__getitem__, default=())
        )
        series[time] = _MeetingSeries(previous.uid if previous else uid, weekdays[time], usual_rooms)
    return series


def _series_events(
    series: _MeetingSeries,
    same_time: Sequence[_WeeklyMeeting],
    version: SectionVersion,
    calendar: TermCalendar,
    first: date,
    last: date,
) -> Iterator[CalendarEvent]:
    """Yield the series in its usual rooms, one for each weekday that is always elsewhere, and other moved dates.

    A meeting on an exchanged day gets its own event too, because some applications ignore RDATE.
    """
    time = None if version.is_all_week else same_time[0].time
    is_open_ended = not weeks_in(version.hours) and version.meetings == Times.of(version.hours)
    dates: defaultdict[tuple[str, Rooms], list[date]] = defaultdict(list)
    for meeting in same_time:
        is_constant = len(set(meeting.rooms.values())) == 1
        for day, rooms in meeting.rooms.items():
            if not first <= day <= last:
                continue
            is_on_its_weekday = time is None or real_weekday(day) == meeting.weekday
            if is_on_its_weekday and rooms == series.usual_rooms:
                dates[series.uid, rooms].append(day)
            elif is_on_its_weekday and is_constant:
                dates[f"{series.uid}-{DAYS[meeting.weekday]}", rooms].append(day)
            else:
                yield CalendarEvent(f"{series.uid}-{_format_compact_date(day)}", day, time, rooms)
    for (uid, rooms), days in dates.items():
        start = min(days)
        end_date = last if is_open_ended else max(days)
        weekdays = sorted(set(map(real_weekday, days)))
        meeting_days = set(days)
        days_between = (start + timedelta(offset) for offset in range((min(end_date, calendar.last) - start).days + 1))
        excluded_days = [day for day in days_between if real_weekday(day) in weekdays and day not in meeting_days]
        yield CalendarEvent(uid, start, time, rooms, Recurrence(weekdays, end_date, excluded_days))


def _current_and_cancelled_events(
    section: CalendarSection, events_by_version: Iterable[Iterable[CalendarEvent]]
) -> list[CalendarEvent]:
    """Return the events of the last version and, as cancelled, the others, each with its summary and stamp."""
    current: dict[str, CalendarEvent] = {}
    cancelled: dict[str, CalendarEvent] = {}
    for version, events in zip(section.versions, events_by_version, strict=True):
        previous, current = current, {}
        change_stamp = max(version.stamp, section.term_stamp)
        for uid, day, time, rooms, recurrence, *_ in events:
            event = CalendarEvent(uid, day, time, rooms, recurrence, summary=version.summary, stamp=change_stamp)
            old_event = previous.pop(uid, None)
            is_unchanged = old_event is not None and old_event._replace(stamp=change_stamp) == event
            current[uid] = old_event if old_event and is_unchanged else event
            cancelled.pop(uid, None)
        for uid, event in previous.items():
            cancelled[uid] = event._replace(is_cancelled=True, stamp=change_stamp)
    return [*current.values(), *cancelled.values()]


def filter_events_by_room(all_events: list[CalendarEvent], room_ids: Collection[str] | None) -> list[CalendarEvent]:
    """Return the events in some rooms, without their other rooms. None selects all events."""
    if room_ids is None:
        return all_events
    distinct_rooms = {event.rooms for event in all_events}
    visible_rooms = {}
    for event_rooms in distinct_rooms:
        visible_rooms[event_rooms] = tuple(room for room in event_rooms if room.id in room_ids)
    return [event._replace(rooms=visible_rooms[event.rooms]) for event in all_events if visible_rooms[event.rooms]]


@lru_cache(maxsize=1_024)
def _format_compact_date(day: date) -> str:
    return day.isoformat().replace("-", "")
