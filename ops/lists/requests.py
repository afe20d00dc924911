"""Read a list of requests: decode the file, find its table, read its sections, and build a request for each."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from itertools import chain
from typing import Final

from es.name_validation import clean_text
from ops.diagnostic import Diagnostic
from ops.lists.answers.column_meanings import without_skipped_rows
from ops.lists.answers.kept_answers import read_with_answers
from ops.lists.answers.kept_tables import find_former_keys, roles_to_keep, with_new_names
from ops.lists.answers.meanings import Answers
from ops.lists.answers.summary import ColumnTable, summarize_columns
from ops.lists.courses.cross_listing import (
    SectionGroup,
    build_combined_request,
    find_cross_listed_groups,
    find_new_groups_by_titles,
    is_clash,
    separate_parallel_groups,
)
from ops.lists.courses.doubtful_rows import find_doubtful_rows, find_rows_with_hidden_meetings
from ops.lists.courses.former_readings import former_tables, with_former_readings
from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.courses.roomless_rows import DESCRIPTIVE_WORDS, rows_that_need_rooms
from ops.lists.courses.row_doubts import DoubtFinder
from ops.lists.courses.rows_outside_term import find_rows_outside_term
from ops.lists.courses.section_reader import SectionReader
from ops.lists.courses.sections import ImportedSection, SkippedRow
from ops.lists.export_tables import is_export, without_dates_of_other_terms
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row, SourceRow, read_candidate_tables
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.refusals import describe_refusal, with_checked_sheet_advice
from ops.lists.request_builder import RequestBuilder
from ops.lists.request_import import CrossListing, RequestImport, with_first_preference, with_named_room
from ops.lists.request_rows import (
    CRN,
    CROSS_LISTING,
    GROUP,
    SECTIONS,
    WEEKDAYS,
    WEEKS,
    ParsedRequestRow,
    RequestRowParser,
)
from ops.lists.request_table import find_request_table
from ops.lists.stored_names import with_stored_names
from ops.lists.tables.columns import (
    FROM,
    HOURS,
    ROOM,
)
from ops.lists.tables.result_columns import TITLES, split_result_columns, with_preferred_rooms
from ops.lists.tables.table_detection import ALL_SHEETS, DetectedTable, find_table
from ops.lists.times.date_columns import unused_date_warnings
from ops.lists.times.meeting_rows import RowTimesParser
from ops.lists.times.row_weeks import RowWeeksParser
from ops.lists.times.schedule_columns import unused_times
from ops.lists.times.week_numbering import TERM_WEEKS
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import Requirements, section_name
from projections.rooms.planning.import_options import RoomlessSection

_RELEVANT_WORDS: Final = SECTIONS.all_words | DESCRIPTIVE_WORDS


def read_list(data: bytes | DecodedFile, options: ListOptions, answers: Answers | None = None) -> RequestImport:
    """Read requests from a CSV file or spreadsheet. Raise `InvalidImportFile` if it contains no table of requests.

    `answers` are the roles and meanings that the user gives to columns and values.
    """
    calendar = options.details.calendar
    if calendar is not None:
        if options.first_day is not None and calendar.week_of(options.first_day) != 1:
            raise InvalidImportFile(Diagnostic("other_first_day", (str(options.first_day), str(calendar.first))))
        options = replace(options, first_day=calendar.first)
    decoded_file = read_candidate_tables(data) if isinstance(data, bytes) else data
    source, previous_rooms = split_result_columns(decoded_file)
    read = partial(_read_with_advice, source, previous_rooms=previous_rooms)
    return read_with_answers(source, options, answers or Answers(), read)


def _read_with_advice(
    source: DecodedFile, options: ListOptions, previous_rooms: Mapping[SourceRow, Sequence[str]]
) -> RequestImport:
    try:
        result = _read_source(source, options, previous_rooms)
    except InvalidImportFile as error:
        raise describe_refusal(error, source, options) from None
    if not result.similar_sheets:
        return result
    all_sheets = replace(options, sheets=(ALL_SHEETS,))
    result = with_checked_sheet_advice(result, partial(_read_source, source, all_sheets, previous_rooms))
    if any(note.code == "similar_sheets" for note in result.notes):
        return result
    # The other sheets only repeat this one, so its rows are not in doubt.
    return replace(_read_source(source, replace(options, sheets=result.sheets), previous_rooms), notes=result.notes)


def _read_source(
    source: DecodedFile, options: ListOptions, previous_rooms: Mapping[SourceRow, Sequence[str]]
) -> RequestImport:
    whole_table, has_hours = find_request_table(source, options)
    whole_table = with_stored_names(whole_table, options, has_hours=has_hours)
    listed_table = without_skipped_rows(whole_table)
    table = without_dates_of_other_terms(listed_table, options)
    if options.week_numbers is None:
        options = replace(options, week_numbers=TERM_WEEKS if is_export(table) else options.kept_week_numbers)
    imported_programs = options.details.timed_programs if has_hours else ()
    row_parser = RequestRowParser(table, options.faculties, options.faculty_id, imported_programs)
    row_parser.notes.extend(unused_date_warnings(table))
    if former_keys := find_former_keys(source, options, whole_table, has_hours=has_hours):
        options = replace(options, details=with_new_names(options.details, table, row_parser, former_keys))
    problems = Diagnostics()
    left_out: Sequence[SkippedRow] = ()
    times_parser = RowTimesParser(table, options.first_day, options.duration, options.details.calendar)
    has_dates = has_hours and (times_parser.has_dates or bool(table.column_indexes(WEEKS)))
    room_finder = RoomFinder(options.details)
    weeks_parser = RowWeeksParser(table, options, times_parser)
    builder = RequestBuilder(table, options, room_finder, row_parser, weeks_parser, has_dates=has_dates)
    rows = rows_that_need_rooms(table, room_finder, row_parser.notes)
    if table.rows and not rows:
        raise InvalidImportFile(Diagnostic("all_roomless"))
    if has_hours:
        sections, left_out = SectionReader(table, options, row_parser, times_parser, weeks_parser, builder).read(rows)
        is_corrected = table.rows != listed_table.rows or any(
            weeks_parser.read(row).is_corrected for section in sections for row in section.rows
        )
        if tables := former_tables(listed_table, options, has_corrected_rows=is_corrected):
            sections = with_former_readings(sections, tables, options, builder)
        if any(previous_rooms.values()):
            row_parser.notes.add("previous_rooms", TITLES[0])
    else:
        row_parser.notes.extend(unused_times(table, lacks_ends=False))
        sections = _parse_rows_without_times(rows, row_parser, problems)
    if not sections and not left_out and not problems.all():
        raise InvalidImportFile(Diagnostic("nothing", ("request",)))
    _note_repeated_rows(sections, row_parser.notes)
    if not has_hours:
        _note_lost_times(source, options, sections, row_parser.notes)

    built = _build_requests(table, sections, builder, previous_rooms, former_keys, has_hours=has_hours)
    skipped_rows = [row for row in whole_table.rows if row.meaning.skipped_by]
    notes = row_parser.notes.all()
    doubts = DoubtFinder(table, rows, sections, weeks_parser, options, has_hours=has_hours).find(notes)
    if doubts and has_hours:
        read_rows = [*(row for section in sections for row in section.rows), *(each.row for each in left_out)]
        left_out = [*left_out, *find_rows_with_hidden_meetings(table, read_rows, doubts, row_parser)]
    result = replace(
        built,
        notes=notes,
        lacks_times=not has_hours,
        problems=problems.all(),
        skipped_rows=[row._replace(former_keys=former_keys.get(table.source_rows(row.row)[0], ())) for row in left_out],
        roles_to_keep=roles_to_keep(whole_table),
        line_times=_find_line_times(table, sections, weeks_parser),
        file_sha256=source.sha256,
        ignored_rooms=options.ignored_rooms,
        unknown_faculties=row_parser.unknown_faculties,
        meanings=list(table.meanings.all()) if table.meanings else (),
        roomless_sections=_find_roomless_sections(table, skipped_rows, sections, left_out, row_parser),
        doubtful_rows=find_doubtful_rows(table, sections, doubts),
        rows_outside_term=find_rows_outside_term(table, sections, left_out, options),
    )
    errors = [*result.problems, *result.row_errors, *(doubt.reason for doubt in doubts)]
    doubtful_columns = {doubt.column: doubt.reason for doubt in doubts if doubt.column is not None}
    columns = summarize_columns(table, _RELEVANT_WORDS, notes, errors, builder.unknown_room_cells, doubtful_columns)
    result = replace(result, column_table=ColumnTable.of(columns, source, table.sheets))
    if result.room_choices:

        def reader(*, by_room: bool) -> Callable[[], RequestImport]:
            other_options = replace(options, by_room=by_room, ignored_rooms=frozenset())
            return cache(partial(_read_source, source, other_options, previous_rooms))

        if options.by_room:
            result = replace(result, read_as_booked=reader(by_room=False))
        if options.ignored_rooms or not options.by_room:
            result = replace(result, read_by_room=reader(by_room=True))
    if any(section.lacks_rooms for section in sections):
        read_all_rooms = partial(_read_source, source, replace(options, books_all_rooms=True), previous_rooms)
        result = replace(result, read_with_all_rooms=cache(read_all_rooms))
    if not has_hours or not options.cross_listing:
        return result
    if options.columns and not (table.extra_column_indexes(CROSS_LISTING) or table.extra_column_indexes(ROOM)):
        groups = find_new_groups_by_titles(table, sections, options.details, room_finder, builder)
        # These columns are marked as unused, so nothing is combined unless the user asks for it.
        details = options.details._replace(cross_listed_sections={})
        return _apply_cross_listings(result, groups, sections, builder, details)
    groups = find_cross_listed_groups(table, sections, options.details, room_finder, builder)
    return _apply_cross_listings(result, groups, sections, builder, options.details)


def _parse_rows_without_times(
    rows: Sequence[Row], row_parser: RequestRowParser, problems: Diagnostics
) -> list[ImportedSection]:
    """Return a section for each valid row. Rows without meeting times are never merged."""
    sections = []
    for row in rows:
        if parsed_row := row_parser.parse(row, problems):
            sections.append(ImportedSection((row,), parsed_row, times_text=""))
    return sections


def _find_roomless_sections(
    table: DetectedTable,
    skipped_rows: Sequence[Row],
    sections: Sequence[ImportedSection],
    left_out: Sequence[SkippedRow],
    row_parser: RequestRowParser,
) -> frozenset[RoomlessSection]:
    """Return the sections of the readable rows that request nothing, such as skipped, cancelled and online ones."""
    requested = {(row.sheet, row.line) for section in sections for row in section.rows}
    unclear = {(row.faculty_id, section_name(row.program, row.group)) for row in left_out}
    roomless = set()
    for row in (*table.rows, *skipped_rows):
        if (row.sheet, row.line) in requested:
            continue
        faculty_id = row_parser.faculty_id(row)
        name = section_name(row_parser.program(row), clean_text(table.cell(row, GROUP)))
        # A caption or a footer has only one text, which may also be the name of a course.
        is_course = row_parser.program(row) and len({cell for cell in row.cells if cell.strip()}) > 1
        if is_course and (faculty_id, name) not in unclear:
            roomless.add(RoomlessSection(faculty_id, name, table.cell(row, CRN)))
    return frozenset(roomless)


def _find_line_times(
    table: DetectedTable, sections: Sequence[ImportedSection], weeks: RowWeeksParser
) -> dict[SourceRow, Hours]:
    line_times = {}
    for section in sections:
        for row in section.rows if len(section.rows) > 1 else ():
            schedule = weeks.schedule(row)
            own = Requirements(hours=schedule.hours, weeks=schedule.weeks)
            if (own.hours, own.weeks) != section.weekly_times:
                line_times.update(dict.fromkeys(table.source_rows(row), own.times))
    return line_times


def _build_requests(
    table: DetectedTable,
    sections: Sequence[ImportedSection],
    builder: RequestBuilder,
    previous_rooms: Mapping[SourceRow, Sequence[str]],
    former_keys: Mapping[SourceRow, Sequence[tuple[int, str]]],
    *,
    has_hours: bool,
) -> RequestImport:
    """Return an import with a request for each section. The caller adds the notes, which building may extend."""
    requests = []
    typed_times = {}
    source_rows = {}
    room_choices = {}
    unknown_rooms = {}
    for section in sections:
        transaction_id = section.transaction_id or builder.next_id(section.rows, section.parsed_row)
        request = builder.build(section.rows, section.parsed_row, transaction_id)
        if section.former_times:
            request = request._replace(former_times=section.former_times)
        positions = sorted(chain.from_iterable(map(table.source_rows, section.rows)))
        source_rows[request.transaction_id] = positions
        if keys := {key for position in positions for key in former_keys.get(position, ())}:
            request = request._replace(former_keys=tuple(sorted(keys)))
        if has_hours:
            typed_times[request.transaction_id] = section.times_text
            if rooms := builder.named_rooms(section.rows):
                room_choices[request.transaction_id] = rooms
                request = with_named_room(request, rooms)
            if unknown := builder.unknown_rooms(section.rows):
                unknown_rooms[request.transaction_id] = unknown
            if rooms := builder.preferred_rooms(section.rows):
                request = with_first_preference(request, rooms)
        requests.append(with_preferred_rooms(request, positions, previous_rooms) if previous_rooms else request)
    return RequestImport(
        columns=table.all_columns,
        requests=requests,
        notes=(),
        problems=(),
        times_texts=typed_times,
        source_rows=source_rows,
        sheets=table.sheets,
        similar_sheets=table.similar_sheets,
        room_choices=room_choices,
        unknown_rooms=unknown_rooms,
    )


def _note_lost_times(
    source: DecodedFile, options: ListOptions, sections: Sequence[ImportedSection], notes: Diagnostics
) -> None:
    """Warn if courses that were imported with meeting times now have an empty column for them."""
    programs = {(section.parsed_row.faculty_id, section.parsed_row.program) for section in sections}
    if programs.isdisjoint(options.details.timed_programs):
        return
    with suppress(InvalidImportFile):  # the file is no list of sections
        table = find_table(source, SECTIONS, options.columns, options.sheets, options.roles)
        if indexes := table.column_indexes(HOURS, FROM, *WEEKDAYS):
            notes.add("lost_times", table.title(indexes[0]))


def _note_repeated_rows(sections: Sequence[ImportedSection], notes: Diagnostics) -> None:
    seen_rows = set[ParsedRequestRow]()
    for section in sections:
        if section.is_parallel:
            continue
        if section.parsed_row in seen_rows:
            notes.add("repeated", rows=section.rows[:1])
        seen_rows.add(section.parsed_row)


def _apply_cross_listings(
    result: RequestImport,
    groups: Sequence[SectionGroup],
    sections: Sequence[ImportedSection],
    builder: RequestBuilder,
    term: TermDetails,
) -> RequestImport:
    """Offer to combine each group, and combine those whose sections already share a request in the term."""
    combinable = []
    combined = []
    room_choices = dict(result.room_choices)
    clashes = set()
    unrelated_classes = set()
    for group in separate_parallel_groups(groups, sections, builder.room_keys):
        members = [result.requests[index] for index in group.members]
        students = sum(builder.enrollments.enrolled_count(sections[index].rows) for index in group.members)
        request = build_combined_request(members, students, group.capacity, builder.ids)
        rooms = tuple(dict.fromkeys(room for member in members for room in room_choices.get(member.transaction_id, ())))
        combinable.append(CrossListing(members, with_named_room(request, rooms)))
        if any(name in term.cross_listed_sections for name in request.names):
            combined.append(combinable[-1])
            if group.has_unrelated_sections:
                unrelated_classes.add(request.names)
        elif is_clash(group, members, request, term.catalog):
            clashes.add(request.transaction_id)
        if rooms:
            room_choices[request.transaction_id] = rooms
    result = replace(
        result,
        combinable_listings=combinable,
        clashes=frozenset(clashes),
        unrelated_classes=frozenset(unrelated_classes),
        room_choices=room_choices,
    )
    return result.with_combined_sections(combined)
