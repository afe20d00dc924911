"""The choices and facts with which a list of requests is read."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, NamedTuple

from nodes.imports.values.meanings import ValueMeaning
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.term_calendar import TermCalendar

ANY_FACULTY: Final = -1
"""The faculty id of rows that name none. They match the requests of every faculty."""


class TermDetails(NamedTuple):
    """A term's dates and rooms, the names of the sections that already share a request, and the cluster's time zone."""

    calendar: TermCalendar | None = None
    catalog: Catalog | None = None
    cross_listed_sections: frozenset[str] = frozenset()
    time_zone: str | None = None
    divided_sections: frozenset[str] = frozenset()
    """The names of the sections for whose classes an import made several requests."""
    stores_accounts: bool = True
    """Whether the log's format level allows instructors' accounts."""


@dataclass(frozen=True, slots=True)
class ListOptions:
    """The arguments of `read_requests`. `by_room` keeps apart the meetings that a section has in different rooms."""

    term: str
    faculties: Mapping[int, str]
    faculty_id: int | None
    columns: str | None
    sheets: Sequence[str]
    apart: bool
    first_day: date | None
    duration: int | None
    details: TermDetails
    cross_listing: bool
    by_room: bool = False
    meanings: Sequence[ValueMeaning] = ()
    kept_meanings: Sequence[ValueMeaning] = ()
