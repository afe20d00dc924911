"""Export meetings and utilization as table rows."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from projections.rooms.domain.meeting_times import DAYS, format_time_of_day, week_texts
from projections.rooms.queries.timetable import Meeting
from projections.rooms.queries.utilization import Utilization, UtilizationQuery

ICS: Final = "ics"
COLUMNS: Final = ("day", "start", "end", "room", "building", "program", "group", "seats", "faculty", "weeks")
HEADS: Final = (
    "week.day", "week.start", "week.end", "rooms.room", "rooms.building", "request.program", "week.group",
    "rooms.seats", "request.faculty", "week.weeks",
)  # fmt: skip
"""The translation keys of the titles of `COLUMNS`."""

BUILDING, ROOM, FACULTY, SIZE = BY = "building", "room", "faculty", "size"
FIGURES: Final = ("hours", "hours_used", "hours_percent", "seats_percent", "hours_unknown")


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


def utilization_groups(query: UtilizationQuery, group_by: str) -> Mapping[str, Utilization]:
    """Return the utilization by BUILDING, FACULTY or SIZE."""
    return {BUILDING: query.by_building, FACULTY: query.by_faculty, SIZE: query.by_size}[group_by]()


def utilization_figures(utilization: Utilization) -> Sequence[float | None]:
    """Return a utilization row's values (FIGURES): hours per week, and percentages of time and seats requested."""
    seats_percent = None if utilization.filled is None else _round_to_tenths(100 * utilization.filled)
    hours = _round_to_tenths(utilization.open / 60)
    used = _round_to_tenths(utilization.used / 60)
    unknown = _round_to_tenths((utilization.used - utilization.known) / 60)
    return hours, used, _round_to_tenths(100 * utilization.used_fraction), seats_percent, unknown


def _round_to_tenths(value: float) -> float:
    """Round to one decimal place, returning an int for whole numbers."""
    tenths = round(value, 1)
    return int(tenths) if tenths.is_integer() else tenths
