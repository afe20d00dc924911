"""Choose the term of a booking by its dates. Slow to import, and needed only for a booking with dates."""

from collections.abc import Collection
from contextlib import suppress
from datetime import date
from typing import NamedTuple, Protocol

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.config.time_zone import today
from ops.services.bookings.fields import BookingFields
from ops.services.days import DayRange
from ops.services.errors import InvalidInput
from ops.services.plans import Note
from ops.services.terms.term_dates import find_term_calendar
from ops.services.terms.years import Year, years_for
from ops.times import single_date
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.requirements import DatedSpan
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import YEAR_LENGTH
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import term_containing
from projections.rooms.queries.years import open_years


class DatedBooking(Protocol):
    """The values of a new booking that decide its term."""

    id: str
    faculty: int
    fields: BookingFields
    days: DayRange


class TermChoice(NamedTuple):
    """The term for a booking that names none.

    If no term contains its dates, `term` is the default one. Then `year` can be opened for them, or `remedy` may say
    what else to do.
    """

    term: str
    year: Year | None = None
    remedy: Note | None = None


def choose_term(history: RequestHistory, config: ClusterConfig, booking: DatedBooking, default_term: str) -> TermChoice:
    """Choose the term of a program's booking. It is never a draft, unless that is the default term.

    A retry keeps its first term. Any other booking leaves the default term only if that would refuse its dates.
    """
    calendar = find_term_calendar(history, default_term, configured_calendars(config))
    days = _requested_days(booking, calendar)
    if first_term := _find_term_of_first_attempt(history, booking, days):
        return TermChoice(first_term)
    if days is None or calendar is None or all(day in calendar for day in days):
        return TermChoice(default_term)
    hidden_terms = {term for term in history.terms if not history.is_published(term)}
    if _counts_from_term_start(booking):
        hidden_terms.update(open_years(history))
    term = find_term_for_days(history, config, *days, hidden_terms)
    if term is not None or _counts_from_term_start(booking):
        return TermChoice(term or default_term)
    try:
        return TermChoice(default_term, find_year_to_open(history, config, *days))
    except InvalidInput as error:
        return TermChoice(default_term, remedy=Note(error.key, error.values))


def find_term_for_days(
    history: RequestHistory, config: ClusterConfig, first: date, last: date, hidden_terms: Collection[str] = ()
) -> str | None:
    """Return the first open term that contains both days, or else the open year that does, or None."""
    if find_term_calendar(history, config.current_term, configured_calendars(config)) is None:
        # A term without dates overlaps nothing, so a year would ignore its bookings.
        hidden_terms = {*hidden_terms, *open_years(history)}
    return term_containing(history, config.current_term, first, last, hidden_terms)


def find_year_to_open(history: RequestHistory, config: ClusterConfig, first: date, last: date) -> Year | None:
    """Return the year whose opening would make these days bookable, or None. Raises InvalidInput."""
    years = years_for(history, config, first, last, today())
    if len(years) > 1:
        raise InvalidInput(
            "last", "booking_terms.two_years", {"last": years[0].calendar.last, "next": years[1].calendar.first}
        )
    return years[0] if years and not years[0].is_open else None


def _find_term_of_first_attempt(
    history: RequestHistory, booking: DatedBooking, days: tuple[date, date] | None
) -> str | None:
    """Return the term in which a booking's id was used, so that a retry gets the first result."""
    for earlier in history.bookings_with_id(booking.id, booking.faculty)[-1:]:
        calendar = earlier.calendar
        has_same_days = days is not None and calendar is not None and days[1] in calendar
        # A closed term's ids may be used again, but a late retry must not book its dates once more in a year.
        if earlier.term.closed_seq is None or has_same_days:
            return earlier.term.name
    return None


def _requested_days(booking: DatedBooking, calendar: TermCalendar | None) -> tuple[date, date] | None:
    """Return the first and last day that a booking's term must contain, or None if it states no valid dates.

    A date without a year is in `calendar` if possible, and otherwise in the next twelve months.
    """
    fields, days = booking.fields, booking.days
    dates = fields.dates or _parse_dates(fields.when or "", calendar)
    if dates:
        return date.fromisoformat(min(dates)[0]), date.fromisoformat(max(dates)[0])
    last = days.end or days.start
    if last is None:
        return None
    if days.start is not None:
        return (days.start, last) if days.start <= last else None
    # A series without a first day begins today, or else with its term.
    begins_with_term = _counts_from_term_start(booking) or (calendar is not None and last in calendar)
    return (last if begins_with_term else min(today(), last)), last


def _counts_from_term_start(booking: DatedBooking) -> bool:
    """Return whether a booking's meetings depend on its term's first day, which for a year would be arbitrary."""
    return bool(booking.days.whole_term or booking.fields.weeks)


def _parse_dates(text: str, calendar: TermCalendar | None) -> tuple[DatedSpan, ...]:
    if single_date.has_dated_meetings(text):
        for candidate in (calendar, None, TermCalendar(today(), today() + YEAR_LENGTH)):
            with suppress(single_date.UnbookableDate, TimeParseError):
                return single_date.parse_dates(text, candidate)
    return ()
