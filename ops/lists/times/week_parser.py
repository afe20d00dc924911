"""Parse the weeks of a term as a list writes them."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from es.name_validation import fold_for_search
from ops.lists.times.weekdays import TimeParseError
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.meeting_times import Weeks, week_mask

_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_WORDS: Final = re.compile(r"\b(?:weeks?|semanas?|wochen?|kw|semaines?|settiman[ae]|setman(?:a|es))\b\.?")
_RANGE: Final = re.compile(r"(\d{1,2})(?: ?(?:-|a|to|bis|au) ?(\d{1,2}))?")
_SEPARATORS: Final = re.compile(r"[,;/+&]|\b(?:y|e|and|und|et|i)\b|(?<=\d) (?=\d)")


def parse_weeks(cell: str) -> Weeks:
    """Parse weeks such as `1-7`, `1,3,5` or `Semanas 1 a 7 y 9`, or raise `TimeParseError`."""
    text = _WORDS.sub("", _DASHES.sub("-", fold_for_search(cell))).strip()
    numbers: list[int] = []
    for part in [part.strip() for part in _SEPARATORS.split(text) if part.strip()] or [text]:
        run = _RANGE.fullmatch(part)
        span: Sequence[int] = range(int(run[1]), int(run[2] or run[1]) + 1) if run else ()
        if not span or not 1 <= span[0] <= span[-1] <= WEEKS_MAX:
            raise TimeParseError("no_weeks", cell)
        numbers += span
    return week_mask(numbers)
