"""Parse days and times written as free text.

Examples: `LMi 8-10`, `M-F`, `Mon,Wed 1:00 PM - 2:15 PM`, `Segunda e quarta 19h às 21h`.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from itertools import compress
from typing import Final

from es.name_validation import fold_for_search
from es.text_cache import text_cache
from ops.times.calendar_names import BUILT_IN_DAYS, fold_case
from ops.times.weekdays import FRIDAY, TimeParseError, WeekdayParser, languages_of_titles
from projections.rooms.domain.limits import MEETINGS_MAX
from projections.rooms.domain.meeting_times import (
    DAYS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    are_valid_hours,
    format_time_of_day,
    sorted_hours,
)

_DAYS_BY_LANGUAGE: Final = [days.split(",") for days in BUILT_IN_DAYS.values()]
NAMES: Final = tuple(fold_for_search(" ".join(names)) for names in zip(*_DAYS_BY_LANGUAGE, strict=True))
"""For each weekday, the names that are recognized as column titles without loading CLDR."""

_WEEKS: Final = ("lmxjvsd", "lmmjvsd", "mtwtfss", "mtwrfsu", "mdmdfss", "stqqssd")
_NUMBERED_DAY: Final = re.compile(r"(?<![\d:.])([2-6])\.?ª|\bthứ ?([2-7])(?![\d:])", re.IGNORECASE)
_PORTUGUESE_DAYS: Final = ("segunda", "terça", "quarta", "quinta", "sexta")
_VIETNAMESE_DAYS: Final = ("hai", "ba", "tư", "năm", "sáu", "bảy")
_DIGIT: Final = re.compile(r"\d")
WORD: Final = re.compile(r"[^\W\d_]+")
_TWO_LETTERS: Final = re.compile(r"\b[A-Za-z][a-z]\b")

_EXPORTED_MEETING: Final = rf"(?:(?:{'|'.join(DAYS)}) )+\d\d:\d\d-\d\d:\d\d"
_AS_EXPORTED: Final = re.compile(f"{_EXPORTED_MEETING}(?:, {_EXPORTED_MEETING})*")
"""The format of meeting times in Aulario's own exports and tables, which always uses the 24-hour clock."""

_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_NOON_WORD: Final = re.compile(r"(?:\b12(?::00)? ?|\b)noon\b", re.IGNORECASE)
_AM_PM: Final = re.compile(r"(?<=\d):? ?([ap])\.? ?m\b\.?")
_UNITS: Final = re.compile(r"(?<=\d) ?(?:uhr|hrs?|hs|horas|hours)\b\.?")
_CLOCK: Final = r"(\d{1,2}?)(?:[:.h]?([0-5]\d)(?::\d\d)?)?(?: ?h)?([ap]m)?"
_RANGE: Final = re.compile(rf"(?<![\d:]){_CLOCK} ?(?:[-~\u301c]|[aàá]s?|to|bis|at[eé]|until) ?{_CLOCK}(?!\d)")

_TIME: Final = r"\d{1,2}(?:[:.h]?[0-5]\d)?(?::\d\d)?(?: ?h)?(?::? ?[ap]\.? ?m\.?)?"
_TIMES: Final = re.compile(rf"{_TIME}(?:\W+{_TIME})?", re.IGNORECASE)

_START: Final = re.compile(r"(?:\D*[^\d-])?(\d\d?)(?:[:.h]([0-5]\d)(?::\d\d)?h?|h|(?=[ap]m))([ap]m)?")
"""A start without an end, with any days before it. A plain number is more likely a period or a year."""

MIDNIGHT: Final = re.compile(
    r"(?:12(?::?00){0,2}:? ?a\.? ?m\.?|0{1,4}(?:[:.h]00){0,2}(?::? ?a\.? ?m\.?| ?h)?)", re.IGNORECASE
)
_MIDNIGHT_RANGE: Final = re.compile(rf"\D*{MIDNIGHT.pattern} ?(?:[-\u2010-\u2015]|to|a) ?{MIDNIGHT.pattern}", re.I)

