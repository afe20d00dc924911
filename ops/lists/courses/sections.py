"""Import course sections: rows with meeting times, where each section gets one room for all of its meetings.

Rows are merged only if they agree in `values_without_times`, and in this order:

1. Duplicates count once, such as a row for each instructor. Those in other rooms may be separated again.
2. Rows with the same hours join their weeks, such as a row for each Monday of the term.
3. Rows with similar weeks join their hours: `Mo 8-10` and `We 8-10`. This needs the complete weeks from step 2.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, count
from operator import attrgetter
from typing import Final, NamedTuple

from es.name_validation import clean_text
from ops.diagnostic import Diagnostic
from ops.lists.ambiguous_columns import descriptive_columns, possible_course_columns
from ops.lists.answers.column_meanings import with_meanings
from ops.lists.courses.extra_columns import mark_named_extra_columns, place_columns
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import CRN, GROUP, PROGRAM, SECTIONS, WEEKDAYS, ParsedRequestRow, RequestRowParser
from ops.lists.tables.cells import detect_spreadsheet_conversion, means_no
from ops.lists.tables.columns import (
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    IGNORED,
    SEATS,
    UNTIL,
    cell_at,
    cells_at,
    truncate_for_message,
)
from ops.lists.tables.table_detection import DetectedTable, find_table
from ops.lists.times.compact_starts import expand_compact_starts
from ops.lists.times.date_columns import detect_date_columns
from ops.lists.times.meeting_rows import RowTimesParser
from ops.lists.times.row_weeks import RowWeeksParser
from ops.lists.times.schedule_columns import resolve_ambiguous_columns, without_unusable_dates
from ops.lists.times.week_column import detect_calendar_weeks
from ops.times.weekdays import TimeParseError
from ops.words import words_in
from projections.rooms.domain.meeting_times import (
    Hours,
    Weeks,
    are_valid_hours,
    are_valid_weeks,
    meetings,
    sorted_hours,
)
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import ANY, Requirements, section_name

_NO_ROOM: Final = ("tba", "tbd", "arr", "online", "virtual", "por asignar", "sin asignar")


class ImportedSection(NamedTuple):
    """The request built from one or more rows of a section.

    rows: All of its rows, including duplicates. The first one is the row at which the section is listed.
    times_text: The original text of its meeting times, or "" in a list without any.
    crn: Its registration number, if the file has a column for those.
    rooms: The rooms that its rows name, if rows in different rooms are kept apart.
    transaction_id: The id that earlier releases derived from its rows, or "" if they read them in the same way.
    kept_values: The values of its booking that the list does not state, if the section has bookings with others.
    is_parallel: Whether it was separated from another class or room of its section at the same time.
    lacks_rooms: Whether its section keeps one booking for rows in several rooms. See `simultaneous_rooms`.
    former_times: As in `ImportedRequest`.
    """

    rows: tuple[Row, ...]
    parsed_row: ParsedRequestRow
    times_text: str
    crn: str = ""
    rooms: Sequence[str] = ()
    transaction_id: str = ""
    kept_values: tuple[object, ...] = ()
    is_parallel: bool = False
    former_times: tuple[tuple[Hours, Weeks], ...] = ()
    lacks_rooms: bool = False

    @property
    def first_row(self) -> Row:
        return self.rows[0]

    @property
    def requirements(self) -> Requirements:
        return self.parsed_row.requirements or ANY

    @property
    def weekly_times(self) -> tuple[Hours, Weeks]:
        return self.requirements.hours, self.requirements.weeks

    @property
    def key(self) -> tuple[int, str]:
        """The section's faculty id and name."""
        return self.parsed_row.faculty_id, section_name(self.parsed_row.program, self.requirements.group)

    @property
    def is_identified(self) -> bool:
        """Whether it has a section or a registration number. Otherwise two rows of a course may be two classes."""
        return bool(self.requirements.group or self.crn)


class SkippedRow(NamedTuple):
    """A row that is excluded from the import, with its original cell text and the reasons (`reasons`).

    `faculty_id` is None if the row names no known faculty. `former_keys` are as in `find_former_keys`.
    """

    row: Row
    program: str
    group: str
    seats: str
    times_text: str
    reasons: Sequence[Diagnostic]
    faculty_id: int | None = None
    former_keys: Sequence[tuple[int, str]] = ()


