"""/hoy: the start page, with today's events, what needs a decision, and the free rooms by building and hour."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from functools import lru_cache, partial
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.config import time_zone
from ops.services.imports.status_lines import list_import_lines
from ops.services.terms.name_conflicts import room_name_warnings
from ops.text.breaks import day_note_in_words
from ops.text.dates import date_in_words
from ops.text.today import term_position_in_words
from ops.text.translations import LANGUAGES, Translations
from ops.web.actions.commands import operator_principal
from ops.web.live.log_follower import LogFollower
from ops.web.live.overviews import OverviewCache
from ops.web.rooms.pages.administration.first_steps import first_steps
from ops.web.rooms.pages.approvals.answers import ResultStore, pending_requests_context
from ops.web.rooms.pages.bookings.new_request import bookable_faculties
from ops.web.rooms.pages.bookings.room_batch import RoomBatches
from ops.web.rooms.pages.pending_decisions import PAGE_ROWS, pending_decision_groups, user_faculty_ids
from ops.web.rooms.pages.schedules.day import signed_in_audience
from ops.web.rooms.pages.tour import LIST_PATH, tour_links
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user
from ops.web.shared_refreshes import REFRESH_HEADER
from ops.web.views.event_list import EventList, build_event_list
from ops.web.views.links import BOOKING_PATH, free_rooms_url, url_with_query
from ops.web.views.questions import build_awaiting_list, build_left_out_list, build_question_list
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.small_calendar import build_small_calendar
from ops.web.views.visible_terms import VisibleTerms
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date
from projections.rooms.queries.availability import DayAvailability
from projections.rooms.queries.overview import Overview, nearest_day, terms_on
from projections.rooms.queries.term_order import upcoming_terms, upcoming_years
from projections.rooms.queries.years import is_year, open_years

PATH: Final = "/hoy"
BUILDINGS_SHOWN: Final = 12
_STATE: Final = ("periodo", "fecha", "ver", "pagina", "edificios")
"""The query parameters that the page's own links preserve."""

_SCARCE_SHARES: Final = (0.5, 0.25, 0.1)


class _Grid(NamedTuple):
    """The free rooms of a day. `overview` is the page's term. `source` is the same or, between terms, a year."""

    overview: Overview
    source: Overview
    day: DayAvailability

    def free_rooms_url(self, hour: int, building: str | None) -> str:
        term = self.overview.term if self.source is self.overview else ""  # the day grid finds a year by the date
        return free_rooms_url(term, self.day.day, hour, building)


