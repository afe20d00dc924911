"""Find the meetings of overlapping terms that must leave a room before it can be closed."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import NamedTuple

from ops.text.corrections import correction_times
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.catalog import positions_in
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_uses import uses_in_other_terms


class RequiredMove(NamedTuple):
    """Another term's use of a room during a closure, with the days of its first and last meeting."""

    term: str
    room: str
    first: date
    last: date


def moves_needed_in_other_terms(history: RequestHistory, command: CorrectPlacements) -> list[RequiredMove]:
    """Return the moves that other terms need first. A correction changes only one term, so it cannot include them."""
    term = history.terms.get(command.term)
    if term is None or (calendar := term.calendar_at(history.seq)) is None:
        return []
    catalog = term.catalog_at(history.seq)
    scope = correction_times(command, calendar)
    closed_rooms = catalog.mask(position for position, room in enumerate(catalog.ids) if room in command.closes)
    days_by_use = defaultdict[tuple[str, str], list[date]](list)
    for use in uses_in_other_terms(history, term, history.seq):
        # The closure itself rejects a pending request.
        is_booked = use.holder is not None and not history.booking(use.holder.row).is_pending_request
        if is_booked and use.times.overlaps(scope):
            days = [meeting.day for meeting in calendar.occurrences(use.times & scope)]
            for position in positions_in(use.rooms & closed_rooms):
                days_by_use[use.term, catalog.ids[position]] += days
    return [RequiredMove(*use, min(days), max(days)) for use, days in sorted(days_by_use.items())]
