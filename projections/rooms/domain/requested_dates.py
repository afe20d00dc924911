"""Convert the dates of a request to the weeks of its term.

Messages carry dates, so that clients need no calendar. The primary converts them once and stores the result, so replay
does not depend on this module.

With exchanged days (`term_calendar`), stated weeks and first and last days are always real ones. A series meets on
the dates that have its weekday's classes. Any other request is for particular dates, and keeps their own weekdays.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, timedelta
from functools import lru_cache, reduce
from itertools import chain, combinations, groupby
from operator import itemgetter, or_
from typing import Any, Final

from projections.rooms.domain.limits import SCHEDULE_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    DAYS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    Span,
    Weeks,
    are_valid_hours,
    are_valid_weeks,
    hours_from_spans,
    is_weekly,
    restrict_to_weeks,
    sorted_hours,
    spans_of,
    week_mask,
    week_ranges,
)
from projections.rooms.domain.periods import ALWAYS, WHOLE_DAYS, Times
from projections.rooms.domain.requirements import DatedSpan, Requirements
from projections.rooms.domain.term_calendar import (
    InvalidDates,
    MeetingsOverlap,
    TermCalendar,
    parse_date,
    requested_times,
    times_within_term,
)

_STATED_FIELDS: Final = ("hours", "weeks", "skips_breaks", "since", "first", "last", "dates", "term_start")
"""The fields of `Requirements` from which its meetings follow."""

_TIME_FIELDS: Final = (*_STATED_FIELDS, "schedule", "cancelled", "earlier_seats", "series")
_time_values: Final = itemgetter(*map(Requirements._fields.index, _TIME_FIELDS))


def resolve_dates(requirements: Requirements, calendar: TermCalendar | None) -> Requirements:
    """Return requirements as they are stored, with the `schedule` that their dates mean. Raises InvalidDates.

    Values without an effect, such as `since` before the term, are dropped, so that older releases can read the event.
    """
    if not requirements.has_extended_fields and not (requirements.weeks and calendar and calendar.exchanges):
        return requirements
    changes = _fields_changed_by_dates(_time_values(requirements), calendar)
    return requirements._replace(**changes) if changes else requirements


@lru_cache(maxsize=4_096)  # the sections of a term have few distinct times
def _fields_changed_by_dates(time_values: tuple[Any, ...], calendar: TermCalendar | None) -> Mapping[str, Any]:
    """Return those of the `_TIME_FIELDS` whose stored value differs from the requested one."""
    requested = dict(zip(_TIME_FIELDS, time_values, strict=True))
    resolved = _resolve_times(Requirements(**{name: requested[name] for name in _STATED_FIELDS}), calendar)
    stored = resolved._replace(cancelled=(), earlier_seats=())._asdict()
    return {name: stored[name] for name, value in requested.items() if stored[name] != value}


def _resolve_times(requirements: Requirements, calendar: TermCalendar | None) -> Requirements:
    names_days = bool(requirements.first or requirements.last or requirements.dates)
    if calendar is not None or not (names_days or requirements.weeks):
        requirements = requirements._replace(term_start="")
    if not requirements.hours and not names_days:
        return requirements._replace(since="", skips_breaks=False)
    counting = week_numbering_calendar(requirements, calendar)
    if counting is None:
        if names_days:
            raise InvalidDates("the term has no dates yet; set them first, or request weeks instead of dates")
        spans = spans_of(restrict_to_weeks(requirements.hours, requirements.weeks))
        return with_schedule(requirements._replace(since=""), spans, skips_breaks(requirements, None), None)
    if requirements.dates:
        return _resolve_listed_dates(requirements._replace(since=""), counting)
    return _resolve_series(requirements, counting, is_dated=calendar is not None)


def week_numbering_calendar(requirements: Requirements, calendar: TermCalendar | None) -> TermCalendar | None:
    """Return the term's calendar or, if it has none, the longest term that begins on the request's `term_start`."""
    if calendar is not None or not requirements.term_start:
        return calendar
    first = parse_date(requirements.term_start)
    return TermCalendar(first, TermCalendar(first, first).week_one_start + timedelta(weeks=WEEKS_MAX, days=-1))


def _resolve_listed_dates(requirements: Requirements, calendar: TermCalendar) -> Requirements:
    if requirements.first or requirements.last:
        raise InvalidDates("give either a list of dates, or a first and a last day")
    dates = tuple(sorted(set(requirements.dates)))
    spans = dated_spans(dates, calendar)
    hours, weeks = weekly_summary(spans, calendar)
    return with_schedule(requirements._replace(hours=hours, weeks=weeks, dates=dates), spans, False, calendar)


def _resolve_series(requirements: Requirements, calendar: TermCalendar, *, is_dated: bool) -> Requirements:
    if not requirements.hours:
        raise InvalidDates("a first or last day needs meeting times (horario)")
    stated_requirements = requirements._replace(since="")
    spans = regular_meetings(stated_requirements, calendar)
    is_series = skips_breaks(stated_requirements, calendar)
    # Weeks and a first day that the user states are booked as given, even if they are over.
    if is_dated and requirements.since and not (requirements.weeks or requirements.first):
        today = parse_date(requirements.since)
        has_ended = bool(requirements.last) and requirements.last < requirements.since
        if not has_ended and has_past_meeting(hours_from_spans(spans, is_series), calendar, today):
            stated_requirements = requirements
            spans = regular_meetings(stated_requirements, calendar)
    if not spans:
        raise InvalidDates(f"there is no meeting{stated_requirements.times_suffix}")
    return with_schedule(stated_requirements, spans, is_series, calendar)


def limit_from_today(requirements: Requirements, calendar: TermCalendar, today: date) -> Requirements:
    """Limit requirements that name no weeks and no first day, including those for all week, to `today` onward."""
    future_requirements = requirements._replace(since=str(today))
    spans = regular_meetings(future_requirements, calendar)
    return with_schedule(future_requirements, spans, bool(requirements.hours), calendar)


def has_past_meeting(hours: Hours, calendar: TermCalendar, today: date) -> bool:
    """Return whether the term is running and one of these meetings took place before `today`."""
    return calendar.has_past_days(today) and bool(requested_times(calendar, hours) - calendar.days(today))


def day_in_term(text: str, calendar: TermCalendar) -> date:
    """Parse a date that the user stated. Raises InvalidDates unless it is within the term."""
    day = parse_date(text)
    if day not in calendar:
        nearest = min(max(day, calendar.first), calendar.last)
        raise InvalidDates(f"{day} is not within the term, {calendar.first} to {calendar.last}", nearest)
    return day


def stated_range(first: str, last: str, calendar: TermCalendar) -> tuple[date | None, date | None]:
    """Parse a first and a last day, either of which may be empty. Raises InvalidDates."""
    start = day_in_term(first, calendar) if first else None
    end = day_in_term(last, calendar) if last else None
    if start and end and end < start:
        raise InvalidDates(f"the last day, {end}, is before the first day, {start}")
    return start, end


def series_days(requirements: Requirements, calendar: TermCalendar | None) -> Times:
    """Return the whole days on which a series runs: within its weeks and its first and last day, unless cancelled."""
    weeks = requirements.weeks or ALL_WEEKS
    if calendar is None:
        return ALWAYS.on_days((weeks,) * len(DAYS))
    days = calendar.days_in_weeks(weeks)
    stated_first = requirements.first or requirements.since
    first = parse_date(stated_first) if stated_first else None
    last = parse_date(requirements.last) if requirements.last else None
    return (days & calendar.days(first, last)) - all_day_times(map(parse_date, requirements.cancelled), calendar)


def all_day_times(days: Iterable[date], calendar: TermCalendar) -> Times:
    weeks_by_day = [0] * len(DAYS)
    for day in days:
        if 1 <= (week := calendar.stored_week(day)) <= WEEKS_MAX:
            weeks_by_day[calendar.stored_weekday(day)] |= week_mask([week])
    return ALWAYS.on_days(weeks_by_day)


def regular_meetings(requirements: Requirements, calendar: TermCalendar) -> tuple[Span, ...]:
    """Return the meetings of a request's weekly pattern on the days of its series. Raises InvalidDates."""
    stated_range(requirements.first, requirements.last, calendar)
    hours = requirements.hours or WHOLE_DAYS
    days = series_days(requirements, calendar)
    is_series = not calendar.exchanges or skips_breaks(requirements, calendar)
    return spans_overlapping(weekly_spans(hours, days, calendar, is_series), days)


