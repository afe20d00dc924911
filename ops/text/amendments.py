"""Describe changed enrollments, details and meetings in the user's language."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from itertools import chain, groupby

from ops.text.dates import date_in_words, date_range_in_words, dates_in_words, find_separate_days
from ops.text.meeting_times import hours_in_words, join_with_and, time_range_in_words
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, Hours, sorted_hours
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import unchanged_meetings
from projections.rooms.domain.requirements import CLASS_LINK_DETAILS, Requirements
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar, parse_date


def enrollment_changes_in_words(
    old_requirements: Requirements, new_requirements: Requirements, translate: Translations
) -> Iterator[str]:
    """Yield a phrase for each range of dates in which the enrollment differs."""
    starts = sorted(
        {date.min, *(parse_date(day) for day, _ in (*old_requirements.earlier_seats, *new_requirements.earlier_seats))}
    )
    steps = [
        (next(days), seats)
        for seats, days in groupby(starts, lambda day: (old_requirements.seats_on(day), new_requirements.seats_on(day)))
    ]
    for index, (first, (old_seats, seats)) in enumerate(steps):
        if old_seats == seats:
            continue
        text = translate("placements.enrollment", count=old_seats, seats=seats)
        last = steps[index + 1][0] - timedelta(days=1) if index + 1 < len(steps) else None
        if last is None:
            yield (
                text
                if first == date.min
                else translate("effects.from", change=text, day=date_in_words(first, translate))
            )
        elif first == date.min:
            yield translate("effects.until", change=text, day=date_in_words(last, translate))
        else:
            yield f"{text}, {date_range_in_words(first, last, translate)}"


def detail_changes_in_words(
    old_requirements: Requirements, new_requirements: Requirements, translate: Translations
) -> Iterator[str]:
    """Yield a phrase for a new name, for new features, and for each detail that was set or removed."""
    if new_requirements.name != old_requirements.name:
        name = new_requirements.name
        yield translate("effects.renamed", name=name) if name else translate("effects.name_removed")
    if new_requirements.needs != old_requirements.needs:
        needs = join_with_and(new_requirements.needs, translate)
        yield translate("effects.needs", needs=needs) if needs else translate("effects.needs_removed")
    old_details = dict(old_requirements.details)
    details = dict(new_requirements.details)
    if any(old_details.get(name) != details.get(name) for name in CLASS_LINK_DETAILS):
        yield translate("effects.class_changed" if new_requirements.class_booking else "effects.class_removed")
    for name in sorted((old_details.keys() | details.keys()).difference(CLASS_LINK_DETAILS)):
        label = translate.table("request.details").get(name, "").lower() or name
        if name not in details:
            yield translate("effects.detail_removed", name=label)
        elif name == "headcount" and new_requirements.headcount not in (0, old_requirements.headcount):
            yield translate("effects.headcount", count=new_requirements.headcount)
        elif details[name] != old_details.get(name):
            yield translate("effects.detail_set", name=label, text=details[name])


def describe_times_by_pattern(dated_times: DatedTimes, translate: Translations) -> list[str]:
    """Describe meetings with one phrase for each time of day: `Mon Wed 8:00–10:00, October 12 to 21 (4 meetings)`."""
    if dated_times.calendar is None:
        return [hours_in_words(period.times, translate) for period in dated_times.periods]
    all_meetings = dated_times._replace(stored=Times.of(dated_times.hours)).occurrences()
    by_time = defaultdict[tuple[int, int], list[date]](list)
    for day, start, end in dated_times.occurrences():
        by_time[start, end].append(day)
    phrases: list[str] = []
    for times, days in by_time.items():
        for group in _group_weekdays_by_date_range(days, dated_times.calendar):
            phrases += _pattern_phrases(group, *times, all_meetings, dated_times.hours, dated_times.calendar, translate)
    return phrases


def summarize_meetings(dated_times: DatedTimes, translate: Translations) -> str:
    """Describe meetings on one line."""
    return (
        "; ".join(describe_times_by_pattern(dated_times, translate))
        if dated_times.hours
        else dates_in_words(dated_times, translate)
    )


def _group_weekdays_by_date_range(days: Sequence[date], calendar: TermCalendar) -> list[list[date]]:
    """Group sorted dates by weekday, and join the weekdays that begin and end together."""

    def covers_date_range(own_days: Sequence[date], first: date, last: date) -> bool:
        weekday = calendar.stored_weekday(own_days[0])
        possible = (calendar.date_of(week, weekday) for week in range(1, calendar.week_count + 1))
        missing = (day for day in possible if first <= day < own_days[0] or own_days[-1] < day <= last)
        return all(map(calendar.break_on, missing))

    by_weekday = defaultdict[int, list[date]](list)
    for day in days:
        by_weekday[calendar.stored_weekday(day)].append(day)
    groups: list[list[list[date]]] = []
    for own_days in by_weekday.values():
        for group in groups:
            joined = [*group, own_days]
            first = min(member[0] for member in joined)
            last = max(member[-1] for member in joined)
            if all(covers_date_range(member, first, last) for member in joined):
                group.append(own_days)
                break
        else:
            groups.append([own_days])
    return [sorted(chain.from_iterable(group)) for group in groups]


def _pattern_phrases(
    days: Sequence[date],
    start: int,
    end: int,
    all_meetings: Sequence[Occurrence],
    request_hours: Hours,
    calendar: TermCalendar,
    translate: Translations,
) -> Iterator[str]:
    if len(days) == 1:
        yield f"{date_in_words(days[0], translate)}, {time_range_in_words(start, end)}"
        return
    weekdays = set(map(calendar.stored_weekday, days))
    selected_days = set(days)
    midnights = (weekday * SLOTS_A_DAY for weekday in weekdays)
    hours = sorted_hours((midnight + start // SLOT_MINUTES, midnight + end // SLOT_MINUTES) for midnight in midnights)
    # A range ends at a meeting of the same pattern that is not affected.
    candidates = {
        day for day, *times in all_meetings if calendar.stored_weekday(day) in weekdays and times == [start, end]
    }
    runs = [
        list(run)
        for is_selected, run in groupby(sorted(candidates | selected_days), selected_days.__contains__)
        if is_selected
    ]
    if separate_days := find_separate_days(runs, request_hours, calendar):
        groups = [[day for day in days if day not in separate_days], *([day] for day in separate_days)]
        for group in sorted(filter(None, groups)):
            yield from _pattern_phrases(group, start, end, all_meetings, request_hours, calendar, translate)
        return
    ranges = join_with_and([date_range_in_words(run[0], run[-1], translate) for run in runs], translate)
    yield translate("effects.pattern", hours=hours_in_words(hours, translate), dates=ranges, count=len(days))


def changed_meetings_in_words(
    old_hours: Hours, new_hours: Hours, calendar: TermCalendar, translate: Translations
) -> Iterator[str]:
    """Yield a phrase for each pattern of meetings that only the old times have, and then for the new ones."""
    old = DatedTimes(Times.of(old_hours), old_hours, calendar)
    new = DatedTimes(Times.of(new_hours), new_hours, calendar)
    common_times = unchanged_meetings(old_hours, new_hours) & old.times & new.times
    for key, dated_times in (("placements.removed", old), ("placements.added", new)):
        yield from (
            translate(key, times=times)
            for times in describe_times_by_pattern(
                dated_times._replace(stored=dated_times.times - common_times), translate
            )
        )
