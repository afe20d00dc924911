"""`aulario room use`: report the time and seat utilization of rooms."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

import click

from ops.commands.log.options import log_options
from ops.commands.log.queries import listed_history
from ops.commands.rooms.options.default_term import default_term, term_option
from ops.commands.rooms.options.meeting_times import parse_hours_option
from ops.commands.terminal.output import output_option, print_rows, print_workbook
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.services.listings import require_term
from ops.services.timetable import UnknownName
from ops.services.utilization import (
    BUILDING,
    DEFAULT_HOURS,
    GROUPINGS,
    HOUR,
    ROOM,
    HourGrid,
    UtilizationFigures,
    report_rooms,
    resolve_building,
    utilization_groups,
)
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from ops.text.placements import closures_in_words
from ops.text.translations import get_translations
from projections.rooms.domain.meeting_times import DAYS
from projections.rooms.queries.request_schedules import limited_closures
from projections.rooms.queries.utilization import Utilization, UtilizationQuery
lazy from ops.text.workbook import NamedSheet

OF_ROOM: Final = ("building", "kind", "seats")


@click.command()
@log_options
@click.option(
    "--by", type=click.Choice((*GROUPINGS, HOUR)), default=BUILDING, show_default=True, help="How to group the rows."
)
@click.option(
    "--when",
    metavar="HOURS",
    default=DEFAULT_HOURS,
    show_default=True,
    help="The weekly hours during which rooms are available.",
)
@click.option("--building", metavar="NAME", help="Only the rooms of this building.")
@term_option
@output_option(TABLE, JSON, CSV, XLSX)
def use(
    cluster: ClusterOptions,
    by: str,
    when: str,
    building: str | None,
    term: str | None,
    output: str,
) -> None:
    """Show room utilization in an average week: the hours used, and the seats requested and enrolled.

    Breaks, closures and the hours outside --when count neither as available nor as used. Each faculty's hours are
    compared with the available hours of all rooms. Requests without seats count as "hours_unknown". Enrolled students
    come from imported lists; "enrolled_known_percent" is the share of the used hours that have that number.

    --by hour shows the percentage of rooms in use by weekday and hour. A workbook always includes this grid.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario room use
      aulario room use --by hour --building B01
      aulario room use --by faculty --when "Mon-Sat 7-22" -o xlsx > use.xlsx
    """
    hours = parse_hours_option(when)
    history = listed_history(cluster)
    term_name = default_term(cluster, history) if term is None else term
    require_term(term_name, history.terms)
    try:
        building = resolve_building(history, term_name, building)
    except UnknownName as error:
        raise click.BadParameter(
            f"term {term_name} has no building {printable_text(error.name)}; `aulario room use` lists its buildings",
            param_hint="--building",
        ) from None
    query = UtilizationQuery(history, term_name, hours, building)
    echo(_summary(query.overall()), err=True)
    room_ids = {room.id for room in report_rooms(history, term_name) if building in (None, room.building)}
    closures = [closure for room, closure in limited_closures(history, term_name).items() if room in room_ids]
    for note in closures_in_words(closures, get_translations("en")):
        echo(f"not counted as available: {printable_text(note)}", err=True)
    grid = HourGrid.of(query)
    grid_columns = HOUR, *(DAYS[weekday] for weekday in grid.weekdays)
    if by == HOUR:
        print_rows((dict(zip(grid_columns, row, strict=True)) for row in grid.table_rows()), grid_columns, output)
        return
    rows = _utilization_rows(query, by)
    columns = by, *(OF_ROOM if by == ROOM else ["rooms"]), *UtilizationFigures._fields
    if output == XLSX:
        print_workbook(rows, columns, [NamedSheet("by hour", grid_columns, grid.table_rows())])
    else:
        print_rows(rows, columns, output, headings={"seats_percent": "seats_requested_percent"})


def _summary(total: Utilization) -> str:
    figures = UtilizationFigures.of(total)
    text = f"{format_count(total.rooms, 'room')}: {figures.hours_percent} % of the hours are used"
    if figures.seats_percent is not None:
        text += f", and {figures.seats_percent} % of their seats are requested then"
    if figures.enrolled_percent is not None:
        text += (
            f"\nenrolled students fill {figures.enrolled_percent} % of the seats; "
            f"their number is known for {figures.enrolled_known_percent} % of the used hours"
        )
    return text


def _utilization_rows(query: UtilizationQuery, group_by: str) -> Iterator[Mapping[str, Any]]:
    if group_by == ROOM:
        for room, utilization in query.by_room().items():
            room_fields = {ROOM: room.id, "building": room.building, "kind": room.kind, "seats": room.seats or None}
            yield room_fields | UtilizationFigures.of(utilization)._asdict()
        return
    for name, utilization in utilization_groups(query, group_by).items():
        yield {group_by: name, "rooms": utilization.rooms} | UtilizationFigures.of(utilization)._asdict()
