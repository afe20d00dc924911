"""The calendar file that the week of a room, course or section offers to visitors and requesters."""

from __future__ import annotations

from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.config import time_zone
from ops.services.calendars.calendar_sections import (
    PROGRAM,
    ROOM,
    SECTION,
    CalendarSection,
    ChangeStamp,
    select_subject_sections,
    terms_shown_in_feeds,
)
from ops.services.calendars.class_bookings import was_ever_published
from ops.web.server import translations_for
from ops.web.views import links
from ops.web.views.booking_limits import terms_being_prepared
from ops.web.views.downloads import attachment_response
from ops.web.views.feed_cache import MEDIA_TYPE
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.schedule_context import requested_day, requested_term
from projections.rooms.domain.origin import short_digest
from projections.rooms.history.store import RequestHistory

_KINDS: Final = {links.ROOM: ROOM, links.PROGRAM: PROGRAM, links.SECTION: SECTION}


def render_calendar_file(
    request: Request, history: RequestHistory, map_builder: RoomMapBuilder, _audience: Audience
) -> Response:
    """Return the meetings of the week's subject in the chosen term, or else in all terms that feeds show.

    Raises a 404 if there is no such subject.
    """
    from ops.services.calendars.calendar_files import render_feed_calendar  # slow to import

    parameter = next((parameter for parameter in _KINDS if request.query_params.get(parameter)), None)
    if parameter is None:
        raise HTTPException(404)
    kind = _KINDS[parameter]
    name = request.query_params[parameter]
    chosen_term = _chosen_term(request, history, map_builder)
    terms = [chosen_term] if chosen_term else terms_shown_in_feeds(history)
    selections = select_subject_sections(history, terms, kind, name)
    is_empty = not any(selection.sections or selection.rooms for selection in selections)
    # A subscription must outlast a term without the class, but a mistyped name gets an error.
    if is_empty and (chosen_term or not _is_known(history, kind, name)):
        raise HTTPException(404, translations_for(request)("week.none_such", name=name))
    stamp = ChangeStamp(len(history.directory.earlier_time_zones), int(time_zone.now().timestamp()) * 1_000_000)
    public_selections = []
    for term, selection in zip(terms, selections, strict=True):
        sections = tuple(_without_history(section, term, stamp) for section in selection.sections)
        public_selections.append(selection._replace(sections=sections))
    title = f"{name} {chosen_term}" if chosen_term else name
    return attachment_response(f"{title}.ics", render_feed_calendar(public_selections, title), MEDIA_TYPE)


def _chosen_term(request: Request, history: RequestHistory, map_builder: RoomMapBuilder) -> str | None:
    """Return the term that the address names, if any. Raises a 404 unless it is published and has dates."""
    day = requested_day(request)
    if not request.query_params.get("periodo"):
        return None
    term = requested_term(request, history, map_builder, day, terms_being_prepared(history))
    if term not in history.terms or map_builder.calendar(term) is None:
        raise HTTPException(404)
    return term


def _is_known(history: RequestHistory, kind: str, name: str) -> bool:
    if kind != ROOM:
        return was_ever_published(history, name)
    published_terms = filter(history.is_published, history.terms)
    return any(history.terms[term].position_of(name) is not None for term in published_terms)


def _without_history(section: CalendarSection, term: str, stamp: ChangeStamp) -> CalendarSection:
    """Hide a section's transaction id and changes. Its new id is as stable, so a later file updates the same events."""
    first = section.versions[0]
    rooms = [room for room, _ in first.placements]
    section_id = f"{short_digest(f'{term} {first.summary}')}-{short_digest(f'{list(first.hours)} {rooms}')}"
    return CalendarSection(section_id, (section.versions[-1]._replace(stamp=stamp),), stamp)
