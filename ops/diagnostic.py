"""A note or error about what a user wrote, which commands and pages word in their own ways.

The messages are in the table `[lists.remarks]` of `ops/data/web.en.toml` and `web.es.toml`.
"""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ops.message_catalog import load_catalog

TERMINAL_TEMPLATES: Final[Mapping[str, str]] = {
    "broken": "this spreadsheet cannot be read ({a}): save it as CSV",
    "too_large": "this spreadsheet takes too much time or memory: copy the table to a new file, or save it as CSV",
    "no_column": "no column for {a}s: found {b}",
    "repeated_role": "columns {b} and {c} are both read as {a}: leave one of them unused",
    "nothing": "no {a}s below the header",
    "no_faculty": "no column for faculties",
    "no_days": "no column for days: the meeting times, such as {a}, name no day of the week",
    "no_start_and_end": "no meeting times found: each row needs a start and an end, such as 8:00 and 10:00",
    "grid_as_list": "the file names no courses, and looks like an exam grid or a make-up day: import it with --grid",
    "passed_times": "column {a} contains times ({b}), but no column was recognized as hours",
    "merged_courses": (
        "combined into one section, although these rows differ in ignored columns that may identify a course: {a}"
    ),
    "compact_start": (
        "column {a} has numbers ({b}) that are not read as times: if they are starts, pass --column "
        '"{a}=from" and give an end or a duration; first undo any import of this file without times'
    ),
    "offset_ignored": "UTC offsets are ignored and times are read as written, because no time_zone is configured",
    "no_known_faculty": "column {a} names no known faculty: use --add-faculties, --column or --faculty ID",
    "teachers": "column {a} is ignored because it names no known faculty",
    "titles": "skipped: this row looks like a header, not a {a}",
    "names": "{a} names are taken from column {b}, not from {c}",
    "dates": "column {a} is ignored unless the first day of the term is given (--from)",
    "widened_dates": (
        "the section's rows have different weeks or dates, so it is booked for all their weeks; use --apart"
    ),
    "weeks_need_first_day": "the weeks {a} need the dates of the term, or its first day (--from)",
    "weeks_around_recess": (
        "the weeks in column {a} may count or skip {b}, so new and changed rows that reach it are left out: pass "
        "--week-numbers teaching if the list skips that break, and otherwise --week-numbers term"
    ),
    "room_differs": (
        "same time as another row of its section, but another room: only one room is booked. To book both, name one of "
        "the term's rooms in each row, and pass --keep-rooms"
    ),
    "room_not_booked": (
        "same time as another row of its section, but another room: only one room is booked, as in earlier imports. "
        "To book both, run aulario import once with --again, or send the list once without this row"
    ),
    "unused_calendar_weeks": (
        "column {a} has calendar weeks, but is not used, because the earlier list did not use it: "
        'pass --column "{a}=weeks"'
    ),
    "unread_days": (
        "column {a} has weekdays ({b}), but no meeting times were read, so each row would take its rooms for the whole "
        'week: choose the columns of days and times with --column, or pass --column "{a}=-" to book the whole week'
    ),
    "unread_dates": (
        "column {a} has dates in the term ({b}), but no meeting times were read, so each row would take its rooms for "
        'the whole week: choose the columns of dates and times with --column, or pass --column "{a}=-" to book the '
        "whole week"
    ),
    "type": "type {a}: {b}",
    "left_out": "type {a}: left out",
    "labels": "a room has at most {a} labels of up to {b} characters: dropped {c}",
    "no_seats": "capacity unknown: used only for requests that do not specify seats",
    "numbers": "room {a} is in several buildings: every room's name begins with its building",
    "bad_name": "{a} {b}",
    "date": "{a} is a date, {b}: format the column as text, and type it again",
    "short": "{a} is in scientific notation, {b}: format the column as text, and type it again",
    "time": "{a} is a time, {b}: format the column as text, and type it again",
    "formula": "{a} is a formula without a result: open the file in a spreadsheet, and save it",
    "error": "{a} in cell {c} is the spreadsheet error {b}: correct the formula or type the value",
    "bad_number": "{a} must be a number from 0 to {c}, not {b}",
    "no_weeks": "invalid term weeks {a}: expected a form such as 1-7 or 1,3,5",
    "needs_first_day": "a single date needs the dates of the term, or its first day (--from)",
    "unclear_group": "another row of this group is unclear",
    "kept_skip": "a meaning kept from an earlier import leaves out {c} of the rooms, because column {a} says {b!r}",
    "catalog": "{a}",
}
"""The messages that commands word differently from the pages, for example to name an option."""


class Diagnostic(NamedTuple):
    """An import note or error: a `code` from `[lists.remarks]`, and the `values` of its placeholders a, b and c.

    `lines` are the affected lines of the file or rows of the sheet. `sheet` is set only if several sheets are read.
    """

    code: str
    values: tuple[str, ...] = ()
    lines: tuple[int, ...] = ()
    sheet: str | None = None

    def __str__(self) -> str:
        template = TERMINAL_TEMPLATES.get(self.code) or load_catalog("en")["lists"]["remarks"][self.code]
        sentence = template.format_map(dict(zip("abc", self.values, strict=False)))
        location = [] if self.sheet is None else [f"sheet {self.sheet}"]
        if self.lines:
            location.append(_format_lines(self.lines))
        return f"{', '.join(location)}: {sentence}" if location else sentence


SHOWN_LINES: Final = 3


def _format_lines(lines: Sequence[int]) -> str:
    if len(lines) == 1:
        return f"line {lines[0]}"
    first_lines = lines[:SHOWN_LINES]
    remaining_count = len(lines) - SHOWN_LINES
    if remaining_count > 0:
        return f"lines {', '.join(map(str, first_lines))} and {remaining_count} more"
    return f"lines {', '.join(map(str, first_lines[:-1]))} and {first_lines[-1]}"