def find_section_table(source: DecodedFile, options: ListOptions) -> DetectedTable | None:
    """Return a file's table as course sections, or None if it has no columns for that."""
    try:
        table = find_table(source, SECTIONS, options.columns, options.sheets, options.roles)
    except InvalidImportFile as error:
        if error.diagnostic.code in ("no_header", "no_column"):
            return None
        raise
    return detect_time_columns(with_meanings(table, options.meanings, options.kept_meanings), options)


def detect_time_columns(table: DetectedTable, options: ListOptions) -> DetectedTable:
    """Return the table with the columns of its days, times and dates."""
    if options.columns is None:
        table = detect_calendar_weeks(resolve_ambiguous_columns(table), options)
    table = detect_date_columns(mark_named_extra_columns(table), options.details.time_zone)
    table = expand_compact_starts(table, options)
    return without_unusable_dates(table) if options.columns is None and options.first_day is None else table


def read_sections(
    table: DetectedTable,
    table_rows: Sequence[Row],
    times_parser: RowTimesParser,
    weeks: RowWeeksParser,
    row_parser: RequestRowParser,
    *,
    apart: bool,
    divide: Callable[[list[ImportedSection]], list[ImportedSection]],
) -> tuple[Sequence[ImportedSection], Sequence[SkippedRow]]:
    """Return the section requests that some rows of a table make, and the excluded rows.

    If one row of a section is invalid or ambiguous, the whole section is excluded. With `apart`, the meetings of a
    section are neither merged nor excluded together. `divide` marks the rows that must stay apart.
    """
    sections = list[ImportedSection]()
    left_out = list[SkippedRow]()
    row_groups = [(row,) for row in table_rows] if apart else _group_duplicates(table, table_rows, times_parser)
    for rows in row_groups:
        row = rows[0]
        times_text = times_parser.times_text(row)
        group = clean_text(table.cell(row, GROUP))
        problems = Diagnostics()
        # `TBA` means that there is no meeting. `#REF!` or a mistyped time hides a meeting, and must be reported.
        has_failed_times = not times_text and _has_failed_times(table, row)
        unreadable_time = "" if has_failed_times else _find_unreadable_time(table, times_parser, row)
        if not (times_text or has_failed_times or unreadable_time):
            row_parser.notes.add("no_hours", rows=rows)
            continue
        # `row_parser` reports a course's damaged cells, so its times get no second error.
        cell_errors = table.damaged_cells(row) and not table.is_blank(row, PROGRAM)
        schedule = ((), 0) if cell_errors or not times_text else _parse_schedule(times_parser, weeks, row, problems)
        if unreadable_time and not cell_errors and not problems.all():
            problems.add("unreadable_time", truncate_for_message(unreadable_time), rows=[row])
        parsed_row = row_parser.parse(row, problems)
        if errors := problems.all():
            left_out += _skipped_rows(table, rows, row_parser, group, times_text or unreadable_time, errors)
        elif parsed_row is None and times_text and table.is_blank(row, PROGRAM):
            row_parser.notes.add("nameless_meeting", rows=rows)  # often a further meeting of the section above
        elif parsed_row is not None:
            fit = parsed_row.requirements or ANY
            requirements = Requirements(fit.seats, fit.needs, fit.wishes, schedule[0], group, schedule[1])
            parsed_row = parsed_row._replace(requirements=requirements)
            sections.append(ImportedSection(rows, parsed_row, times_text, table.cell(row, CRN)))
            # A section such as `1-2` that became a date would request a second room. It may also be a real name.
            row_parser.notes.extend(table.damaged_cells(row, GROUP))
            if duplicates := rows[1:]:
                row_parser.notes.add("equal", rows=duplicates)
    sections = _merge_weeks(divide(sections))
    if not apart:
        sections = _merge_meetings(_exclude_incomplete_sections(table, sections, left_out), row_parser.notes)
        left_out.sort(key=lambda excluded_row: excluded_row.row.line)
    _warn_of_merged_courses(table, sections, row_parser.notes)
    return sections, left_out


def _skipped_rows(
    table: DetectedTable,
    rows: Sequence[Row],
    row_parser: RequestRowParser,
    group: str,
    times_text: str,
    errors: Sequence[Diagnostic],
) -> Iterator[SkippedRow]:
    """Report an invalid row and each of its duplicates at its own line."""
    for row in rows:
        reasons = [error._replace(lines=(row.line,)) for error in errors]
        seats = table.cell(row, SEATS)
        yield SkippedRow(row, row_parser.program(row), group, seats, times_text, reasons, row_parser.faculty_id(row))


