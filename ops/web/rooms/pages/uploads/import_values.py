"""Internal: read the form in which a user says what a list's values mean."""

from __future__ import annotations

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException

from nodes.imports.values.meanings import TEXT, WEEKS, Answers, ValueMeaning, parse_meaning

VALUE_FIELDS = ("valor_columna", "valor", "antes", "significado", "texto")
"""The fields of one value: its column, its text, the meaning that the page showed, and the chosen kind and text."""


def read_answers(form: FormData, earlier: Answers) -> Answers:
    """Add a form's changes to the answers that the user has already given for this upload."""
    if "olvidar" in form:
        return Answers(forgets=True)
    meanings = {answer[:2]: answer for answer in earlier.meanings}
    fields = [map(str, form.getlist(name)) for name in VALUE_FIELDS]
    for column, value, shown_meaning, kind, text in zip(*fields, strict=False):
        meaning = f"{kind}:{text}" if kind in (WEEKS, TEXT) else kind
        if meaning != shown_meaning:
            try:
                meanings[column, value] = ValueMeaning(column, value, parse_meaning(meaning))
            except ValueError:  # the page offers only valid choices
                raise HTTPException(400) from None
    keeps_columns = "recordar" in form if "columna" in form else earlier.keeps_columns
    return Answers(tuple(meanings.values()), keeps_columns, earlier.forgets)
