"""Format dates, and the times of placements and closures, in the user's language."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date
from functools import lru_cache
from itertools import chain, groupby
from typing import Final

from ops.config.time_zone import local_datetime
from ops.text.meeting_times import hours_in_words, join_with_and, time_range_in_words, weeks_in_words
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.displayed_times import displayed_span
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    Hours,
    Span,
    has_weeks_per_meeting,
    hours_from_spans,
    is_weekly,
    restrict_to_weeks,
    sorted_hours,
    spans_of,
    weeks_in,
    without_weeks,
)
from projections.rooms.domain.periods import WHOLE_DAYS, Period, Times
from projections.rooms.domain.real_week import real_weekday, weekday_code
from projections.rooms.domain.requested_dates import span_on_date, spans_overlapping
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar, times_within_term

_RANGES_MAX: Final = 3
"""Above this many date ranges, a weekly pattern such as "Mon 8:00–10:00" is easier to read."""


@lru_cache(maxsize=1_024)  # schedules and searches repeat a few dates
def date_in_words(day: date, translate: Translations, *, weekday: bool = False) -> str:
    """Format a date without its year: `October 12`, or `Monday, October 12`."""
    text = translate("dates.day", day=day.day, month=translate(f"months.{day.month}"))
    return translate("dates.weekday", weekday=translate(f"days.{weekday_code(day)}"), date=text) if weekday else text


def date_with_year_in_words(day: date, translate: Translations) -> str:
    return translate("today.with_year", date=date_in_words(day, translate), year=str(day.year))


def meeting_in_words(meeting: Occurrence, translate: Translations) -> str:
    """Format a meeting: `Tuesday, October 13, 10:00–11:30`."""
    return f"{date_in_words(meeting.day, translate, weekday=True)}, {time_range_in_words(meeting.start, meeting.end)}"


def timestamp_in_words(ts_us: int, translate: Translations) -> str:
    """Format a log time in the cluster's time zone: `October 13, 9:05`."""
    time = local_datetime(ts_us)
    return f"{date_in_words(time.date(), translate)}, {time.hour}:{time.minute:02}"


def date_range_in_words(first: date, last: date, translate: Translations) -> str:
    """Format an inclusive range: `October 12`, `October 12 to 23` or `October 12 to November 3`."""
    if first == last:
        return date_in_words(first, translate)
    if first.replace(day=1) == last.replace(day=1):
        return translate("dates.in_month", first=first.day, last=last.day, month=translate(f"months.{first.month}"))
    return translate("dates.range", first=date_in_words(first, translate), last=date_in_words(last, translate))


def date_range_with_year_in_words(first: date, last: date, translate: Translations) -> str:
    """Format an inclusive range: `October 12 to 23, 2037` or `December 19, 2037 to January 17, 2038`."""
    if first.year == last.year:
        return translate("today.with_year", date=date_range_in_words(first, last, translate), year=str(last.year))
    return translate("dates.range", **with_dates_in_words({"first": first, "last": last}, translate))


def with_dates_in_words(values: Mapping[str, object], translate: Translations) -> dict[str, object]:
    """Return the values of a message for a page, whose forms do not show ISO dates either."""
    return {
        name: date_with_year_in_words(value, translate) if isinstance(value, date) else value
        for name, value in values.items()
    }


def dates_in_words(dated_times: DatedTimes, translate: Translations) -> str:
    """Say to which dates and hours a placement or closure is limited, or return "" if it is not limited.

    Examples: `October 12 to 21`; `Mon 12:00–13:00, August 31 to December 14`; without dates, `Mon 12:00–13:00`.
    """
    if dated_times.covers_all_times:
        return ""
    if dated_times.calendar is None:
        return "; ".join(_period_in_words(period, translate) for period in dated_times.periods)
    return _describe_limited_times(dated_times, dated_times.calendar, translate)[0]


