"""Recognize the titles under which lists name departments, and the departments in a text."""

import re
from typing import Final

from es.name_validation import clean_text, fold_for_search
from es.text_cache import text_cache

_DEPARTMENT_WORDS: Final = frozenset(
    ("department", "departments", "dept", "depts", "departamento", "departamentos", "depto", "dpto", "departement",
     "dipartimento", "departament", "fachbereich")
)  # fmt: skip
_FURTHER_WORDS: Final = frozenset(
    ("owning", "owner", "home", "priority", "responsible", "academic", "name", "code", "s",
     "responsable", "propietario", "academico", "nombre", "codigo", "de", "del")
)  # fmt: skip
_WORD_OR_NUMBER: Final = re.compile(r"[^\W\d_]+|\d+")
_SEPARATORS: Final = re.compile(r"[,;|/\r\n]")


def words_and_numbers(text: str) -> list[str]:
    """Split a text without regard to case, accents and punctuation: `MATH-101` and `math101` give the same."""
    return _WORD_OR_NUMBER.findall(fold_for_search(text))


@text_cache
def is_department_title(title: str) -> bool:
    words = set(words_and_numbers(title))
    return bool(words & _DEPARTMENT_WORDS) and words <= _DEPARTMENT_WORDS | _FURTHER_WORDS


def split_departments(text: str) -> list[str]:
    names = (" ".join(clean_text(part).split()) for part in _SEPARATORS.split(text))
    return list(filter(None, names))
