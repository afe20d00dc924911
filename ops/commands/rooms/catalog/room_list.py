"""`aulario room list`: list the rooms of a term and the programs that occupy them."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any

import click

from ops.commands.log.options import at_option, log_options
from ops.commands.log.queries import listed_history
from ops.commands.rooms.listings.closed_term_note import print_closed_term_note
from ops.commands.rooms.listings.row_details import with_readable_details
from ops.commands.rooms.listings.sample_room_note import print_sample_room_note
from ops.commands.rooms.options.default_term import default_term, find_config_for_log, term_option
from ops.commands.rooms.options.meeting_times import parse_times_option
from ops.commands.rooms.options.viewed_day import whole_term_option
from ops.commands.terminal.listing import print_compact_table
from ops.commands.terminal.options import NAME
from ops.commands.terminal.output import output_option, print_rows
from ops.config.catalog_file import configured_catalog
from ops.config.cluster_options import ClusterOptions
from ops.log.log_point import LogPoint
from ops.services.bookings.placement_fields import (
    expand_detail_columns,
    non_empty_columns,
    non_empty_fields,
    with_displayed_name,
)
from ops.services.listings import require_term, viewed_day
from ops.text.dates import date_limits_in_words, displayed_weekly_hours
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from ops.text.placements import closure_in_words, room_use_in_words
from ops.text.translations import get_translations
from projections.rooms.domain.catalog import SEATS_MAX, Room, positions_in
from projections.rooms.domain.meeting_times import (
    Hours,
    format_hours_compactly,
    hour_texts,
    parse_meeting_times,
    weeks_in,
)
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import RoomClosure
from projections.rooms.queries.request_schedules import BookedTimes, bookings_of, limited_closures, weekly_order
from projections.rooms.queries.room_search import has_feature, room_states
from projections.rooms.queries.room_status import FREE, HELD, TAKEN, RoomState
from projections.rooms.queries.room_uses import uses_in_other_terms
from projections.rooms.queries.upcoming import searched_hours

COLUMNS = (
    "id", "kind", "building", "seats", "labels", "state", "faculty", "program", "transaction", "kept_for", "group",
    "hours",
)  # fmt: skip
APPENDED_COLUMNS = ("also", "dates", "closed", "other_terms", "departments")


@click.command("list")
@log_options
@at_option
@term_option
@click.option("--free", is_flag=True, help="Only available rooms.")
@click.option("--taken", is_flag=True, help="Only rooms that are allocated or held for a proposal.")
@click.option("--when", metavar="HOURS", help="Show the state at these times: 'Tu 10-12' or 'Oct 14 10-12'.")
@click.option("--seats", type=click.IntRange(1, SEATS_MAX), help="Only rooms with at least this many seats.")
@click.option(
    "--need",
    "needs",
    type=NAME,
    multiple=True,
    metavar="LABEL",
    help="Only rooms with this label, which may be a building. May be repeated.",
)
@whole_term_option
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
    whole_term: bool,
    output: str,
) -> None:
    """List the rooms of a term in catalog order, with their occupants. A room shared by the hour has one line per
    section.

    A running term is described from today on, unless --when names a date or --whole-term is given.

    The column "dates" appears if a section has its room on some dates only, "closed" if a room is closed on some, and
    "other_terms" if a term with overlapping dates uses it.

    Like `aulario allocations`, this command reads a log. A term without requests shows the configured rooms. The output
    of `-o xlsx` can be edited and imported again as a room file.

    \b
    Examples:
      aulario room list --free --seats 45 --need projector
      aulario room list --free --when "Tu 10-12"
      aulario room list --taken --at "2026-08-03 14:30"
      aulario room list --term 2038-1 --taken -o xlsx > taken.xlsx
    """
    if free and taken:
        raise click.UsageError("give either --free or --taken")
    hours = parse_times_option(when, 0, cluster, term)
    history = listed_history(cluster, at)
    term_name = default_term(cluster, history) if term is None else term
    # Today's configuration says nothing about the rooms at an earlier point.
    config = find_config_for_log(cluster, history) if term_name not in history.terms and at is None else None
    if config is not None and term_name in config.configured_terms:
        all_rows: Sequence[Mapping[str, Any]] = [
            _room_row(RoomState(room, FREE)) for room in configured_catalog(config).rooms
        ]
    else:
        require_term(term_name, history.terms)
        last_open_seq = history.terms[term_name].last_seq
        print_closed_term_note(history, term_name, f"use --at {last_open_seq} --whole-term to see who had its rooms")
        is_about_dates = whole_term or weeks_in(hours)
        first_day = None if is_about_dates else viewed_day(history, at)
        all_rows = _room_rows_for_term(history, term_name, hours, first_day, output)
    selected_rows = []
    for row in all_rows:
        if free and row["state"] != FREE:
            continue
        if taken and row["transaction"] is None and row["state"] not in (HELD, TAKEN):
            continue
        if (row["seats"] or 0) < (seats or 0):
            continue
        if all(has_feature(need, row["id"], row["building"], row["labels"]) for need in needs):
            selected_rows.append(row)
    if output == JSON:
        print_rows(selected_rows, COLUMNS, output)
    else:
        _print_rooms(selected_rows, output)
    print_sample_room_note(cluster, history, term_name)


def _room_rows_for_term(
    history: RequestHistory, term: str, hours: Hours, today: date | None, output: str
) -> list[dict[str, Any]]:
    """Return a row for each room and booking. Without `today`, past meetings count, also those of released sections."""
    term_history = history.terms[term]
    if term_history.closed_seq is not None:
        return list(map(_room_row, room_states(history, term, history.seq)))
    searched = searched_hours(hours, term_history.calendar_at(history.seq), today)
    bookings = bookings_of(history, term, today=today, with_past=today is None)
    closures = limited_closures(history, term, today=today)
    other_terms = _describe_use_by_other_terms(history, term, searched)
    rows = []
    for state in room_states(history, term, history.seq, hours, today, with_past=today is None):
        uses = dict.fromkeys(use for part in state.room.parts or (state.room.id,) for use in other_terms.get(part, ()))
        notes = _closure_field(state.room, closures) | non_empty_fields(other_terms="; ".join(uses))
        for booking in _room_bookings(state.room, bookings, hours and searched) or (None,):
            rows.append(_room_row(state) | (_occupant_fields(history, booking, output) if booking else {}) | notes)
    return rows


def _describe_use_by_other_terms(history: RequestHistory, term: str, hours: Hours) -> Mapping[str, Sequence[str]]:
    """Describe what overlapping terms do with each single room at these times."""
    term_history = history.terms[term]
    descriptions = defaultdict[str, list[str]](list)
    calendar = term_history.calendar_at(history.seq)
    for use in uses_in_other_terms(history, term_history, history.seq):
        if use.times.overlaps(requested_times(calendar, hours)):
            for position in positions_in(use.rooms):
                descriptions[term_history.catalog.ids[position]].append(
                    room_use_in_words(history, use, calendar, get_translations("en"))
                )
    return descriptions


def _print_rooms(selected_rows: Sequence[Mapping[str, Any]], output: str) -> None:
    """Print a table, CSV or XLSX, without the optional columns that are empty."""
    hidden = {"transaction"} if output == TABLE else set()
    if not any(row["labels"] for row in selected_rows) and output == TABLE:
        hidden.add("labels")
    for column in ("kept_for", "group", "hours"):
        if not any(row[column] for row in selected_rows):
            hidden.add(column)
    rows = [
        {
            **row,
            "labels": ", ".join(row["labels"]),
            "kept_for": "; ".join(row["kept_for"]),
            "departments": ", ".join(row["departments"]) or None,
            "hours": ", ".join(row["hours"]),
            "also": "; ".join(row.get("also", ())) or None,
        }
        for row in selected_rows
    ]
    detail_columns = expand_detail_columns(rows)
    columns = [column for column in COLUMNS if column not in hidden]
    columns += [*non_empty_columns(rows, APPENDED_COLUMNS), *detail_columns]
    if output == TABLE:
        rows = list(map(with_displayed_name, rows))
        for row, fields in zip(rows, selected_rows, strict=True):
            # Parsed one by one, because the hours of different dates may overlap.
            row["hours"] = format_hours_compactly(
                tuple(slot for text in fields["hours"] for slot in parse_meeting_times([text]))
            )
        optional_columns = (
            "dates", "closed", "other_terms", "faculty", "labels", "departments", "kept_for", "kind", "building", "also"
        )  # fmt: skip
        print_compact_table(
            rows,
            columns,
            keep=("id", "program", "group", "hours", "dates", "closed"),
            optional=(*optional_columns, *detail_columns),
        )
    else:
        print_rows(rows, [*columns, "display_name"], output)


def _room_bookings(room: Room, bookings: Mapping[str, Sequence[BookedTimes]], hours: Hours) -> Sequence[BookedTimes]:
    """Return the distinct bookings of a room or its parts at these times, in weekly order."""
    overlapping = {
        booking for part in room.parts or (room.id,) for booking in bookings.get(part, ()) if booking.overlaps(hours)
    }
    return sorted(overlapping, key=weekly_order)


def _room_row(state: RoomState) -> dict[str, Any]:
    room = state.room
    return {
        "id": room.id,
        "kind": room.kind,
        "building": room.building,
        "seats": room.seats or None,
        "labels": room.labels,
        "state": state.state,
        "faculty": None,
        "program": None,
        "transaction": None,
        "kept_for": tuple(map(str, room.kept_for)),
        "departments": room.departments,
        "group": None,
        "hours": [],
        "display_name": None,
    }


def _occupant_fields(history: RequestHistory, times: BookedTimes, output: str) -> dict[str, Any]:
    booking = history.booking_by_number(times.request)
    fields = {
        "faculty": booking.faculty,
        "program": booking.program,
        "transaction": booking.transaction_id,
        "group": booking.requirements.group,
        "hours": hour_texts(displayed_weekly_hours(times.when)),
        "display_name": booking.name,
        **non_empty_fields(
            also=booking.requirements.also,
            dates=date_limits_in_words(times.when, get_translations("en")),
            details=dict(booking.requirements.details),
        ),
    }
    return with_readable_details(fields, history, booking.number, output)


def _closure_field(room: Room, closures: Mapping[str, RoomClosure]) -> dict[str, Any]:
    part_closures = [closures[part] for part in room.parts or (room.id,) if part in closures]
    return non_empty_fields(
        closed="; ".join(dict.fromkeys(closure_in_words(closure, get_translations("en")) for closure in part_closures))
    )