def weekly_spans(hours: Hours, days: Times, calendar: TermCalendar, is_series: bool) -> tuple[Span, ...]:
    """Return the stored meetings that weekly hours mean for a request on some days, also outside those days.

    Outside a series, a weekday is a date's own. If none of the days has it, it can only mean the date's classes.
    """
    if calendar.exchanges and not is_series:
        spans = merged_spans(calendar.exchange_spans(spans_of(hours)))
        if spans_overlapping(spans, days):
            return spans
    return spans_of(hours)


def spans_overlapping(spans: Iterable[Span], times: Times) -> tuple[Span, ...]:
    """Return the meetings that overlap `times`."""
    clipped_spans = ((start, end, weeks & times.weeks_during(start, end)) for start, end, weeks in spans)
    return tuple(span for span in clipped_spans if span[2])


def spans_outside(spans: Iterable[Span], times: Times) -> tuple[Span, ...]:
    """Return the meetings that do not overlap `times`."""
    clipped_spans = ((start, end, weeks & ~times.weeks_during(start, end)) for start, end, weeks in spans)
    return tuple(span for span in clipped_spans if span[2])


def dated_spans(dates: Iterable[DatedSpan], calendar: TermCalendar) -> tuple[Span, ...]:
    """Convert meetings that the user listed by date. Raises InvalidDates if one is outside the term."""
    return tuple(span_on_date(day_in_term(day, calendar), start, end, calendar) for day, start, end in dates)


