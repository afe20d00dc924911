"""Run the steps that turn the rows of a table with meeting times into sections."""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import filterfalse
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.courses.booked_parts import divide_by_room, divide_like_bookings
from ops.lists.courses.legacy_ids import rows_of_older_releases, table_of_older_releases, with_older_release_ids
from ops.lists.courses.overlapping_rows import merge_overlaps, separate_parallel_classes
from ops.lists.courses.section_dates import with_exact_dates
from ops.lists.courses.sections import ImportedSection, SkippedRow, merge_rows, read_sections
from ops.lists.courses.simultaneous_rooms import SimultaneousRooms
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_builder import RequestBuilder
from ops.lists.request_rows import (
    WEEKDAYS,
    RequestRowParser,
)
from ops.lists.tables.columns import (
    DAYS,
    truncate_for_message,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from ops.lists.times.meeting_rows import RowTimesParser
from ops.lists.times.row_weeks import RowWeeksParser
from ops.lists.times.schedule_columns import unused_days, unused_times
from projections.rooms.domain.requested_dates import week_numbering_calendar
from projections.rooms.domain.requirements import Requirements

_ONLY_TIMES: Final = re.compile(r"(?:[\d\W]|[ap]\.? ?m|h|uhr|noon|\b(?:a|to|bis)\b)+", re.IGNORECASE)


class SectionReader:
    """Read the sections of one table. Notes are added to those of `row_parser`."""

    def __init__(
        self,
        table: DetectedTable,
        options: ListOptions,
        row_parser: RequestRowParser,
        times_parser: RowTimesParser,
        weeks_parser: RowWeeksParser,
        builder: RequestBuilder,
    ) -> None:
        self._table = table
        self._options = options
        self._row_parser = row_parser
        self._times_parser = times_parser
        self._weeks_parser = weeks_parser
        self._builder = builder

    def read(self, rows: Sequence[Row]) -> tuple[Sequence[ImportedSection], Sequence[SkippedRow]]:
        """Return the sections that some of the table's rows make, and the excluded rows."""
        table = self._table
        times_parser = self._times_parser
        notes = self._row_parser.notes
        notes.extend(times_parser.import_notes())
        notes.extend(unused_times(table, lacks_ends=times_parser.lacks_ends))
        notes.extend(unused_days(table, times_parser))

        divide = partial(self._divide, options=self._options, notes=notes)
        sections, left_out = read_sections(
            table, rows, times_parser, self._weeks_parser, self._row_parser, apart=self._options.apart, divide=divide
        )
        if not sections:
            _refuse_missing_column(table, left_out)
        merged_rows: Sequence[Row] = ()
        if not self._options.apart:
            sections, merged_rows = merge_overlaps(table, sections, times_parser, notes)
        if legacy_rows := rows_of_older_releases(table, rows, merged_rows, times_parser, self._row_parser):
            sections = self._with_legacy_ids(sections, legacy_rows)
        sections = separate_parallel_classes(sections, self._builder, self._weeks_parser.schedule, times_parser, notes)
        self._add_notes_on_weeks(sections)
        return self._with_dates_and_instructors(sections), left_out

    def _divide(self, rows: list[ImportedSection], options: ListOptions, notes: Diagnostics) -> list[ImportedSection]:
        """Mark the rows of a section that must not be merged, because their bookings or their rooms differ."""
        rows = divide_like_bookings(rows, options.details.booked_parts, self._builder.column_fields)
        rows = divide_by_room(rows, self._builder.named_rooms, options)
        return SimultaneousRooms(self._builder, self._weeks_parser.schedule, notes).separate(rows, options)

    def _with_legacy_ids(self, sections: Sequence[ImportedSection], rows: Sequence[Row]) -> Sequence[ImportedSection]:
        """Read `rows` again as earlier releases did, and give the sections the resulting transaction ids."""
        table = self._table
        options = self._options
        times_parser = self._times_parser
        weeks_parser = self._weeks_parser
        # A second parser keeps the notes on these rows out of the result.
        row_parser = RequestRowParser(table, options.faculties, options.faculty_id, options.details.timed_programs)
        if table.legacy_fields:
            table = table_of_older_releases(table)
            times_parser = RowTimesParser(table, options.first_day, options.duration, options.details.calendar)
            weeks_parser = RowWeeksParser(table, options, times_parser)
        if not _has_section_in_several_rooms(sections, self._builder):  # those releases did not divide such a list
            options = replace(options, by_room=False)
        divide = partial(self._divide, options=options, notes=row_parser.notes)
        legacy_sections, _ = read_sections(
            table, rows, times_parser, weeks_parser, row_parser, apart=options.apart, divide=divide
        )
        return with_older_release_ids(sections, legacy_sections, self._builder)

    def _with_dates_and_instructors(self, sections: Sequence[ImportedSection]) -> list[ImportedSection]:
        """Add what merging by whole weeks leaves out: each section's exact dates, and who teaches which meeting."""
        calendar = self._options.details.calendar
        term_start = str(self._options.first_day or "") if calendar is None else ""
        calendar = week_numbering_calendar(Requirements(term_start=term_start), calendar)
        exact_dates = cache(partial(with_exact_dates, calendar=calendar))  # many sections have the same times
        weekly_times = cache(lambda hours, weeks, start: Requirements(hours=hours, weeks=weeks, term_start=start))
        dated_sections = []
        for section in sections:
            requirements = section.requirements
            schedules = tuple(map(self._weeks_parser.schedule, section.rows))
            has_term_start = term_start and any(map(self._times_parser.dates, section.rows))
            times = weekly_times(requirements.hours, requirements.weeks, term_start if has_term_start else "")
            times, is_exact = exact_dates(times, schedules)
            if not is_exact:
                self._row_parser.notes.add("widened_dates", rows=section.rows[:1])
            if times.has_extended_fields:
                requirements = times._replace(
                    seats=requirements.seats,
                    needs=requirements.needs,
                    wishes=requirements.wishes,
                    group=requirements.group,
                )
            requirements = self._builder.accounts.assign_by_row(requirements, section.rows, schedules, calendar)
            if requirements.has_extended_fields:
                section = section._replace(parsed_row=section.parsed_row._replace(requirements=requirements))
            dated_sections.append(section)
        return dated_sections

    def _add_notes_on_weeks(self, sections: Sequence[ImportedSection]) -> None:
        notes = self._row_parser.notes
        column = self._weeks_parser.column
        if column.doubt is not None:
            notes.extend([column.doubt])
        if counting := column.describe_counting():
            notes.extend([counting])
        outside = defaultdict[str, list[tuple[Row, str]]](list)
        for section in sections:
            for row in filterfalse(column.is_doubtful, section.rows):
                reading = self._weeks_parser.read(row)
                if reading.ignores_last_day:
                    notes.add("one_day_range", rows=[row])
                if reading.begins_early:
                    outside["begins_before_term"].append((row, section.key[1]))
                if reading.ends_late:
                    outside["ends_after_term"].append((row, section.key[1]))
        for code, rows in outside.items():
            first_row, name = min(rows, key=lambda entry: entry[0].line)
            notes.add(code, str(len(rows)), truncate_for_message(name), rows=[first_row])


def _has_section_in_several_rooms(sections: Sequence[ImportedSection], builder: RequestBuilder) -> bool:
    """Return whether rows that name different rooms make one request unless they are divided by room."""
    counts = Counter(section.key for section in sections)
    parts = [section._replace(rooms=()) for section in sections if section.rows[1:] or counts[section.key] > 1]
    for section in merge_rows(parts):
        rooms = {builder.named_rooms([row]) for row in section.rows}
        if len(rooms) > 1:
            return True
    return False


def _refuse_missing_column(table: DetectedTable, left_out: Sequence[SkippedRow]) -> None:
    """Raise `InvalidImportFile` if the rows were excluded because the table has no ends or no days."""
    left_out = [row for row in left_out if row.reasons[0].code != "unreadable_time"]
    if 2 * sum(map(_lacks_end, left_out)) > len(left_out):
        raise InvalidImportFile(Diagnostic("no_end"))
    if RowDates(table).indexes or table.column_indexes(DAYS, *WEEKDAYS):
        return
    if left_out and all(_ONLY_TIMES.fullmatch(row.times_text) and row.reasons[0].code != "serial" for row in left_out):
        raise InvalidImportFile(Diagnostic("no_days", (truncate_for_message(left_out[0].times_text),)))


def _lacks_end(row: SkippedRow) -> bool:
    return any(reason.code == "no_end" for reason in row.reasons)
