"""Match a list with a term's bookings, also if the list is for a later term and is to keep this term's rooms.

Only the names of sections carry over: a later term has other dates, and gives the same CRNs to other classes.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import NamedTuple

from ops.lists.request_import import RequestImport
from ops.lists.request_rows import CRN, DATES, ROW_ID, WEEKS
from ops.lists.tables.columns import IGNORED, Column, format_columns_option
from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.list_readings import ListReadings, MatchedLines
from ops.services.imports.row_matching import BookedRow


class MatchedList(NamedTuple):
    parsed_file: RequestImport
    lines: MatchedLines


def match_list(read: Callable[[ReadOptions], ListReadings], options: ReadOptions, *, is_term_over: bool) -> MatchedList:
    """Return the reading that was matched, and its matches. Raises InvalidImportFile."""
    readings = read(options)
    is_for_later_term = False
    if _is_mostly_outside_term(readings.first):
        undated = read(_without_columns(options, readings.first, (DATES, WEEKS, CRN, ROW_ID)))
        # Rows without weekdays, such as exams, cannot be read without their dates.
        if len(undated.first.requests) > len(readings.first.requests):
            readings, is_for_later_term = undated, True
    lines = readings.match_lines()
    # While a term runs, a new name under the same CRN is a correction, which the next import will apply.
    if (is_for_later_term or is_term_over) and any(match.has_other_name for match in lines.matches.values()):
        if any(column.field in (CRN, ROW_ID) for column in readings.first.columns):
            readings = read(_without_columns(options, readings.first, (CRN, ROW_ID)))
            lines = readings.match_lines()
        for line, match in lines.matches.items():
            if match.has_other_name:
                lines.matches[line] = BookedRow(match.row)
    parsed_file = readings.first
    if is_for_later_term:
        parsed_file = replace(parsed_file, notes=[note for note in parsed_file.notes if note.code != "unused_dates"])
    return MatchedList(parsed_file, lines)


def _is_mostly_outside_term(parsed_file: RequestImport) -> bool:
    outside_count = 0
    for row in parsed_file.skipped_rows:
        outside_count += any(error.code == "not_in_term" for error in row.reasons)
    return outside_count > len(parsed_file.requests)


def _without_columns(options: ReadOptions, parsed_file: RequestImport, fields: Collection[str]) -> ReadOptions:
    columns = [Column(column.title, IGNORED) if column.field in fields else column for column in parsed_file.columns]
    return options._replace(columns=format_columns_option(columns))
