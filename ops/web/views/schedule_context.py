"""Select the term and date that a schedule page shows, and build its links to other dates."""

from collections.abc import Collection, Hashable, Sequence
from datetime import date, timedelta
from typing import NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.config import time_zone
from ops.text.dates import date_in_words
from ops.text.term_labels import term_label
from ops.web.server import translations_for
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.links import url_with_query
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience, BlockBuilder
from ops.web.views.visible_terms import VisibleTerms, term_for_page
from ops.web.views.week_grid import grid_extent_for
from projections.rooms.domain.real_week import next_weekday, real_weekday, start_of_week
from projections.rooms.domain.term_calendar import YEARS, InvalidDates, TermCalendar, parse_date
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import DatedSchedule
from projections.rooms.queries.overview import nearest_day, terms_on
from projections.rooms.queries.timetable import TimetableExtent


class ScheduleContext(NamedTuple):
    """The date and term of a page.

    term             the term that the page names, and whose reports it links to
    builder          the builder for `day`; between terms, it has the rooms and rules of the year
    term_parameter   empty unless the reader chose a term that the date alone would not select
    has_map          true for a term that is allocated by the whole week, which only the room map shows well
    """

    day: date
    term: str
    terms: VisibleTerms
    builder: BlockBuilder
    extent: TimetableExtent
    term_parameter: str
    has_map: bool

    @property
    def schedule(self) -> DatedSchedule:
        return self.builder.schedule

    @property
    def calendar(self) -> TermCalendar | None:
        return self.terms.builder(self.term).schedule.calendar

    @property
    def today(self) -> date:
        return self.builder.now.date()

    @property
    def term_covers_today(self) -> bool:
        return self.calendar is None or self.today in self.calendar

    @property
    def cache_key(self) -> Hashable:
        """A key for cached page parts. It omits the audience and the time, so a cache must not mix those."""
        return self.day, self.term, self.term_parameter, self.builder.links_name_dates, self.builder.translate.language

    def week_of(self, day: date) -> tuple[date, ...]:
        """Return the dates of the week that contains a day."""
        first_weekday = 0 if self.calendar is None else real_weekday(self.calendar.week_one_start)
        first = start_of_week(day, first_weekday)
        return tuple(first + timedelta(offset) for offset in range(7))

    def builder_on(self, day: date, room: str = "") -> BlockBuilder:
        return self.terms.builder_on(day, self.term, room)

    def is_bookable_date(self, day: date) -> bool:
        """Return whether a term or year that the reader may see contains a date."""
        return self.builder_on(day).schedule.covers(day)

    def url(self, path: str, day: date | None = None, **fields: str | Sequence[str]) -> str:
        """Return a URL for `day`, or for the page's date. That is named only if the reader chose a term or date."""
        # Without a date, /aulas shows the map of a term that has one.
        if day is None and (self.builder.links_name_dates or self.has_map):
            day = self.day
        return url_with_query(path, {"periodo": self.term_parameter, **fields, "fecha": str(day or "")})

    def with_year(self, text: str) -> str:
        """Append the year to the description of the page's date, unless it is the current one."""
        if self.day.year == self.today.year:
            return text
        return self.builder.translate("today.with_year", date=text, year=str(self.day.year))

    def describe_term_position(self, days: tuple[date, ...]) -> str:
        """Say where these days lie in the term, and whether it is closed: `Term 2026-2, week 7 of 16.`"""
        line = self._position_in_term(days)
        if self.terms.builder(self.term).is_open:
            return line
        return f"{line} {self.builder.translate('today.term.closed', term=self.term)}"

    def _position_in_term(self, days: tuple[date, ...]) -> str:
        translate, term, calendar = self.builder.translate, self.term, self.calendar
        if calendar is None:
            return translate("schedule.undated", term=term)
        if self.terms.builder(term).is_year:
            return f"{term_label(term, translate, with_dates=True)}."
        first = f"{date_in_words(calendar.first, translate)} ({calendar.first.year})"
        last = f"{date_in_words(calendar.last, translate)} ({calendar.last.year})"
        day = next((day for day in days if day in calendar), None)
        if day is not None:
            return translate("today.term.week", term=term, week=calendar.week_of(day), weeks=calendar.week_count)
        dates = translate("schedule.outside", term=term, first=first, last=last)
        return f"{translate('between_terms.label')}. {dates}" if self.builder.is_year else dates


def schedule_context(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    audience: Audience,
    weekday: int | None = None,
    default_day: date | None = None,
) -> ScheduleContext:
    """Read `periodo` and `fecha`. Raises a 400 for an invalid date and a 404 for an unknown term.

    Without a date, the page shows `default_day`, today or the term's nearest day, or the next `weekday` from then on.
    """
    chosen_day = requested_day(request)
    chosen_term = request.query_params.get("periodo", "")
    has_choice = bool(chosen_day or chosen_term) or weekday is not None
    terms = VisibleTerms(history, map_builder, audience, translations_for(request), links_name_dates=has_choice)
    day = chosen_day or default_day
    term = requested_term(request, history, map_builder, day, terms.hidden)
    if day is None:
        calendar = map_builder.calendar(term)
        day = nearest_day(calendar, terms.now.date()) if chosen_term else terms.default_day
        if weekday is not None:
            day = _weekday_in_term(day, weekday, calendar)
    builder = terms.builder_on(day, term)
    is_term_needed = term == chosen_term and not term == terms.implied_by(day) == terms.default_term
    meetings_extent = map_builder.grid_extent(term, with_held=not audience.is_visitor)
    extent = _fit_to_opening_hours(grid_extent_for(meetings_extent), builder.limits)
    has_map = not audience.is_public and map_builder.has_only_all_week_requests(term)
    return ScheduleContext(day, term, terms, builder, extent, term if is_term_needed else "", has_map)


def _weekday_in_term(first: date, weekday: int, calendar: TermCalendar | None) -> date:
    """Return the first such weekday from `first` on or, in the last days of a term, the one before."""
    day = next_weekday(first, weekday)
    if calendar is not None and first <= calendar.last < day:
        return day - timedelta(weeks=1)
    return day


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
    """Return the term in the query string, unless only another one contains `day`; by default, the term of `day`."""
    term = request.query_params.get("periodo")
    if not term:
        return term_for_page(map_builder, day or time_zone.today(), hidden_terms, translations_for(request))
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
