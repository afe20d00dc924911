"""The rows of the utilization report, for the command, the page and the API."""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ops.services.timetable import TimetableFilters, resolve_filters
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import format_time_of_day
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.utilization import Utilization, UtilizationQuery

BUILDING, ROOM, FACULTY, SIZE = GROUPINGS = "building", "room", "faculty", "size"
HOUR: Final = "hour"
DEFAULT_HOURS: Final = "Mon-Fri 8-20"


class UtilizationFigures(NamedTuple):
    """The rounded figures of one row. The names are columns and JSON keys, so new ones go last."""

    hours: float
    hours_used: float
    hours_percent: float
    seats_percent: float | None
    hours_unknown: float
    enrolled_percent: float | None
    enrolled_known_percent: float | None

    @staticmethod
    def of(utilization: Utilization) -> UtilizationFigures:
        return UtilizationFigures(
            hours=_round_to_tenths(utilization.open / 60),
            hours_used=_round_to_tenths(utilization.used / 60),
            hours_percent=as_percent(utilization.used_fraction),
            seats_percent=_optional_percent(utilization.filled),
            hours_unknown=_round_to_tenths((utilization.used - utilization.known) / 60),
            enrolled_percent=_optional_percent(utilization.enrolled),
            enrolled_known_percent=_optional_percent(utilization.enrolled_known_fraction),
        )


class HourGrid(NamedTuple):
    """The fraction of rooms in use. Each of the `rows`, by hour, has a cell for each of the `weekdays`.

    A cell is None if no room is available then.
    """

    weekdays: Sequence[int]
    rows: Mapping[str, Sequence[float | None]]

    @staticmethod
    def of(query: UtilizationQuery) -> HourGrid:
        fractions = query.by_hour()
        weekdays = sorted({weekday for weekday, _ in fractions})
        rows = {}
        for hour in sorted({hour for _, hour in fractions}):
            rows[format_time_of_day(60 * hour)] = [fractions.get((weekday, hour)) for weekday in weekdays]
        return HourGrid(weekdays, rows)

    def table_rows(self) -> list[tuple[str | float | None, ...]]:
        """Return each hour, followed by its percentages."""
        return [(hour, *map(_optional_percent, cells)) for hour, cells in self.rows.items()]


def report_rooms(history: RequestHistory, term: str) -> Sequence[Room]:
    """Return an opened term's single rooms, including removed ones, whose earlier days still count."""
    return [room for room in history.terms[term].catalog.rooms if not room.parts]


def resolve_building(history: RequestHistory, term: str, name: str | None) -> str | None:
    """Return the registered spelling of a building, or None for all buildings. Raises UnknownName."""
    filters = TimetableFilters(room=None, building=name or None, program=None)
    return resolve_filters(history, term, report_rooms(history, term), filters).building


def utilization_groups(query: UtilizationQuery, group_by: str) -> Mapping[str, Utilization]:
    """Return the utilization by BUILDING, FACULTY or SIZE."""
    return {BUILDING: query.by_building, FACULTY: query.by_faculty, SIZE: query.by_size}[group_by]()


def as_percent(fraction: float) -> float:
    return _round_to_tenths(100 * fraction)


def _optional_percent(fraction: float | None) -> float | None:
    return None if fraction is None else as_percent(fraction)


def _round_to_tenths(value: float) -> float:
    """Round to one decimal place, returning an int for whole numbers."""
    tenths = round(value, 1)
    return int(tenths) if tenths.is_integer() else tenths
