"""Internal: find the years that some dates need, and plan their opening."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date, timedelta
from typing import Final, NamedTuple, TypeAlias
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.wire.messages import RulesRequest
from nodes.rooms.wire.schema import DatesRequest, OpenRequest
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.date_changes import DateChange, plan_dates
from ops.services.terms.term_dates import find_term_calendar
from ops.services.terms.term_rules import copied_rules, plan_rules
from projections.rooms.directory.format_levels import POSITIONS_LEVEL
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms
from projections.rooms.queries.years import YEAR_LENGTH, is_year, last_day_of_year, open_years, year_name

YEARS_AHEAD_MAX: Final = 5
"""A later date is more likely a typing error than a plan."""

OpeningRequest: TypeAlias = OpenRequest | RulesRequest | DatesRequest


class Year(NamedTuple):
    """A year that is open, or that can be opened with the rooms and rules of the term `source`."""

    calendar: TermCalendar
    source: str = ""

    @property
    def name(self) -> str:
        return year_name(self.calendar.first)

    @property
    def is_open(self) -> bool:
        return not self.source


def years_for(history: RequestHistory, config: ClusterConfig, first: date, last: date, today: date) -> list[Year]:
    """Return the years that together contain the days from `first` to `last`, earliest first.

    Returns none while the current term has no dates: such a term overlaps nothing, so a year would ignore its
    bookings. Also returns none if a missing year has ended, or no term is published. Raises InvalidInput.
    """
    if find_term_calendar(history, config.current_term, configured_calendars(config)) is None:
        return []
    if last > today + YEARS_AHEAD_MAX * YEAR_LENGTH:
        raise InvalidInput("last", "years.too_far", {"day": last, "most": YEARS_AHEAD_MAX}, REFUSED)
    calendars = list(open_years(history).values())
    source = _find_source_term(history, config.current_term, today)
    years = []
    day = first
    while day <= last:
        if calendar := next((calendar for calendar in calendars if day in calendar), None):
            years.append(Year(calendar))
        elif source is None:
            return []
        else:
            source_name, source_calendar = source
            known_start = max((each.first for each in calendars), default=_monday_of(source_calendar.first))
            calendar = _new_year_on(history, day, known_start)
            if calendar.last < today:
                return []
            calendars.append(calendar)
            years.append(Year(calendar, source_name))
        day = calendar.last + timedelta(days=1)
    return years


def _find_source_term(history: RequestHistory, current: str, today: date) -> tuple[str, TermCalendar] | None:
    """Return the running term, or else the latest published one."""
    for name, calendar in dated_terms(history, current).items():
        if today in calendar and history.is_published(name):
            return name, calendar
    published = []
    for name, term in history.terms.items():
        dates = term.calendar_at(history.seq)
        if dates is not None and history.is_published(name) and not is_year(history, name):
            published.append((name, dates))
    return max(published, key=lambda entry: entry[1].first, default=None)


def _monday_of(day: date) -> date:
    return day - timedelta(day.weekday())


def _new_year_on(history: RequestHistory, day: date, known_start: date) -> TermCalendar:
    """Return the year that contains `day`, a whole number of years from `known_start`."""
    first = known_start + (day - known_start) // YEAR_LENGTH * YEAR_LENGTH
    # A closed term keeps its name, so the replacement of a year that was closed early must begin in another week.
    other_start = _monday_of(day)
    while not _is_name_available(history, year_name(first)):
        first = other_start
        other_start -= timedelta(weeks=1)
    return TermCalendar(first, last_day_of_year(first))


def _is_name_available(history: RequestHistory, name: str) -> bool:
    """Return whether no term has this name, apart from a year whose opening was interrupted."""
    term = history.terms.get(name)
    return term is None or (term.closed_seq is None and is_year(history, name))


def plan_year_opening(
    history: RequestHistory, config: ClusterConfig, actor: Actor, year: Year
) -> list[CommandPlan[OpeningRequest]]:
    """Return the commands that open a year, to be sent in order. Raises InvalidInput or Forbidden.

    Each can be repeated. The dates come last, so that a year with dates is always complete.
    """
    if year.is_open:
        return []
    role = actor.operator_role()
    if history.directory.format_level < POSITIONS_LEVEL:  # only then can a term for operators be published
        raise InvalidInput("", "years.not_activated", kind=REFUSED)
    terms = dated_terms(history, config.current_term)
    overlapping = [name for name, calendar in terms.items() if calendar.overlaps(year.calendar)]
    catalog = merge_room_lists(history.terms[name].catalog for name in (year.source, *overlapping))
    rules = copied_rules(history, year.source, catalog)
    dates = DateChange(str(year.calendar.first), str(year.calendar.last))
    return [
        CommandPlan(OpenRequest(str(uuid4()), year.name, tuple(catalog.current_rooms)), role),
        plan_rules(actor, year.name, rules._asdict(), "published"),
        plan_dates(actor, year.name, dates),
    ]


def merge_room_lists(catalogs: Iterable[Catalog]) -> Catalog:
    """Return the rooms of the first catalog, and those that only later ones have. Later sample rooms are omitted."""
    base, *others = catalogs
    rooms = {room.id: room for room in base.current_rooms}
    for catalog in others:
        for room in () if catalog.is_sample else catalog.current_rooms:
            # The lists may disagree on a joined room's parts. Terms share those parts even without the joined room.
            parts = [rooms.get(part) for part in room.parts]
            if not any(part and (part.parts or part.kind != room.kind) for part in parts):
                rooms.setdefault(room.id, room)
    return Catalog.in_given_order(rooms.values())