_PLAIN_RANGE: Final = re.compile(r"(\d{1,2}) ?(?:-|a|to) ?(\d{1,2})")

_NOON: Final = 12 * 60
EARLIEST: Final = 6 * 60
"""The earliest start of a class, in minutes after midnight."""

LONGEST: Final = 8 * 60
"""A longer meeting is unusual enough to be reported."""

_EARLY: Final = 8 * 60
"""An earlier start is ambiguous if other cells of the column contain afternoon times without `pm`."""


def are_weekday_initials(letters: str) -> bool:
    """Return whether single-letter column titles are the initials of the weekdays, starting with Monday."""
    return len(letters) > FRIDAY and any(week.startswith(fold_for_search(letters)) for week in _WEEKS)


def are_weekday_cells(cells: Sequence[str], *, built_in_only: bool = False) -> bool:
    """Return whether every cell contains weekdays and no times."""
    texts = list(map(_normalize, cells))
    if any(re.search(r"\d", text) for text in texts):
        return False
    parser = WeekdayParser([[text] for text in texts], list(BUILT_IN_DAYS), built_in_only=built_in_only)
    try:
        return all(map(parser.read, texts))
    except TimeParseError:
        return False


def may_be_weekdays(cell: str, *, built_in_only: bool) -> bool:
    """Return whether a cell has only weekdays, even if it is unclear which ones, as for `M`."""
    text = _normalize(cell)
    if mentions_time(text):
        return False
    try:
        return bool(WeekdayParser([[text]], list(BUILT_IN_DAYS), built_in_only=built_in_only).read(text))
    except TimeParseError as error:
        return error.diagnostic.code in ("unclear_m", "unclear_day")