def date_limits_in_words(dated_times: DatedTimes, translate: Translations) -> str:
    """Say on which dates the meetings in `weekly_hours(when)` take place, or return "" if that is every week.

    This includes the dates of a request that names its weeks, such as an exam. If the dates have gaps and fewer are
    missing than present, the missing ones are named: `except October 12 to 21; also October 13, 10:00–12:00`.
    """
    if dated_times.calendar is None:
        return dates_in_words(dated_times, translate)
    if has_weeks_per_meeting(dated_times.hours):
        return _schedule_in_words(dated_times, dated_times.calendar, translate, with_hours=False)
    dated_times = _express_weeks_as_date_limits(
        dated_times._replace(hours=restrict_to_weeks(weekly_hours(dated_times), weeks_in(dated_times.hours)))
    )
    missing_times = dated_times._replace(stored=Times.of(dated_times.hours) - dated_times.stored)
    if 0 < missing_times.times.slot_count < dated_times.times.slot_count and len(dated_times.date_ranges()) > 1:
        return translate("dates.except", dates=dates_in_words(missing_times, translate))
    return dates_in_words(dated_times, translate)


def meetings_in_words(dated_times: DatedTimes, translate: Translations) -> str:
    """Format meeting times with the dates to which they are limited. Return "" for all week of the whole term.

    Examples: `Mon Wed 8:00–10:00`; `Mon Wed 8:00–10:00, October 12 to 21`; `October 14, 10:00–12:00`.
    """
    if dated_times.calendar is None or not dated_times.hours:
        return dates_in_words(dated_times, translate) or hours_in_words(dated_times.hours, translate)
    if has_weeks_per_meeting(dated_times.hours):
        return _schedule_in_words(dated_times, dated_times.calendar, translate, with_hours=True)
    if dated_times.calendar.exchanges and (text := _with_separate_days(dated_times, dated_times.calendar, translate)):
        return text
    weekly = _express_weeks_as_date_limits(dated_times)
    if weekly.covers_all_times:
        return hours_in_words(weekly_hours(dated_times), translate)
    occurrences = weekly.occurrences()
    if len({occurrence.day for occurrence in occurrences}) == 1:
        return _pattern_in_words(occurrences, (), dated_times.calendar, translate)
    text, has_hours = _describe_limited_times(weekly, dated_times.calendar, translate)
    return text if has_hours else f"{hours_in_words(weekly_hours(dated_times), translate)}, {text}"


def find_separate_days(runs: Iterable[Sequence[date]], hours: Hours, calendar: TermCalendar) -> list[date]:
    """Return the exchanged days that must be named on their own, because a weekly pattern would misstate them.

    `runs` are the dates of each of the pattern's ranges, and `hours` the request's times. Readers expect a class's
    range of Mondays to include the day with Monday's classes. They do not expect that day alone after "Mon", or as the
    first or last of some single dates. Nor do they expect the holiday among the Tuesdays.
    """
    separate_days = []
    for run in runs:
        days = [day for day in run if calendar.stored_weekday(day) != real_weekday(day)]
        ends = () if is_weekly(hours) else (run[0], run[-1])
        separate_days += [day for day in days if len(days) == len(run) or day in ends or calendar.break_on(day)]
    return separate_days


def _with_separate_days(dated_times: DatedTimes, calendar: TermCalendar, translate: Translations) -> str:
    """Describe the meetings on the days of `find_separate_days` after the others. Return "" if there are none."""
    occurrences = dated_times.occurrences()
    runs = _runs_of_days(_express_weeks_as_date_limits(dated_times))
    phrases = []
    for day in find_separate_days(runs, dated_times.hours, calendar):
        phrases.append(_pattern_in_words([each for each in occurrences if each.day == day], (), calendar, translate))
        dated_times = dated_times._replace(stored=dated_times.stored - calendar.days(day, day))
    if phrases and dated_times.times:
        phrases.insert(0, meetings_in_words(dated_times, translate))
    return "; ".join(phrases)


def booked_times_in_words(dated_times: DatedTimes, translate: Translations) -> str:
    """Like `meetings_in_words`, but say "all week" for a request without meeting times."""
    return meetings_in_words(dated_times, translate) or translate("reason.all_week")


def requested_times_in_words(hours: Hours, calendar: TermCalendar | None, translate: Translations) -> str:
    """Format a request's times (`Requirements.times`) like `meetings_in_words`."""
    return meetings_in_words(DatedTimes(Times.of(hours), hours, calendar), translate)


def weekly_hours(dated_times: DatedTimes) -> Hours:
    """Return those of a request's weekly meetings that `dated_times` includes in any week."""
    times = dated_times.times or dated_times.stored
    return sorted_hours((start, end) for start, end, _ in spans_overlapping(spans_of(dated_times.hours), times))


