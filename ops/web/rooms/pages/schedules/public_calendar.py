"""The calendar that the week of a room, a course or some sections offers to visitors and requesters."""

from collections.abc import Sequence
from functools import partial
from hashlib import sha256
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.config.time_zone import today, zone_name
from ops.services.calendars.calendar_events import CalendarEvent
from ops.services.calendars.calendar_sections import PROGRAM, ROOM, SECTION, terms_shown_in_feeds
from ops.services.calendars.class_bookings import was_ever_published
from ops.services.calendars.class_keys import name_in_address
from ops.services.calendars.public_events import combine_events, select_public_events
from ops.text.term_labels import term_label
from ops.web.conditional_requests import revalidation_headers
from ops.web.server import get_site_context, translations_for
from ops.web.views import links
from ops.web.views.booking_limits import terms_being_prepared
from ops.web.views.downloads import attachment_response
from ops.web.views.feed_cache import (
    MEDIA_TYPE,
    calendar_title,
    limited_feed_tag,
    not_modified_response,
    require_zone_for_calendar,
)
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.schedule_context import requested_day, requested_term
from ops.web.views.timetable_address import requested_subject
from ops.web.views.versioned_cache import NO_CACHE, VersionedCache
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_room
lazy from ops.services.calendars.calendar_files import render_subscription

_KINDS: Final = {links.ROOM: ROOM, links.PROGRAM: PROGRAM, links.SECTION: SECTION}
_EVENT_BYTES: Final = 400
"""The estimated size of an event in memory."""


class _CalendarPart(NamedTuple):
    """The events of one room, course or section, and their digest."""

    is_known: bool
    events: Sequence[CalendarEvent]
    digest: str

    def size_in_bytes(self) -> int:
        return _EVENT_BYTES * (1 + len(self.events))


def render_calendar_file(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    audience: Audience,
    cache: VersionedCache = NO_CACHE,
) -> Response:
    """Return the meetings of the week's subjects in the chosen term, or else in all terms that feeds show.

    Raises a 404 if none of the subjects exists, or a 409 if the time zone is unknown.
    """
    if (subject := requested_subject(request, _KINDS)) is None:
        raise HTTPException(404)
    require_zone_for_calendar(request)
    parameter, names = subject
    chosen_term = _chosen_term(request, history, map_builder)
    parts = []
    for name in names:
        build_part = partial(_build_part, history, chosen_term, _KINDS[parameter], name)
        parts.append(
            cache.get(("calendar", chosen_term, parameter, name, today()), build_part, _CalendarPart.size_in_bytes)
        )
    if parameter == links.SECTION:
        names = tuple(name_in_address(history, name) for name in names)
    if not any(part.is_known for part in parts):
        raise HTTPException(404, translations_for(request)("week.none_such", name=", ".join(names)))

    suffix = f" {term_label(chosen_term, translations_for(request))}" if chosen_term else ""
    title = calendar_title(get_site_context(request).university, ", ".join(names) + suffix)
    digest = sha256(repr((zone_name(), title, [part.digest for part in parts])).encode()).hexdigest()
    tag = f'"{digest[:32]}"'
    if (response := not_modified_response(request, tag)) is not None:
        return response
    limited_tag = limited_feed_tag(tag)
    events = combine_events(part.events for part in parts)
    file_name = names[0] if len(names) == 1 else "horario"
    # A requester's calendar needs a session, so it is always a download.
    is_download = request.query_params.get("completo") == "si" or not audience.is_visitor
    content, days = render_subscription(events, title, is_complete=is_download)
    response = attachment_response(f"{file_name}{suffix}.ics", content, MEDIA_TYPE)
    response.headers.update(revalidation_headers(limited_tag if days else tag))
    return response


def _build_part(history: RequestHistory, chosen_term: str | None, kind: str, name: str) -> _CalendarPart:
    terms = [chosen_term] if chosen_term else terms_shown_in_feeds(history, kind)
    events = select_public_events(history, terms, kind, name)
    # A subscription must outlast a term without the class, but a mistyped name gets an error.
    is_known = events is not None or (not chosen_term and _was_ever_shown(history, kind, name))
    events = events or []
    return _CalendarPart(is_known, events, sha256(repr(events).encode()).hexdigest())


def _chosen_term(request: Request, history: RequestHistory, map_builder: RoomMapBuilder) -> str | None:
    """Return the term that the address names, if any. Raises a 404 unless it is published and has dates."""
    day = requested_day(request)
    if not request.query_params.get("periodo"):
        return None
    term = requested_term(request, history, map_builder, day, terms_being_prepared(history))
    if term not in history.terms or map_builder.calendar(term) is None:
        raise HTTPException(404)
    return term


def _was_ever_shown(history: RequestHistory, kind: str, name: str) -> bool:
    if kind != ROOM:
        return was_ever_published(history, name)
    published_terms = filter(history.is_published, history.terms)
    room = find_room(history, name)
    return room is not None and any(room.position_in(history.terms[term]) is not None for term in published_terms)
