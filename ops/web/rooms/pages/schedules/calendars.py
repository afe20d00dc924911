"""Calendars of a room, building or program.

/aulas/calendario       offers the download, and lets operators create and revoke feeds
/aulas/semana.ics       the download
/calendario/CODE.ics    a feed; it needs no session
"""

import asyncio
from collections.abc import Sequence
from datetime import date
from functools import partial
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response

from ops.cluster.grants.model import FEED_PATH, AccessGrant, hash_secret
from ops.config.time_zone import is_zone_unknown
from ops.services.calendars.calendar_sections import (
    BUILDING,
    PROGRAM,
    ROOM,
    TermSections,
    select_feed_sections,
    select_sections,
    terms_shown_in_feeds,
)
from ops.text.dates import date_range_with_year_in_words
from ops.text.former_names import rename_in_words
from ops.text.term_labels import term_label
from ops.web.actions.commands import operator_principal
from ops.web.actions.page_action import PageAction
from ops.web.actions.revocations import revoke_grants
from ops.web.authentication import UserSessions
from ops.web.conditional_requests import revalidation_headers
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.new_secrets import NewSecrets
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import LOCAL_ONLY, current_user, signed_in_user
from ops.web.views.downloads import attachment_response
from ops.web.views.feed_cache import (
    MEDIA_TYPE,
    FeedCache,
    calendar_title,
    not_modified_response,
    preload_calendar_library,
    require_zone_for_calendar,
)
from ops.web.views.room_map import RoomMapBuilder, room_map_for_request
from projections.rooms.directory.grants import FEED
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.queries.room_lookup import find_name_in_term
lazy from ops.services.calendars.calendar_files import (
    render_dated_calendar,
    render_feed_calendar,
    render_weekly_calendar,
)

PATH: Final = "/aulas/calendario"
DOWNLOAD: Final = "/aulas/semana.ics"
_PARAMETERS: Final = {ROOM: "aula", PROGRAM: "programa", BUILDING: "edificio"}


class _Selection(NamedTuple):
    """A calendar's filters. `names` maps ROOM, BUILDING or PROGRAM to a name, and is empty for a whole term."""

    term: str
    names: dict[str, str]
    sections: TermSections
    title: str

    @property
    def query(self) -> dict[str, str]:
        return {"periodo": self.term} | {_PARAMETERS[kind]: name for kind, name in self.names.items()}

    @property
    def feed_subject(self) -> tuple[str, str] | None:
        """The kind and name of the one room, building or program, which a feed requires."""
        return next(iter(self.names.items())) if len(self.names) == 1 else None


