"""Read which rooms were renamed from the form that confirms a room list."""

from collections.abc import Sequence
from hashlib import sha256
from itertools import chain, repeat
from typing import Final, NamedTuple

from starlette.datastructures import FormData

from ops.services.terms.rename_questions import RenameQuestion

_SEPARATOR: Final = "\t"
"""Separates a room's old and new name in a form field. Names cannot contain it."""

_YES: Final = "si"
_NO: Final = "no"


class RenameAnswers(NamedTuple):
    """The questions about a list, and the value of each one's field. An unanswered question has ""."""

    questions: Sequence[RenameQuestion]
    values: Sequence[str]

    @staticmethod
    def from_form(questions: Sequence[RenameQuestion], form: FormData) -> RenameAnswers:
        default = form.get("resto")
        values = []
        for question, value in zip(questions, chain(form.getlist("renombra"), repeat("")), strict=False):
            offered = [_SEPARATOR.join(choice) for choice in question.choices]
            if not value:
                value = offered[0] if default == _YES else default or ""
            values.append(str(value) if value in (*offered, _NO) else "")
        return RenameAnswers(questions, values)

    @property
    def renamed(self) -> tuple[tuple[str, str], ...]:
        """The old and new names. The preview assumes the likeliest answer to a question until it has one."""
        pairs = []
        for question, value in zip(self.questions, self.values, strict=True):
            old, _, new = value.partition(_SEPARATOR)
            if value != _NO:
                pairs.append((old, new) if value else (question.old, question.new))
        return tuple(pairs)

    @property
    def digest(self) -> str:
        """Identifies the renames that a preview has shown."""
        return sha256(repr(self.renamed).encode()).hexdigest()[:16]
