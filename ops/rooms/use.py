"""`aulario room use`: how much of the time and the seats of rooms is used."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import click

from ops.log.longest import from_longest_log, log_options
from ops.rooms.default_term import default_term, require_term, term_option
from ops.rooms.when import hours_typed
from ops.terminal.options import ClusterOptions
from ops.terminal.output import CSV, JSON, TABLE, XLSX, count, output_option, print_rows
from projections.rooms.chronicle import Chronicle
from projections.rooms.use import Use, Uses

BUILDING, ROOM, FACULTY = BY = "building", "room", "faculty"
OF_ROOM: Final = ("building", "kind", "seats")
FIGURES: Final = ("hours", "hours_used", "hours_percent", "seats_percent", "hours_unknown")


def figures(use: Use) -> Sequence[float | None]:
    """The values of FIGURES: hours a week, and percentages."""
    filled = None if use.filled is None else _rounded(100 * use.filled)
    hours, used, unknown = (_rounded(minutes / 60) for minutes in (use.open, use.used, use.used - use.known))
    return hours, used, _rounded(100 * use.share), filled, unknown


def _rounded(value: float) -> float:
    """Rounded to a tenth; an integer if that is one."""
    tenths = round(value, 1)
    return int(tenths) if tenths.is_integer() else tenths


@click.command()
@log_options
@click.option("--by", type=click.Choice(BY), default=BUILDING, show_default=True, help="What has a line of its own.")
@click.option("--when", metavar="HOURS", default="Mon-Fri 8-20", show_default=True,
              help="The hours at which rooms could be used.")  # fmt: skip
@term_option
@output_option(TABLE, JSON, CSV, XLSX)
def use(
    cluster: ClusterOptions,
    by: str,
    when: str,
    term: str | None,
    output: str,
) -> None:
    """Show for how many hours a week rooms could be used and are used, and which part of their seats is filled then.

    Each faculty is compared with the hours of all rooms. Students are those that requests name (--seats); hours of
    requests that name none are "hours_unknown", and their seats do not count. Neither do closed rooms.

    It is read from a log, as `aulario allocations` does.

    \b
    Examples:
      aulario room use
      aulario room use --by faculty --when "Mon-Sat 7-22" -o xlsx > use.xlsx
    """
    hours = hours_typed(when)

    def read(past: Chronicle) -> tuple[Use, Sequence[Mapping[str, Any]]]:
        wanted = default_term(cluster, past.terms) if term is None else term
        require_term(wanted, past.terms)
        uses = Uses(past, wanted, hours)
        return uses.whole(), list(_rows(uses, by))

    whole, rows = from_longest_log(cluster, Chronicle(), read)
    _, _, used, filled, _ = figures(whole)
    seats = "" if filled is None else f", and {filled} % of their seats then"
    click.echo(f"{count(whole.rooms, 'room')}: {used} % of the hours are used{seats}", err=True)
    print_rows(rows, (by, *(OF_ROOM if by == ROOM else ["rooms"]), *FIGURES), output)


def _rows(uses: Uses, by: str) -> Iterator[Mapping[str, Any]]:
    if by == ROOM:
        for room, one in uses.by_room().items():
            about = {ROOM: room.id, "building": room.building, "kind": room.kind, "seats": room.seats or None}
            yield about | dict(zip(FIGURES, figures(one), strict=True))
        return
    for name, one in (uses.by_building() if by == BUILDING else uses.by_faculty()).items():
        yield {by: name, "rooms": one.rooms} | dict(zip(FIGURES, figures(one), strict=True))
