"""Parse the dates and times of an event: `Oct 14 10-12`, `Jan 12-14 9-17` or `Jan 12 10-12, 2027-01-19 14-16`."""

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, timedelta
from itertools import pairwise
from typing import Final, NamedTuple

from ops.times.calendar_names import fold_case, load_all_languages
from ops.times.date_parser import DateParser
from ops.times.time_parser import MeetingTimeParser
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.limits import DATES_MAX
from projections.rooms.domain.meeting_times import (
    SLOT_MINUTES,
    weekdays_by_time,
)
from projections.rooms.domain.real_week import real_weekday, weekday_code
from projections.rooms.domain.requirements import DatedSpan
from projections.rooms.domain.term_calendar import TermCalendar

_WORD: Final = r"[^\W\d_]+\.?"
_DAY: Final = r"\d\d?(?:st|nd|rd|th|\.)?"
_YEAR: Final = r"(?:,? (?:de )?\d{4})?"
_DATE: Final = (
    r"\d{4}-\d\d?-\d\d?|\d\d?[/.]\d\d?(?:[/.]\d{4}|\.)?"
    rf"|(?:{_WORD} {_DAY}|{_DAY} (?:de |of )?{_WORD}){_YEAR}"
)
_TO: Final = r"(?: ?(?:-|\.\.) ?| (?:to|through|al|a|bis|au) )"
_SINCE: Final = r"(?:(?:from|del|vom|du) )?"
_TIMES: Final = r"(?:,? (?:at |from |de )?(?P<times>\d.*\D\d.*))?"

_FORMS: Final = [
    (re.compile(pattern + _TIMES), first, last)
    for pattern, first, last in (
        (
            rf"{_SINCE}(?P<month>{_WORD}) (?P<first>{_DAY}){_TO}(?P<last>{_DAY})(?P<year>{_YEAR})",
            r"\g<month> \g<first>\g<year>",
            r"\g<month> \g<last>\g<year>",
        ),
        (
            rf"{_SINCE}(?P<first>{_DAY}){_TO}(?P<last>{_DAY}) (?:de |of )?(?P<month>{_WORD})(?P<year>{_YEAR})",
            r"\g<first> \g<month>\g<year>",
            r"\g<last> \g<month>\g<year>",
        ),
        (rf"{_SINCE}(?P<first>{_DATE}){_TO}(?P<last>{_DATE})", r"\g<first>", r"\g<last>"),
        (rf"(?:(?P<weekday>{_WORD}),? )??(?P<first>{_DATE})", r"\g<first>", r"\g<first>"),
    )
]
"""The patterns of a range of dates or a single date, each with the templates of its first and last date."""

_SEPARATOR: Final = re.compile(r"(,? (?:and|y|und|et) |[,;] ?)")
_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_NUMERIC: Final = re.compile(r"\d\d?[/.]\d\d?\.?")


class UnbookableDate(ValueError):
    """Raised for a date that cannot be booked. `code` and `values` select and fill a message."""

    def __init__(self, code: str, **values: object) -> None:
        super().__init__(code)
        self.code = code
        self.values = values


class _Entry(NamedTuple):
    """The texts of one date or range of dates. Without `times`, it has those of the next entry."""

    first: str
    last: str
    weekday: str
    times: str


def has_dated_meetings(text: str) -> bool:
    """Return whether typed text has dates with times, rather than weekly meeting times."""
    if not any(entry.times for entry in _split_entries(text)):
        return False
    with suppress(TimeParseError):
        return not MeetingTimeParser([text]).read(text)
    return True


def parse_dates(text: str, calendar: TermCalendar | None) -> tuple[DatedSpan, ...]:
    """Parse text for which `has_dated_meetings` is true into sorted meetings.

    The year defaults to the term's. Without a calendar, every date needs its year. Raises UnbookableDate, or
    TimeParseError for invalid times.
    """
    spans = set[DatedSpan]()
    times = ""
    for entry in reversed(_split_entries(text)):
        times = entry.times or times
        first = _parse_date_text(entry.first, calendar)
        last = _parse_date_text(entry.last, calendar)
        if not times:
            raise UnbookableDate("no_times", day=first)
        if last < first:
            raise UnbookableDate("reversed", first=first, last=last)
        _check_weekday(entry.weekday, first)
        day_times = _parse_time_ranges(times, first)
        for offset in range((last - first).days + 1):
            spans.update((str(first + timedelta(offset)), start, end) for start, end in day_times)
            if len(spans) > DATES_MAX:
                raise UnbookableDate("too_many", most=DATES_MAX)
    ordered_spans = sorted(spans)
    for (day, _, end), (next_day, next_start, _) in pairwise(ordered_spans):
        if day == next_day and next_start < end:
            raise UnbookableDate("overlap", day=day)
    return tuple(ordered_spans)


