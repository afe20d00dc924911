"""Read a section list with the reader of import files, so that both give the same requests."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import lru_cache
from typing import Annotated, Final, NamedTuple

import msgspec
from msgspec import UNSET, Meta, UnsetType

from es.name_validation import TEXT_CHARS_MAX, clean_text, without_invisible
from ops.diagnostic import Diagnostic
from ops.lists.courses.accounts import read_accounts, with_instructors_of_rows
from ops.lists.courses.details import fit_details_to_limits, without_class_links
from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.courses.roomless_rows import means_no_room
from ops.lists.courses.sections import SkippedRow
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import WARNINGS, Diagnostics, InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row, Table
from ops.lists.files.workbook import ROWS_MAX
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.recent_characters import has_recent_characters
from ops.lists.request_import import RequestImport, with_first_preference, with_named_room
from ops.lists.request_rows import CROSS_LISTING, DATES, INSTRUCTOR
from ops.lists.requests import read_list
from ops.lists.stored_names import drop_characters, find_added_characters
from ops.lists.tables.cells import is_placeholder
from ops.lists.times.week_numbering import WeekNumbering
from ops.services.bookings.times import parse_dated_spans
from ops.services.imports.room_division import BookedSections, RoomsByLine, RowPlace, find_room_division, should_divide
from ops.services.json_types import INTEGER_MAX, Input
from ops.times.time_parser import mentions_time
from projections.rooms.domain.limits import DATES_MAX
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import dated_spans, resolve_dates
from projections.rooms.domain.requirements import DatedSpan, Requirements, dated_span_text, section_name
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
from projections.rooms.planning.import_options import RoomlessSection
from projections.rooms.planning.imported_request import CALENDAR_DATES, ImportedRequest, shorten_row_id

CELL_CHARS_MAX: Final = 1_000

_FIELDS: Final = ("faculty", "program", "group", "seats", "hours", "weeks", "needs", "wishes", "classrooms", "labs")
_OPTIONAL_FIELDS: Final = ("weeks", "needs", "classrooms", "labs")
_SKIPPED: Final = ("no_hours", "no_program", "no_rooms")
_ROW_NOTES: Final = ("merged_overlap", "begins_before_term", "ends_after_term")
_INVALID_HOURS: Final = "0"

_Cell = Annotated[str, Meta(max_length=CELL_CHARS_MAX)]
_Meetings = Annotated[list[_Cell], Meta(max_length=DATES_MAX)]
_Integer = Annotated[int, Meta(ge=0, le=INTEGER_MAX)]


class Section(Input):
    """A row of a section list. Text is read like a spreadsheet's cell; a row that cannot be read is UNCLEAR."""

    faculty: Annotated[_Integer | _Cell, Meta(description="The faculty's number or name.")]
    program: Annotated[_Cell, Meta(description="The course.")]
    hours: Annotated[_Cell | None, Meta(description="The weekly meetings, such as `Mo We 8-10`.")] = None
    id: Annotated[_Integer | _Cell | None, Meta(description="The caller's key for the row, returned unchanged.")] = None
    group: Annotated[_Integer | _Cell | None, Meta(description="The section.")] = None
    seats: Annotated[float | _Cell | None, Meta(description="The enrollment, or its limit.")] = None
    enrolled: Annotated[
        float | _Cell | None,
        Meta(description="The students actually enrolled, for `/utilization`. If it exceeds `seats`, it replaces it."),
    ] = None
    weeks: Annotated[_Cell | None, Meta(description="Weeks of the term, such as `1-7, 9`.")] | UnsetType = UNSET
    first: Annotated[date | None, Meta(description="The first day.")] = msgspec.field(default=None, name="from")
    until: Annotated[date | None, Meta(description="The last day.")] = None
    on: Annotated[date | None, Meta(description="The only date, as for an exam.")] = None
    needs: Annotated[_Cell | None, Meta(description="Required features, separated by commas.")] | UnsetType = UNSET
    wishes: Annotated[_Cell | None, Meta(description="Preferred features, buildings or rooms.")] = None
    cross_list: (
        Annotated[
            _Integer | _Cell | None, Meta(description="Rows with the same value and meeting times share one room.")
        ]
        | UnsetType
    ) = UNSET
    classrooms: Annotated[_Integer | None, Meta(description="1 by default, or 0 if there are labs.")] = None
    labs: _Integer | None = None
    dates: Annotated[
        _Meetings | None, Meta(description="Meetings such as `2026-10-16 10:00-12:00`, instead of `hours`.")
    ] = None
    details: Annotated[
        dict[str, str | int | float | None] | None,
        Meta(description="Texts such as `title` and `instructor`. An empty text or null removes one."),
    ] = None
    room: Annotated[_Integer | _Cell | None, Meta(description="The room that the section keeps if it fits.")] = None
    accounts: Annotated[
        list[str] | None,
        Meta(description="The instructors' email addresses. They stay in the log until they are erased."),
    ] = None


