"""Import diagnostics: notes on how a file was interpreted, and errors that prevent its import."""

from collections.abc import Iterable, Sequence
from typing import Any, Final, Protocol

from ops.diagnostic import Diagnostic

WARNINGS: Final = frozenset((
    "similar_sheets", "merged_courses", "hidden", "hidden_rooms", "no_known_faculty", "no_times", "early_meeting",
    "long_meeting", "dates", "other_weekday", "widened_dates", "unused_enrollment", "larger_unused",
    "unread_enrollment", "unused_dates", "weekly_row", "many_dates", "offset_ignored", "unused_times",
    "parallel_rows", "room_differs", "extra_cells", "far_cells", "other_sheet_row", "unused_days",
    "nameless_meeting", "bad_account", "many_accounts", "week_counts", "unused_labs",
    "outside_domain", "unused_column", "kept_skip", "su_is_sunday", "compact_start", "doubtful_weeks",
    "unused_calendar_weeks", "one_day_range", "unread_days", "unread_dates", "split_calendar_weeks",
    "other_term_dates", "weeks_around_recess", "room_not_booked", "grid_class_day", "grid_choices_not_kept",
))  # fmt: skip
"""The notes that are shown above a preview, because they often mean that the file was not read as intended."""

UNUSED_COLUMN_WARNINGS: Final = frozenset((
    "unused_enrollment", "larger_unused", "unused_dates", "unused_days", "unused_times", "merged_courses",
    "week_counts", "unused_labs", "unused_column",
))  # fmt: skip
"""The warnings whose first value names unused columns."""

UNUSABLE_ANSWERS: Final = frozenset(
    (
        "missing_skip_column",
        "missing_key_column",
        "other_columns",
        "other_week_numbers",
        "lost_times",
        "merged_sections",
    )
)
"""The notes that stop an unattended import."""

KEPT_ANSWERS: Final = frozenset(("kept_meanings", "kept_columns", "kept_week_numbers"))
"""The notes that say that a list was read with answers that the user may drop."""

WEEK_COUNTINGS: Final = frozenset(("recess_counted", "recess_skipped"))
"""The notes that say how numbered weeks were counted, if the user or the list chose that."""

UNREAD_TIMES: Final = frozenset(("unread_days", "unread_dates"))
"""The notes that stop an unattended import from booking new rows for the whole week."""


class InvalidImportFile(ValueError):
    """The file contains no table that can be imported.

    table: How the columns were read, if choosing other roles may help.
    missing_roles: The usual roles that none of those columns has.
    sheets: The sheets that were not read.
    similar_sheets: Those of them that have the same columns as the sheet that was read.
    """

    def __init__(self, diagnostic: Diagnostic) -> None:
        super().__init__(str(diagnostic))
        self.diagnostic = diagnostic
        self.table: Any = None  # a `ColumnTable`, which this layer may not import
        self.missing_roles: Sequence[str] = ()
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
