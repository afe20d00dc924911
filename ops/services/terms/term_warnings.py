"""Warn of rules and dates whose effect an operator may not expect, for commands and pages alike."""

from collections.abc import Iterator
from datetime import date
from typing import Final

from ops.text.translations import Translations
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import Times
from projections.rooms.history.columns import CONFIRMED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year, open_years

_NAMED_MAX: Final = 5


def term_warnings(history: RequestHistory, name: str, translate: Translations) -> Iterator[str]:
    """Yield why a term takes no requests, its rules that match no room, and overlaps that bypass rules."""
    term = history.terms.get(name)
    # A year's rules apply only in gaps, where no term can bypass them.
    if term is None or term.closed_seq is not None or is_year(history, name):
        return
    if term.catalog.is_sample and not all(other.catalog.is_sample for other in history.terms.values()):
        yield translate("terms.needs_rooms", term=name)
    rules = history.rules(name)
    calendar = term.calendar_at(history.seq)
    for unmatched_name in rules.unmatched_names(term.catalog) if rules else ():
        yield translate("term_rules.unmatched", term=name, name=unmatched_name)
    room_ids = {normalize_name(room.id) for room in term.catalog.current_rooms}
    for other in history.terms.values():
        if other.closed_seq is not None or (history.rules(other.name) is None) == (rules is None):
            continue
        if is_year(history, other.name):
            continue
        other_calendar = other.calendar_at(history.seq)
        if calendar is None or other_calendar is None or not calendar.overlaps(other_calendar):
            continue
        if any(normalize_name(room.id) in room_ids for room in other.catalog.current_rooms):
            without_rules, with_rules = (name, other.name) if rules is None else (other.name, name)
            yield translate("term_rules.overlap", term=without_rules, other=with_rules)


def covered_booking_warnings(
    history: RequestHistory, name: str, seq: int, today: date, translate: Translations
) -> list[str]:
    """Name the coming bookings between terms whose dates a term gained with event `seq`."""
    calendar = history.terms[name].calendar_at(seq)
    old_calendar = history.terms[name].calendar_at(seq - 1)
    if calendar is None or calendar == old_calendar or is_year(history, name):
        return []
    names = []
    for year, year_calendar in open_years(history).items():
        new_days = year_calendar.days(max(calendar.first, today), calendar.last)
        if old_calendar is not None:
            new_days -= year_calendar.days(old_calendar.first, old_calendar.last)
        for booking in history.bookings(year, (CONFIRMED, HELD)):
            if booking.dated_times(Times.of(booking.hours)).times.overlaps(new_days):
                names.append(booking.full_name)
    if not names:
        return []
    shown_names = [*names[:_NAMED_MAX], "…"] if len(names) > _NAMED_MAX else names
    return [translate("between_terms.covered", count=len(names), term=name, names=", ".join(shown_names))]