class SectionList(Input):
    sections: Annotated[list[Section], Meta(min_length=1, max_length=ROWS_MAX)]


class ParsedList(NamedTuple):
    """The requests of a section list. Each row without one is in `parsed_file.skipped_rows`, at line index + 1.

    - `request_index_by_row`: by row index, the index of its request in `parsed_file.requests`
    - `notes`: by row index, warnings about it
    """

    parsed_file: RequestImport
    request_index_by_row: Mapping[int, int]
    notes: Mapping[int, Sequence[str]]


class _InvalidRowField(ValueError):
    """A field of one row is invalid. `diagnostic` is the reason to report for that row."""

    def __init__(self, field: str, reason: str) -> None:
        self.diagnostic = Diagnostic("invalid_field", (field, reason))
        super().__init__(str(self.diagnostic))


def cell_text(value: object) -> str:
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    return "" if value is None or value is UNSET else without_invisible(str(value))


def without_left_out_rows(parsed_list: ParsedList, parsed_file: RequestImport) -> ParsedList:
    """Return the list with `parsed_file`, which may lack the requests whose rows have two readings."""
    indexes = {request.transaction_id: index for index, request in enumerate(parsed_file.requests)}
    index_by_row = {}
    for row, index in parsed_list.request_index_by_row.items():
        transaction_id = parsed_list.parsed_file.requests[index].transaction_id
        if transaction_id in indexes:
            index_by_row[row] = indexes[transaction_id]
    return parsed_list._replace(parsed_file=parsed_file, request_index_by_row=index_by_row)


def parse_section_list(
    rows: Sequence[Section],
    term: str,
    faculties: Mapping[int, str],
    details: TermDetails,
    read_bookings: Callable[[], BookedSections] = dict,
    week_numbers: WeekNumbering | None = None,
) -> ParsedList:
    """Read the rows like `import --columns … --cross-listed --keep-rooms`. A faulty row costs only its own section.

    `read_bookings` is called only if the rows of a request name different rooms.
    """
    rows = _with_stored_names(rows, faculties, details)
    options = ListOptions(term, faculties, details=details, week_numbers=week_numbers, dividing_rooms={})
    # Only a first reading shows which rows make one request, after cross-listed sections are combined.
    whole = _parse_list(rows, options)
    divisions = list(_find_room_divisions(rows, whole.parsed_file, RoomFinder(details)))
    bookings = read_bookings() if divisions else {}
    dividing_rooms: RoomsByLine = {}
    for request, division in divisions:
        if should_divide(request, division, bookings):
            dividing_rooms |= division
    return _parse_list(rows, replace(options, dividing_rooms=dividing_rooms)) if dividing_rooms else whole


def _with_stored_names(rows: Sequence[Section], faculties: Mapping[int, str], term: TermDetails) -> Sequence[Section]:
    """The table's reader would respell only its own cells, but an unclear row must keep its booking too."""
    if not any(has_recent_characters(row.program + cell_text(row.group)) for row in rows):
        return rows
    resolver = FacultyResolver(faculties)
    sections = [(resolver.find_id(cell_text(row.faculty)), _section_name(row)) for row in rows]
    added = find_added_characters(sections, term.stored_names)
    respelled = []
    for row, section in zip(rows, sections, strict=True):
        if characters := added.get(section):
            program = drop_characters(row.program, characters)
            group = drop_characters(cell_text(row.group), characters)
            row = msgspec.structs.replace(row, program=program, group=group)
        respelled.append(row)
    return respelled


def _find_room_divisions(
    rows: Sequence[Section], parsed_file: RequestImport, room_finder: RoomFinder
) -> Iterator[tuple[ImportedRequest, RoomsByLine]]:
    for request in parsed_file.requests if parsed_file.keeps_rooms else ():
        places = []
        for source in parsed_file.source_rows[request.transaction_id]:
            row = rows[source.line - 1]
            times = row.hours, cell_text(row.weeks), row.first, row.until, row.on, tuple(row.dates or ())
            places.append(RowPlace(source.line, _section_key(row), times, named_room_ids(row, room_finder)))
        if division := find_room_division(places):
            yield request, division


