"""The calendar file that the week of a room, course or section offers to visitors and requesters."""

from __future__ import annotations

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.services.calendars.calendar_sections import (
    CalendarSection,
    ChangeStamp,
    select_sections,
    select_sections_by_number,
)
from ops.services.calendars.class_bookings import course_booking_numbers, section_booking_numbers
from ops.web.views.downloads import attachment_response
from ops.web.views.feed_cache import MEDIA_TYPE
from ops.web.views.links import PROGRAM, ROOM, SECTION
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.schedule_context import schedule_context
from projections.rooms.domain.origin import short_digest
from projections.rooms.history.store import RequestHistory


def render_calendar_file(
    request: Request, history: RequestHistory, map_builder: RoomMapBuilder, audience: Audience
) -> Response:
    """Return the meetings of the week's subject for the whole term. Raises a 404 if there is no such subject."""
    from ops.services.calendars.calendar_files import render_feed_calendar  # slow to import

    context = schedule_context(request, history, map_builder, audience)
    term = context.schedule.term
    kind = next((kind for kind in (ROOM, PROGRAM, SECTION) if request.query_params.get(kind)), None)
    if kind is None or context.schedule.calendar is None or term not in history.terms:
        raise HTTPException(404)
    name = request.query_params[kind]
    if kind == ROOM:
        selection = select_sections(history, term, room=name)
    else:
        find_numbers = course_booking_numbers if kind == PROGRAM else section_booking_numbers
        selection = select_sections_by_number(history, term, find_numbers(history, term, name))
    if not (selection.sections or selection.rooms):
        raise HTTPException(404, context.builder.translate("week.none_such", name=name))
    stamp = ChangeStamp(len(history.directory.earlier_time_zones), int(context.builder.now.timestamp()) * 1_000_000)
    sections = tuple(_without_history(section, term, stamp) for section in selection.sections)
    content = render_feed_calendar([selection._replace(sections=sections)], f"{name} {term}")
    return attachment_response(f"{name} {term}.ics", content, MEDIA_TYPE)


def _without_history(section: CalendarSection, term: str, stamp: ChangeStamp) -> CalendarSection:
    """Hide a section's transaction id and changes. Its new id is as stable, so a later file updates the same events."""
    first = section.versions[0]
    rooms = [room for room, _ in first.placements]
    section_id = f"{short_digest(f'{term} {first.summary}')}-{short_digest(f'{list(first.hours)} {rooms}')}"
    return CalendarSection(section_id, (section.versions[-1]._replace(stamp=stamp),), stamp)