def listed_dates(calendar: TermCalendar, spans: Iterable[Span], is_series: bool) -> tuple[DatedSpan, ...]:
    """List the meetings that take place by date."""
    times = (times_within_term(calendar, Times((span,)), is_series) for span in spans)
    return tuple(sorted((str(day), start, end) for day, start, end in chain(*map(calendar.occurrences, times))))


def span_on_date(day: date, start: int, end: int, calendar: TermCalendar) -> Span:
    """Return the meeting on one date, from `start` to `end` in minutes since midnight."""
    midnight = calendar.stored_weekday(day) * SLOTS_A_DAY
    return midnight + start // SLOT_MINUTES, midnight + end // SLOT_MINUTES, week_mask([calendar.stored_week(day)])


def weekly_summary(stored_spans: Sequence[Span], calendar: TermCalendar) -> tuple[Hours, Weeks]:
    """Return valid hours and weeks that cover the real dates of some meetings, for programs that do not read dates."""
    spans = calendar.exchange_spans(stored_spans)
    hours = sorted_hours((start, end) for start, end, _ in spans)
    if not are_valid_hours(hours):  # meetings on different dates may overlap within the week
        by_day = groupby(sorted(spans), key=lambda span: span[0] // SLOTS_A_DAY)
        days = [list(day_spans) for _, day_spans in by_day]
        extents = []
        for day_spans in days:
            earliest_start = day_spans[0][0]
            latest_end = max(end for _, end, _ in day_spans)
            extents.append((earliest_start, latest_end))
        hours = sorted_hours(extents)
    weeks = reduce(or_, (weeks for _, _, weeks in spans))
    if not are_valid_weeks(weeks):
        weeks = (1 << weeks.bit_length()) - (weeks & -weeks)
    return hours, weeks


def has_several_meetings(requirements: Requirements) -> bool:
    """Return whether a request names weeks in which it meets more than once, so that senders set `skips_breaks`."""
    return requirements.weeks.bit_count() * len(requirements.hours) // 2 > 1


def skips_breaks(requirements: Requirements, calendar: TermCalendar | None) -> bool:
    """Apply the rule for breaks: a series skips them; a single date, or weeks that lie wholly in a break, do not.

    A request that names weeks is a series only if its sender says so, because older senders did not.
    """
    if requirements.weeks and not requirements.skips_breaks:
        return False
    if not requirements.weeks and not (requirements.first and requirements.last):
        return True
    spans = spans_of(requirements.hours or WHOLE_DAYS)
    if calendar is not None:  # an exchange must not change the answer
        spans = tuple(calendar.exchange_spans(spans))
    spans = spans_overlapping(spans, series_days(requirements, calendar))
    count = sum(weeks.bit_count() for _, _, weeks in spans)
    return count > 1 and bool(times_within_term(calendar, Times.of_spans(spans), class_days_only=True))


def merged_spans(spans: Iterable[Span]) -> tuple[Span, ...]:
    """Sort meetings, and join the weeks of those at the same weekly time."""
    weeks_by_meeting = defaultdict[tuple[int, int], Weeks](int)
    for start, end, weeks in spans:
        weeks_by_meeting[start, end] |= weeks
    return tuple((start, end, weeks) for (start, end), weeks in sorted(weeks_by_meeting.items()))


def with_schedule(
    requirements: Requirements, spans: Iterable[Span], is_series: bool, calendar: TermCalendar | None
) -> Requirements:
    """Return requirements with exactly these meetings, in the shortest form. Raises InvalidDates."""
    schedule = merged_spans(spans)
    if len(schedule) > SCHEDULE_MAX:
        raise InvalidDates(f"a request may meet at up to {SCHEDULE_MAX} different weekdays and times")
    if (overlap := overlapping_meeting(schedule)) is not None:
        weekday = overlap[0] // SLOTS_A_DAY
        week = week_ranges(overlap[2])[0][0]
        day = f"{DAYS[weekday]} of week {week}" if calendar is None else calendar.date_of(week, weekday)
        raise MeetingsOverlap(f"two meetings of the request overlap on {day}")
    if schedule == spans_of(restrict_to_weeks(requirements.hours, requirements.weeks)) and (
        is_series or requirements.weeks
    ):
        return requirements._replace(schedule=(), skips_breaks=is_series and bool(requirements.weeks))
    return requirements._replace(schedule=schedule, skips_breaks=is_series)


def without_meetings(requirements: Requirements, calendar: TermCalendar) -> Requirements:
    """Return the requirements of a booking whose meetings were all cancelled: a schedule that has no weeks."""
    start, end = requirements.hours[:2]
    days = {day for day, _, _ in listed_dates(calendar, spans_of(requirements.times), is_weekly(requirements.times))}
    cancelled = tuple(sorted(days.union(requirements.cancelled)))
    # An empty schedule would mean every week. `skips_breaks` tells the times apart from those with `weeks` of 0.
    return requirements._replace(schedule=((start, end, 0),), skips_breaks=True, dates=(), cancelled=cancelled)


def overlapping_meeting(schedule: Sequence[Span]) -> Span | None:
    """Return a meeting of a sorted schedule that overlaps an earlier one, with the weeks in which it does."""
    for (_, earlier_end, earlier_weeks), (start, end, weeks) in combinations(schedule, 2):
        if start < earlier_end and weeks & earlier_weeks:
            return start, end, weeks & earlier_weeks
    return None


def seats_during(requirements: Requirements, times: Times, calendar: TermCalendar | None) -> int:
    """Return the largest enrollment of the meetings at `times`."""
    if not requirements.earlier_seats or calendar is None:
        return requirements.seats
    occurrences = calendar.occurrences(times_within_term(calendar, times, is_weekly(requirements.times)))
    return max((requirements.seats_on(occurrence.day) for occurrence in occurrences), default=requirements.seats)


def times_by_enrollment(
    requirements: Requirements, times: Times, calendar: TermCalendar | None
) -> list[tuple[int, Times]]:
    """Divide `times` by the enrollment on their dates, and return each enrollment with its part."""
    if not requirements.earlier_seats or calendar is None:
        return [(requirements.seats, times)]
    parts = []
    for end_date, seats in requirements.earlier_seats:
        later_times = times & calendar.days(parse_date(end_date))
        parts.append((seats, times - later_times))
        times = later_times
    return [(seats, part) for seats, part in (*parts, (requirements.seats, times)) if part]


def normalize_for_retry(stored: Requirements, requested: Requirements, calendar: TermCalendar | None) -> Requirements:
    """Return `requested` in the form in which its `identity` can be compared with that of a stored request.

    Older releases rounded dates to weeks, so the same list row has dates in one release and none in another. The
    dates are then ignored, provided that they round to the request's weeks.
    """
    if not stored.has_extended_fields and not requested.has_extended_fields:
        return requested
    if requested.dates and requested.dates == stored.dates and not (requested.hours or stored.skips_breaks):
        # The term's dates may have changed since, so these dates cannot be converted to weeks again.
        return requested._replace(hours=stored.hours, weeks=stored.weeks)
    try:
        if requested.dates:
            requested = resolve_dates(requested, calendar)
        with_dates = [side for side in (stored, requested) if side.first or side.last or side.dates]
        if len(with_dates) == 1 and _rounds_to_weeks(with_dates[0], calendar):
            return requested._replace(first=stored.first, last=stored.last, dates=stored.dates)
    except InvalidDates:
        pass  # the comparison reports the dates as different
    return requested


def _rounds_to_weeks(requirements: Requirements, term_calendar: TermCalendar | None) -> bool:
    calendar = week_numbering_calendar(requirements, term_calendar)
    if calendar is None:
        return False
    if requirements.dates:
        return True  # their hours and weeks are compared in any case
    first, last = stated_range(requirements.first, requirements.last, calendar)
    spanned = week_mask(range(calendar.week_of(first or calendar.first), calendar.week_of(last or calendar.last) + 1))
    return not (requirements.weeks or reduce(or_, calendar.class_days)) & ~spanned


def is_single_date(requirements: Requirements) -> bool:
    """Return whether a request is for particular dates and not for a weekly series."""
    if is_weekly(requirements.times):
        return False
    return bool(requirements.dates) or requirements.weeks.bit_count() == 1