def named_room_ids(row: Section, room_finder: RoomFinder) -> list[str]:
    """Return the term's rooms that a row names."""
    return [room.id for room in room_finder.rooms_in(cell_text(row.room))]


def _parse_list(rows: Sequence[Section], options: ListOptions) -> ParsedList:
    details = options.details
    problems: dict[int, Sequence[Diagnostic]] = {}
    field_errors: dict[int, Sequence[Diagnostic]] = {}
    try:
        parsed_file = _parse_rows_as_table(rows, options, field_errors)
    except InvalidImportFile as error:
        # No row is usable, and the reader's message is about a file's columns.
        code = "no_program" if error.diagnostic.code == "nothing" else "no_hours_there"
        problems = {index: [Diagnostic(code if _has_times(row) else "no_hours")] for index, row in enumerate(rows)}
        parsed_file = RequestImport((), (), (), ())
    problems |= {skipped_row.row.line - 1: skipped_row.reasons for skipped_row in parsed_file.skipped_rows}
    notes = defaultdict[int, list[str]](list)
    for note in parsed_file.notes:
        for line in note.lines:
            if note.code in _SKIPPED:
                problems[line - 1] = [note]
            elif note.code in WARNINGS or note.code in _ROW_NOTES:
                notes[line - 1].append(str(note._replace(lines=())))
    request_of = dict[int, int]()
    requests = []
    list_fields = frozenset(_fields_used_in_list(rows))
    detail_notes = Diagnostics()
    room_finder = RoomFinder(details)
    for request in parsed_file.requests:
        own_rows = {
            source.line - 1: rows[source.line - 1] for source in parsed_file.source_rows[request.transaction_id]
        }
        try:
            request = _add_row_fields_to_request(request, own_rows, list_fields, details, detail_notes)
            requests.append(_apply_named_rooms(request, own_rows.values(), room_finder))
        except _InvalidRowField as error:
            field_errors |= dict.fromkeys(own_rows, (error.diagnostic,))
        else:
            request_of |= dict.fromkeys(own_rows, len(requests) - 1)
    for note in detail_notes.all():
        for line in note.lines:
            notes[line - 1].append(str(note._replace(lines=())))
    problems |= field_errors
    # The reader lists only the first row of a section that it excludes as a whole.
    resolver = FacultyResolver(options.faculties)
    other_row = [Diagnostic("unclear_group")]
    left_out = [
        SkippedRow(
            Row(index + 1, []),
            cell_text(row.program),
            cell_text(row.group),
            "",
            "",
            problems.get(index, other_row),
            resolver.find_id(cell_text(row.faculty)),
        )
        for index, row in enumerate(rows)
        if index not in request_of
    ]
    keeps_rooms = any(row.room is not None for row in rows)
    roomless = frozenset(_find_roomless_sections(rows, left_out))
    parsed_file = replace(
        parsed_file, requests=requests, skipped_rows=left_out, keeps_rooms=keeps_rooms, roomless_sections=roomless
    )
    return ParsedList(parsed_file, request_of, notes)


def _find_roomless_sections(rows: Sequence[Section], left_out: Sequence[SkippedRow]) -> Iterator[RoomlessSection]:
    """Yield the sections of the rows that need no room. Unlike a file's, they are unclear, and so keep their rooms."""
    for skipped in left_out:
        row = rows[skipped.row.line - 1]
        has_no_times = any(reason.code == "no_hours" for reason in skipped.reasons)
        requests_nothing = row.classrooms == 0 and not row.labs
        if has_no_times or requests_nothing or means_no_room(cell_text(row.room)):
            yield RoomlessSection(skipped.faculty_id, section_name(skipped.program, skipped.group))


def _fields_used_in_list(rows: Sequence[Section]) -> Iterator[str]:
    """Yield the fields that all rows state if any has them, as with a file's columns."""
    if any(row.weeks is not UNSET or _has_dates(row) for row in rows):
        yield "dates"
    if any(row.cross_list is not UNSET for row in rows):
        yield "cross_listing"


