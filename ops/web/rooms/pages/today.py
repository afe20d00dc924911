"""/hoy: the start page, with what needs a decision and the free rooms by building and hour."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.config import time_zone
from ops.services.imports.status_lines import list_import_lines
from ops.services.terms.name_conflicts import room_name_warnings
from ops.text.dates import date_in_words
from ops.text.today import term_position_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import operator_principal
from ops.web.live.log_follower import LogFollower
from ops.web.live.overviews import OverviewCache
from ops.web.rooms.pages.administration.first_steps import first_steps
from ops.web.rooms.pages.approvals.answers import ResultStore, pending_requests_context
from ops.web.rooms.pages.bookings.new_request import bookable_faculties
from ops.web.rooms.pages.bookings.room_batch import room_batch_context
from ops.web.rooms.pages.pending_decisions import PAGE_ROWS, pending_decision_groups, user_faculty_ids
from ops.web.rooms.pages.tour import LIST_PATH, tour_links
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user
from ops.web.shared_refreshes import REFRESH_HEADER
from ops.web.views.links import BOOKING_PATH, free_rooms_url, url_with_query
from ops.web.views.questions import build_question_list
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.term_calendar import InvalidDates, parse_date
from projections.rooms.queries.availability import DayAvailability
from projections.rooms.queries.overview import Overview, nearest_day
from projections.rooms.queries.term_order import upcoming_terms
from projections.rooms.queries.years import open_years

PATH: Final = "/hoy"
BUILDINGS_SHOWN: Final = 12
_STATE: Final = ("periodo", "fecha", "ver", "pagina", "edificios")
"""The query parameters that the page's own links preserve."""


