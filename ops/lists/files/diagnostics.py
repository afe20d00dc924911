"""Import diagnostics: notes on how a file was interpreted, and errors that prevent its import."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple, Protocol

SENTENCES: Final[Mapping[str, str]] = {
    # Errors that make the whole file unreadable
    "empty": "the file is empty",
    "markup": "the file is XML or HTML: open it in a spreadsheet program and save it as CSV or XLSX",
    "calendar": "this is a calendar (iCalendar) file, not a table: export its events as CSV, with one row per "
                "section or meeting",
    "code_page": "the encoding is neither UTF-8 nor Windows-1252: save the file as XLSX or as CSV UTF-8",
    "no_table": "no table found: no line has cells separated by commas, semicolons or tabs",
    "broken": "this spreadsheet cannot be read ({0}): save it as CSV",
    "too_large": "this spreadsheet takes too much time or memory: copy the table to a new file, or save it as CSV",
    "busy": "the machine is too busy to read this spreadsheet: try again later",
    "too_long": "the file has more than {0} rows",
    "too_many_cells": "the table has more than {0} cells: delete the columns that are not needed",
    "too_many_bytes": "the file is larger than {0} MB: copy the table to a new file",
    "no_header": "line {0} is not a recognized header: {1}",
    "grid": "this is a timetable grid with courses in its cells: list one section per row, with columns for the "
            "course, day and times",
    "no_column": "no column for {0}s: found {1}",
    "repeated_role": "columns {1} and {2} are both read as {0}: leave one of them unused",
    "no_sheet": "no sheet named {0}; available sheets: {1}",
    "nothing": "no {0}s below the header",
    "all_roomless": "every row is cancelled or online, so there is nothing to book",
    "no_faculty": "no column for faculties",
    "no_days": "no column for days: the meeting times, such as {0}, name no day of the week",
    "no_start_and_end": "no meeting times found: each row needs a start and an end, such as 8:00 and 10:00",
    "no_end": "the end time is missing: a meeting needs an end or a duration as well as a start",
    "passed_times": "column {0} contains times ({1}), but no column was recognized as hours",
    "partial_week": "only some columns of weekdays were recognized, not {0}",
    # Warnings
    "far_cells": "cells beyond column {0} are not read",
    "other_sheet_row": "skipped: repeats a row of another sheet",
    "nameless_meeting": "these times are not booked: if they belong to the row above, repeat its course and section",
    "unused_days": "column {0} has days ({1}) that are not booked",
    "similar_sheets": "other sheets have the same columns but are not read: {0}",
    "merged_courses": "combined into one section, although these rows differ in ignored columns that may identify a "
                      "course: {0}",
    "hidden": "skipped: hidden in the spreadsheet",
    "hidden_rooms": "hidden in the spreadsheet, but included",
    "no_known_faculty": "column {0} names no known faculty: add its faculties, or choose another column or one faculty",
    "no_times": "column {0} has days, but there is no column for times: rooms are requested for the whole week",
    "unused_enrollment": "column {0} looks like an enrollment but is not used, so rooms of any size may be allocated",
    "larger_unused": "column {0} is not used, although it has a larger enrollment than the one requested",
    "unused_labs": "column {0} is not used, but says {1}: these rooms are read as classrooms",
    "unread_enrollment": "column {0} has no valid enrollment here, so the other enrollment is used",
    "bad_account": "the accounts are ignored: write only full email addresses, such as ana@example.edu",
    "outside_domain": "an address at {0} is outside the university's domains ({1}): check its spelling",
    "many_accounts": "the accounts are ignored: list at most {0} for a section",
    "accounts_need_upgrade": "column {0} is ignored: accounts can be stored only after aulario upgrade finish",
    "su_is_sunday": "SU is read as Sunday alone; for Saturday and Sunday, write S U",
    "early_meeting": "a meeting starts before 06:00: check its times",
    "long_meeting": "a meeting lasts more than eight hours: check its times",
    "other_weekday": "the date falls on another day of the week: the named day is used, in the week of that date",
    "unused_dates": "column {0} has dates that are not used: they do not limit when rooms are booked",
    "unused_times": "column {0} has times ({1}) that are not used",
    "compact_start": "column {0} has numbers ({1}) that are not read as times: if they are starts, "
    'pass --column "{0}=from" and give an end or a duration; first undo any import of this file without times',
    "extra_cells": "more cells than the header, so values may be in the wrong columns: put quotes around text that "
                   "contains the separator",
    "weekly_row": "no date, unlike other rows: booked for every week",
    "parallel_rows": "overlaps another row of its section, which therefore gets two rooms at once",
    "room_differs": (
        "same time as another row of its section, but another room: only one room is booked. "
        "For parallel classes, name different instructors or sections"
    ),
    "many_dates": "more than two dates: booked for every week from the first to the last",
    "offset_ignored": "UTC offsets are ignored and times are read as written, because no time_zone is configured",
    # Notes
    "previous_rooms": "each section prefers the room in column {0}",
    "teachers": "column {0} is ignored because it names no known faculty",
    "total": "skipped: this row is a total",
    "continued": "joined to the row above, with which it shares merged cells",
    "shared_cells": "shares merged cells with the row above, but is a separate request",
    "one_room": "a room name with spaces is counted as one room",
    "repeated": "same request as an earlier row: each gets its own rooms",
    "no_enrollment": "enrollment unknown: a room of any size may be allocated",
    "larger_enrollment": "the enrollment is taken from column {0}, which has the larger number",
    "stored_accounts": "the accounts in column {0} stay in the log until they are erased",
    "unused_addresses": "column {0} has email addresses, which are not stored: to show lecturers their classes, "
                        "choose it for accounts or title it accounts. Accounts stay in the log until they are erased",
    "long_detail": "the detail {0} is too long and was shortened",
    "many_details": "a request has at most {0} details: dropped {1}",
    "unnamed_detail": "a detail has no name and was dropped",
    "encoding": "not UTF-8: read as Windows-1252",
    "sheets": "only the sheet {0} is read, not {1}",
    "titles": "skipped: this row looks like a header, not a {0}",
    "names": "{0} names are taken from column {1}, not from {2}",
    "no_types": "no column for types: every room is a classroom",
    "no_buildings": "no column for buildings: every room is in {0}",
    "sheet_buildings": "no column for buildings: sheet names are used as buildings",
    "no_name": "skipped: no room name",
    "no_program": "skipped: no program name",
    "no_rooms": "skipped: no rooms requested",
    "no_hours": "skipped: no meeting times",
    "cancelled": "skipped: cancelled, according to column {0}",
    "online": "skipped: needs no room, because column {0} says {1}",
    "dates": "column {0} is ignored unless the first day of the term is given (--from)",
    "week_counts": "column {0} is not used, because a single number may count weeks: if 3 means week 3, read it as "
                   "weeks",
    "offset_converted": "times with a UTC offset are converted to {0}",
    "duration_in_hours": "the duration has no unit and is read as hours",
    "widened_dates": "the section's rows have different dates, so it is booked for all their weeks; use --apart",
    "type": "type {0}: {1}",
    "left_out": "type {0}: left out",
    "near_type": "type {0} looks like a misspelling of {1}",
    "labels": "a room has at most {0} labels of up to {1} characters: dropped {2}",
    "equal": "duplicate of an earlier row: counted once",
    "merged_overlap": "overlaps another row of its section: booked as one meeting",
    "no_seats": "capacity unknown: used only for requests that do not specify seats",
    "kept": "kept for {0}",
    "kept_for_none": "open to all faculties, because there is no faculty named {0}; known faculties: {1}",
    "kept_in_parts": "a joined room is kept for the faculties of its parts",
    "numbers": "room {0} is in several buildings: every room's name begins with its building",
    # Errors in rows
    "export_edited": "this row differs from its booking, which an export cannot describe completely: "
                     "change the booking itself, or its original list",
    "export_other_term": "this row belongs to the term {0}: export one term at a time, with --term",
    "no_building": "the building is missing",
    "bad_name": "{0} {1}",
    "invalid_field": "{0}: {1}",
    "date": "{0} is a date, {1}: format the column as text, and type it again",
    "short": "{0} is in scientific notation, {1}: format the column as text, and type it again",
    "time": "{0} is a time, {1}: format the column as text, and type it again",
    "formula": "{0} is a formula without a result: open the file in a spreadsheet, and save it",
    "error": "{0} in cell {2} is the spreadsheet error {1}: correct the formula or type the value",
    "bad_number": "{0} must be a number from 0 to {2}, not {1}",
    "bad_faculty": "no faculty named {0}; known faculties: {1}",
    "no_weeks": "invalid term weeks {0}: expected a form such as 1-7 or 1,3,5",
    "many_weeks": "more than {0} separate ranges of weeks",
    "no_date": "{0} is not a valid date",
    "no_year": "{0} has no year: write the date as in 2026-08-03",
    "other_year": "{0} falls on another day of the week in {1}: correct the date, or write its year",
    "reversed_dates": "the last day in {0} is before the first day",
    "ditto": "a ditto mark stands for the course or section: write its name in every row",
    "open_range": "{0} is not a complete range of dates: write both the first and the last day",
    "serial": "{0} is a spreadsheet's number for a date or time: format the column as dates or times, and save it "
              "again",
    "missing_date": "the date is missing: write it in every row, and import weekly classes from another file",
    "bad_duration": "{0} is not a clear duration: write a form such as 90 min or 1:30",
    "unclear_date": "day and month are ambiguous in {0}: write the year first, as in 2026-08-03",
    "other_first_day": "{0} is not in the first week of the term, which begins on {1}",
    "not_in_term": "{0} is outside the term",
    "needs_first_day": "a single date needs the dates of the term, or its first day (--from)",
    "dates_without_day": "the first and last date differ: add a column with the days of the week",
    # Invalid or ambiguous meeting times
    "no_hours_there": "expected a day and times, such as Mo 10:00-12:00",
    "unreadable_time": "{0} is not a time: write a form such as 10:00-12:00, or TBA if there is none",
    "no_day": "{0} is not a day of the week",
    "unclear_m": "M may be Monday, martes or miércoles: write Mo, Ma or Mi",
    "unclear_day": "{0} may mean different days ({1}): write the full name of the day",
    "mixed_codes": "{0} is not read as day letters because the column also contains {1}: correct that first",
    "unclear_dash": "{0} may mean two days or a range of days: list the days without a dash",
    "day_twice": "{0} names a day twice",
    "after_time": "{0} follows a time: remove it, or read it as an empty text",
    "other_days": "the days {0} differ from those in the meeting times {1}: correct one of the two",
    "at_night": "the meeting starts before 06:00: write {0} or {1}",
    "half_day": "the meeting may be in the morning or in the evening: write {0} or {1}",
    "too_early": "the meeting starts before 06:00: write {0} or, if it is at night, a form such as MO {1}",
    "am_or_pm": "am or pm may be wrong (noon is 12 pm): this means {0}; write {1}, or use the 24-hour clock",
    "twelve_am": "12 am is midnight: write {0} if the meeting ends at noon, or use the 24-hour clock",
    "ends_first": "the meeting must end after it starts, and by midnight",
    "same_time": "two of these meetings overlap",
    "unclear_group": "another row of this group is unclear",
    "many_meetings": "more than {0} meetings a week",
    # Meanings of values
    "absent_column": "the file has no column {0}; use one of {1}",
    "absent_value": "no row has the value {1} in column {0}, which has {2}",
    "all_skipped": "the meanings skip every row; change them, or forget the kept answers",
    "weeks_without_times": "a value cannot mean weeks in a list without meeting times; add a column with hours",
    "many_meanings": "the columns with meanings have more than {0} values or {1} kB; give all their other values (*) "
                     "one meaning, such as nothing",
    "new_value": "{1} has no meaning yet in column {0}: say what it means",
    "no_common_week": "the row's weeks or dates are outside the weeks that its values mean: correct either",
    "skipped_value": "skipped: column {0} says {1}",
    "kept_skip": "a meaning kept from an earlier import leaves out {2} of the rooms, because column {0} says {1!r}",
    "kept_meanings": "using the meanings kept from an earlier import for {0}",
    "kept_columns": "using the columns kept from an earlier import",
    "other_columns": "the roles kept for {0} are not used, because this list's faculties do not all share them: "
                     "choose them again",
    "other_header": "the meanings kept for {0} are not used, because they were given for a different list: give them "
                    "again",
    "missing_column": "column {0} is missing, so bookings keep the values that it gave them",
    "missing_skip_column": "column {0} is missing, so the rows that it skips would be booked",
    "missing_key_column": "column {0} is missing, so the rows may not match their bookings",
    "new_role": "column {0} is new or was empty, and is read as its title suggests",
    "unused_column": "column {0} is not used, because the earlier list did not use it",
    "merged_sections": "new sections differ only in the unused columns {0}, and would be merged: choose a role",
    "joined_name": "course names are joined from the columns {0}, as in {1}",
    "missing_room_column": "column {0} is missing, but has kept answers: restore it, or forget the kept answers",
    "name_order": "course names keep the order of an earlier list: {0}",
    "lost_times": "column {0} has no meeting times, so each row would be booked for the whole week",
    "saves_answers": "these answers will be kept for later lists with these columns and faculties",
    "drops_answers": "the answers kept for these columns and faculties will be dropped",
    "answers_not_kept": "these answers cannot be kept without a finished upgrade and a log on this machine: give them"
                        " again with the next list",
    # Errors in the room catalog
    "contradiction": "room {0} is listed more than once with conflicting values",
    "room": "{0}",
    "catalog": "{0}",
}  # fmt: skip
"""English message templates by code. The web pages have their own templates for the same codes."""

WARNINGS: Final = frozenset((
    "similar_sheets", "merged_courses", "hidden", "hidden_rooms", "no_known_faculty", "no_times", "early_meeting",
    "long_meeting", "dates", "other_weekday", "widened_dates", "unused_enrollment", "larger_unused",
    "unread_enrollment", "unused_dates", "weekly_row", "many_dates", "offset_ignored", "unused_times",
    "parallel_rows", "room_differs", "extra_cells", "far_cells", "other_sheet_row", "unused_days",
    "nameless_meeting", "bad_account", "many_accounts", "accounts_need_upgrade", "week_counts", "unused_labs",
    "outside_domain", "unused_column", "kept_skip", "su_is_sunday", "compact_start",
))  # fmt: skip
"""The notes that are shown above a preview, because they often mean that the file was not read as intended."""

UNUSED_COLUMN_WARNINGS: Final = frozenset((
    "unused_enrollment", "larger_unused", "unused_dates", "unused_days", "unused_times", "merged_courses",
    "week_counts", "unused_labs", "unused_column",
))  # fmt: skip
"""The warnings whose first value names unused columns."""

UNUSABLE_ANSWERS: Final = frozenset(
    ("missing_skip_column", "missing_key_column", "other_columns", "lost_times", "merged_sections")
)
"""The notes that stop an unattended import."""


class Diagnostic(NamedTuple):
    """An import note or error: a `code` from `SENTENCES` and the values for its placeholders (`values`).

    `lines` are the affected lines of the file or rows of the sheet. `sheet` is set only if several sheets are read.
    """

    code: str
    values: tuple[str, ...] = ()
    lines: tuple[int, ...] = ()
    sheet: str | None = None

    def __str__(self) -> str:
        sentence = SENTENCES[self.code].format(*self.values)
        location = [] if self.sheet is None else [f"sheet {self.sheet}"]
        if self.lines:
            location.append(_format_lines(self.lines))
        return f"{', '.join(location)}: {sentence}" if location else sentence


class InvalidImportFile(ValueError):
    """The file contains no table that can be imported.

    table: How the columns were read, if choosing other roles may help.
    missing_roles: The usual roles that none of those columns has.
    first_non_utf8_line: The first line that is not UTF-8, if any. The guessed encoding may be the cause of the error.
    sheets: The sheets that were not read.
    similar_sheets: Those of them that have the same columns as the sheet that was read.
    """

    def __init__(self, diagnostic: Diagnostic) -> None:
        super().__init__(str(diagnostic))
        self.diagnostic = diagnostic
        self.table: Any = None  # a `ColumnTable`, which this layer may not import
        self.missing_roles: Sequence[str] = ()
        self.first_non_utf8_line: int | None = None
        self.sheets: Sequence[str] = ()
        self.similar_sheets: Sequence[str] = ()

    def __str__(self) -> str:
        return str(self.diagnostic)


class RowLocation(Protocol):
    """The position of a row in a file."""

    @property
    def line(self) -> int: ...

    @property
    def sheet(self) -> str | None: ...


class Diagnostics:
    """Collect import diagnostics, merging identical ones for different lines."""

    def __init__(self, diagnostics: Iterable[Diagnostic] = ()) -> None:
        self._lines_by_message: dict[tuple[str, tuple[str, ...], str | None], list[int]] = {}
        self.extend(diagnostics)

    def add(self, code: str, *message_args: str, rows: Sequence[RowLocation] = ()) -> None:
        """Add a diagnostic for the given rows, or for the whole file if there are none."""
        self.extend(
            [Diagnostic(code, message_args, (row.line,), row.sheet) for row in rows] or [Diagnostic(code, message_args)]
        )

    def extend(self, diagnostics: Iterable[Diagnostic]) -> None:
        for code, message_args, lines, sheet in diagnostics:
            self._lines_by_message.setdefault((code, message_args, sheet), []).extend(lines)

    def discard(self, codes: Sequence[str], rows: Sequence[RowLocation]) -> None:
        """Remove some rows from the diagnostics with these codes."""
        positions = {(row.sheet, row.line) for row in rows}
        for (code, message_args, sheet), lines in list(self._lines_by_message.items()):
            if code in codes:
                lines[:] = [line for line in lines if (sheet, line) not in positions]
                if not lines:
                    del self._lines_by_message[code, message_args, sheet]

    def all(self) -> Sequence[Diagnostic]:
        """Return all diagnostics in the order in which they were first added."""
        return [
            Diagnostic(code, message_args, tuple(lines), sheet)
            for (code, message_args, sheet), lines in self._lines_by_message.items()
        ]


SHOWN_LINES: Final = 3


def _format_lines(lines: Sequence[int]) -> str:
    if len(lines) == 1:
        return f"line {lines[0]}"
    first_lines = lines[:SHOWN_LINES]
    remaining_count = len(lines) - SHOWN_LINES
    if remaining_count > 0:
        return f"lines {', '.join(map(str, first_lines))} and {remaining_count} more"
    return f"lines {', '.join(map(str, first_lines[:-1]))} and {first_lines[-1]}"