class MeetingTimeParser:
    """Parse the meeting times in one column, using all of its cells to resolve ambiguities."""

    def __init__(self, cells: Iterable[str], titles: Sequence[str] | None = None) -> None:
        """Prepare to parse `cells`. `titles` are the column titles of their file, or None if the user typed the text.

        Typed text may cover any part of the day, because it is also used for searches and events. Its days are read in
        a built-in language if possible.
        """
        cells = list(cells)
        texts = list(map(_normalize, cells))
        self._is_typed_input = titles is None
        days = [_RANGE.sub("\n", text).split("\n")[:-1] for text in texts]
        if titles is None or all(map(_AS_EXPORTED.fullmatch, compress(cells, days))):
            self._weekday_parser = WeekdayParser(days, list(BUILT_IN_DAYS))
        else:
            doubtful = {word.lower() for cell in cells for word in _TWO_LETTERS.findall(cell)}
            self._weekday_parser = WeekdayParser(days, languages_of_titles(titles), doubtful)
        self.has_built_in_days = self._weekday_parser.has_built_in_days
        ranges = [meeting for text in texts for meeting in _RANGE.finditer(text) if not is_midnight_range(meeting[0])]
        lacks_pm = any(_may_lack_pm(meeting, EARLIEST) for meeting in ranges)
        has_24_hours = any(int(meeting[hour]) > 12 for meeting in ranges for hour in (1, 4))
        self._earliest_start = _EARLY if lacks_pm and not has_24_hours else EARLIEST

    def has_unclear_su(self, cell: str) -> bool:
        return self._weekday_parser.has_unclear_su(_RANGE.sub(" ", _normalize(cell)))

    def read(self, cell: str, days: Sequence[int] = (), *, dash_is_range: bool = False) -> Hours:
        """Return the meeting times in a cell, or raise `TimeParseError`. `days` apply until the cell names any.

        Start times are rounded down and end times up, to multiples of five minutes. Without `dash_is_range`, `Mo-We` is
        refused, because in a timetable it may also mean two days.
        """
        is_exported = _AS_EXPORTED.fullmatch(cell) is not None
        text = _normalize(cell)
        position = 0
        meetings = set[tuple[int, int]]()
        for match in _RANGE.finditer(text):
            preceding_text = text[position : match.start()]
            days = self._weekday_parser.read(preceding_text, dash_is_range=dash_is_range) or days
            if not days or re.search(r"\d", preceding_text):
                raise TimeParseError("no_hours_there")
            start, end = _parse_start_and_end(match)
            if not is_exported:
                self._check_am_pm_plausible(match)
            if not start < end <= 2 * _NOON:
                raise TimeParseError("ends_first")
            slots = start // SLOT_MINUTES, -(-end // SLOT_MINUTES)
            meetings.update((day * SLOTS_A_DAY + slots[0], day * SLOTS_A_DAY + slots[1]) for day in days)
            position = match.end()
        if not meetings or re.search(r"[^\W_]", text[position:]):
            raise TimeParseError("no_hours_there")
        if len(meetings) > MEETINGS_MAX:
            raise TimeParseError("many_meetings", str(MEETINGS_MAX))
        if not are_valid_hours(hours := sorted_hours(meetings)):
            raise TimeParseError("same_time")
        return hours

    def starts_with_days(self, cell: str) -> bool:
        """Return whether a cell names days before its first time range."""
        first_range = _RANGE.search(text := _normalize(cell))
        try:
            return first_range is not None and bool(self._weekday_parser.read(text[: first_range.start()]))
        except TimeParseError:
            return False

    def days_in(self, cell: str) -> Sequence[int]:
        """Return the days in a cell without times, or raise `TimeParseError`."""
        return self._weekday_parser.read(_normalize(cell))

    def _check_am_pm_plausible(self, match: re.Match[str]) -> None:
        """Raise `TimeParseError` if `am` or `pm` is probably missing or wrong."""
        start, end = _parse_start_and_end(match)
        if _may_lack_pm(match, self._earliest_start):
            as_typed = _format_range(match, 0)
            afternoon_range = _format_range(match, 12)
            if start < EARLIEST:
                raise TimeParseError("at_night", afternoon_range, f"{as_typed} pm")
            raise TimeParseError("half_day", afternoon_range, f"{as_typed} am")
        may_start_in_morning = not match[3] and int(match[1]) < 12
        ends_at_12_am = (match[4], match[6]) == ("12", "am") and end == 2 * _NOON
        if may_start_in_morning and ends_at_12_am:
            # People often write noon as 12 am, as in `10-12 am`.
            raise TimeParseError("twelve_am", _format_minutes(start - _NOON, _NOON))
        if (match[3] or match[6]) and end - start > _NOON:
            has_12_am = any(int(match[hour]) == 12 and match[hour + 2] == "am" for hour in (1, 4))
            if has_12_am or not self._is_typed_input:
                shorter = (start + _NOON, end) if start < EARLIEST else (start, end - _NOON)
                raise TimeParseError("am_or_pm", _format_minutes(start, end), _format_minutes(*shorter))
        if start < min(EARLIEST, end) and not self._is_typed_input:
            afternoon_range = _format_minutes(start + _NOON, end + _NOON * (end <= _NOON))
            if end <= _NOON or start + _NOON < end:
                raise TimeParseError("too_early", afternoon_range, _format_minutes(start, end))


def _format_minutes(start: int, end: int) -> str:
    return f"{format_time_of_day(start)}-{format_time_of_day(end)}"


def _normalize(cell: str) -> str:
    text = _DASHES.sub("-", fold_case(_NUMBERED_DAY.sub(_spell_out_numbered_day, _NOON_WORD.sub("12:00pm", cell))))
    return _UNITS.sub("", _AM_PM.sub(r"\1m", text))


def _spell_out_numbered_day(match: re.Match[str]) -> str:
    """Spell out a numbered day such as Portuguese `2ª` or Vietnamese `Thứ 2`, so that it is not taken for a time."""
    return f" {_PORTUGUESE_DAYS[int(match[1]) - 2]}" if match[1] else f"thứ {_VIETNAMESE_DAYS[int(match[2]) - 2]} "


