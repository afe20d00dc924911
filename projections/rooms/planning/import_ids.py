"""The transaction ids of imported requests. They derive from a row's content, and must not change between releases."""

import json
from collections import Counter
from typing import Final, TypeAlias
from uuid import NAMESPACE_OID, UUID, uuid5

from projections.rooms.domain.requirements import Requirements

_NAMESPACE: Final = UUID("5a4f9f1c-6d0e-5d0e-9a55-0f3f2f1f7c11")
_encode: Final = json.JSONEncoder(ensure_ascii=False).encode

RowContent: TypeAlias = tuple[int, str, int, int, Requirements | None]
"""A row's faculty id, program, numbers of classrooms and labs, and requirements."""


class TransactionIds:
    """Derive transaction ids for one term. A request gets the same id every time its file is read."""

    def __init__(self, term: str) -> None:
        self._term = term
        self._occurrences: Counter[str] = Counter()

    def id_of(self, parsed_row: RowContent) -> str:
        faculty_id, program, classrooms, labs, fit = parsed_row
        # Dates and later fields are left out, and so is the section of a row without meeting times.
        requirements: tuple[object, ...] | None = None
        if fit is not None and any((fit.seats, fit.needs, fit.wishes, fit.hours, fit.group, fit.weeks, fit.also)):
            requirements = fit.seats, fit.needs, fit.wishes
            if fit.hours:
                requirements += fit.hours, fit.group, fit.weeks
                requirements += (fit.also,) if fit.also else ()
        content = _encode([self._term, faculty_id, program, classrooms, labs, requirements])
        self._occurrences[content] += 1
        return str(uuid5(_NAMESPACE, f"{self._occurrences[content]} {content}"))


def derive_next_id(transaction_id: str) -> str:
    """Derive the id under which a row is sent again, so that the server does not treat it as a retry."""
    try:
        return str(uuid5(UUID(transaction_id), "again"))
    except ValueError:  # a program may supply its own ids
        return str(uuid5(NAMESPACE_OID, transaction_id))
