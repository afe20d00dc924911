"""`aulario room week`: show the weekly timetable of a room, building or program."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime, timedelta
from functools import update_wrapper
from operator import itemgetter
from pathlib import Path
from typing import Any

import click

from ops.commands.log.options import LOG_DIRECTORY, at_option, log_options
from ops.commands.log.queries import listed_history, print_note_if_renamed
from ops.commands.rooms.listings.row_details import with_readable_details
from ops.commands.rooms.options.default_term import default_term, find_config_for_log, term_option
from ops.commands.rooms.options.viewed_day import whole_term_option
from ops.commands.terminal.listing import print_compact_table
from ops.commands.terminal.options import DATE, NAME
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import USAGE, OperationError
from ops.log.log_point import LogPoint, TimePoint
from ops.log.reader import is_standalone_log
from ops.services.bookings.placement_fields import (
    expand_detail_columns,
    non_empty_columns,
    with_displayed_name,
)
from ops.services.calendars.calendar_sections import find_feed_subject, select_sections
from ops.services.closures.closure_texts import closure_events_in_words
from ops.services.export_rows import COLUMNS, ICS
from ops.services.listings import require_term, viewed_day
from ops.services.terms.time_zone import require_known_zone
from ops.services.timetable import (
    APPENDED_COLUMNS,
    TimetableFilters,
    UnknownName,
    closure_notes,
    dated_meeting_row,
    resolve_filters,
    term_break_notes,
    timetable_row,
    unplaced_meeting_notes,
)
from ops.text.breaks import day_note_sentence
from ops.text.formatting import printable_text
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from ops.text.placements import room_use_in_words
from ops.text.translations import get_translations
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_closures import closures_on
from projections.rooms.queries.overview import terms_on
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.room_uses import uses_in_other_terms
from projections.rooms.queries.timetable import program_names, weekly_timetable
from projections.rooms.queries.upcoming import today_if_running
lazy from ops.services.calendars.calendar_files import render_dated_calendar, render_weekly_calendar


def _add_optional_room_argument[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the optional argument ROOM before DATA_DIR. A lone argument that names a log is taken as DATA_DIR."""

    def call_with_room(*, room: str | None, data_dir: Path | None, **options: Any) -> Any:
        if room is not None and data_dir is None and is_standalone_log(Path(room)):
            data_dir = LOG_DIRECTORY.convert(room, None, None)
            room = None
        return command(room=room, data_dir=data_dir, **options)

    wrapper: Any = update_wrapper(call_with_room, command)
    return click.argument("room", type=NAME, required=False)(wrapper)  # type: ignore[no-any-return]


