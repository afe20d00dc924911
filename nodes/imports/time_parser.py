"""Parse free-text weekly meeting times.

Examples: `LMi 8-10`, `Mon,Wed 1:00 PM - 2:15 PM`, `Segunda e quarta 19h às 21h`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from es.name_validation import plain
from nodes.imports.weekdays import AmbiguousText as AmbiguousText
from nodes.imports.weekdays import WeekdayParser
from projections.rooms.domain.limits import MEETINGS_MAX
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, Hours, are_hours, hours_of, in_order

_AS_EXPORTED: Final = re.compile(r"([A-Z]{2} )+\d\d:\d\d-")
"""The format of meeting times in Aulario's own exports and tables, which is never ambiguous."""

_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_AM_PM: Final = re.compile(r"(?<=\d) ?([ap])\.? ?m\b\.?")
_UNITS: Final = re.compile(r"(?<=\d) ?(?:uhr|hrs?|hs|horas|hours)\b\.?")
_CLOCK: Final = r"(\d{1,2}?)(?:[:.h]?([0-5]\d)(?::\d\d)?)?(?: ?h)?([ap]m)?"
_RANGE: Final = re.compile(rf"(?<![\d:]){_CLOCK} ?(?:-|a|to|as|bis|ate|until) ?{_CLOCK}(?!\d)")

_TIME: Final = r"\d{1,2}(?:[:.h]?[0-5]\d)?(?::\d\d)?(?: ?h)?(?: ?[ap]\.? ?m\.?)?"
_TIMES: Final = re.compile(rf"{_TIME}(?:\W+{_TIME})?", re.IGNORECASE)

_PLAIN_RANGE: Final = re.compile(r"(\d{1,2}) ?(?:-|a|to) ?(\d{1,2})")

_NOON: Final = 12 * 60
_EARLIEST: Final = 6 * 60
"""The earliest start of a class, in minutes after midnight."""

_EARLY: Final = 8 * 60
"""An earlier start is ambiguous if other cells of the column contain afternoon times without `pm`."""


class MeetingTimeParser:
    """Parse the meeting times in one column, using all of its cells to resolve ambiguities."""

    def __init__(self, cells: Iterable[str]) -> None:
        texts = list(map(_normalize, cells))
        self._weekdays = WeekdayParser(texts)
        found = [meeting for text in texts for meeting in _RANGE.finditer(text)]
        lacks_pm = any(_may_be_pm(meeting, _EARLIEST) for meeting in found)
        has_24_hours = any(int(meeting[hour]) > 12 for meeting in found for hour in (1, 4))
        self._earliest = _EARLY if lacks_pm and not has_24_hours else _EARLIEST

    def read(self, cell: str) -> Hours:
        """Return the meeting times in a cell, or raise `AmbiguousText`.

        Start times are rounded down and end times up, to multiples of five minutes.
        """
        if _AS_EXPORTED.match(cell):
            with suppress(ValueError):
                return hours_of(_each_day(cell))
        text, position = _normalize(cell), 0
        days: Sequence[int] = ()
        meetings = set[tuple[int, int]]()
        for match in _RANGE.finditer(text):
            before = text[position : match.start()]
            days = self._weekdays.read(before) or days
            if not days or re.search(r"\d", before):
                raise AmbiguousText("no_hours_there")
            start, end = self._minutes(match)
            slots = start // SLOT_MINUTES, -(-end // SLOT_MINUTES)
            meetings.update((day * SLOTS_A_DAY + slots[0], day * SLOTS_A_DAY + slots[1]) for day in days)
            position = match.end()
        if not meetings or re.search("[a-z0-9]", text[position:]):
            raise AmbiguousText("no_hours_there")
        if len(meetings) > MEETINGS_MAX:
            raise AmbiguousText("many_meetings", str(MEETINGS_MAX))
        if not are_hours(hours := in_order(meetings)):
            raise AmbiguousText("same_time")
        return hours

    def _minutes(self, match: re.Match[str]) -> tuple[int, int]:
        """Return a meeting's start and end in minutes since midnight, or raise `AmbiguousText`."""
        if _may_be_pm(match, self._earliest):
            typed, later = _format_range(match, 0), _format_range(match, 12)
            if _start_and_end(match)[0] < _EARLIEST:
                raise AmbiguousText("at_night", later, f"{typed} pm")
            raise AmbiguousText("half_day", later, f"{typed} am")
        start, end = _start_and_end(match)
        if not start < end <= 2 * _NOON:
            raise AmbiguousText("ends_first")
        return start, end


def _each_day(cell: str) -> Iterator[str]:
    for meeting in cell.split(", "):
        *days, times = meeting.split(" ")
        yield from (f"{day} {times}" for day in days)


def _normalize(cell: str) -> str:
    text = _DASHES.sub("-", " ".join(plain(cell).replace("\N{WORD JOINER}", "").split()))
    return _UNITS.sub("", _AM_PM.sub(r"\1m", text))


def _start_and_end(match: re.Match[str]) -> tuple[int, int]:
    """Return the start and end of a time range in minutes since midnight.

    If only one of them has `am` or `pm`, the other is placed in the half of the day that gives the shorter meeting.
    """
    hour, minute, half, end_hour, end_minute, end_half = match.groups()
    start, end = int(hour) * 60 + int(minute or 0), int(end_hour) * 60 + int(end_minute or 0)
    if half:
        start = start % _NOON + _NOON * (half == "pm")
    if end_half:
        end = end % _NOON + _NOON * (end_half == "pm") or 2 * _NOON
        if not half:
            start %= _NOON
            start += _NOON * (start + _NOON < end)
    elif half and end <= start:
        end += _NOON
    return start, end


def _may_be_pm(match: re.Match[str], earliest: int) -> bool:
    """Return whether `pm` may be missing: the range has no `am` or `pm` and starts too early for a class."""
    start, end = _start_and_end(match)
    return not match[3] and not match[6] and start < earliest and end <= _NOON


def _format_range(match: re.Match[str], hours_later: int) -> str:
    """Format a time range as it was typed, shifted by `hours_later` hours."""
    return "-".join(
        f"{int(match[hour]) + hours_later}{f':{match[hour + 1]}' if match[hour + 1] else ''}" for hour in (1, 4)
    )


def is_time(cell: str) -> bool:
    """Return whether a cell contains a single time of day."""
    return re.fullmatch(_TIME, cell, re.IGNORECASE) is not None


def most_say_when(cells: Sequence[str]) -> bool:
    """Return whether most cells contain times of day, such as `8:00`, or meeting times."""
    reader = MeetingTimeParser(cells)
    return 2 * sum(_contains_time(cell, reader) for cell in cells) > len(cells)


def _contains_time(cell: str, reader: MeetingTimeParser) -> bool:
    if ":" in cell and _TIMES.fullmatch(cell):
        return True
    match = _PLAIN_RANGE.fullmatch(_DASHES.sub("-", cell))
    if match and _EARLIEST <= 60 * int(match[1]) < 60 * int(match[2]) <= 2 * _NOON:
        return True
    try:
        return bool(reader.read(cell))
    except AmbiguousText:
        return False