def displayed_weekly_hours(dated_times: DatedTimes) -> Hours:
    """Like `weekly_hours`, but a single meeting on an exchanged day has that day's own weekday."""
    spans = spans_overlapping(spans_of(dated_times.hours), dated_times.times or dated_times.stored)
    return sorted_hours(displayed_span(span, dated_times.calendar)[:2] for span in spans)


def _schedule_in_words(
    dated_times: DatedTimes, calendar: TermCalendar, translate: Translations, *, with_hours: bool
) -> str:
    """Describe meetings that each have their own weeks: the weekly ones with their dates, and then single meetings."""
    times = dated_times.times
    weekly_spans = list[Span]()
    single_spans = list[Span]()
    if not times:
        return translate("dates.never" if Times.of(dated_times.hours) else "dates.cancelled")
    if without_weeks(dated_times.hours) == WHOLE_DAYS:
        return dates_in_words(DatedTimes(times, (), calendar), translate)
    for span in _spans_with_separate_days(dated_times.hours, calendar):
        (single_spans if span[2].bit_count() == 1 else weekly_spans).extend(spans_overlapping([span], times))
    days_by_time = defaultdict[tuple[int, int], list[date]](list)
    for day, start, end in sorted(chain.from_iterable(calendar.occurrences(Times((span,))) for span in single_spans)):
        days_by_time[start, end].append(day)
    phrases = []
    for time, days in days_by_time.items():
        day_names = [date_in_words(day, translate) for day in days]
        phrases.append(f"{join_with_and(day_names, translate)}, {time_range_in_words(*time)}")
    single_dates_text = "; ".join(phrases)
    if not weekly_spans:
        return single_dates_text
    weekly = _weekly_dates_in_words(
        weekly_spans, is_weekly(dated_times.hours), calendar, translate, with_hours=with_hours
    )
    return "; ".join(filter(None, (weekly, single_dates_text and translate("dates.also", dates=single_dates_text))))


def _spans_with_separate_days(hours: Hours, calendar: TermCalendar) -> Iterator[Span]:
    """Yield a request's spans, with a span of its own for each of the days of `find_separate_days`."""
    for start, end, weeks in spans_of(hours):
        if calendar.exchanges:
            every_week = hours_from_spans(((start, end, ALL_WEEKS),), is_weekly(hours))
            meetings = DatedTimes(Times(((start, end, weeks),)), every_week, calendar)
            for day in find_separate_days(_runs_of_days(meetings), hours, calendar):
                week = 1 << calendar.stored_week(day) - 1
                weeks &= ~week
                yield start, end, week
        if weeks:
            yield start, end, weeks


def _runs_of_days(dated_times: DatedTimes) -> list[list[date]]:
    """Return the dates with a meeting in each of `date_ranges`."""
    days = sorted({occurrence.day for occurrence in dated_times.occurrences()})
    return [[day for day in days if first <= day <= last] for first, last in dated_times.date_ranges()]


def _weekly_dates_in_words(
    spans: Sequence[Span], skips_breaks: bool, calendar: TermCalendar, translate: Translations, *, with_hours: bool
) -> str:
    """Describe the dates of weekly meetings by their ranges or gaps, or each pattern if they differ by date."""

    def occurrences_of_spans(selected_spans: Iterable[Span]) -> list[Occurrence]:
        meetings = (times_within_term(calendar, Times((span,)), skips_breaks) for span in selected_spans)
        return sorted(chain.from_iterable(map(calendar.occurrences, meetings)))

    occurrences = occurrences_of_spans(spans)
    possible = occurrences_of_spans((start, end, ALL_WEEKS) for start, end, _ in spans)
    days = {occurrence.day for occurrence in occurrences}
    patterns = _weekly_patterns(occurrences, calendar)
    ranges: dict[bool, list[tuple[date, date]]] = {True: [], False: []}
    for has_meeting, run in groupby(dict.fromkeys(occurrence.day for occurrence in possible), key=days.__contains__):
        run_days = list(run)
        ranges[has_meeting].append((run_days[0], run_days[-1]))
    has_whole_days = occurrences == [occurrence for occurrence in possible if occurrence.day in days]
    if not has_whole_days or len(ranges[True]) > max(_RANGES_MAX, 2 * len(patterns)):
        return "; ".join(_pattern_in_words(pattern, possible, calendar, translate) for pattern in patterns)
    if len(ranges[False]) < len(ranges[True]):
        dates = translate("dates.except", dates=_ranges_in_words(ranges[False], translate)) if ranges[False] else ""
    else:
        dates = _ranges_in_words(ranges[True], translate)
    hours = hours_in_words(sorted_hours(span[:2] for span in spans), translate) if with_hours else ""
    return ", ".join(filter(None, (hours, dates)))


