"""Read from an address whose schedule it shows. The address of a student's timetable lists its sections."""

from collections.abc import Iterable
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.web.server import translations_for
from ops.web.views.links import SECTION

SECTIONS_MAX: Final = 20


def requested_sections(request: Request) -> tuple[str, ...]:
    """Return the distinct sections in the query string. Raises a 400 if there are too many."""
    sections = tuple(dict.fromkeys(filter(None, request.query_params.getlist(SECTION))))
    if len(sections) > SECTIONS_MAX:
        message = translations_for(request)("timetable.too_many", count=len(sections), limit=SECTIONS_MAX)
        raise HTTPException(400, message)
    return sections


def requested_subject(request: Request, kinds: Iterable[str]) -> tuple[str, tuple[str, ...]] | None:
    """Return the first of these query parameters that is set, with its values. Only sections can be several."""
    for kind in kinds:
        if kind == SECTION:
            if sections := requested_sections(request):
                return kind, sections
        elif name := request.query_params.get(kind):
            return kind, (name,)
    return None
