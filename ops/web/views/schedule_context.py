"""Select the term and date that a schedule page shows, and build its links to other dates."""

from __future__ import annotations

from collections.abc import Collection
from datetime import date, timedelta
from typing import NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.config import time_zone
from ops.text.dates import date_in_words
from ops.web.server import translations_for
from ops.web.views.booking_limits import BookingLimits, terms_being_prepared
from ops.web.views.links import url_with_query
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience, BlockBuilder
from ops.web.views.week_grid import grid_extent_for
from projections.rooms.domain.term_calendar import YEARS, InvalidDates, parse_date
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import DatedSchedule
from projections.rooms.queries.overview import nearest_day, terms_on
from projections.rooms.queries.timetable import TimetableExtent


class ScheduleContext(NamedTuple):
    """The date and term of a page. `term_parameter` is empty if the date alone selects the term.

    `has_map` is true for a term that is allocated by the whole week, which only the room map shows well.
    """

    day: date
    builder: BlockBuilder
    extent: TimetableExtent
    term_parameter: str
    has_map: bool

    @property
    def schedule(self) -> DatedSchedule:
        return self.builder.schedule

    @property
    def today(self) -> date:
        return self.builder.now.date()

    def url(self, path: str, day: date | None = None, **fields: str) -> str:
        """Return a URL for this term and date, or for another date."""
        return url_with_query(path, {"periodo": self.term_parameter, **fields, "fecha": str(day or self.day)})

    def with_year(self, text: str) -> str:
        """Append the year to the description of the page's date, unless it is the current one."""
        if self.day.year == self.today.year:
            return text
        return self.builder.translate("today.with_year", date=text, year=str(self.day.year))

    def describe_term_position(self, days: tuple[date, ...]) -> str:
        """Say where these days lie in the term, and whether it is closed: `Term 2026-2, week 7 of 16.`"""
        line = self._position_in_term(days)
        if self.builder.is_open:
            return line
        return f"{line} {self.builder.translate('today.term.closed', term=self.schedule.term)}"

    def _position_in_term(self, days: tuple[date, ...]) -> str:
        translate, term, calendar = self.builder.translate, self.schedule.term, self.schedule.calendar
        if calendar is None:
            return translate("schedule.undated", term=term)
        day = next((day for day in days if day in calendar), None)
        if day is None:
            first = f"{date_in_words(calendar.first, translate)} ({calendar.first.year})"
            last = f"{date_in_words(calendar.last, translate)} ({calendar.last.year})"
            return translate("schedule.outside", term=term, first=first, last=last)
        return translate("today.term.week", term=term, week=calendar.week_of(day), weeks=calendar.week_count)


def schedule_context(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    audience: Audience,
    weekday: int | None = None,
) -> ScheduleContext:
    """Read `periodo` and `fecha`. Raises a 400 for an invalid date and a 404 for an unknown term.

    Without a date, the page shows today or the term's nearest day, or else the next `weekday` from then on.
    """
    translate = translations_for(request)
    now = time_zone.now()
    day = requested_day(request)
    hidden_terms = terms_being_prepared(history) if audience.is_public else set()
    term = requested_term(request, history, map_builder, day, hidden_terms)
    calendar = map_builder.calendar(term)
    if day is None:
        day = nearest_day(calendar, now.date())
        if weekday is not None:
            day += timedelta((weekday - day.weekday()) % 7)
            if calendar is not None and day > calendar.last:
                day -= timedelta(weeks=1)
    schedule = DatedSchedule(history, term, map_builder.catalog(term), calendar, now.date(), hidden_terms)
    is_open = term not in history.terms or history.terms[term].closed_seq is None
    limits = BookingLimits.of(history, term, audience.role, now)
    builder = BlockBuilder(schedule, audience, translate, now, is_open, limits)
    is_implied = term == map_builder.terms_for_date(day)[0] == map_builder.terms_for_date(now.date())[0]
    extent = _fit_to_opening_hours(grid_extent_for(map_builder.grid_extent(term)), limits)
    has_map = not audience.is_public and map_builder.has_only_all_week_requests(term)
    return ScheduleContext(day, builder, extent, "" if is_implied else term, has_map)


def _fit_to_opening_hours(extent: TimetableExtent, limits: BookingLimits) -> TimetableExtent:
    """Return the extent of a term's opening hours, if it has any. Pages extend it to the meetings that they show."""
    if limits.rules is None or not limits.rules.hours:
        return extent
    open_days = [weekday for weekday in range(7) if limits.opening_times(weekday)]
    minutes = [minute for weekday in open_days for times in limits.opening_times(weekday) for minute in times]
    return extent._replace(start=min(minutes), end=max(minutes), days=open_days[-1] + 1)


def requested_term(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    day: date | None = None,
    hidden_terms: Collection[str] = (),
) -> str:
    """Return the term in the query string, unless only another one contains `day`; by default, the current term."""
    term = request.query_params.get("periodo")
    if not term:
        candidates = [*map_builder.terms_for_date(day or time_zone.today()), map_builder.default_term]
        for candidate in (*candidates, *reversed(history.terms)):
            if candidate not in hidden_terms:
                return candidate
        raise HTTPException(404, translations_for(request)("schedule.not_published"))
    if not map_builder.has_term(term) or term in hidden_terms:
        raise HTTPException(404, translations_for(request)("rooms.no_term", term=term))
    calendar = map_builder.calendar(term)
    if day is None or calendar is None or day in calendar:
        return term
    others = terms_on(history, day, map_builder.default_term, with_closed=True)
    return next((other for other in others if other not in hidden_terms), term)


def requested_day(request: Request) -> date | None:
    """Return the date in `fecha`, if any. Raises a 400."""
    text = request.query_params.get("fecha", "").strip()
    if not text:
        return None
    try:
        day = parse_date(text)
    except InvalidDates:
        day = None
    if day is None or day.year not in YEARS:
        raise HTTPException(400, translations_for(request)("today.bad_date", text=text[:20]))
    return day
