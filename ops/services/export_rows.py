"""Export meetings as table rows."""

from collections.abc import Mapping
from typing import Any, Final

from projections.rooms.domain.meeting_times import DAYS, format_time_of_day, week_texts
from projections.rooms.queries.timetable import Meeting

ICS: Final = "ics"
COLUMNS: Final = ("day", "start", "end", "room", "building", "program", "group", "seats", "faculty", "weeks")
HEADS: Final = (
    "week.day", "week.start", "week.end", "rooms.room", "rooms.building", "request.program", "week.group",
    "rooms.seats", "request.faculty", "week.weeks",
)  # fmt: skip
"""The translation keys of the titles of `COLUMNS`."""


def meeting_export_row(meeting: Meeting) -> Mapping[str, Any]:
    """Return a class meeting as a table row with the keys in COLUMNS, and `display_name`."""
    is_all_week = meeting.day is None
    return {
        "day": None if meeting.day is None else DAYS[meeting.day],
        "start": None if is_all_week else format_time_of_day(meeting.start),
        "end": None if is_all_week else format_time_of_day(meeting.end),
        "room": meeting.room.id,
        "building": meeting.room.building,
        "program": meeting.program,
        "group": meeting.group or None,
        "seats": meeting.seats or None,
        "faculty": meeting.faculty,
        "weeks": ", ".join(week_texts(meeting.weeks)) or None,
        "display_name": meeting.name,
    }
