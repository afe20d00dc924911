"""Read from an address whose schedule it shows. The address of a student's timetable lists its sections."""

from collections.abc import Iterable, Sequence
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.web.server import translations_for
from ops.web.views.links import SECTION

SECTIONS_MAX: Final = 20
_OWN: Final = "propio"
"""The query parameter that tells a timetable of one class from a look at that class's week."""


def requested_sections(request: Request) -> tuple[str, ...]:
    """Return the distinct sections in the query string. Raises a 400 if there are too many."""
    return distinct_sections(request, request.query_params.getlist(SECTION))


def distinct_sections(request: Request, values: Iterable[str]) -> tuple[str, ...]:
    """Return the sections of a timetable, without repeated or empty ones. Raises a 400 if there are too many."""
    sections = tuple(dict.fromkeys(filter(None, values)))
    if len(sections) > SECTIONS_MAX:
        message = translations_for(request)("timetable.too_many", count=len(sections), limit=SECTIONS_MAX)
        raise HTTPException(400, message)
    return sections


def is_own_timetable(request: Request) -> bool:
    """Return whether the sections in the query string were added, so that a search must keep them."""
    return len(requested_sections(request)) > 1 or request.query_params.get(_OWN) == "si"


def timetable_fields(sections: Sequence[str]) -> dict[str, Sequence[str]]:
    """Return the query of a timetable to which these sections were added."""
    return {SECTION: sections, _OWN: ("si",) if len(sections) == 1 else ()}


def requested_subject(request: Request, kinds: Iterable[str]) -> tuple[str, tuple[str, ...]] | None:
    """Return the first of these query parameters that is set, with its values. Only sections can be several."""
    for kind in kinds:
        if kind == SECTION:
            if sections := requested_sections(request):
                return kind, sections
        elif name := request.query_params.get(kind):
            return kind, (name,)
    return None
