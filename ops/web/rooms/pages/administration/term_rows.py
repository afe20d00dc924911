"""Internal: the rows of the table under *Terms*. All years share one row."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ops.config.time_zone import today
from ops.services.terms.between_terms import between_terms_rules
from ops.services.terms.term_rules import status_of
from projections.rooms.domain.years import Gap
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import gaps_between_terms, open_years


class BetweenTermsRow(NamedTuple):
    """`year` is the first year that has not ended, or "" if there is none yet."""

    gaps: Sequence[Gap]
    status: str
    year: str
    rooms: int


def between_terms_row(history: RequestHistory) -> BetweenTermsRow:
    year = next((name for name, calendar in open_years(history).items() if today() <= calendar.last), "")
    rooms = len(history.terms[year].catalog.single_rooms) if year else 0
    status = status_of(between_terms_rules(history)._replace(published=True))
    return BetweenTermsRow(gaps_between_terms(history, today()), status, year, rooms)