def _group_duplicates(
    table: DetectedTable, rows: Sequence[Row], times_parser: RowTimesParser
) -> Iterable[tuple[Row, ...]]:
    """Group the rows that describe the same meeting.

    Rows without a section may be parallel classes, so they must also name the same room, or agree in all cells.
    """
    times = table.column_indexes(HOURS, DAYS, FROM, UNTIL, *WEEKDAYS)
    used = [index for index, column in enumerate(table.columns) if column.field != IGNORED and index not in times]
    rooms, buildings = place_columns(table)
    other_columns = descriptive_columns(table)
    groups: dict[tuple[object, ...], list[Row]] = {}
    for row in rows:
        key: list[object] = [cell_at(row, index) for index in used]
        key += [row.meaning.new_value, row.meaning.needs_lab, row.meaning.week_limits]
        try:  # the same times may be spelled differently
            key += [times_parser.hours(row), *times_parser.dates(row)]
        except TimeParseError:
            key += [cell_at(row, index) for index in times]
        if table.is_blank(row, GROUP, CRN):
            names = ["".join(words_in(name)) for name in room_names(row, rooms)]
            key += names
            key += cells_at(row, buildings if names else other_columns)
        groups.setdefault((row.sheet, *key), []).append(row)
    return map(tuple, groups.values())


def is_room_name(cell: str) -> bool:
    return not means_no(cell) and normalize_name(cell) not in _NO_ROOM


def room_names(row: Row, columns: Sequence[int]) -> list[str]:
    """Return a row's cells in columns of rooms, without remarks such as `TBA`."""
    return list(filter(is_room_name, cells_at(row, columns)))


def _find_unreadable_time(table: DetectedTable, times_parser: RowTimesParser, row: Row) -> str:
    """Return a course's text that is no time. A caption has no course, or the same text in all its merged cells."""
    text = times_parser.unreadable_time(row)
    is_course = text and not table.is_blank(row, PROGRAM) and text != table.cell(row, PROGRAM)
    return text if is_course else ""


def _has_failed_times(table: DetectedTable, row: Row) -> bool:
    indexes = table.column_indexes(HOURS, DAYS, FROM, UNTIL, *WEEKDAYS)
    return table.may_be_damaged(row) and any(
        (row.cell_types.get(index) or detect_spreadsheet_conversion(cell_at(row, index))) in ("error", "formula")
        for index in indexes
    )


def _exclude_incomplete_sections(
    table: DetectedTable, sections: Iterable[ImportedSection], left_out: list[SkippedRow]
) -> Iterator[ImportedSection]:
    """Yield the sections that have no row in `left_out`, and add the rows of the others to it."""

    def section_of(row: Row, program: str, group: str) -> tuple[str, ...]:
        name = group or table.cell(row, CRN)
        return tuple(map(normalize_name, (row.sheet or "", table.cell(row, FACULTY), program, name)))

    incomplete = set()
    for skipped in left_out:
        key = section_of(skipped.row, skipped.program, skipped.group)
        *_, name = key
        if name:  # a row without a section or a registration number excludes no other row of its course
            incomplete.add(key)
    for section in sections:
        row = section.first_row
        program = section.parsed_row.program
        group = section.requirements.group
        if incomplete and section_of(row, program, group) in incomplete:
            errors = [Diagnostic("unclear_group", (), (row.line,), row.sheet)]
            seats = table.cell(row, SEATS)
            left_out.append(
                SkippedRow(row, program, group, seats, section.times_text, errors, section.parsed_row.faculty_id)
            )
        else:
            yield section


def _warn_of_merged_courses(table: DetectedTable, sections: Iterable[ImportedSection], notes: Diagnostics) -> None:
    """Add a warning for sections whose rows differ in an ignored column that might identify a course."""
    candidates = possible_course_columns(table)
    indexes = set[int]()
    rows = list[Row]()
    for section in sections:
        if len(section.rows) > 1 and not section.crn:
            differing = {index for index in candidates if _differ_in_column(section.rows, index)}
            indexes |= differing
            rows += section.rows if differing else ()
    if rows:
        titles = ", ".join(table.columns[index].title or str(index + 1) for index in sorted(indexes))
        notes.add("merged_courses", truncate_for_message(titles), rows=sorted(rows, key=attrgetter("line")))


def _differ_in_column(rows: Sequence[Row], index: int) -> bool:
    values = {cell_at(row, index) for row in rows} - {""}
    return len(values) > 1


