"""`aulario today`: show what needs a decision, and the free rooms by building and hour."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from datetime import date, datetime
from itertools import groupby
from operator import itemgetter
from typing import Any, Final

import click

from nodes.rooms.configured_machine import configured_calendars
from ops.commands.log.options import at_option, log_options
from ops.commands.log.queries import listed_history
from ops.commands.rooms.listings.import_status import print_import_lines
from ops.commands.rooms.listings.question_rows import ROW_LEFT_OUT, ROW_NOT_APPLIED, left_out_rows, question_rows
from ops.commands.rooms.listings.sample_room_note import print_sample_room_note
from ops.commands.rooms.options.default_term import default_term, find_config_for_log
from ops.commands.rooms.options.known_faculty import require_known_faculty
from ops.commands.terminal.options import NAME
from ops.commands.terminal.output import output_option, print_rows, print_table
from ops.commands.terminal.wrapping import echo
from ops.config import time_zone
from ops.config.catalog_file import configured_catalog
from ops.config.cluster_options import ClusterOptions
from ops.log.log_point import LogPoint
from ops.services.listings import require_term, viewed_day
from ops.text.amendments import summarize_meetings
from ops.text.dates import date_in_words
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from ops.text.today import closure_in_words, section_problem_in_words, swap_in_words, term_position_in_words
from ops.text.translations import Translations, get_translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_rules import find_break
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.availability import Availability, DayAvailability
from projections.rooms.queries.overview import Overview, empty_overview, overview_of, terms_on
from projections.rooms.queries.pending_decisions import CLOSED_ROOM, PendingSection
from projections.rooms.queries.term_order import upcoming_terms, upcoming_years
lazy from ops.services.bookings.swaps import find_swap_for_crowded

COLUMNS: Final = (
    "kind", "section", "seats", "hours", "room", "room_seats", "larger_room", "first", "last", "faculty_id",
    "transaction", "detail",
)  # fmt: skip
REQUEST_COLUMNS: Final = ("term", "request", "owner", "deadline")
PENDING_REQUEST: Final = "pending_request"
FREE_COLUMNS: Final = ("date", "hour", "building", "rooms", "free")
SHOWN: Final = 5
"""The number of rows of each kind that the table shows without --all."""


@click.command()
@log_options
@at_option
@click.option("--term", type=NAME, help="The term (default: all that are in progress, or the current one).")
@click.option("--on", type=click.DateTime(["%Y-%m-%d"]), metavar="DATE", help="Show this date instead of today.")
@click.option("--faculty", "faculty_id", type=click.IntRange(1), metavar="ID", help="Only this faculty's sections.")
@click.option("--free", is_flag=True, help="Show the number of free rooms by building and hour instead.")
@click.option("--all", "show_all", is_flag=True, help=f"List every row in the table, not just {SHOWN} of each kind.")
@output_option(TABLE, JSON, CSV, XLSX)
def today(
    cluster: ClusterOptions,
    at: LogPoint | None,
    term: str | None,
    on: datetime | None,
    faculty_id: int | None,
    free: bool,
    show_all: bool,
    output: str,
) -> None:
    """Show what needs a decision: sections that lack a room on some or all dates, sections over capacity, closed
    rooms, and rooms that two terms were given at once. Past dates are left out, as are denied requests after
    `aulario dismiss`. If several terms are in progress, each is listed, and JSON, CSV and XLSX have the field "term".
    Without --term, the years are added if they have rows, and so is the next term while none is in progress.

    Rows that an import did not apply are listed with both values. Decide about them with `aulario settle`. Rows
    that it left out, such as unclear ones, are listed with their cause until a later import settles them.

    Pending requests of all terms follow, earliest deadline first. Answer them with `aulario approve` and `aulario
    reject`. They add the fields "term", "request", "owner" and "deadline".

    With --free, count the rooms that are free for each whole hour. Before or after the term, its first or last day is
    counted. Like `aulario allocations`, this command reads a log. With --at, it shows what needed a decision then.

    \b
    Examples:
      aulario today
      aulario today --free --on 2037-10-14
      aulario today --at "2026-10-14 09:00" --all
      aulario today --faculty 1 -o csv > to-decide.csv
    """
    cluster = cluster.with_cached_configuration()
    translate = get_translations("en")
    history = listed_history(cluster, at)
    require_known_faculty(faculty_id, cluster, history)
    overviews = _read_overviews(history, cluster, term, on, at)
    print_sample_room_note(cluster, history, overviews[0].term)
    further = [] if free or term else _further_overviews(history, overviews, faculty_id, translate)
    overviews += further
    requests = () if free else history.pending_requests(term, None if faculty_id is None else {faculty_id})
    request_rows = [_request_row(booking, translate) for booking in requests]
    if free:  # the first term's grid already accounts for the others
        _print_free_rooms(overviews[0], output, translate)
    elif output != TABLE:
        rows: list[Mapping[str, Any]] = []
        for overview in overviews:
            _print_heading(overview, output, translate)
            term_field = {"term": overview.term} if overviews[1:] or request_rows else {}
            rows += [{**row, **term_field} for row in _pending_decision_rows(history, overview, faculty_id, translate)]
        further_columns: tuple[str, ...] = ()
        if request_rows:
            further_columns = REQUEST_COLUMNS
        elif len(overviews) > 1:
            further_columns = ("term",)
        rows = [{**dict.fromkeys((*COLUMNS, *further_columns)), **row} for row in (*rows, *request_rows)]
        print_rows(rows, (*COLUMNS, *further_columns), output)
    else:
        limit = None if show_all else SHOWN
        for index, overview in enumerate(overviews):
            if index:
                click.echo()
            _print_heading(overview, output, translate)
            rows = list(_pending_decision_rows(history, overview, faculty_id, translate, limit))
            if overview is overviews[-1]:
                rows += request_rows
            if rows or not further:
                _print_pending_decisions(rows, limit, translate)
            if not (overview.has_requests or overview.is_closed or rows):
                click.echo("The term has no requests yet. Import them with: aulario import FILE")
        if at is None:
            print_import_lines(cluster, history, term, faculty_id)


def _print_heading(overview: Overview, output: str, translate: Translations) -> None:
    heading = f"{date_in_words(overview.today, translate, weekday=True)}. {term_position_in_words(overview, translate)}"
    click.echo(printable_text(heading), err=output != TABLE)


def _print_free_rooms(overview: Overview, output: str, translate: Translations) -> None:
    _print_heading(overview, output, translate)
    if output == TABLE:
        _print_grid(overview.day, translate)
    else:
        print_rows(_free_room_rows(overview.day), FREE_COLUMNS, output)
    if other_terms := overview.availability.other_terms:
        echo(printable_text(translate("today.shared_with", terms=", ".join(other_terms))), err=output != TABLE)


def _read_overviews(
    history: RequestHistory, cluster: ClusterOptions, term: str | None, on: datetime | None, at: LogPoint | None
) -> list[Overview]:
    """Return the overview of `term`, or of each term in progress, or else of the default term."""
    config = find_config_for_log(cluster, history)  # first, because loading the configuration sets the time zone
    day = on.date() if on else viewed_day(history, at)
    if term is None and (terms := terms_on(history, day, None if config is None else config.current_term)):
        return [overview_of(history, term_name, day) for term_name in terms]
    term = term or default_term(cluster, history)
    # Today's configuration says nothing about the rooms at an earlier point.
    if at is None and term not in history.terms and config and term in config.configured_terms:
        availability = Availability(configured_catalog(config), configured_calendars(config).get(term))
        return [empty_overview(term, availability, day)]
    require_term(term, history.terms)
    return [overview_of(history, term, day)]


def _further_overviews(
    history: RequestHistory,
    listed: Sequence[Overview],
    faculty_id: int | None,
    translate: Translations,
) -> list[Overview]:
    """Return the overviews that the start page adds to the `listed` ones, if they have rows."""
    day = listed[0].today
    names = upcoming_years(history, day)
    if not terms_on(history, day, None):
        names = [*upcoming_terms(history, listed[0].term, day)[:1], *names]
    listed_names = {overview.term for overview in listed}
    overviews = [overview_of(history, name, day) for name in names if name not in listed_names]
    return [each for each in overviews if any(_pending_decision_rows(history, each, faculty_id, translate, limit=0))]


def _pending_decision_rows(
    history: RequestHistory,
    overview: Overview,
    faculty_id: int | None,
    translate: Translations,
    limit: int | None = None,
) -> Iterator[Mapping[str, Any]]:
    """Yield a row for each section and closed room. After `limit` sections of a kind, the rows have only that kind."""
    empty = dict.fromkeys(COLUMNS)
    counts = Counter[str]()
    for section in overview.pending.sections:
        if faculty_id not in (None, section.faculty_id):
            continue
        counts[section.kind] += 1
        if limit is None or counts[section.kind] <= limit:
            yield empty | _section_fields(history, overview, section, translate)
        else:  # the table only counts this row, and the search for a swap is slow
            yield {"kind": section.kind}
    yield from (empty | row for row in question_rows(history, overview, faculty_id, translate))
    yield from (empty | row for row in left_out_rows(history, overview, faculty_id, translate))
    for closure in overview.pending.closures:
        common_fields = (
            empty | _date_range_fields(closure.when, overview.today) | {"detail": closure_in_words(closure, translate)}
        )
        for room in closure.rooms:
            yield common_fields | {"kind": CLOSED_ROOM, "room": room}


def _section_fields(
    history: RequestHistory, overview: Overview, section: PendingSection, translate: Translations
) -> dict[str, Any]:
    detail = section_problem_in_words(section, translate)
    if section.room is not None and (swap := find_swap_for_crowded(history, overview, section)):
        detail += f" {swap_in_words(swap.other.name, swap.room, translate)}"
    return _date_range_fields(section.when, overview.today) | {
        "kind": section.kind,
        "section": section.name,
        "seats": section.fit.seats or None,
        "hours": hour_texts(section.fit.hours),
        "room": section.room and section.room.id,
        "room_seats": section.room and section.room.seats,
        "larger_room": section.larger and section.larger.id,
        "faculty_id": section.faculty_id,
        "transaction": section.transaction_id,
        "detail": detail,
    }


def _request_row(booking: Booking, translate: Translations) -> Mapping[str, Any]:
    meetings = booking.dated_times(Times.of(booking.hours))
    [room] = booking.term.catalog.names(tuple(placement.room for placement in booking.placements))
    detail = summarize_meetings(meetings, translate)
    if term_break := find_break(booking.requirements, booking.calendar):
        detail += f" (break: {term_break.name})"
    return _date_range_fields(meetings, date.min) | {
        "kind": PENDING_REQUEST,
        "section": booking.name,
        "seats": booking.requirements.seats or None,
        "hours": hour_texts(booking.requirements.hours),
        "room": room,
        "faculty_id": booking.faculty_id,
        "transaction": booking.transaction_id,
        "detail": detail,
        "term": booking.term.name,
        "request": booking.number,
        "owner": booking.owner,
        "deadline": f"{time_zone.local_datetime(booking.deadline_us):%Y-%m-%d %H:%M}",
    }


def _date_range_fields(dated_times: DatedTimes, today: date) -> dict[str, Any]:
    days = [str(occurrence.day) for occurrence in dated_times.occurrences() if occurrence.day >= today]
    return {"first": days[0], "last": days[-1]} if days else {}


def _print_pending_decisions(rows: list[Mapping[str, Any]], limit: int | None, translate: Translations) -> None:
    if not rows:
        click.echo(translate("today.nothing"))
    for kind, group in groupby(rows, key=itemgetter("kind")):
        kind_rows = list(group)
        if kind == PENDING_REQUEST:
            click.echo(f"\n{format_count(len(kind_rows), 'pending request')}; see aulario approve and aulario reject")
            print_table(kind_rows[:limit], ("request", "deadline", "owner", "section", "room", "detail"))
        elif kind in (ROW_NOT_APPLIED, ROW_LEFT_OUT):
            title = translate(f"today.kinds.{kind}", count=len(kind_rows))
            remedy = "see aulario settle" if kind == ROW_NOT_APPLIED else "correct the list and import it again"
            click.echo(f"\n{len(kind_rows)} {title}; {remedy}")
            print_table(kind_rows[:limit], ("section", "detail"))
        else:
            click.echo(f"\n{len(kind_rows)} {translate(f'today.kinds.{kind}', count=len(kind_rows))}")
            print_table(
                kind_rows[:limit], ("room", "detail") if kind == CLOSED_ROOM else ("section", "seats", "detail")
            )
        if limit is not None and len(kind_rows) > limit:
            click.echo(f"  and {len(kind_rows) - limit} more; use --all to list them")


def _free_room_rows(day: DayAvailability) -> Iterator[Mapping[str, Any]]:
    for building, rooms, free_count in day.buildings:
        for hour in day.hours:
            values = str(day.day), hour, building, len(rooms), len(free_count[hour])
            yield dict(zip(FREE_COLUMNS, values, strict=True))


def _print_grid(day: DayAvailability, translate: Translations) -> None:
    rows = []
    for building, rooms, free_rooms in (day.total, *day.buildings):
        free_counts = {str(hour): len(free_rooms[hour]) for hour in day.hours}
        rows.append({"building": building or translate("today.all_rooms"), "rooms": len(rooms), **free_counts})
    print_table(rows, list(rows[0]), f"Free rooms by the hour on {date_in_words(day.day, translate, weekday=True)}")
