"""The options of `aulario import`, in a module that loads quickly."""

from datetime import datetime
from typing import NamedTuple
lazy from decimal import Decimal

lazy from ops.lists.answers.meanings import ValueMeaning
lazy from ops.lists.times.week_numbering import WeekNumbering

# A NamedTuple evaluates its annotations, which would run the lazy imports. It does not look inside these aliases.
type _Meanings = tuple[ValueMeaning, ...]
type _Percentage = Decimal
type _WeekNumbers = WeekNumbering


class FileOptions(NamedTuple):
    """How to read and plan a file. `replaces` is as in `ImportOptions`."""

    columns: str | None
    sheets: tuple[str, ...]
    duration: int | None
    again: bool
    apart: bool
    cross_listed: bool
    first: datetime | None
    whole_term: bool
    replaces: bool | None
    release_missing: bool
    list_name: str | None
    keep_rooms: bool | None
    in_order: bool
    ignore_order: bool
    move: bool
    add_faculties: bool
    confirmed_faculties: tuple[str, ...]
    yes: bool
    meanings: _Meanings
    roles: tuple[tuple[str, str], ...]
    keep_columns: bool
    forget_answers: bool
    show_all: bool
    is_dry_run: bool
    release_limit: _Percentage | None = None
    force: bool = False
    spread: bool = False
    week_numbers: _WeekNumbers | None = None
    encoding: str | None = None
    is_grid: bool = False
    left_out: tuple[str, ...] = ()
    included: tuple[str, ...] = ()

    @property
    def has_list_options(self) -> bool:
        """Whether an option says how to read a list of sections, and so cannot apply to a grid."""
        columns = self.columns, self.sheets, self.duration, self.first, self.week_numbers, self.meanings, self.roles
        rows = self.apart, self.keep_rooms is not None, self.add_faculties, self.confirmed_faculties
        return any((*columns, *rows, self.forget_answers))