def _add_row_fields_to_request(
    request: ImportedRequest,
    rows: Mapping[int, Section],
    list_fields: frozenset[str],
    term: TermDetails,
    notes: Diagnostics,
) -> ImportedRequest:
    """Add the id, dates and details of a request's rows, and which of their fields were given. Raises _InvalidField."""
    stated = {*list_fields, *(request.stated or frozenset()) & {"seats", CALENDAR_DATES}}
    own_rows, calendar = rows, term.calendar
    if (requirements := request.requirements).also:  # a class has the id and details of the section that names it
        own_rows = {
            index: row
            for index, row in rows.items()
            if cell_text(row.program).split() == request.program.split()
            and cell_text(row.group).strip() == requirements.group
        }
    details: dict[str, str] = {}
    for index, row in own_rows.items():
        details = _clean_details(index, row, notes) | details
    for row in rows.values():
        stated |= {"rooms"} if row.classrooms is not None or row.labs is not None else set()
        stated |= {"needs"} if row.needs is not UNSET else set()
        stated |= {"wishes"} if row.wishes is not None else set()
    if details:
        stated.update(f"details.{name}" for name in details)
        texts = {name: text for name, text in details.items() if text}
        requirements = requirements._replace(details=fit_details_to_limits(texts, notes, Row(min(own_rows) + 1, [])))
    if any(row.accounts is not None for row in rows.values()):
        cells = [cell for row in rows.values() for cell in row.accounts or ()]
        # The table's reader has warned of invalid addresses, and assigned the others by row.
        if (accounts := read_accounts(cells, Diagnostics(), ())) is not None:
            requirements = requirements._replace(accounts=accounts)
            stated.add("accounts")
    if any(row.dates for row in rows.values()):
        requirements = _apply_listed_dates(requirements, rows, calendar)
        if calendar is not None:  # the table had only each row's first date
            parts = [
                (row.accounts or (), Times.of_spans(dated_spans(_parse_dates(row.dates or ()), calendar)))
                for row in rows.values()
            ]
            requirements = with_instructors_of_rows(requirements, parts)
    row_id = next((cell_text(row.id) for row in own_rows.values()), "")
    stated_fields = _intern_field_set(frozenset(stated))
    content = request.faculty_id, request.program, request.classrooms, request.labs, requirements
    request = ImportedRequest(
        request.line,
        request.transaction_id,
        *content,
        row_id,
        stated_fields,
        request.members,
        enrolled=request.enrolled,
    )
    return request._replace(member_ids=_member_ids(request.names, rows.values())) if request.members else request


def _member_ids(names: Sequence[str], rows: Iterable[Section]) -> tuple[str, ...]:
    ids_by_name: dict[str, str] = {}
    for row in rows:
        ids_by_name.setdefault(_section_key(row), shorten_row_id(cell_text(row.id)))
    return tuple(ids_by_name.get(name_key(name), "") for name in names)


def _section_key(row: Section) -> str:
    return name_key(_section_name(row))


def _section_name(row: Section) -> str:
    return section_name(clean_text(row.program), clean_text(cell_text(row.group)))


def _apply_named_rooms(request: ImportedRequest, rows: Iterable[Section], room_finder: RoomFinder) -> ImportedRequest:
    """Let a request keep the room that its rows name, or prefer them if they name several. Raises _InvalidField."""
    rooms: dict[str, None] = {}
    for row in rows:
        name = cell_text(row.room)
        found = named_room_ids(row, room_finder)
        if name and not found and not is_placeholder(name):
            raise _InvalidRowField("room", f"the term has no room {name}")
        rooms |= dict.fromkeys(found)
    if not rooms:
        return request
    request = with_named_room(with_first_preference(request, list(rooms)), list(rooms))
    return request._replace(keeps_room=bool(request.room))


def _clean_details(index: int, row: Section, notes: Diagnostics) -> dict[str, str]:
    """Return a row's details without the characters that the log refuses."""
    details = {}
    for typed_name, value in (row.details or {}).items():
        if name := clean_text(typed_name)[:TEXT_CHARS_MAX].strip():
            details[name] = clean_text(value if isinstance(value, str) else cell_text(value))
        else:
            notes.add("unnamed_detail", rows=[Row(index + 1, [])])
    return without_class_links(details, notes, Row(index + 1, []))


@lru_cache(maxsize=256)
def _intern_field_set(fields: frozenset[str]) -> frozenset[str]:
    """Return one object for all equal sets, which saves memory in a long list."""
    return fields