def _parse_schedule(
    times_parser: RowTimesParser, weeks: RowWeeksParser, row: Row, problems: Diagnostics
) -> tuple[Hours, Weeks]:
    """Return a row's meeting times and weeks. If they cannot be parsed, add an error and return empty values."""
    if cell_errors := times_parser.damaged_cells(row):
        problems.extend(cell_errors)
        return (), 0
    try:
        schedule = weeks.schedule(row)
        return schedule.hours, schedule.weeks
    except TimeParseError as incomplete:
        problems.add(incomplete.diagnostic.code, *incomplete.diagnostic.values, rows=[row])
        return (), 0


def values_without_times(section: ImportedSection) -> tuple[object, ...]:
    """Return the values in which the rows of one section agree."""
    fit = section.requirements
    request = section.parsed_row._replace(requirements=None)
    return request, fit.seats, fit.needs, fit.wishes, fit.group, section.crn, section.rooms, section.kept_values


def merge_rows(rows: Iterable[ImportedSection]) -> list[ImportedSection]:
    """Return the requests that some rows would make, without adding notes."""
    return _merge_meetings(_merge_weeks(rows), Diagnostics())


def _merge_weeks(sections: Iterable[ImportedSection]) -> list[ImportedSection]:
    """Merge rows that differ only in their weeks into the first such row: some files have one row per date."""
    merged_sections: dict[object, ImportedSection] = {}
    for section in sections:
        requirements = section.requirements
        if not requirements.weeks:
            merged_sections[id(section)] = section
            continue
        for variant in count():  # try each earlier request with these values, and then start a new one
            key = values_without_times(section), requirements.hours, variant
            first = merged_sections.setdefault(key, section)
            if first is section:
                break
            previous_weeks = first.requirements.weeks
            weeks = previous_weeks | requirements.weeks
            # Two rows of `Algebra, Mo 8-10` in the same week, without a section, may need two rooms.
            may_be_parallel = previous_weeks & requirements.weeks and not section.is_identified
            if not may_be_parallel and are_valid_weeks(weeks):
                parsed_row = first.parsed_row._replace(requirements=requirements._replace(weeks=weeks))
                merged_sections[key] = first._replace(rows=first.rows + section.rows, parsed_row=parsed_row)
                break
    return list(merged_sections.values())


def _merge_meetings(sections: Iterable[ImportedSection], notes: Diagnostics) -> list[ImportedSection]:
    """Merge a section's rows that differ only in their meeting times into the first such row.

    Duplicate times count once. Rows with overlapping times or substantially different weeks remain separate requests;
    `merge_overlaps` handles the former afterwards.
    """
    merged_sections: dict[object, ImportedSection] = {}
    for section in sections:
        requirements = section.requirements
        if not section.is_identified:
            merged_sections[id(section)] = section
            continue
        for variant in count():  # as in `_merge_weeks`
            key = values_without_times(section), variant
            first = merged_sections.get(key)
            if first is None:
                merged_sections[key] = section
                break
            previous_requirements = first.requirements
            hours = sorted_hours(chain(meetings(previous_requirements.hours), meetings(requirements.hours)))
            if (hours, requirements.weeks) == (previous_requirements.hours, previous_requirements.weeks):
                notes.add("equal", rows=[section.first_row])
                merged_sections[key] = first._replace(rows=first.rows + section.rows)
                break
            # `Mo 8-10` in weeks 1-7 and `We 8-10` in weeks 8-14 stay apart, or both would be booked for 14 weeks.
            if are_valid_hours(hours) and are_similar_weeks(previous_requirements.weeks, requirements.weeks):
                weeks = previous_requirements.weeks | requirements.weeks
                parsed_row = first.parsed_row._replace(requirements=requirements._replace(hours=hours, weeks=weeks))
                times_text = f"{first.times_text}; {section.times_text}"
                merged_sections[key] = first._replace(
                    rows=first.rows + section.rows, parsed_row=parsed_row, times_text=times_text
                )
                break
    return list(merged_sections.values())


def are_similar_weeks(weeks: Weeks, other: Weeks) -> bool:
    """Return whether two sets of weeks are nearly equal.

    They may differ because holidays fall on different weekdays.
    """
    if weeks == other:
        return True
    common_weeks = weeks & other
    all_weeks = weeks | other
    return 4 * common_weeks.bit_count() >= 3 * all_weeks.bit_count() and are_valid_weeks(all_weeks)
