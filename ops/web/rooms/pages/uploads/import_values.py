"""Lay out the table in which a user says what a file's columns and values mean, and read its form."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException

from ops.lists.answers.meanings import NOTHING, TEXT, WEEKS, Answers, ValueMeaning, parse_meaning
from ops.lists.answers.summary import UNUSED, ColumnSummary, CountedValue
from ops.lists.request_rows import WEEKDAYS
from ops.lists.tables.columns import FACULTY, IGNORED
from ops.text.diagnostics import diagnostic_in_words
from ops.text.import_values import samples_in_words, values_in_words
from ops.text.translations import Translations
from projections.rooms.domain.meeting_times import DAYS

ROLE_FIELDS: Final = ("titulo", "columna_antes", "columna")
"""The fields of one column: its name, the role that the page showed, and the chosen role."""

VALUE_FIELDS: Final = ("valor_columna", "valor", "antes", "significado", "texto")
"""The fields of one value: its column, its text, the meaning that the page showed, and the chosen kind and text."""

ANSWER_FIELDS: Final = ("olvidar", *ROLE_FIELDS, *VALUE_FIELDS)

ROWS_MAX: Final = 200
CHOICES_MAX: Final = 650
"""The numbers of columns and values that get a choice. More would exceed the limit on a form's fields."""

_UNUSED_CHOICES_MAX: Final = 25


class FileKind(NamedTuple):
    """A kind of import file: the address of its upload form, and the roles and kinds of meaning on offer."""

    path: str
    roles: Sequence[str]
    meanings: Sequence[str]

    def role_names(self, translate: Translations) -> dict[str, str]:
        names = dict(translate.table("lists.holds"))
        names |= {role: translate(f"days.{day}") for role, day in zip(WEEKDAYS, DAYS, strict=True)}
        return {IGNORED: translate("lists.passed"), **{role: names[role] for role in self.roles}}


class ColumnRow(NamedTuple):
    """A column with its texts, and the values that get a choice."""

    column: ColumnSummary
    samples: str
    values: str
    note: str
    choices: Sequence[CountedValue]


class ColumnForm(NamedTuple):
    """The values of the template `rooms/import_values.html`."""

    rows: Sequence[ColumnRow]
    roles: dict[str, str]
    meanings: Sequence[str]


def build_column_form(columns: Sequence[ColumnSummary], kind: FileKind, translate: Translations) -> ColumnForm:
    rows, free_count = [], CHOICES_MAX
    for column in columns[:ROWS_MAX]:
        note = diagnostic_in_words(column.note._replace(lines=()), translate) if column.note else ""
        row = ColumnRow(column, samples_in_words(column), "", note, ())
        if (values := column.values) is not None:
            choices = values.values[: min(free_count, _UNUSED_CHOICES_MAX) if values.status == UNUSED else free_count]
            free_count = max(0, free_count - len(choices) - 1)
            row = row._replace(values=values_in_words(values, values.shown_values, translate), choices=choices)
        rows.append(row)
    return ColumnForm(rows, kind.role_names(translate), kind.meanings)


def without_faculty_choices(form: ColumnForm) -> ColumnForm:
    """Drop the choices for unknown faculties, because the page offers to add those faculties instead."""
    rows = []
    for row in form.rows:
        # Meanings from an earlier import must remain editable.
        is_unanswered = all(value.meaning == NOTHING for value in row.choices)
        rows.append(row._replace(choices=()) if row.column.role == FACULTY and is_unanswered else row)
    return form._replace(rows=rows)


def read_answers(form: FormData, earlier: Answers, kind: FileKind) -> Answers:
    """Add a form's changes to the answers that the user has already given for this upload."""
    if "olvidar" in form:
        return Answers(keeps_columns=earlier.keeps_columns, forgets=True)
    roles = dict(earlier.roles)
    for name, shown_role, role in _read_rows(form, ROLE_FIELDS):
        if role != shown_role and role in (IGNORED, *kind.roles):
            roles[name] = role
    meanings = {(answer.column, answer.value): answer for answer in earlier.meanings}
    for column, value, shown_meaning, choice, text in _read_rows(form, VALUE_FIELDS):
        meaning = f"{choice}:{text}" if choice in (WEEKS, TEXT) else choice
        if meaning != shown_meaning:
            try:
                meanings[column, value] = ValueMeaning(column, value, parse_meaning(meaning, kind.meanings))
            except ValueError:  # the page offers only valid choices
                raise HTTPException(400) from None
    return earlier._replace(meanings=tuple(meanings.values()), roles=tuple(roles.items()))


def _read_rows(form: FormData, fields: Sequence[str]) -> Iterator[tuple[str, ...]]:
    return zip(*(map(str, form.getlist(name)) for name in fields), strict=False)