def _parse_rows_as_table(
    rows: Sequence[Section], options: ListOptions, field_errors: dict[int, Sequence[Diagnostic]]
) -> RequestImport:
    """Read the rows as a table. Those with invalid dates are left out and added to `field_errors`, by index."""
    if not any(map(_has_times, rows)):
        raise InvalidImportFile(Diagnostic("no_hours"))  # a file without times would request rooms for the whole week
    # A column states its field, so a field that no row has gets none.
    omitted = [field for field in _OPTIONAL_FIELDS if _is_omitted(field, rows)]
    fields = [field for field in _FIELDS if field not in omitted]
    titles, columns = [*fields, "cross list"], [*fields, CROSS_LISTING]
    has_enrolled = not _is_omitted("enrolled", rows)
    if has_enrolled:
        titles, columns = [*titles, "enrolled"], [*columns, "seats"]
    has_accounts = any(row.accounts for row in rows)
    if has_accounts:
        titles, columns = [*titles, "accounts"], [*columns, "accounts"]
    has_dates = any(_has_dates(row) for row in rows)
    if has_dates:
        titles, columns = [*titles, "first date", "last date"], [*columns, DATES, DATES]
    table = [Row(0, titles)]
    for index, row in enumerate(rows):
        try:
            part = _keep_first_date_only(row) if row.dates else row
            days = _date_range_cells(part, options.details.calendar)
        except _InvalidRowField as error:
            # With invalid times, the reader also leaves out the section's other rows, so that it keeps its meetings.
            field_errors[index] = [error.diagnostic]
            part = msgspec.structs.replace(row, hours=_INVALID_HOURS)
            days = "", ""
        cells = [cell_text(getattr(part, field)) for field in (*fields, "cross_list")]
        cells += [cell_text(row.enrolled)] if has_enrolled else []
        cells += ["; ".join(row.accounts or ())] if has_accounts else []
        table.append(Row(index + 1, [*cells, *days] if has_dates else cells))
    source = DecodedFile([Table(table, len(table))])
    # As columns, these would also combine the sections that name the same room.
    given = {
        line: (cell_text(row.room), cell_text((row.details or {}).get(INSTRUCTOR))) for line, row in enumerate(rows, 1)
    }
    parsed_file = read_list(source, replace(options, columns=",".join(columns), rooms_and_instructors=given))
    return parsed_file.with_combined_sections(parsed_file.combinable_listings)


def _keep_first_date_only(row: Section) -> Section:
    """Return a row with only the first of its `dates`, which `_add_row_fields_to_request` replaces with all.

    Raises _InvalidField.
    """
    if row.hours or row.weeks or row.first or row.until or row.on:
        raise _InvalidRowField("dates", "cannot be combined with hours, weeks, from, until or on")
    day, hours = dated_span_text(_parse_dates(row.dates or ())[0]).split()
    return msgspec.structs.replace(row, on=date.fromisoformat(day), hours=hours, dates=None)


def _apply_listed_dates(
    requirements: Requirements, rows: Mapping[int, Section], calendar: TermCalendar | None
) -> Requirements:
    """Return requirements with all the meetings that their rows list by date. Raises _InvalidField."""
    if not all(row.dates for row in rows.values()):
        raise _InvalidRowField("dates", "another row of this section has the same times; list its meeting in dates too")
    dates = _parse_dates([text for row in rows.values() for text in row.dates or ()])
    try:
        return resolve_dates(requirements._replace(dates=dates, first="", last="", skips_breaks=False), calendar)
    except InvalidDates as error:
        raise _InvalidRowField("dates", str(error)) from None


def _parse_dates(texts: Sequence[str]) -> tuple[DatedSpan, ...]:
    try:
        return parse_dated_spans(texts)
    except InvalidDates as error:
        raise _InvalidRowField("dates", str(error)) from None


def _date_range_cells(row: Section, calendar: TermCalendar | None) -> tuple[str, str]:
    """Return the cells for a row's first and last day. An open end is the term's. Raises _InvalidField."""
    if row.on:
        field = "on"
    elif row.first:
        field = "from"
    elif row.until:
        field = "until"
    else:
        return "", ""
    if calendar is None:
        raise _InvalidRowField(field, "the term has no dates yet; set them first, or send weeks instead")
    if row.on and (row.first or row.until):
        raise _InvalidRowField(field, "cannot be combined with from or until")
    if row.weeks:
        raise _InvalidRowField(field, "cannot be combined with weeks")
    if row.first and row.until and row.until < row.first:
        raise _InvalidRowField(field, f"the last day, {row.until}, is before the first day, {row.first}")
    last = row.on or row.until or max(calendar.last, row.first or calendar.last)
    return str(row.on or row.first or min(calendar.first, last)), str(last)


def _has_dates(row: Section) -> bool:
    return bool(row.first or row.until or row.on or row.dates)


def _is_omitted(field: str, rows: Sequence[Section]) -> bool:
    return all(getattr(row, field) in (None, UNSET) for row in rows)


def _has_times(row: Section) -> bool:
    return bool(row.dates) or mentions_time(row.hours or "")