@click.command()
@_add_optional_room_argument
@log_options
@at_option
@click.option("--building", type=NAME, help="Only the rooms of this building.")
@click.option("--program", type=NAME, help="Only the meetings of this program.")
@term_option
@click.option("--on", type=DATE, metavar="DATE", help="Show the meetings of this date, past or future.")
@whole_term_option
@click.option("--from", "first", type=DATE, metavar="DATE", help="With -o ics: weekly events from this day on.")
@click.option("--to", "last", type=DATE, metavar="DATE", help="With -o ics: weekly events until this day.")
@output_option(TABLE, JSON, CSV, XLSX, ICS)
def week(
    room: str | None,
    at: LogPoint | None,
    building: str | None,
    program: str | None,
    term: str | None,
    on: datetime | None,
    whole_term: bool,
    first: datetime | None,
    last: datetime | None,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Show the weekly timetable of ROOM, a building, a program, or all rooms.

    A running term is described from today on, unless --whole-term is given. With --on, list who had or will have the
    rooms on one date, in every term that contains it, and name that date's closures. A joined room includes the
    meetings in its parts. ROOM may be a room's former name.

    With -o ics, write a calendar file with one event for each meeting date. With --from and --to it has weekly events
    instead; a term without dates requires them as its first and last day.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario room week A-101
      aulario room week A-101 --on 2037-10-14
      aulario room week A-101 /backups/aulario --at 2026-08-03
      aulario room week --building "Bloque A" -o xlsx > week.xlsx
      aulario room week A-101 -o ics > A-101.ics
      aulario room week --program "Cálculo I" -o ics --from 2037-08-31 --to 2037-12-18 > calculo.ics
    """
    if output != ICS and (first or last):
        raise click.UsageError("--from and --to require -o ics")
    if on and (whole_term or output == ICS):
        raise click.UsageError("--on cannot be combined with --whole-term or -o ics")
    if output == ICS:
        click.echo(
            _build_calendar_file(cluster, at, term, first, last, room=room, building=building, program=program),
            nl=False,
        )
        return
    history = listed_history(cluster, at, meeting_day=None if on is None else TimePoint(on, timedelta(days=1)))
    filters = TimetableFilters(room, building, program)
    if on is not None:
        day = on.date()
        filters_by_term = _resolve_filters_by_term(history, _terms_of_day(history, cluster, term, day), filters)
        print_note_if_renamed(history, room, next(iter(filters_by_term)))
        rows = _day_meeting_rows(history, filters_by_term, day, output)
        day_notes = _day_notes(history, filters_by_term, day)
        day_notes += _day_closure_notes(history, filters_by_term, filters, day)
        _print_week(rows, day_notes, output, ("date", "term", *COLUMNS))
        return
    term_name = default_term(cluster, history) if term is None else term
    first_day = None if whole_term else viewed_day(history, at)
    rows, notes = _week_rows_and_notes(history, term_name, filters, first_day, output)
    print_note_if_renamed(history, room, term_name)
    _print_week(rows, notes, output, COLUMNS)


def _print_week(rows: list[dict[str, Any]], notes: Sequence[str], output: str, fields: Sequence[str]) -> None:
    """Print the meetings, followed by the notes, which go to stderr if the output is for a program."""
    detail_columns = () if output == JSON else expand_detail_columns(rows)
    columns = [*fields, *non_empty_columns(rows, APPENDED_COLUMNS), *detail_columns]
    if output == TABLE:
        rows = [with_displayed_name(row) | {"day": row["day"] or "all week"} for row in rows]
        empty = [column for column in ("group", "weeks") if not any(row[column] for row in rows)]
        visible_columns = [column for column in columns if column not in empty]
        kept_columns = "day", "start", "end", "room", "program", "group", "dates"
        optional_columns = "seats", "faculty", "building", "also", *detail_columns
        print_compact_table(rows, visible_columns, keep=kept_columns, optional=optional_columns)
    else:
        print_rows(rows, [*columns, "display_name"], output)
    for note in notes:
        echo(printable_text(note), err=output != TABLE)


def _build_calendar_file(
    cluster: ClusterOptions,
    log_point: LogPoint | None,
    term: str | None,
    first: datetime | None,
    last: datetime | None,
    **filters: str | None,
) -> bytes:
    """Return the calendar file for a room, building or program: weekly if `first` and `last` are given."""
    if (first is None) != (last is None) or (first and last and first > last):
        raise click.UsageError("give both days, the earlier one first: --from 2026-08-03 --to 2026-11-28")
    history = listed_history(cluster, log_point)
    term_name = default_term(cluster, history) if term is None else term
    require_term(term_name, history.terms)
    print_note_if_renamed(history, filters["room"], term_name)
    names = {}
    for kind, name in filters.items():
        names[kind] = name and find_feed_subject(history, kind, name, [term_name])
        if name and not names[kind]:
            raise OperationError(f"there is no {kind} {name}", USAGE)
    sections = select_sections(history, term_name, **names)
    if first and last:
        try:
            return render_weekly_calendar(sections, first.date(), last.date())
        except InvalidDates as error:
            raise click.UsageError(str(error)) from None
    if sections.calendar is None:
        raise click.UsageError(
            "the term has no dates: set them with `aulario term dates`, or give --from 2026-08-03 --to 2026-11-28"
        )
    require_known_zone()
    return render_dated_calendar([sections])


def _week_rows_and_notes(
    history: RequestHistory, term: str, typed_filters: TimetableFilters, today: date | None, output: str
) -> tuple[list[dict[str, Any]], Sequence[str]]:
    """Return the rows that match the filters, and notes on breaks, closures, other terms and meetings without a room.

    Raise OperationError for an unknown term, room, building or program.
    """
    require_term(term, history.terms)
    catalog = history.terms[term].catalog
    translate = get_translations("en")
    try:
        filters = resolve_filters(history, term, catalog.current_rooms, typed_filters)
    except UnknownName as error:
        raise OperationError(str(error), USAGE) from None
    rows = [
        with_readable_details(timetable_row(history, meeting, translate), history, meeting.request, output)
        for meeting in weekly_timetable(history, term, **filters._asdict(), today=today, with_past=today is None)
    ]
    notes = term_break_notes(history.terms[term].calendar_at(history.seq), translate)
    if filters.program is not None:
        return rows, notes + unplaced_meeting_notes(history, term, filters.program, translate, today)
    notes += closure_notes(history, term, _selected_room_ids(catalog, filters), translate, today)
    rooms = _selected_room_mask(catalog, filters)
    return rows, notes + (list(_other_term_notes(history, term, rooms, today)) if filters.room else [])


def _selected_room_mask(catalog: Catalog, filters: TimetableFilters) -> int:
    """Return the bitmask of the single rooms that the filters select."""
    return catalog.mask(
        position
        for position, room in enumerate(catalog.rooms)
        if filters.room in (None, room.id) and filters.building in (None, room.building)
    )


def _selected_room_ids(catalog: Catalog, filters: TimetableFilters) -> set[str]:
    return {catalog.ids[position] for position in positions_in(_selected_room_mask(catalog, filters))}


def _other_term_notes(history: RequestHistory, term: str, room_mask: int, today: date | None) -> Iterator[str]:
    calendar = history.terms[term].calendar_at(history.seq)
    for use in uses_in_other_terms(history, history.terms[term], history.seq):
        if use.rooms & room_mask and calendar and use.times.overlaps(calendar.days(today_if_running(calendar, today))):
            yield f"In another term: {room_use_in_words(history, use, calendar, get_translations('en'))}"


def _terms_of_day(history: RequestHistory, cluster: ClusterOptions, term: str | None, day: date) -> list[str]:
    """Return `term`, or all terms that contain a date. Raise OperationError if that leaves none."""
    config = find_config_for_log(cluster, history)
    terms = terms_on(history, day, None if config is None else config.current_term, with_closed=True, with_years=True)
    if term is None:
        if not terms:
            raise OperationError(f"no term contains {day}; `aulario term list` shows their dates", USAGE)
        return terms
    require_term(term, history.terms)
    if (calendar := history.terms[term].calendar_at(history.seq)) is None:
        raise OperationError(f"term {term} has no dates; set them with `aulario term dates`", USAGE)
    if term not in terms:
        raise OperationError(f"{day} is not within term {term}, {calendar.first} to {calendar.last}", USAGE)
    return [term]


def _resolve_filters_by_term(
    history: RequestHistory, terms: Sequence[str], typed_filters: TimetableFilters
) -> dict[str, TimetableFilters]:
    """Return the filters of each term that knows the room, building and program. Raise OperationError if none does."""
    filters_by_term, errors = {}, []
    for term in terms:
        try:
            filters_by_term[term] = resolve_filters(history, term, history.terms[term].catalog.rooms, typed_filters)
        except UnknownName as error:
            errors.append(error)
    if not filters_by_term:
        raise OperationError(str(errors[0]), USAGE)
    return filters_by_term


def _day_meeting_rows(
    history: RequestHistory, filters_by_term: Mapping[str, TimetableFilters], day: date, output: str
) -> list[dict[str, Any]]:
    rows = []
    for term, filters in filters_by_term.items():
        catalog = history.terms[term].catalog
        mask = _selected_room_mask(catalog, filters)
        rooms = {room.id: room for room, bits in zip(catalog.rooms, catalog.bits, strict=True) if bits & mask}
        for meeting in PlacementQuery(history, term).meetings_on(day):
            section, program = meeting.section, filters.program
            is_selected = program is None or program in program_names(section.program, section.fit)
            if is_selected and (meeting.room in rooms or not (filters.room or filters.building)):
                row = dated_meeting_row(history, term, meeting, rooms.get(meeting.room or ""))
                rows.append(with_readable_details(row, history, section.request, output))
    return sorted(rows, key=itemgetter("start", "end"))


def _day_notes(history: RequestHistory, terms: Iterable[str], day: date) -> list[str]:
    """Say whether a date is a break, or has the classes of another date."""
    calendars = (history.terms[term].calendar_at(history.seq) for term in terms)
    notes = (day_note_sentence(calendar, day, get_translations("en")) for calendar in calendars)
    return list(dict.fromkeys(filter(None, notes)))


def _day_closure_notes(
    history: RequestHistory, filters_by_term: Mapping[str, TimetableFilters], typed_filters: TimetableFilters, day: date
) -> Sequence[str]:
    """Describe a date's closures of the selected rooms. A program alone selects no rooms."""
    rooms_by_term = None
    if typed_filters.room or typed_filters.building:
        rooms_by_term = {
            term: _selected_room_ids(history.terms[term].catalog, filters) for term, filters in filters_by_term.items()
        }
    elif typed_filters.program:
        return []
    return list(closure_events_in_words(closures_on(history, day, rooms_by_term), get_translations("en")))
