"""Export placements and closures as fields of JSON objects and table rows."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.displayed_times import real_periods
from projections.rooms.domain.requirements import section_name


def times_json_fields(dated_times: DatedTimes) -> dict[str, Any]:
    """Return `times`, a list of real weekly hours and weeks, and `days`, every date that they touch."""
    days = dict.fromkeys(str(occurrence.day) for occurrence in dated_times.occurrences())
    periods = (real for stored in dated_times.periods for real in real_periods(stored, dated_times.calendar))
    return {"times": [period.texts() for period in periods], "days": list(days)}


def placement_fields(placements: Iterable[RoomPlacement], unplaced_dates: DatedTimes | None) -> list[dict[str, Any]]:
    """Return an object for each room, and one whose `room` is None for the times without a room."""
    entries = [*placements, *([] if unplaced_dates is None else [(None, unplaced_dates)])]
    return [{"room": room, **times_json_fields(dated_times)} for room, dated_times in entries]


def non_empty_fields(**fields: Any) -> dict[str, Any]:
    """Return the fields that have a value. Optional fields appear in the output only then."""
    return {name: value for name, value in fields.items() if value}


def non_empty_columns(rows: Sequence[Mapping[str, Any]], optional_columns: Iterable[str]) -> list[str]:
    """Return those optional columns that have a value in any row."""
    present = set[str]().union(*rows)  # most optional columns are in no row, and need no search
    return [name for name in optional_columns if name in present and any(row.get(name) for row in rows)]


def with_displayed_name(row: Mapping[str, Any]) -> dict[str, Any]:
    """Return a row for a table for people, where a renamed booking has its new name instead of program and group."""
    name = row.get("display_name")
    is_renamed = name and name != section_name(row["program"], row["group"])
    return {**row, "program": name, "group": None} if is_renamed else dict(row)


def expand_detail_columns(rows: Iterable[dict[str, Any]]) -> list[str]:
    """Replace the `details` of each row with a cell for each detail, and return the names of those columns.

    The prefix keeps a detail such as "room" apart from the column of that name.
    """
    columns: set[str] = set()
    for row in rows:
        if "details" in row:
            cells = {f"detail:{name}": text for name, text in row.pop("details").items()}
            row.update(cells)
            columns.update(cells)
    return sorted(columns)
