"""Read and write a term's opening hours as people type them."""

from __future__ import annotations

import re
from collections.abc import Mapping
from itertools import groupby
from typing import Final

from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES, Hours, format_time_of_day, weekdays_by_time

_END_AT_MIDNIGHT: Final = re.compile(
    r"\s*(?:[-\u2010-\u2015]|\b(?:to|a)\b)\s*(?:midnight|medianoche|00?(?:[:.h]?00)?h?)(?!\w|[:.]\d)"
    r"|(?<=[m.])\s*(?:[-\u2010-\u2015]|to)\s*12(?::00)? ?a\.?m\b\.?",  # after am or pm, since 8-12am may mean noon
    re.IGNORECASE,
)


def parse_opening_hours(text: str) -> Hours:
    """Parse hours such as `Mo-Fr 7-21, Sa 8-13`, or `7-21` for every day. Raises ValueError.

    An empty text or `any` means no limit.
    """
    from nodes.imports.times.time_parser import MeetingTimeParser, TimeParseError  # slow to import

    if text.strip().lower() in ("", "any"):
        return ()
    text = _END_AT_MIDNIGHT.sub("-24:00", text)
    try:
        return MeetingTimeParser([text]).read(text, range(len(DAYS)), dash_is_range=True)
    except TimeParseError as error:
        raise ValueError(str(error)) from None


def format_opening_hours(hours: Hours, day_names: Mapping[str, str] | None = None) -> str:
    """Return hours in a form that `parse_opening_hours` reads: `Mo-Fr 07:00-21:00, Sa 08:00-13:00`.

    `day_names` has the translated abbreviation of each of DAYS.
    """
    day_names = day_names or {day: day.title() for day in DAYS}
    ranges = []
    for (start, end), weekdays in weekdays_by_time(hours).items():
        times = f"{format_time_of_day(start * SLOT_MINUTES)}-{format_time_of_day(end * SLOT_MINUTES)}"
        for _, run in groupby(enumerate(weekdays), key=lambda pair: pair[1] - pair[0]):  # consecutive days
            days = [day for _, day in run]
            names = [day_names[DAYS[day]] for day in days]
            days_text = f"{names[0]}-{names[-1]}" if len(days) > 2 else " ".join(names)
            ranges.append((days[0], start, f"{days_text} {times}"))
    return ", ".join(text for _, _, text in sorted(ranges))