def build_routes(
    config: ClusterConfig,
    directory: Path,
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    answer_results: ResultStore,
    batches: RoomBatches,
) -> Sequence[PageRoute]:
    """Return the routes of the start page."""
    history = follower.history
    cache = OverviewCache(follower.history, config)

    @lru_cache(len(LANGUAGES))
    def load_name_warnings(translate: Translations, _seq: int) -> list[str]:
        """Compare every two open terms only once after an event, because old terms and years stay open."""
        return room_name_warnings(history, translate)

    def load_overview(request: Request, term: str, now: datetime) -> Overview:
        quarter = now.hour * 60 + now.minute // 15 * 15  # an exact time would defeat the cache
        return cache.get(term, now.date(), _live_frame(request), quarter)

    def named_term(request: Request) -> str:
        """Return the term in the address. A year counts as none, because every page lists the years' decisions."""
        term = request.query_params.get("periodo", "")
        return "" if is_year(history, term) else term

    def year_in_place_of(overview: Overview, day: date) -> str | None:
        """Return the year that describes a day on which the overview's term is not running."""
        if overview.calendar is None and overview.term == config.current_term:
            return None  # it overlaps nothing, so a year's grid would omit its bookings
        if overview.calendar is not None and day in overview.calendar and not overview.is_closed:
            return None
        return next((name for name, calendar in open_years(history).items() if day in calendar), None)

    def load_grid(request: Request, now: datetime) -> _Grid:
        """Return the availability on the requested date, and the term of the page."""
        params = request.query_params
        translate = translations_for(request)
        try:
            day = parse_date(params["fecha"]) if params.get("fecha") else None
        except InvalidDates:
            raise HTTPException(400, translate("today.bad_date", text=params["fecha"][:20])) from None
        chosen_term = named_term(request)
        term = chosen_term or map_builder.terms_for_page(day or now.date())[0]
        if not map_builder.has_term(term):
            raise HTTPException(404, translate("rooms.no_term", term=term))
        overview = load_overview(request, term, now)
        year = None if chosen_term else year_in_place_of(overview, day or now.date())
        source = load_overview(request, year, now) if year else overview
        if day is None:
            return _Grid(overview, source, source.day)
        if day != nearest_day(source.calendar, day):
            raise HTTPException(404, translate("today.outside", date=str(day), term=term))
        return _Grid(overview, source, cache.day(source.availability, day))

    def list_events(request: Request, term: str, now: datetime) -> EventList:
        audience = signed_in_audience(request, config)
        terms = VisibleTerms(history, map_builder, audience, translations_for(request), links_name_dates=True)
        return build_event_list(cache.events(now.date(), _live_frame(request)), terms, term)

    async def show_start_page(request: Request) -> Response:
        now = time_zone.now()
        translate = translations_for(request)
        person = current_user(request)
        grid = load_grid(request, now)
        overview = grid.overview
        source = grid.source
        day = grid.day
        faculty_ids = user_faculty_ids(person)
        params = request.query_params
        number = max(_parse_optional_int(params.get("pagina", "")) or 1, 1)
        has_requests = overview.has_requests or source is not overview
        is_running = has_requests and not source.is_closed and source.day.day == now.date()
        unfolded = params.get("ver", "")
        overviews = [overview, *(load_overview(request, year, now) for year in upcoming_years(history, now.date()))]
        chosen_term = named_term(request)
        # Without a term in the address, the page's links to other days continue into the years.
        years = [] if chosen_term else list(open_years(history).values())
        upcoming = upcoming_terms(history, config.current_term, now.date())
        groups = list(pending_decision_groups(history, overviews, person, faculty_ids, unfolded, number, translate))
        return render_template(
            request,
            "rooms/today.html",
            overview=overview,
            grid=day,
            grid_source=source,
            grid_note=day_note_in_words(source.calendar, day.day, translate),
            free_rooms_url=grid.free_rooms_url,
            scarcity=_scarcity,
            events=list_events(request, source.term, now),
            is_in_term=bool(terms_on(history, now.date(), None)),
            minute=60 * now.hour + now.minute,
            term_line=term_position_in_words(overview, translate),
            in_words=partial(_date_title, translate),
            hour=now.hour if is_running else None,
            ended_term=config.current_term if map_builder.has_ended(config.current_term) else "",
            next_term=next(iter(upcoming), ""),
            book_url=url_with_query(BOOKING_PATH, {"periodo": chosen_term}),
            groups=[group for group in groups if not group.is_decided],
            decided_groups=[group for group in groups if group.is_decided],
            questions=build_question_list(request, history, [each.term for each in overviews]),
            left_out=build_left_out_list(request, history, [each.term for each in overviews]),
            awaiting=build_awaiting_list(request, history, [each.term for each in overviews]),
            faculties=history.faculties,
            faculty_names=[name for faculty_id, name in history.faculties.items() if faculty_id in faculty_ids],
            page_number=number,
            page_rows=PAGE_ROWS,
            link=partial(_current_url_with, request),
            terms=[term for term in map_builder.terms(overview.term) if not is_year(history, term)],
            before=_adjacent_day(source, years, day.day, -1),
            after=_adjacent_day(source, years, day.day, 1),
            buildings=day.buildings if params.get("edificios") else day.buildings[:BUILDINGS_SHOWN],
            small_calendar=build_small_calendar(source.day.day, overview.term, overview.calendar, years, translate),
            date_name=partial(date_in_words, translate=translate, weekday=True),
            may_book=has_requests and not source.is_closed and bool(bookable_faculties(person, config, history)),
            is_operator=operator_principal(person) is not None,
            steps=first_steps(person, history, map_builder, overview.term),
            rules=history.rules(overview.term),
            name_warnings=load_name_warnings(translate, history.seq) if operator_principal(person) else (),
            **pending_requests_context(request, history, answer_results),
            batch=batches.describe(request, overviews),
            tour_links=tour_links(directory, person, overview),
            tour_list_url=LIST_PATH,
            import_lines=list_import_lines(config, history, translate, faculty_ids),
        )

    return [PageRoute(PATH, show_start_page, Access.STAFF)]


def _live_frame(request: Request) -> str | None:
    """Return the current frame of live updates if the request refreshes an open page."""
    return get_site_context(request).hub.current_cursor if REFRESH_HEADER in request.headers else None


def _scarcity(free: int, rooms: int) -> int:
    """Return the strength of a cell's color, from 0 if most rooms are free to 3 if almost none is."""
    return sum(free <= share * rooms for share in _SCARCE_SHARES)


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


def _adjacent_day(overview: Overview, years: Sequence[TermCalendar], day: date, days: int) -> date | None:
    """Return the date some days later, or None if it is outside the overview's term and the years."""
    if not date.min < day < date.max:
        return None
    other = day + timedelta(days)
    has_grid = other == nearest_day(overview.calendar, other) or any(other in year for year in years)
    return other if has_grid else None
