"""Keep a list's choice of what its numbers of weeks count."""

from collections.abc import Iterable, Set
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import WEEKS
from ops.lists.times.week_numbering import WeekNumbering, parse_week_numbering
from projections.rooms.directory.events import ImportAnswersSaved

_ROWS_HEADER: Final = "rows"
"""The `header` of the answers for JSON rows, which have no titles."""


def kept_choices(records: Iterable[ImportAnswersSaved], list_name: str | None) -> set[str]:
    """Return the choices of a list's faculties. If the list is unknown, those of all `records`.

    A list that only has the titles of another may count its weeks differently, so it does not take that list's choice.
    """
    return {each.week_numbers for each in records if each.list_name is not None and list_name in (None, each.list_name)}


def kept_choices_of_rows(
    records: Iterable[ImportAnswersSaved], list_name: str | None, faculty_ids: Set[int]
) -> set[str]:
    own = (each for each in records if each.header == _ROWS_HEADER and not faculty_ids.isdisjoint(each.faculty_ids))
    return kept_choices(own, list_name)


def answers_of_rows(list_name: str, faculty_ids: Set[int], numbering: WeekNumbering) -> ImportAnswersSaved:
    return ImportAnswersSaved(
        _ROWS_HEADER, tuple(sorted(faculty_ids)), list_name=list_name, week_numbers=str(numbering)
    )


def agreed_numbering(choices: set[str]) -> WeekNumbering | None:
    return parse_week_numbering(*choices) if len(choices) == 1 and all(choices) else None


def has_weeks(result: RequestImport) -> bool:
    return any(column.field == WEEKS for column in result.columns)


def describe_kept_choices(choices: set[str]) -> list[Diagnostic]:
    if len(choices) > 1:
        return [Diagnostic("other_week_numbers")]
    return [Diagnostic("kept_week_numbers", (choice,)) for choice in choices if choice]
