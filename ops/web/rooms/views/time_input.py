"""Parse meeting times entered in a form field."""

from __future__ import annotations

from typing import NamedTuple

from nodes.imports.time_parser import MeetingTimeParser, TimeParseError
from ops.text.translations import Translations
from ops.web.rooms.views.localization import told
from projections.rooms.domain.meeting_times import Hours


class TimeInput(NamedTuple):
    """The parsed content of a time field.

    `hours` is empty for empty or invalid input; `problem` describes the latter.
    """

    text: str
    hours: Hours = ()
    problem: str | None = None


def hours_typed(text: str, say: Translations) -> TimeInput:
    """Parse free-text meeting times, returning a translated error in `problem` if they are invalid."""
    text = text.strip()
    if not text:
        return TimeInput("")
    try:
        return TimeInput(text, MeetingTimeParser([text]).read(text))
    except TimeParseError as unclear:
        [sentence] = told([unclear.remark], say)
        return TimeInput(text, problem=f"{sentence[:1].upper()}{sentence[1:]}.")
