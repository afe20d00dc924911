"""Parse days and times written as free text.

Examples: `LMi 8-10`, `M-F`, `Mon,Wed 1:00 PM - 2:15 PM`, `Segunda e quarta 19h às 21h`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from es.name_validation import plain
from nodes.imports.files.diagnostics import Diagnostic
from projections.rooms.domain.limits import MEETINGS_MAX
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, Hours, are_hours, hours_of, in_order

MONDAY, FRIDAY, SUNDAY = 0, 4, 6

NAMES: Final = (
    "monday mon mo lunes lun lu segunda seg montag lundi lunedi",
    "tuesday tues tue tu martes mar ma terca ter dienstag di mardi martedi",
    "wednesday weds wed we miercoles mie mi quarta qua mittwoch mercredi mer mercoledi",
    "thursday thurs thur thu th jueves jue ju quinta qui donnerstag do jeudi jeu giovedi gio",
    "friday fri fr viernes vie vi sexta sex freitag vendredi ven venerdi",
    "saturday sat sa sabado sab samstag samedi sabato",
    "sunday sun su domingo dom sonntag so dimanche dim domenica",
)
_DAYS: Final = {name: day for day, names in enumerate(NAMES) for name in names.split()}

_ENGLISH: Final = {
    "mo": 0, "tu": 1, "we": 2, "th": 3, "fr": 4, "sa": 5, "su": 6,
    "m": 0, "t": 1, "w": 2, "r": 3, "f": 4, "s": 5, "u": 6,
}  # fmt: skip
_SPANISH: Final = {
    "lu": 0, "ma": 1, "mi": 2, "ju": 3, "vi": 4, "sa": 5, "do": 6, "l": 0, "x": 2, "j": 3, "v": 4, "s": 5, "d": 6,
}  # fmt: skip
"""The day abbreviations used in compounds such as `TTh` or `LMiV`. Longer ones come first so that they match first."""

_ENGLISH_WORD: Final = re.compile(f"(?=.*[twrf])(?:{'|'.join(_ENGLISH)})+")
_SPANISH_WORD: Final = re.compile(f"(?=.*[ljvx])(?:{'|'.join(_SPANISH)}|m)+")
_SPANISH_NAMES: Final = frozenset(["lunes", "lun", "jueves", "jue", "viernes", "vie"])
_SECOND_T: Final = re.compile(r"(?<![a-ln-z])(t\W*w\W*)t(?![uh])")
_THREE_JOINED: Final = re.compile("[a-z]{2,}-[a-z]{2,}-[a-z]{2,}")
_WEEKS: Final = ("lmxjvsd", "lmmjvsd", "mtwtfss", "mtwrfsu", "mdmdfss", "stqqssd")
_WORDS: Final = re.compile("[a-z]+|-")
_AND: Final = frozenset(["y", "e", "and", "und", "et", "de", "das", "los", "feira", "von", "from"])
_UNTIL: Final = frozenset(["-", "a", "to", "bis", "ate", "until", "through"])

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


class TimeParseError(ValueError):
    """A day, time, week or date is invalid or ambiguous. `remark` is the diagnostic to show."""

    def __init__(self, code: str, *about: str) -> None:
        self.remark = Diagnostic(code, about)
        super().__init__(str(self.remark))


class WeekdayParser:
    """Parse the weekdays in one column, using all of its cells to resolve ambiguities."""

    def __init__(self, cells: Iterable[str]) -> None:
        """Infer the column's language and use of dashes from `cells`, which must be lowercase and without accents."""
        words = set[str]()
        self._dash_is_separator = False
        for cell in cells:
            words.update(_WORDS.findall(cell))
            self._dash_is_separator = self._dash_is_separator or _THREE_JOINED.search(cell) is not None
        is_spanish = any(map(_SPANISH_WORD.fullmatch, words))
        self._is_english = not is_spanish and any(map(_ENGLISH_WORD.fullmatch, words))
        self._is_do_sunday = is_spanish or not words.isdisjoint(_SPANISH_NAMES)

    def read(self, text: str) -> Sequence[int]:
        """Return the days named in `text`, with 0 for Monday. Raise `TimeParseError` if they are invalid or ambiguous.
        """
        days: list[int] = []
        until = ""
        for word in _WORDS.findall(_SECOND_T.sub(r"\1th", text)):
            if word in _AND or (word == "-" and self._dash_is_separator):
                until = ""
            elif word in _UNTIL:
                until = word
            else:
                named = self._parse_word(word)
                if until and days:
                    if named[0] <= days[-1] or (until == "-" and (days[-1] > MONDAY or named[0] < FRIDAY)):
                        raise TimeParseError("unclear_dash", text.strip(" ,;"))
                    days += range(days[-1] + 1, named[0])
                days += named
                until = ""
        if len(set(days)) < len(days):
            raise TimeParseError("day_twice", text.strip(" ,;"))
        return days

    def _parse_word(self, word: str) -> Sequence[int]:
        if word == "do" and self._is_do_sunday:
            return [SUNDAY]
        if word in _DAYS:
            return [_DAYS[word]]
        letters = _ENGLISH if self._is_english else _SPANISH
        found = re.findall("|".join(letters), word)
        if "".join(found) == word:
            return [letters[abbreviation] for abbreviation in found]
        if _SPANISH_WORD.fullmatch(word) or word == "m":
            raise TimeParseError("unclear_m")
        raise TimeParseError("no_day", word)


def are_week(letters: str) -> bool:
    """Return whether single-letter column titles are the initials of the weekdays, starting with Monday."""
    return len(letters) > FRIDAY and any(week.startswith(plain(letters)) for week in _WEEKS)


def are_days(cells: Sequence[str]) -> bool:
    """Return whether every cell contains weekdays and no times."""
    texts = list(map(plain, cells))
    reader = WeekdayParser(texts)
    try:
        return all(reader.read(text) and not re.search(r"\d", text) for text in texts)
    except TimeParseError:
        return False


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
        """Return the meeting times in a cell, or raise `TimeParseError`.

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
                raise TimeParseError("no_hours_there")
            start, end = self._minutes(match)
            slots = start // SLOT_MINUTES, -(-end // SLOT_MINUTES)
            meetings.update((day * SLOTS_A_DAY + slots[0], day * SLOTS_A_DAY + slots[1]) for day in days)
            position = match.end()
        if not meetings or re.search("[a-z0-9]", text[position:]):
            raise TimeParseError("no_hours_there")
        if len(meetings) > MEETINGS_MAX:
            raise TimeParseError("many_meetings", str(MEETINGS_MAX))
        if not are_hours(hours := in_order(meetings)):
            raise TimeParseError("same_time")
        return hours

    def _minutes(self, match: re.Match[str]) -> tuple[int, int]:
        """Return a meeting's start and end in minutes since midnight, or raise `TimeParseError`."""
        if _may_be_pm(match, self._earliest):
            typed, later = _format_range(match, 0), _format_range(match, 12)
            if _start_and_end(match)[0] < _EARLIEST:
                raise TimeParseError("at_night", later, f"{typed} pm")
            raise TimeParseError("half_day", later, f"{typed} am")
        start, end = _start_and_end(match)
        if not start < end <= 2 * _NOON:
            raise TimeParseError("ends_first")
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
    except TimeParseError:
        return False
