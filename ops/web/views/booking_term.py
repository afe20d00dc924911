"""Choose the term in which the booking form books, for its user and its dates."""

from collections.abc import Mapping
from contextlib import suppress
from datetime import date, datetime
from functools import cached_property
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import now, today
from ops.services.bookings.term_choice import find_term_for_days, find_year_to_open
from ops.services.errors import InvalidInput
from ops.services.terms.years import Year, rooms_of_new_year, years_for
from ops.text.dates import date_with_year_in_words, with_dates_in_words
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser
from ops.web.views.bookable_dates import BookableDates, bookable_dates_in_words, list_bookable_dates
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.date_fields import describe_day_outside, parse_date_or_none
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.term_rules import FACULTY_ROLE
from projections.rooms.domain.years import gaps_within
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import gaps_between_terms, is_year, open_years


class FormTerm(NamedTuple):
    """The term of a booking form.

    If the user cannot book the dates, `name` is only the nearest term, and `date_errors` says by field what to do.
    `missing_year` is set if the booking must first open its year. Between terms, `last_day` is the end of the gap.
    """

    name: str
    missing_year: Year | None = None
    date_errors: Mapping[str, str] = frozendict()
    last_day: date | None = None


class FormTermChooser:
    """Choose among the terms in which one user can book."""

    def __init__(
        self,
        config: ClusterConfig,
        history: RequestHistory,
        map_builder: RoomMapBuilder,
        person: SignedInUser,
        translate: Translations,
    ) -> None:
        self._config = config
        self._history = history
        self._map_builder = map_builder
        self._person = person
        self._translate = translate

    def choose(self, values: Mapping[str, str]) -> FormTerm | None:
        """Return the term for the form's values, or None for a requester while no term takes requests."""
        history, map_builder = self._history, self._map_builder
        first = parse_date_or_none(values["fecha"])
        # A year is chosen only by the dates, although the form sends it back.
        stated = values["periodo"]
        is_stated = map_builder.has_term(stated) and not is_year(history, stated)
        if is_stated and not self._person.is_requester and self._needs_other_page(stated, first):
            return FormTerm(stated)
        candidates = [*([stated] if is_stated else []), *map_builder.terms_for_page(first or today())]
        terms = list(filter(self._is_offered, candidates))
        if not terms and self._person.is_requester:
            terms = [dates.term for dates in self._bookable_dates]
            if not terms:
                return None
        nearest = terms[0] if terms else map_builder.default_term
        if first is None and map_builder.has_ended(nearest):
            first = today()
        if first is None or map_builder.calendar(nearest) is None:
            return FormTerm(nearest)
        until = parse_date_or_none(values["ultimo"]) if values["repetir"] else None
        last = max(first, until or first)
        if term := self._find_term(nearest, values["id"], first, last):
            year = open_years(history).get(term)
            return FormTerm(term, last_day=self._last_day_of_gap(first, year) if year else None)
        nearest = next((term for term in terms if self._contains(term, first, first)), nearest)
        if self._person.operator is None:
            return FormTerm(nearest, date_errors=self._describe_closed_dates(first, last))
        return self._outside_terms(nearest, first, last)

    def first_bookable_hour(self) -> tuple[str, datetime] | None:
        """Return the first hour that the user can book, with its term, or None if no term or gap is open."""
        ranges = self._bookable_dates
        if self._person.operator is not None and not any(dates.first == today() for dates in ranges):
            with suppress(InvalidInput):
                years = years_for(self._history, self._config, today(), today(), today())
                ranges = [BookableDates(year.name, today(), year.calendar.last) for year in years] + ranges
        for term, first, last in ranges:
            start = BookingLimits.of(self._history, term, self._person.role, now()).first_bookable_hour(first)
            if start.date() <= last:
                return term, start
        return None

    @cached_property
    def _bookable_dates(self) -> list[BookableDates]:
        return list_bookable_dates(self._history, self._map_builder, self._person.role, now())

    def _find_term(self, preferred: str, form_id: str, first: date, last: date) -> str | None:
        history = self._history
        hidden_terms = {term for term in history.terms if not self._is_offered(term)}
        if self._person.operator is None:
            open_terms = {dates.term for dates in self._bookable_dates if dates.contains(first, last)}
            hidden_terms.update(open_years(history).keys() - open_terms)
        # A repeated submission must go to its first term, even if another one has the dates by now.
        used_terms = [booking.term.name for booking in history.bookings_with_id(form_id)]
        for term in (*used_terms, preferred):
            if term not in hidden_terms and self._contains(term, first, last):
                return term
        return find_term_for_days(history, self._config, first, last, hidden_terms)

    def _last_day_of_gap(self, day: date, year: TermCalendar) -> date | None:
        gaps = gaps_within(year, gaps_between_terms(self._history, today()))
        return next((last for first, last in gaps if first <= day <= last), None)

    def _describe_closed_dates(self, first: date, last: date) -> dict[str, str]:
        """Name the dates that a coordinator or a requester can book instead, and who can book these."""
        translate, ranges = self._translate, self._bookable_dates
        is_first_open = any(dates.contains(first, first) for dates in ranges)
        field, day = ("ultimo", last) if is_first_open else ("fecha", first)
        problem = "beyond" if is_first_open else "closed"
        sentences = [translate(f"book.outside.{problem}", day=date_with_year_in_words(day, translate))]
        if ranges:
            sentences.append(translate("book.outside.open_dates", dates=bookable_dates_in_words(ranges, translate)))
        if today() <= first:
            sentences.append(translate(f"book.outside.{self._who_can_book(first, last)}"))
        return {field: " ".join(sentences)}

    def _who_can_book(self, first: date, last: date) -> str:
        ranges = list_bookable_dates(self._history, self._map_builder, FACULTY_ROLE, now())
        return "ask_coordinator" if any(dates.contains(first, last) for dates in ranges) else "ask_operator"

    def _outside_terms(self, nearest: str, first: date, last: date) -> FormTerm:
        """Return the year that an operator's booking would open, or else the reason why there is none."""
        translate = self._translate
        try:
            year = find_year_to_open(self._history, self._config, first, last)
            if year is not None:
                rooms_of_new_year(self._history, self._config, year)
        except InvalidInput as error:
            error.values = with_dates_in_words(error.values, translate)
            problem = error.text(translate)
            return FormTerm(nearest, date_errors={"fecha" if first == last else "ultimo": problem})
        if year is not None:
            return FormTerm(year.name, year, last_day=self._last_day_of_gap(first, year.calendar))
        calendar = self._map_builder.calendar(nearest)
        assert calendar is not None
        field, day = ("ultimo", last) if first in calendar and first != last else ("fecha", first)
        remedy = translate(f"book.outside.{self._why_no_year(first)}", term=self._config.current_term)
        return FormTerm(nearest, date_errors={field: f"{describe_day_outside(day, calendar, translate)} {remedy}"})

    def _why_no_year(self, first: date) -> str:
        if self._map_builder.calendar(self._config.current_term) is None:
            return "undated"
        return "past" if first < today() else "unpublished"

    def _needs_other_page(self, term: str, day: date | None) -> bool:
        """Return whether a stated term has no dates, or is closed although the user means it."""
        calendar = self._map_builder.calendar(term)
        return calendar is None or (self._is_closed(term) and (day is None or day in calendar))

    def _is_offered(self, term: str) -> bool:
        map_builder = self._map_builder
        has_dates = map_builder.calendar(term) is not None
        if self._person.is_requester:
            limits = BookingLimits.of(self._history, term, self._person.role, now())
            return has_dates and limits.is_term_open and not map_builder.has_ended(term)
        # A new draft without dates must not keep staff from booking the days until it begins.
        return not self._is_closed(term) and (has_dates or term == map_builder.default_term)

    def _is_closed(self, term: str) -> bool:
        return term in self._history.terms and self._history.terms[term].closed_seq is not None

    def _contains(self, term: str, first: date, last: date) -> bool:
        calendar = self._map_builder.calendar(term)
        return calendar is not None and first in calendar and last in calendar