def _express_weeks_as_date_limits(dated_times: DatedTimes) -> DatedTimes:
    """Treat a request that names its weeks as a limited part of the same meetings in every week."""
    if dated_times.calendar is None or not weeks_in(dated_times.hours):
        return dated_times
    return dated_times._replace(hours=restrict_to_weeks(without_weeks(dated_times.hours), ALL_WEEKS))


def _describe_limited_times(
    dated_times: DatedTimes, calendar: TermCalendar, translate: Translations
) -> tuple[str, bool]:
    """Describe limited times as date ranges or as weekly patterns, and return whether the text includes hours."""
    occurrences = dated_times.occurrences()
    if not occurrences:
        return translate("dates.never"), False
    all_occurrences = dated_times._replace(stored=Times.of(dated_times.hours)).occurrences()
    days = {occurrence.day for occurrence in occurrences}
    ranges = dated_times.date_ranges()
    has_whole_days = occurrences == [occurrence for occurrence in all_occurrences if occurrence.day in days]
    has_all_weekdays = _stored_weekdays(occurrences, calendar) == _stored_weekdays(all_occurrences, calendar)
    if has_whole_days and (len(ranges) <= _RANGES_MAX or has_all_weekdays):
        return _ranges_in_words(ranges, translate), False
    patterns = _weekly_patterns(occurrences, calendar)
    return "; ".join(_pattern_in_words(pattern, all_occurrences, calendar, translate) for pattern in patterns), True


def _period_in_words(period: Period, translate: Translations) -> str:
    if period.hours:
        return hours_in_words(period.times, translate)
    return translate("dates.weeks", count=period.weeks.bit_count(), weeks=weeks_in_words(period.weeks))


def _stored_weekdays(occurrences: Iterable[Occurrence], calendar: TermCalendar) -> set[int]:
    return {calendar.stored_weekday(occurrence.day) for occurrence in occurrences}


def _ranges_in_words(ranges: Sequence[tuple[date, date]], translate: Translations) -> str:
    return join_with_and([date_range_in_words(first, last, translate) for first, last in ranges], translate)


def _weekly_patterns(occurrences: Iterable[Occurrence], calendar: TermCalendar) -> list[list[Occurrence]]:
    """Group the occurrences of weekly meetings that take place in the same weeks."""
    meetings: dict[tuple[int, int, int], list[Occurrence]] = defaultdict(list)
    for occurrence in occurrences:
        meetings[calendar.stored_weekday(occurrence.day), occurrence.start, occurrence.end].append(occurrence)
    patterns: dict[tuple[int, ...], list[Occurrence]] = defaultdict(list)
    for meeting in meetings.values():
        patterns[tuple(calendar.stored_week(occurrence.day) for occurrence in meeting)] += meeting
    return list(patterns.values())


def _pattern_in_words(
    pattern: Collection[Occurrence],
    all_occurrences: Iterable[Occurrence],
    calendar: TermCalendar,
    translate: Translations,
) -> str:
    days = {occurrence.day for occurrence in pattern}
    weekdays = _stored_weekdays(pattern, calendar)
    if len(days) == 1:
        times = [time_range_in_words(occurrence.start, occurrence.end) for occurrence in pattern]
        return f"{date_in_words(min(days), translate)}, {join_with_and(times, translate)}"
    possible = sorted({day for day, _, _ in all_occurrences if calendar.stored_weekday(day) in weekdays})
    runs = [list(run) for is_own, run in groupby(possible, key=days.__contains__) if is_own]
    hours = sorted_hours(span_on_date(*occurrence, calendar)[:2] for occurrence in pattern)
    return f"{hours_in_words(hours, translate)}, {_ranges_in_words([(run[0], run[-1]) for run in runs], translate)}"
