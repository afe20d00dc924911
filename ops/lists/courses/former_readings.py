"""Find the ids and times that releases up to 0.9.0 gave to rows whose weeks are now read differently.

Those releases took calendar weeks for weeks of the term, added a row's dates to its weeks, and trusted the dates in
another term's export. A corrected row keeps its transaction id, and its former times lead it to its booking.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.courses.roomless_rows import rows_that_need_rooms
from ops.lists.courses.section_reader import SectionReader
from ops.lists.courses.sections import ImportedSection
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.request_builder import RequestBuilder
from ops.lists.request_rows import SECTIONS, WEEKS, RequestRowParser
from ops.lists.tables.columns import IGNORED, field_for_title
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.meeting_rows import RowTimesParser
from ops.lists.times.row_weeks import FormerWeeksParser


def former_tables(table: DetectedTable, options: ListOptions, *, has_corrected_rows: bool) -> list[DetectedTable]:
    """Return the ways in which a table was read before, the likeliest first, or none if its reading is the same."""
    index = table.column_index(WEEKS)
    if index is None or field_for_title(table.columns[index].title, SECTIONS) == WEEKS:
        return [table] if has_corrected_rows else []
    # A title such as `KW` was unknown, so its column was used only if someone chose it.
    without_weeks = table.with_field(index, IGNORED)
    is_chosen = options.columns is not None or index in table.chosen_indexes
    if not is_chosen:
        return [without_weeks]
    return [table, without_weeks] if has_corrected_rows else []


def with_former_readings(
    sections: Sequence[ImportedSection], tables: Sequence[DetectedTable], options: ListOptions, builder: RequestBuilder
) -> list[ImportedSection]:
    """Give each section the times of the former sections that had its rows, and the id of one of them."""
    readings = [list(_read_former_sections(table, options)) for table in tables]
    former_by_row = defaultdict[tuple[str | None, int], list[ImportedSection]](list)
    for reading in readings:
        for former in reading:
            for row in former.rows:
                former_by_row[row.sheet, row.line].append(former)
    formers = []
    for section in sections:
        found = [former for row in section.rows for former in former_by_row[row.sheet, row.line]]
        formers.append({(former.transaction_id, former.weekly_times): None for former in found})

    former_ids = {former.transaction_id for former in readings[0]}
    free_ids = set(former_ids)
    ids: dict[int, str] = {}
    # Sections that are read as before go first, so that a row which has left one of them cannot take its id.
    for needs_same_times in (True, False):
        for position, section in enumerate(sections):
            for transaction_id, times in formers[position]:
                is_match = times == section.weekly_times or not needs_same_times
                if is_match and position not in ids and transaction_id in free_ids:
                    ids[position] = transaction_id
                    free_ids.remove(transaction_id)

    result = []
    for position, section in enumerate(sections):
        transaction_id = ids.get(position) or section.transaction_id
        while not transaction_id or (position not in ids and transaction_id in former_ids):
            transaction_id = builder.next_id(section.rows, section.parsed_row)
        former_times = dict.fromkeys(times for _, times in formers[position] if times != section.weekly_times)
        result.append(section._replace(transaction_id=transaction_id, former_times=tuple(former_times)))
    return result


def _read_former_sections(table: DetectedTable, options: ListOptions) -> Iterator[ImportedSection]:
    # A second parser keeps the notes on this reading out of the result.
    row_parser = RequestRowParser(table, options.faculties, options.faculty_id, options.details.timed_programs)
    times_parser = RowTimesParser(table, options.first_day, options.duration, options.details.calendar)
    weeks_parser = FormerWeeksParser(table, options, times_parser)
    room_finder = RoomFinder(options.details)
    builder = RequestBuilder(table, options, room_finder, row_parser, weeks_parser, has_dates=True)
    rows = rows_that_need_rooms(table, room_finder, row_parser.notes)
    try:
        sections, _ = SectionReader(table, options, row_parser, times_parser, weeks_parser, builder).read(rows)
    except InvalidImportFile:  # those releases booked none of its rows
        return
    for section in sections:
        transaction_id = section.transaction_id or builder.next_id(section.rows, section.parsed_row)
        yield section._replace(transaction_id=transaction_id)
