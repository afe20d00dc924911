"""Find the values that a booking keeps because its list has no column for them."""

from typing import Any, Final

from projections.rooms.domain.origin import FIELD_BY_MEANING, MEANS_WEEKS, Origin
from projections.rooms.planning.matching.row_identity import Listed
from projections.rooms.planning.term_bookings import TermBooking

WITHDRAWN: Final = "withdrawn."
"""Precedes a field in `ImportedRequest.stated` if the list states it only for bookings that had it from a meaning."""


def states_field(row: Listed, booking: Listed, field: str) -> bool:
    """Return whether a row decides a booking's `rooms` or `dates`."""
    meanings = row.origin.meanings
    if row.request.has_stated_field(WITHDRAWN + field):
        meanings += booking.origin.meanings
    return row.request.has_stated_field(field) or field in map(FIELD_BY_MEANING.get, meanings)


def keeps_dates(row: Listed, booking: Listed) -> bool:
    """Return whether a booking keeps its weeks and dates. An exam does not lend its date to a row for a class."""
    return not (is_exam(booking) or row.origin.times.weeks or states_field(row, booking, "dates"))


def is_exam(item: Listed) -> bool:
    """Return whether a row or a booking is in a list of exams, as opposed to a class with few weeks."""
    return item.is_short and not item.origin.is_beside_classes and MEANS_WEEKS not in item.origin.meanings


def kept_values(row: Listed, booking: TermBooking) -> dict[str, Any]:
    """Return the values of a booking that a row leaves open, by their names in a request or its requirements.

    `with_kept_values` adds the seats, wishes and details.
    """
    values: dict[str, Any] = {}
    if not states_field(row, booking, "rooms"):
        values["classrooms"], values["labs"] = booking.room_counts
    if keeps_dates(row, booking) and not booking.origin.times.dates:
        values |= {name: getattr(booking.origin.times, name) for name in ("weeks", "first", "last", "skips_breaks")}
    if not row.request.has_stated_field("needs"):
        values["needs"] = booking.outcome.fit.needs
    return values


def with_kept_meanings(origin: Origin, row: Listed, booking: Listed) -> Origin:
    """Record which of a booking's kept values came from meanings, so that withdrawing those still undoes them."""
    old = booking.origin
    kept = {
        kind
        for kind, field in FIELD_BY_MEANING.items()
        if kind in old.meanings and not states_field(row, booking, field)
    }
    if not kept:
        return origin
    *kinds, digest = origin.meanings or old.meanings[-1:]
    return origin._replace(meanings=(*sorted(kept.union(kinds)), digest), sources=origin.sources or old.sources)
