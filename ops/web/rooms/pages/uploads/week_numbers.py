"""Internal: the preview's question about what a file's numbers of weeks count."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from ops.lists.request_rows import WEEKS
from ops.lists.requests import RequestImport
from ops.lists.times.week_numbering import CALENDAR_WEEKS, TERM_WEEKS, WeekNumbering
from ops.web.views.date_fields import parse_date_or_none

_FROM_DATE: Final = "date"


class WeekNumbersFields(NamedTuple):
    """The values of the form's fields, which are named like these."""

    semanas: str
    semana_uno: str

    @staticmethod
    def of(form: Mapping[str, object]) -> WeekNumbersFields:
        return WeekNumbersFields(*(str(form.get(name, "")) for name in WeekNumbersFields._fields))

    @property
    def counts_from_date(self) -> bool:
        """A date counts even if the user did not choose its option as well."""
        return self.semanas == _FROM_DATE or (not self.semanas and bool(self.semana_uno))

    @property
    def numbering(self) -> WeekNumbering | None:
        if self.counts_from_date:
            return parse_date_or_none(self.semana_uno)
        choices: dict[str, WeekNumbering] = {TERM_WEEKS: TERM_WEEKS, CALENDAR_WEEKS: CALENDAR_WEEKS}
        return choices.get(self.semanas)


class WeekNumbersQuestion(NamedTuple):
    """`is_urgent` means that the answer decides whether some rows are booked, or that the user has given one."""

    fields: WeekNumbersFields
    is_urgent: bool


def build_week_numbers_question(parsed_file: RequestImport, form: Mapping[str, str]) -> WeekNumbersQuestion | None:
    """Return None if the file has no column of weeks. `form` has the fields with which it was read."""
    if not parsed_file.has_hours or all(column.field != WEEKS for column in parsed_file.columns):
        return None
    fields = WeekNumbersFields.of(form)
    has_contradiction = any(error.code == "weeks_contradict_dates" for error in parsed_file.row_errors)
    return WeekNumbersQuestion(fields, any(fields) or has_contradiction or parsed_file.doubtful_weeks is not None)
