"""GET /utilization: the hours and seats that a term's rooms use."""

from collections.abc import Mapping
from typing import Annotated, Final

from msgspec import Meta, Struct

from ops.services.json_types import Input
from ops.services.timetable import UnknownName
from ops.services.utilization import DEFAULT_HOURS, UtilizationFigures, as_percent, resolve_building
from ops.text.translations import get_translations
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, invalid_field_error, not_found_error
from ops.web.api.reading.common_parameters import Term
from ops.web.views.time_input import parse_hours_input
from projections.rooms.domain.meeting_times import DAYS, format_time_of_day
from projections.rooms.queries.utilization import Utilization, UtilizationQuery


class UtilizationFilters(Input):
    term: Term = None
    building: Name | None = None
    when: Annotated[Name, Meta(description="The weekly hours during which rooms are available.")] = DEFAULT_HOURS


class UseFigures(Struct):
    hours: Annotated[float, Meta(description="The available hours per week.")]
    hours_used: float
    hours_percent: float
    seats_percent: Annotated[float | None, Meta(description="The seats requested, while the rooms are used.")]
    hours_unknown: Annotated[float, Meta(description="The used hours that `seats_percent` leaves out.")]
    enrolled_percent: Annotated[float | None, Meta(description="The seats that enrolled students fill.")]
    enrolled_known_percent: Annotated[
        float | None, Meta(description="The share of the used hours that `enrolled_percent` describes.")
    ]


class TotalUse(UseFigures):
    rooms: int


class GroupUse(TotalUse):
    name: Annotated[str, Meta(description="The building, the faculty, or the range of seats.")]


class SingleRoomUse(UseFigures):
    room: str
    building: str
    kind: str
    seats: int | None


class HourUse(Struct):
    day: Annotated[str, Meta(description="The weekday whose classes meet, such as `MO`.")]
    hour: Annotated[str, Meta(description="The start of the hour, such as `08:00`.")]
    hours_percent: float


class UtilizationReport(Struct):
    term: str
    seq: int
    building: str | None
    total: TotalUse
    by_building: list[GroupUse]
    by_size: list[GroupUse]
    by_faculty: Annotated[list[GroupUse], Meta(description="Each is measured against the hours of all rooms.")]
    by_room: list[SingleRoomUse]
    by_hour: list[HourUse]


async def get_utilization(call: Call, parameters: UtilizationFilters) -> UtilizationReport:
    """Report the use of a term's rooms in an average week, as `aulario room use` does. Breaks do not count."""
    history = call.api.history
    term = call.api.term(parameters.term)
    if term not in history.terms:
        raise ApiError(409, f"term {term} is not open yet; open it with `aulario term open`", field="term")
    when = parse_hours_input(parameters.when, get_translations("en"))
    if not when.hours:
        raise invalid_field_error("when", when.problem or f"expected hours such as {DEFAULT_HOURS}")
    try:
        building = resolve_building(history, term, parameters.building)
    except UnknownName as error:
        raise not_found_error(error.kind, error.name) from None

    def build_report() -> UtilizationReport:
        query = UtilizationQuery(history, term, when.hours, building)
        total = query.overall()
        return UtilizationReport(
            term=term,
            seq=history.seq,
            building=building,
            total=TotalUse(*UtilizationFigures.of(total), total.rooms),
            by_building=_group_rows(query.by_building()),
            by_size=_group_rows(query.by_size()),
            by_faculty=_group_rows(query.by_faculty()),
            by_room=[
                SingleRoomUse(*UtilizationFigures.of(use), room.id, room.building, room.kind, room.seats or None)
                for room, use in query.by_room().items()
            ],
            by_hour=[
                HourUse(DAYS[weekday], format_time_of_day(60 * hour), as_percent(fraction))
                for (weekday, hour), fraction in query.by_hour().items()
            ],
        )

    return await call.api.workers.call(build_report)


def _group_rows(groups: Mapping[str, Utilization]) -> list[GroupUse]:
    return [GroupUse(*UtilizationFigures.of(use), use.rooms, name) for name, use in groups.items()]


ENDPOINTS: Final = (Endpoint("GET", "/utilization", get_utilization, errors=(404, 409)),)