def _parse_start_and_end(match: re.Match[str]) -> tuple[int, int]:
    """Return the start and end of a time range in minutes since midnight.

    If only one of them has `am` or `pm`, the other is placed in the half of the day that gives the shorter meeting.
    """
    hour, minute, half, end_hour, end_minute, end_half = match.groups()
    start = int(hour) * 60 + int(minute or 0)
    end = int(end_hour) * 60 + int(end_minute or 0)
    if half:
        start = start % _NOON + _NOON * (half == "pm")
    if end_half:
        end = end % _NOON + _NOON * (end_half == "pm") or 2 * _NOON
        if not half:
            start %= _NOON
            start += _NOON * (start + _NOON < end)
    elif end == 0 and start >= _NOON:  # spreadsheets save 24:00 as 0:00
        end = 2 * _NOON
    elif half and end <= start:
        end += _NOON
    return start, end


def _may_lack_pm(match: re.Match[str], earliest: int) -> bool:
    """Return whether `pm` may be missing: the range has no `am` or `pm` and starts too early for a class."""
    start, end = _parse_start_and_end(match)
    has_am_or_pm = match[3] or match[6]
    return not has_am_or_pm and start < earliest and end <= _NOON


def _format_range(match: re.Match[str], hours_later: int) -> str:
    """Format a time range as it was typed, shifted by `hours_later` hours."""
    return "-".join(
        f"{int(match[hour]) + hours_later}{f':{match[hour + 1]}' if match[hour + 1] else ''}" for hour in (1, 4)
    )


def starts_with_time(cell: str) -> bool:
    """Return whether a cell begins with a time range rather than with a day."""
    return mentions_time(cell[:4]) and _RANGE.match(_normalize(cell)) is not None


@text_cache
def words_after_times(cell: str) -> Sequence[str]:
    """Return the words that follow a cell's last time range, such as the `L` that marks a lab in `8-10 L`."""
    *ranges, rest = _RANGE.split(_normalize(cell))
    count = len(WORD.findall(rest)) if ranges else 0
    return WORD.findall(cell)[-count:] if count else ()


def is_midnight_range(text: str) -> bool:
    """Return whether a text's only times are a start and an end that are both midnight or zero."""
    return _MIDNIGHT_RANGE.fullmatch(text) is not None


def mentions_time(text: str) -> bool:
    """Return whether a text has a digit or the word `noon`."""
    return _DIGIT.search(text) is not None or _NOON_WORD.search(text) is not None


@text_cache
def parse_start_without_end(text: str) -> int | None:
    """Return the minutes since midnight of a start that has no end, such as `Mo 9:00`, or None for any other text."""
    match = _START.fullmatch(_normalize(text))
    if match is None:
        return None
    start = 60 * int(match[1]) + int(match[2] or 0)
    return start % _NOON + _NOON * (match[3] == "pm") if match[3] else start


def are_mostly_start_times(cells: Collection[str]) -> bool:
    return 2 * sum(parse_start_without_end(cell) is not None for cell in cells) > len(cells)


def is_time(cell: str) -> bool:
    """Return whether a cell contains a single time of day."""
    return re.fullmatch(_TIME, _NOON_WORD.sub("12:00pm", cell), re.IGNORECASE) is not None


def are_mostly_times(cells: Sequence[str]) -> bool:
    """Return whether most cells contain times of day, such as `8:00`, or meeting times."""
    parser = MeetingTimeParser(cells)
    return 2 * sum(_contains_time(cell, parser) for cell in cells) > len(cells)


def _contains_time(cell: str, parser: MeetingTimeParser) -> bool:
    if ":" in cell and _TIMES.fullmatch(cell):
        return True
    match = _PLAIN_RANGE.fullmatch(_DASHES.sub("-", cell))
    if match and EARLIEST <= 60 * int(match[1]) < 60 * int(match[2]) <= 2 * _NOON:
        return True
    try:
        return bool(parser.read(cell))
    except TimeParseError:
        return False
