"""Parse the numbers of weeks as a list writes them."""

import re
from contextlib import suppress
from itertools import pairwise
from typing import Final, NamedTuple

from es.name_validation import fold_for_search
from es.text_cache import text_cache
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.meeting_times import Weeks, week_mask

_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_CALENDAR_WORDS: Final = re.compile(
    r"(?<![^\W\d_])(?:[kc]ws?|kalenderwochen?|(?:calendar|iso)[ _-]?weeks?)(?![^\W\d_])\.?"
)
_WORDS: Final = re.compile(r"\b(?:weeks?|semanas?|wochen?|semaines?|settiman[ae]|setman(?:a|es))\b\.?")
_RANGE: Final = re.compile(r"(\d{1,2})(?: *(?:-|a|to|bis|au) *(\d{1,2}))?")
_SEPARATORS: Final = re.compile(r"[,;/+&]|\b(?:y|e|and|und|et|i)\b|(?<=\d) +(?=\d)")
_MIDYEAR: Final = 26


class WeekNumbers(NamedTuple):
    """The numbers in a cell, before it is known what they count.

    is_calendar: The cell calls them calendar weeks, as `KW 6-12` does.
    passes_new_year: They fall from the end of a year to its beginning, as in `49-51, 2-5`.
    needs_calendar: A range does so, as `49-5`, which is valid only for calendar weeks.
    """

    numbers: Weeks
    is_calendar: bool
    passes_new_year: bool
    needs_calendar: bool


def names_calendar_weeks(text: str) -> bool:
    """Return whether a title or a cell has a word such as `KW` or `CW`."""
    return _CALENDAR_WORDS.search(fold_for_search(text)) is not None


@text_cache
def parse_week_numbers(cell: str) -> WeekNumbers:
    """Parse weeks such as `1-7`, `1,3,5`, `Semanas 1 a 7 y 9` or `KW 49-5`, or raise `TimeParseError`."""
    text, calendar_word_count = _CALENDAR_WORDS.subn("", _DASHES.sub("-", fold_for_search(cell)))
    text = _WORDS.sub("", text).strip()
    numbers: list[int] = []
    needs_calendar = False
    for part in [part.strip() for part in _SEPARATORS.split(text) if part.strip()] or [text]:
        run = _RANGE.fullmatch(part)
        if run is None:
            raise TimeParseError("no_weeks", cell)
        first = int(run[1])
        last = int(run[2] or run[1])
        if 1 <= first <= last <= WEEKS_MAX:
            numbers += range(first, last + 1)
        elif _is_new_year(first, last):
            numbers += [*range(first, WEEKS_MAX + 1), *range(1, last + 1)]
            needs_calendar = True
        else:
            raise TimeParseError("no_weeks", cell)
    passes_new_year = any(_is_new_year(earlier, later) for earlier, later in pairwise(numbers))
    return WeekNumbers(week_mask(numbers), calendar_word_count > 0, passes_new_year, needs_calendar)


def _is_new_year(earlier: int, later: int) -> bool:
    """Tell a step into the next year from a typing error such as `7-3`."""
    return 1 <= later <= _MIDYEAR < earlier <= WEEKS_MAX


def find_week_numbers(cell: str) -> WeekNumbers | None:
    """Like `parse_week_numbers`, but return None for any other text."""
    with suppress(TimeParseError):
        return parse_week_numbers(cell)
    return None


def parse_weeks(cell: str) -> Weeks:
    """Parse weeks of the term, or raise `TimeParseError`."""
    parsed = parse_week_numbers(cell)
    if parsed.is_calendar or parsed.needs_calendar:
        raise TimeParseError("not_term_weeks", cell)
    return parsed.numbers
