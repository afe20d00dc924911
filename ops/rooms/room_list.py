"""`aulario room list`: list the rooms of a term and the programs that occupy them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import click

from nodes.rooms.catalog_file import configured_catalog
from ops.log.log_point import LogPoint, at_option
from ops.log.most_recent_log import from_longest_log, log_options
from ops.rooms.options.default_term import config_of_log, default_term, require_term, term_option
from ops.rooms.options.meeting_times import hours_typed
from ops.terminal.options import NAME, ClusterOptions
from ops.terminal.output import CSV, JSON, TABLE, XLSX, output_option, print_rows
from projections.rooms.domain.catalog import SEATS_MAX, Room
from projections.rooms.domain.meeting_times import Hours, do_meet, hour_texts
from projections.rooms.domain.name_matching import spelling
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery
from projections.rooms.queries.room_status import CLOSED, FREE, RoomOccupant, RoomState, RoomStatusQuery

COLUMNS = (
    "id", "kind", "building", "seats", "labels", "state", "faculty", "program", "transaction", "kept_for", "group",
    "hours",
)  # fmt: skip


@click.command("list")
@log_options
@at_option
@term_option
@click.option("--free", is_flag=True, help="Only available rooms.")
@click.option("--taken", is_flag=True, help="Only rooms that are allocated or held for a proposal.")
@click.option("--when", metavar="HOURS", help="Show the state at these hours of the week, such as 'Tu 10-12'.")
@click.option("--seats", type=click.IntRange(1, SEATS_MAX), help="Only rooms with at least this many seats.")
@click.option("--need", "needs", type=NAME, multiple=True, metavar="LABEL",
              help="Only rooms with this label, which may be a building. May be repeated.")  # fmt: skip
@output_option(TABLE, JSON, CSV, XLSX)
def list_rooms(
    cluster: ClusterOptions,
    at: LogPoint | None,
    term: str | None,
    free: bool,
    taken: bool,
    when: str | None,
    seats: int | None,
    needs: tuple[str, ...],
    output: str,
) -> None:
    """List the rooms of a term in catalog order, with their occupants. A room shared by the hour has one line per
    section.

    Like `aulario allocations`, this command reads a log. A term without requests shows the configured rooms. The output
    of `-o xlsx` can be edited and imported again as a room file.

    \b
    Examples:
      aulario room list --free --seats 45 --need projector
      aulario room list --free --when "Tu 10-12"
      aulario room list --taken --at "2026-08-03 14:30"
      aulario room list --term 2026-1 --taken -o xlsx > taken.xlsx
    """
    if free and taken:
        raise click.UsageError("give either --free or --taken")
    hours = hours_typed(when)

    def rooms(history: RequestHistory) -> Sequence[Mapping[str, Any]]:
        wanted = default_term(cluster, history.terms) if term is None else term
        # Today's configuration says nothing about the rooms at an earlier point.
        config = config_of_log(cluster) if wanted not in history.terms and at is None else None
        if config is not None and wanted in (config.term, *(config.terms or ())):
            return [_row(RoomState(room, FREE), None) for room in configured_catalog(config).rooms]
        require_term(wanted, history.terms)
        single, tenants = RoomStatusQuery(history).rooms(wanted, hours=hours), RoomStatusQuery(history).tenants(wanted)
        catalog = history.terms[wanted].catalog
        joined = [room for room in catalog.offered if room.parts]
        places = {room: position for position, room in enumerate(catalog.ids)}
        states = sorted((*single, *_joined(joined, single)), key=lambda one: places[one.room.id])
        return [
            _row(state, None if number is None else RequestQuery(history).story(number))
            for state in states for number in _holders(state, tenants, hours)
        ]  # fmt: skip

    found = from_longest_log(cluster, RequestHistory(), rooms, at=at)
    chosen = [
        row for row in found
        if (not free or row["state"] == FREE)
        and (not taken or row["state"] not in (FREE, CLOSED))
        and (row["seats"] or 0) >= (seats or 0)
        and all(_has(row, need) for need in needs)
    ]  # fmt: skip
    if output == JSON:
        print_rows(chosen, COLUMNS, output)
        return
    hidden = {"transaction"} if output == TABLE else set()
    if not any(row["labels"] for row in chosen) and output == TABLE:
        hidden.add("labels")
    hidden |= {column for column in ("kept_for", "group", "hours") if not any(row[column] for row in chosen)}
    rows = [
        {**row, "labels": ", ".join(row["labels"]), "kept_for": "; ".join(row["kept_for"]),
         "hours": ", ".join(row["hours"])}
        for row in chosen
    ]  # fmt: skip
    print_rows(rows, [column for column in COLUMNS if column not in hidden], output)


def _joined(rooms: Iterable[Room], single: Iterable[RoomState]) -> Iterator[RoomState]:
    """Yield the state of each room made by joining smaller rooms: that of its first part that is not free, if any."""
    states = {state.room.id: state for state in single}
    for room in rooms:
        parts = [states[part] for part in room.parts]
        yield next((state for state in parts if state.state != FREE), parts[0])._replace(room=room)


def _holders(state: RoomState, tenants: Mapping[str, Sequence[RoomOccupant]], hours: Hours) -> Iterable[int | None]:
    """Return the distinct requests that occupy a room, ordered by meeting time, or just None if it has no occupant."""
    if state.request is not None and not hours:
        return (state.request,)
    there = {tenant for part in state.room.parts or (state.room.id,) for tenant in tenants.get(part, ())}
    return dict.fromkeys(tenant.request for tenant in sorted(there) if do_meet(tenant.hours, hours)) or (None,)


def _row(state: RoomState, story: RequestLifecycle | None) -> Mapping[str, Any]:
    room = state.room
    return {
        "id": room.id, "kind": room.kind, "building": room.building, "seats": room.seats or None, "labels": room.labels,
        "state": state.state,
        "faculty": story and story.faculty,
        "program": story and story.program,
        "transaction": story and story.transaction_id,
        "kept_for": tuple(map(str, room.kept_for)),
        "group": story and story.group,
        "hours": hour_texts(story.hours) if story else [],
    }  # fmt: skip


def _has(row: Mapping[str, Any], need: str) -> bool:
    return spelling(need) in map(spelling, (row["id"], row["building"], *row["labels"]))
