"""Build the dates and details of a new request, for commands, pages and the API alike."""

from __future__ import annotations

from collections.abc import Iterable

from es.name_validation import composed, name_fault
from projections.rooms.domain.limits import DETAILS_BYTES_MAX, DETAILS_MAX
from projections.rooms.domain.requirements import NamedTexts


def valid_details(pairs: Iterable[tuple[str, str]]) -> NamedTexts:
    """Return details in their stored form, including those with an empty text. Raises ValueError."""
    details: dict[str, str] = {}
    for typed_name, typed_text in pairs:
        name, text = composed(typed_name).strip(), composed(typed_text).strip()
        if fault := name_fault(name):
            raise ValueError(f"a detail's name {fault}")
        if text and (fault := name_fault(text)):
            raise ValueError(f"the text of {name} {fault}")
        if name in details:
            raise ValueError(f"{name} is given twice")
        details[name] = text
    if len(details) > DETAILS_MAX:
        raise ValueError(f"a request may have at most {DETAILS_MAX} details")
    if sum(len(f"{name}{text}".encode()) for name, text in details.items()) > DETAILS_BYTES_MAX:
        raise ValueError(f"the details may have at most {DETAILS_BYTES_MAX} bytes in all")
    return tuple(sorted(details.items()))