def build_routes(
    config: ClusterConfig,
    directory: Path,
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    answer_results: ResultStore,
) -> Sequence[PageRoute]:
    """Return the routes of the start page."""
    history = follower.history
    cache = OverviewCache(follower.history, config)

    def load_overview(request: Request, term: str, now: datetime) -> Overview:
        frame = get_site_context(request).hub.current_cursor if REFRESH_HEADER in request.headers else None
        quarter = now.hour * 60 + now.minute // 15 * 15  # an exact time would defeat the cache
        return cache.get(term, now.date(), frame, quarter)

    def load_years(request: Request, shown_term: str, now: datetime) -> list[Overview]:
        """Return the overviews of the years that have not ended. Their decisions are listed with those of any term."""
        years = [name for name, calendar in open_years(history).items() if now.date() <= calendar.last]
        return [load_overview(request, name, now) for name in years if name != shown_term]

    def load_overview_and_day(request: Request, now: datetime) -> tuple[Overview, DayAvailability]:
        """Return the overview of the requested term, and the availability on the requested date."""
        params = request.query_params
        translate = translations_for(request)
        try:
            day = parse_date(params["fecha"]) if params.get("fecha") else None
        except InvalidDates:
            raise HTTPException(400, translate("today.bad_date", text=params["fecha"][:20])) from None
        term = params.get("periodo") or map_builder.terms_for_page(day or now.date())[0]
        if not map_builder.has_term(term):
            raise HTTPException(404, translate("rooms.no_term", term=term))
        overview = load_overview(request, term, now)
        if day is None:
            return overview, overview.day
        if day != nearest_day(overview.calendar, day):
            raise HTTPException(404, translate("today.outside", date=str(day), term=term))
        return overview, cache.day(overview.availability, day)

    async def show_start_page(request: Request) -> Response:
        now = time_zone.now()
        translate = translations_for(request)
        person = current_user(request)
        overview, day = load_overview_and_day(request, now)
        faculty_ids = user_faculty_ids(person)
        params = request.query_params
        number = max(_parse_optional_int(params.get("pagina", "")) or 1, 1)
        is_running = overview.has_requests and not overview.is_closed and overview.day.day == overview.today
        unfolded = params.get("ver", "")
        overviews = [overview, *load_years(request, overview.term, now)]
        upcoming = upcoming_terms(history, config.current_term, now.date())
        groups = list(pending_decision_groups(history, overviews, person, faculty_ids, unfolded, number, translate))
        return render_template(
            request,
            "rooms/today.html",
            overview=overview,
            grid=day,
            free_rooms_url=free_rooms_url,
            term_line=term_position_in_words(overview, translate),
            in_words=partial(_date_title, translate),
            hour=now.hour if is_running else None,
            ended_term=config.current_term if map_builder.has_ended(config.current_term) else "",
            next_term=next(iter(upcoming), ""),
            book_url=url_with_query(BOOKING_PATH, {"periodo": params.get("periodo", "")}),
            groups=[group for group in groups if not group.is_decided],
            decided_groups=[group for group in groups if group.is_decided],
            questions=build_question_list(request, history, [each.term for each in overviews]),
            faculty_names=[name for faculty_id, name in history.faculties.items() if faculty_id in faculty_ids],
            page_number=number,
            page_rows=PAGE_ROWS,
            link=partial(_current_url_with, request),
            terms=map_builder.terms(overview.term),
            before=_offset_date_within_term(overview, day.day, -1),
            after=_offset_date_within_term(overview, day.day, 1),
            buildings=day.buildings if params.get("edificios") else day.buildings[:BUILDINGS_SHOWN],
            weeks=_adjacent_week_dates(overview),
            date_name=partial(date_in_words, translate=translate, weekday=True),
            may_book=not overview.is_closed and bool(bookable_faculties(person, config, history)),
            is_operator=operator_principal(person) is not None,
            steps=first_steps(person, history, map_builder, overview.term),
            rules=history.rules(overview.term),
            name_warnings=room_name_warnings(history, translate) if operator_principal(person) else (),
            **pending_requests_context(request, history, answer_results),
            **room_batch_context(request, history, overviews),
            tour_links=tour_links(directory, person, overview),
            tour_list_url=LIST_PATH,
            import_lines=list_import_lines(config, history, translate, faculty_ids),
        )

    async def redirect_to_day_grid(request: Request) -> Response:
        """Redirect the list of free rooms of earlier releases to the day grid."""
        params = request.query_params
        overview, day = load_overview_and_day(request, time_zone.now())
        hour = _parse_optional_int(params.get("hora", ""))
        if hour is None or hour not in day.total.free:
            raise HTTPException(404)
        return RedirectResponse(free_rooms_url(overview.term, day.day, hour, params.get("edificio")), 303)

    return [
        PageRoute(PATH, show_start_page, Access.STAFF),
        PageRoute(f"{PATH}/libres", redirect_to_day_grid, Access.STAFF),
    ]


def _adjacent_week_dates(overview: Overview) -> list[list[date]]:
    """Return the dates of the previous, current and next week, or nothing if the term has no dates."""
    calendar = overview.calendar
    if calendar is None:
        return []
    current_week = calendar.week_of(overview.day.day)
    starts = [calendar.week_one_start + timedelta(weeks=current_week - 1 + offset) for offset in (-1, 0, 1)]
    return [_week_from(start) for start in starts]


def _week_from(start: date) -> list[date]:
    return [start + timedelta(days) for days in range(7)]


def _date_title(translate: Translations, day: date) -> str:
    text = date_in_words(day, translate, weekday=True)
    return text[0].upper() + text[1:]


def _parse_optional_int(text: str) -> int | None:
    return int(text) if text.isascii() and text.isdecimal() and len(text) < 6 else None


def _current_url_with(request: Request, **changes: object) -> str:
    """Return the start page's current URL with some parameters changed. None removes a parameter."""
    params = {name: request.query_params.get(name) for name in _STATE} | changes
    query = urlencode({name: value for name, value in params.items() if value})
    return f"{PATH}?{query}" if query else PATH


def _offset_date_within_term(overview: Overview, day: date, days: int) -> date | None:
    """Return the date some days later, or None if it is outside the term."""
    if not date.min < day < date.max:
        return None
    other = day + timedelta(days)
    return other if other == nearest_day(overview.calendar, other) else None
