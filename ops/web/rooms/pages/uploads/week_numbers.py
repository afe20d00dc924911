"""The preview's question about what a file's numbers of weeks count."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from ops.lists.answers.kept_week_numbers import has_weeks
from ops.lists.files.diagnostics import WEEK_COUNTINGS
from ops.lists.request_import import RequestImport
from ops.lists.times.week_numbering import NUMBERINGS_BY_NAME, WeekNumbering
from ops.text.diagnostics import diagnostic_in_words
from ops.text.translations import Translations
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
        return NUMBERINGS_BY_NAME.get(self.semanas)


class WeekNumbersQuestion(NamedTuple):
    """`is_urgent` means that the answer decides whether some rows are booked, or that the user has given one.

    `counting` says how the weeks were counted, if the term has a recess. `blank_choice` names the label of the
    option that chooses nothing.
    """

    fields: WeekNumbersFields
    is_urgent: bool
    counting: str
    blank_choice: str


def build_week_numbers_question(
    parsed_file: RequestImport, form: Mapping[str, str], translate: Translations
) -> WeekNumbersQuestion | None:
    """Return None if the file has no column of weeks. `form` has the fields with which it was read."""
    if not parsed_file.has_hours or not has_weeks(parsed_file):
        return None
    fields = WeekNumbersFields.of(form)
    has_contradiction = any(error.code == "weeks_contradict_dates" for error in parsed_file.row_errors)
    answer_codes = {note.code for note in parsed_file.answer_notes}
    if parsed_file.has_doubtful_weeks or "other_week_numbers" in answer_codes:
        blank_choice = "undecided"
    else:
        blank_choice = "kept" if "kept_week_numbers" in answer_codes else "default"
    is_urgent = any(fields) or has_contradiction or blank_choice == "undecided"
    countings = (diagnostic_in_words(note, translate) for note in parsed_file.notes if note.code in WEEK_COUNTINGS)
    return WeekNumbersQuestion(fields, is_urgent, next(countings, ""), blank_choice)