def refusal_until_log_is_read(follower: LogFollower) -> Response | None:
    """Return a 503 while the log is only partly read. Subscribers would delete every meeting that is missing."""
    if follower.freshness().last_live_us is None or not follower.has_caught_up():
        return PlainTextResponse("The server is starting.", 503, {"Retry-After": "60"})
    return None


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder, university: str = "") -> Sequence[PageRoute]:
    """Return the routes of the calendar page, the download and the feeds."""
    history = follower.history
    new_feeds: NewSecrets[str] = NewSecrets()
    feed_cache = FeedCache(follower.history, university)

    def read_selection(request: Request) -> _Selection:
        room_map = room_map_for_request(request, map_builder)
        params = request.query_params
        names = {kind: params[key] for kind, key in _PARAMETERS.items() if params.get(key)}
        if ROOM in names:
            names[ROOM] = find_name_in_term(history, room_map.term, names[ROOM])
        sections = select_sections(history, room_map.term, **names) if room_map.has_begun else TermSections(None, ())
        known_names = {
            ROOM: {cell.room.id for cell in room_map.cells},
            BUILDING: {cell.room.building for cell in room_map.cells},
        }
        for kind, name in names.items():
            is_joined_room = kind == ROOM and bool(map_builder.parts_of(room_map.term, name))
            if not (sections.sections or is_joined_room or name in known_names.get(kind, ())):
                raise HTTPException(404, translations_for(request)("week.none_such", name=name))
        title = " ".join((*names.values(), term_label(room_map.term, translations_for(request))))
        return _Selection(room_map.term, names, sections, title)

    def current_subject(feed: AccessGrant, term: str) -> tuple[str, str]:
        return feed.subject, find_name_in_term(history, term, feed.name) if feed.subject == ROOM else feed.name

    def describe_feed_dates(request: Request, selection: _Selection) -> str:
        """Return the dates to which the selection's feed is limited today, or "" if it is complete."""
        if selection.feed_subject is None or is_zone_unknown():
            return ""
        kind, name = selection.feed_subject
        days = render_feed_calendar(select_feed_sections(history, kind, name), calendar_title(university, name)).days
        return date_range_with_year_in_words(*days, translations_for(request)) if days else ""

    def render_page(request: Request, selection: _Selection, status: int = 200, **values: Any) -> Response:
        is_operator = operator_principal(current_user(request)) is not None
        all_feeds = get_site_context(request).sessions.grants.list_valid_grants(FEED) if is_operator else []
        feeds = [feed for feed in all_feeds if current_subject(feed, selection.term) == selection.feed_subject]
        requested_room = request.query_params.get(_PARAMETERS[ROOM])
        defaults = {"error": None, "feed_url": None}
        return render_template(
            request,
            "rooms/calendar.html",
            status,
            selection=selection,
            feeds=feeds,
            feed_dates=describe_feed_dates(request, selection),
            rename_note=rename_in_words(history, requested_room, selection.term, translations_for(request)),
            is_operator=is_operator,
            has_feed_terms=bool(terms_shown_in_feeds(history, next(iter(selection.names), None))),
            **defaults | values,
        )

    async def show_calendar_page(request: Request) -> Response:
        feed_url, is_gone = new_feeds.take(request)  # here, because a worker's changes to memory are lost
        preload_calendar_library()
        return await get_site_context(request).page_workers.render_in_worker(
            lambda: render_page(request, read_selection(request), feed_url=feed_url, is_secret_gone=is_gone)
        )

    async def download_calendar(request: Request) -> Response:
        preload_calendar_library()
        return await get_site_context(request).download_workers.render_in_worker(partial(render_calendar_file, request))

    def render_calendar_file(request: Request) -> Response:
        selection = read_selection(request)
        date_texts = [request.query_params.get(key, "") for key in ("desde", "hasta")]
        days = None
        if any(date_texts) or selection.sections.calendar is None:
            try:
                days = date.fromisoformat(date_texts[0]), date.fromisoformat(date_texts[1])
            except ValueError:
                return render_page(request, selection)
            if days[1] < days[0]:
                return render_page(request, selection, 400, error="week.wrong_days")
        else:
            require_zone_for_calendar(request)
        try:
            content = (
                render_weekly_calendar(selection.sections, *days)
                if days
                else render_dated_calendar((selection.sections,))
            )
        except InvalidDates:
            return render_page(request, selection, 400, error="calendar.wrong_years")
        return attachment_response(f"{selection.title}.ics", content, MEDIA_TYPE)

    async def create_or_revoke_feeds(request: Request) -> Response:
        person = signed_in_user(request)
        form = await read_form(request)
        selection = read_selection(request)
        sessions: UserSessions = request.state.sessions
        url = f"{PATH}?{urlencode(selection.query)}"
        if "revoca" in form:
            feeds = [feed for feed in sessions.grants.list_valid_grants(FEED) if feed.id == form["revoca"]]
            is_shared = await asyncio.to_thread(revoke_grants, sessions, person, feeds)
            return RedirectResponse(url if is_shared else f"{url}&{LOCAL_ONLY}", 303)
        if (subject := selection.feed_subject) is None:
            raise HTTPException(400)

        def create() -> str:
            created, path, _ = sessions.grants.create_feed(*subject, person.audit_name, person.attribution)
            PageAction(request, "created a calendar feed", feed=created.id, **selection.names).record()
            return f"{request.url.scheme}://{request.url.netloc}{path}"

        return await asyncio.to_thread(new_feeds.create_and_redirect, request, form, url, create)

    async def serve_feed(request: Request) -> Response:
        if (refusal := refusal_until_log_is_read(follower)) is not None:
            return refusal
        sections = get_site_context(request).sessions.grants.find(FEED, hash_secret(request.path_params["code"]))
        if sections is None:
            return PlainTextResponse("This calendar does not exist or was revoked.", 404)
        require_zone_for_calendar(request)
        workers = get_site_context(request).download_workers
        tag = await feed_cache.entity_tag(sections, workers)
        if (response := not_modified_response(request, tag)) is not None:
            return response
        tag, content = await feed_cache.get_etag_and_content(sections, tag, workers)
        return Response(content, 200, revalidation_headers(tag), MEDIA_TYPE)

    return [
        PageRoute(PATH, show_calendar_page, Access.STAFF),
        PageRoute(PATH, create_or_revoke_feeds, Access.OPERATORS, methods=["POST"]),
        PageRoute(DOWNLOAD, download_calendar, Access.STAFF),
        PageRoute(FEED_PATH + "{code}.ics", serve_feed, Access.PUBLIC),
    ]