def _split_entries(text: str) -> Sequence[_Entry]:
    """Split text at the separators that precede another date. Return no entries unless it begins with a date."""
    pieces = _SEPARATOR.split(_DASHES.sub("-", fold_case(text)))
    parts = pieces[:1]
    for separator, piece in zip(pieces[1::2], pieces[2::2], strict=True):
        if not _starts_new_date(piece, parts[-1]):
            parts[-1] += separator + piece
        elif weekday := re.fullmatch(rf"(.*\d.*?)[,;] ?({_WORD})", parts[-1]):  # as in `..., Wed, Oct 14`
            parts[-1:] = weekday[1], f"{weekday[2]} {piece}"
        else:
            parts.append(piece)
    entries = [entry for entry in map(_parse_entry, parts) if entry]
    return entries if len(entries) == len(parts) else ()


def _starts_new_date(piece: str, previous_text: str) -> bool:
    previous = _parse_entry(previous_text)
    entry = _parse_entry(piece)
    if previous is None or entry is None or not _has_month(entry.first):
        return False
    # After a date with times, `14.30-16.00` is a further time of that date.
    return bool(entry.times or not previous.times or not _NUMERIC.fullmatch(entry.first))


def _parse_entry(text: str) -> _Entry | None:
    for pattern, *templates in _FORMS:
        if match := pattern.fullmatch(text):
            first, last = map(match.expand, templates)
            # `Mo 8-10` and `2-4 pm` only look like ranges of dates.
            if "last" not in pattern.groupindex or (_has_month(first) and _has_month(last)):
                return _Entry(first, last, match.groupdict().get("weekday") or "", match["times"] or "")
    return None


def _has_month(date_text: str) -> bool:
    """Return whether a date is numeric or names a month in some language."""
    words = re.findall(r"[^\W\d_]{3,}", date_text)
    if not words:
        return not any(map(str.isalpha, date_text))
    return any(language.months.find(word) for word in words for language in load_all_languages())


def _check_weekday(text: str, day: date) -> None:
    if name := text.rstrip("."):
        weekdays = {number for language in load_all_languages() for number in language.days.find(name)}
        if real_weekday(day) not in weekdays:
            raise UnbookableDate("other_weekday" if weekdays else "not_one_date", day=day, text=name)


def _parse_time_ranges(text: str, day: date) -> Sequence[tuple[int, int]]:
    """Parse times such as `10-12, 14-16` into starts and ends, in minutes since midnight."""
    weekly_text = f"{weekday_code(day)} {text}"
    days_by_times = weekdays_by_time(MeetingTimeParser([weekly_text]).read(weekly_text))
    if any(days != [real_weekday(day)] for days in days_by_times.values()):
        raise UnbookableDate("not_one_date")
    return [(start * SLOT_MINUTES, end * SLOT_MINUTES) for start, end in days_by_times]


def _parse_date_text(date_text: str, calendar: TermCalendar | None) -> date:
    texts = [date_text]
    if not re.search(r"\d{4}", date_text):
        if calendar is None:
            raise UnbookableDate("undated_term")
        prefix = f"{date_text.rstrip('.')}/" if _NUMERIC.fullmatch(date_text) else f"{date_text} "
        texts = [f"{prefix}{year}" for year in range(calendar.first.year, calendar.last.year + 1)]
    days = []
    for text in texts:
        try:
            days.append(DateParser([text]).read(text))
        except TimeParseError as error:
            if error.diagnostic.code == "unclear_date":
                raise UnbookableDate("ambiguous", text=date_text) from None
    if not days:
        raise UnbookableDate("no_date", text=date_text)
    if calendar is None:
        return days[0]
    match [day for day in days if day in calendar]:
        case [day]:
            return day
        case []:
            nearest = min(days, key=lambda day: max(calendar.first - day, day - calendar.last))
            raise UnbookableDate("outside", day=nearest, first=calendar.first, last=calendar.last)
    raise UnbookableDate("ambiguous", text=date_text)
