"""The options of `aulario import`, in a module that loads quickly."""

from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from decimal import Decimal

    from ops.lists.answers.meanings import ValueMeaning
    from ops.lists.times.week_numbering import WeekNumbering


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
    keep_rooms: bool
    in_order: bool
    ignore_order: bool
    move: bool
    add_faculties: bool
    confirmed_faculties: tuple[str, ...]
    yes: bool
    meanings: tuple[ValueMeaning, ...]
    roles: tuple[tuple[str, str], ...]
    keep_columns: bool
    forget_answers: bool
    show_all: bool
    is_dry_run: bool
    release_limit: Decimal | None = None
    spread: bool = False
    week_numbers: WeekNumbering | None = None
