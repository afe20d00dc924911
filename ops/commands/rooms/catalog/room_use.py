"""`aulario room use`: report the time and seat utilization of rooms."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

import click

from ops.commands.log.options import log_options
from ops.commands.log.queries import listed_history
from ops.commands.rooms.options.default_term import default_term, term_option
from ops.commands.rooms.options.meeting_times import parse_hours_option
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.services.export_rows import BUILDING, BY, FIGURES, ROOM, utilization_figures, utilization_groups
from ops.services.listings import require_term
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from ops.text.placements import closures_in_words
from ops.text.translations import get_translations
from projections.rooms.queries.request_schedules import limited_closures
from projections.rooms.queries.utilization import UtilizationQuery

OF_ROOM: Final = ("building", "kind", "seats")


@click.command()
@log_options
@click.option("--by", type=click.Choice(BY), default=BUILDING, show_default=True, help="How to group the rows.")
@click.option(
    "--when",
    metavar="HOURS",
    default="Mon-Fri 8-20",
    show_default=True,
    help="The weekly hours during which rooms are available.",
)
@term_option
@output_option(TABLE, JSON, CSV, XLSX)
def use(
    cluster: ClusterOptions,
    by: str,
    when: str,
    term: str | None,
    output: str,
) -> None:
    """Show room utilization: available and used hours per week, and the percentage of seats requested.

    Each faculty's hours are compared with the available hours of all rooms. Enrollment comes from the requests
    (--seats); requests without it count as "hours_unknown" and are left out of the seat percentage. Closed rooms are
    excluded. Bookings and closures for some dates are averaged over the term, including its past.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario room use
      aulario room use --by size
      aulario room use --by faculty --when "Mon-Sat 7-22" -o xlsx > use.xlsx
    """
    hours = parse_hours_option(when)
    history = listed_history(cluster)
    term_name = default_term(cluster, history) if term is None else term
    require_term(term_name, history.terms)
    query = UtilizationQuery(history, term_name, hours)
    closures = limited_closures(history, term_name).values()
    total = query.overall()
    rows = list(_utilization_rows(query, by))
    _, _, hours_percent, seats_percent, _ = utilization_figures(total)
    seats = "" if seats_percent is None else f", and {seats_percent} % of their seats are requested then"
    echo(f"{format_count(total.rooms, 'room')}: {hours_percent} % of the hours are used{seats}", err=True)
    for note in closures_in_words(closures, get_translations("en")):
        echo(f"not counted as available: {printable_text(note)}", err=True)
    headings = {"seats_percent": "seats_requested_percent"}
    print_rows(rows, (by, *(OF_ROOM if by == ROOM else ["rooms"]), *FIGURES), output, headings=headings)


def _utilization_rows(query: UtilizationQuery, group_by: str) -> Iterator[Mapping[str, Any]]:
    if group_by == ROOM:
        for room, utilization in query.by_room().items():
            room_fields = {ROOM: room.id, "building": room.building, "kind": room.kind, "seats": room.seats or None}
            yield room_fields | dict(zip(FIGURES, utilization_figures(utilization), strict=True))
        return
    for name, utilization in utilization_groups(query, group_by).items():
        yield {group_by: name, "rooms": utilization.rooms} | dict(
            zip(FIGURES, utilization_figures(utilization), strict=True)
        )
