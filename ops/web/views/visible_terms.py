"""The terms that the reader of a schedule may see, and the one that describes each date."""

from collections.abc import Collection
from datetime import date
from functools import cached_property

from starlette.exceptions import HTTPException

from ops.config import time_zone
from ops.services.calendars.schedule_readers import schedule_reader
from ops.text.translations import Translations
from ops.web.views.booking_limits import BookingLimits, terms_being_prepared
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience, BlockBuilder
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import DatedSchedule
from projections.rooms.queries.overview import nearest_day, terms_on
from projections.rooms.queries.years import is_year


def term_for_page(map_builder: RoomMapBuilder, day: date, hidden: Collection[str], translate: Translations) -> str:
    """Return the term of a page that names only a date. Raises a 404 if the reader may see no term."""
    for term in map_builder.terms_for_page(day):
        if term not in hidden:
            return term
    raise HTTPException(404, translate("schedule.not_published"))


class VisibleTerms:
    """The terms of one page. `links_name_dates` is false if the reader has chosen neither a term nor a date."""

    def __init__(
        self,
        history: RequestHistory,
        map_builder: RoomMapBuilder,
        audience: Audience,
        translate: Translations,
        *,
        links_name_dates: bool,
    ) -> None:
        self.history = history
        self.now = time_zone.now()
        self.hidden = terms_being_prepared(history) if audience.is_public else set()
        self._map_builder = map_builder
        self._audience = audience
        self._translate = translate
        self._links_name_dates = links_name_dates
        self._builders: dict[str, BlockBuilder] = {}

    def names(self) -> list[str]:
        return [term for term in self.history.terms if term not in self.hidden]

    def implied_by(self, day: date) -> str:
        return term_for_page(self._map_builder, day, self.hidden, self._translate)

    @cached_property
    def default_term(self) -> str:
        """The term of a page that names neither a term nor a date."""
        return self.implied_by(self.now.date())

    @cached_property
    def default_day(self) -> date:
        """Today, if a term or year contains it, or else the nearest day of the default term."""
        today = self.now.date()
        if self.builder_on(today, self.default_term).schedule.covers(today):
            return today
        return nearest_day(self._map_builder.calendar(self.default_term), today)

    def builder(self, term: str) -> BlockBuilder:
        """Return the builder that has a term's rooms and rules."""
        if term not in self._builders:
            history, map_builder = self.history, self._map_builder
            calendar = map_builder.calendar(term)
            catalog = map_builder.catalog(term)
            reader = schedule_reader(history, is_public=self._audience.is_public)
            self._builders[term] = BlockBuilder(
                DatedSchedule(history, term, catalog, calendar, reader, self.hidden),
                self._audience,
                self._translate,
                self.now,
                is_open=term not in history.terms or history.terms[term].closed_seq is None,
                limits=BookingLimits.of(history, term, self._audience.role, self.now),
                is_year=is_year(history, term),
                links_name_dates=self._links_name_dates,
            )
        return self._builders[term]

    def builder_on(self, day: date, term: str, room: str = "") -> BlockBuilder:
        """Return the builder of `term` or, if that lacks the date or the room, of a term or year that has both."""
        others = terms_on(self.history, day, term, with_closed=day < self.now.date(), with_years=True)
        for candidate in (term, *others):
            if candidate not in self.hidden:
                builder = self.builder(candidate)
                if builder.schedule.covers(day) and (not room or builder.find_room(room)):
                    return builder
        return self.builder(term)
