"""The dates from today on that the rules leave open to a role, within terms and between them."""

from collections.abc import Sequence
from datetime import date, datetime
from typing import NamedTuple

from ops.text.dates import date_range_with_year_in_words
from ops.text.term_labels import term_label
from ops.text.translations import Translations
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.years import Gap, gaps_within
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import gaps_between_terms, open_years


class BookableDates(NamedTuple):
    """Consecutive days of one term or year. A booking cannot continue beyond them."""

    term: str
    first: date
    last: date

    def contains(self, first: date, last: date) -> bool:
        return self.first <= first and last <= self.last


def list_bookable_dates(
    history: RequestHistory, map_builder: RoomMapBuilder, role: str, now: datetime
) -> list[BookableDates]:
    """Return the terms and the gaps that are open to a role, earliest first. Operators can book more."""
    today = now.date()
    days_by_term = {}
    for term in map_builder.terms_for_page():
        if (calendar := map_builder.calendar(term)) is not None and not map_builder.has_ended(term):
            days_by_term[term] = [Gap(max(calendar.first, today), calendar.last)]
    gaps = gaps_between_terms(history, today)
    for year, calendar in open_years(history).items():
        if today <= calendar.last:
            days_by_term[year] = gaps_within(calendar, gaps)
    ranges = []
    for term, days in days_by_term.items():
        if BookingLimits.of(history, term, role, now).is_term_open:
            ranges += [BookableDates(term, first, last) for first, last in days]
    return sorted(ranges, key=lambda dates: dates.first)


def bookable_dates_in_words(ranges: Sequence[BookableDates], translate: Translations) -> str:
    texts = []
    for term, first, last in ranges:
        texts.append(f"{date_range_with_year_in_words(first, last, translate)} ({term_label(term, translate)})")
    return "; ".join(texts)
