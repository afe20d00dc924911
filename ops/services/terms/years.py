"""Find the years that some dates need, plan their opening, and keep their rooms complete."""

from collections.abc import Collection, Iterable, Sequence
from datetime import date, timedelta
from itertools import combinations
from typing import Final, NamedTuple, TypeAlias

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.wire.messages import DatesRequest, OpenRequest, RulesRequest
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.date_changes import DateChange, plan_dates
from ops.services.terms.date_preview import has_bookings
from ops.services.terms.list_commands import plan_room_lists
from ops.services.terms.name_conflicts import TwoRoomNames
from ops.services.terms.opening import TermRoomList
from ops.services.terms.renames import with_present_names
from ops.services.terms.room_changes import apply_room_changes, find_changes_since
from ops.services.terms.room_names import NameConflict, RoomNames, RoomsOfTerm, rooms_by_name
from ops.services.terms.term_dates import find_term_calendar
from ops.services.terms.term_rules import copied_rules, plan_rules_edit, rules_for_year
from ops.services.terms.time_zone import require_known_zone
from projections.rooms.domain.catalog import Catalog, CatalogInvalid, Room
from projections.rooms.domain.real_week import start_of_week
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.term_rules import OPERATORS, TermRules
from projections.rooms.domain.years import YEAR_LENGTH, last_day_of_year, year_name
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms
from projections.rooms.queries.years import is_year, open_years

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
    current_calendar = find_term_calendar(history, config.current_term, configured_calendars(config))
    if current_calendar is None:
        return []
    # The current term of a trial cluster may lie far ahead, as in the manual's examples.
    if last > max(today, current_calendar.first) + YEARS_AHEAD_MAX * YEAR_LENGTH:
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
            known_start = max((each.first for each in calendars), default=start_of_week(source_calendar.first))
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


def _new_year_on(history: RequestHistory, day: date, known_start: date) -> TermCalendar:
    """Return the year that contains `day`, a whole number of years from `known_start`."""
    first = known_start + (day - known_start) // YEAR_LENGTH * YEAR_LENGTH
    # A closed term keeps its name, so the replacement of a year that was closed early must begin in another week.
    other_start = start_of_week(day)
    while not _is_name_available(history, year_name(first)):
        first = other_start
        other_start -= timedelta(weeks=1)
    return TermCalendar(first, last_day_of_year(first))


def _is_name_available(history: RequestHistory, name: str) -> bool:
    """Return whether no term has this name, apart from a year whose opening was interrupted."""
    term = history.terms.get(name)
    return term is None or (term.closed_seq is None and is_year(history, name))


def latest_year_rules(history: RequestHistory) -> TermRules | None:
    """Return the rules of the latest open year, which are the rules between terms."""
    return next(filter(None, map(history.rules, reversed(open_years(history)))), None)


def plan_year_opening(
    history: RequestHistory, config: ClusterConfig, actor: Actor, year: Year, rules: TermRules | None = None
) -> list[CommandPlan[OpeningRequest]]:
    """Return the commands that open a year, to be sent in order. Raises InvalidInput or Forbidden.

    Each can be repeated. The dates come last, so that a year with dates is always complete.
    """
    if year.is_open:
        return []
    actor.operator_role()  # a user who may not open a year gets no other error
    require_known_zone()  # the primary would refuse only the last command
    catalog = rooms_of_new_year(history, config, year)
    rules = rules_for_year(rules or _rules_to_copy(history, year, catalog), catalog)
    dates = DateChange(str(year.calendar.first), str(year.calendar.last))
    opening = plan_room_lists(history, actor, [TermRoomList(year.name, catalog)], may_release=True)
    return [
        CommandPlan(opening.command, opening.role),
        plan_rules_edit(actor, year.name, history.rules(year.name), rules._asdict()),
        plan_dates(actor, year.name, dates),
    ]


def rooms_of_new_year(history: RequestHistory, config: ClusterConfig, year: Year) -> Catalog:
    """Return the rooms with which a year would be opened. Raises InvalidInput if it cannot be opened."""
    terms = dated_terms(history, config.current_term)
    overlapping = [name for name, calendar in terms.items() if calendar.overlaps(year.calendar)]
    return _rooms_for_year(history, config, year, overlapping)


def _rules_to_copy(history: RequestHistory, year: Year, catalog: Catalog) -> TermRules:
    """Return the latest year's rules once an operator has opened it to others. A term's status is never copied."""
    latest_rules = latest_year_rules(history)
    if latest_rules is not None and latest_rules.open_to != OPERATORS:
        return latest_rules
    return copied_rules(history, year.source, catalog)._replace(open_to=OPERATORS)


def _rooms_for_year(history: RequestHistory, config: ClusterConfig, year: Year, overlapping: Sequence[str]) -> Catalog:
    """Return the rooms of a new year. Raises TwoRoomNames if two of its terms name a room differently."""
    catalog = _merge_rooms_of_terms(history, year, overlapping)
    # The source may be closed, and has then missed the renames since.
    catalog = with_present_names(history, config, TermRoomList(year.name, catalog)).catalog
    # The source is usually the running term, which does not get the changes that are made for later terms.
    return apply_room_changes(catalog, find_changes_since(history, year.source, year.calendar.first))


def _merge_rooms_of_terms(history: RequestHistory, year: Year, overlapping: Sequence[str]) -> Catalog:
    names = RoomNames.of(history)
    # The year can have only one of the names, even if the two terms do not overlap each other.
    for term, other in combinations(map(names.terms.__getitem__, overlapping), 2):
        if matches := names.matches(term.catalog, other.catalog):
            raise TwoRoomNames(NameConflict(term, other, matches), "room_names.before_year")
    source = history.terms[year.source].catalog
    catalogs = [history.terms[name].catalog for name in overlapping]
    if any(names.matches(source, catalog) for catalog in catalogs):
        # The source does not overlap the year, so the names in the terms that do must prevail.
        return merge_room_lists([*catalogs, source], names)
    return merge_room_lists([source, *catalogs], names)


def plan_year_additions(history: RequestHistory, actor: Actor, name: str) -> CommandPlan[OpenRequest] | None:
    """Return the command that adds a term's rooms to each year that overlaps it, or None if no year lacks any."""
    if name not in history.terms:
        return None
    additions = find_year_additions(history, TermRoomList(name, history.terms[name].catalog))
    return plan_room_lists(history, actor, additions) if additions else None


def with_year_additions(
    history: RequestHistory, config: ClusterConfig, rooms: TermRoomList, other_lists: Sequence[TermRoomList] = ()
) -> list[TermRoomList]:
    """Return a term's list and then those of other terms, in which the overlapping years also get its new rooms."""
    lists = {each.term: each for each in (rooms, *other_lists)}
    first_dates = configured_calendars(config).get(rooms.term)
    for addition in find_year_additions(history, rooms, other_lists, first_dates):
        lists[addition.term] = lists.get(addition.term, addition)._replace(catalog=addition.catalog)
    return list(lists.values())


def find_year_additions(
    history: RequestHistory,
    rooms: TermRoomList,
    other_lists: Sequence[TermRoomList] = (),
    first_dates: TermCalendar | None = None,
) -> list[TermRoomList]:
    """Return the new lists of the years that overlap a term, once it has these rooms and others have their lists.

    A term that is not open yet will get `first_dates`.
    """
    names = RoomNames.of(history)
    term = names.terms.get(rooms.term, RoomsOfTerm(rooms.term, rooms.catalog, first_dates))
    if term.is_year or rooms.catalog.is_sample:
        return []
    term = term._replace(catalog=rooms.catalog)
    names = names.with_terms(term, *(names.terms[each.term]._replace(catalog=each.catalog) for each in other_lists))
    additions = []
    for year in names.overlapping(term):
        if not year.is_year:
            continue
        # A room that another of the year's terms names differently would get two names.
        excluded = set[str]()
        for other in names.overlapping(year):
            excluded.update(match.room for match in names.matches(term.catalog, other.catalog))
        is_unused_sample = year.catalog.is_sample and not has_bookings(history, year.name)
        try:
            catalog = _with_rooms_of(term.catalog if is_unused_sample else year.catalog, term.catalog, names, excluded)
        except CatalogInvalid:  # the year has no space for more rooms, which must not block the term
            continue
        if rooms_by_name(catalog).keys() != rooms_by_name(year.catalog).keys():
            additions.append(TermRoomList(year.name, catalog))
    return additions


def merge_room_lists(catalogs: Iterable[Catalog], names: RoomNames) -> Catalog:
    """Return the rooms of the first catalog, and those that only later ones have.

    A room keeps the first of its names. Sample rooms are omitted if there are real ones, because requests could book
    them in a mixed list.
    """
    base, *others = sorted(catalogs, key=lambda catalog: catalog.is_sample)
    merged = Catalog.in_given_order(base.current_rooms)
    for catalog in others:
        if not catalog.is_sample:
            merged = _with_rooms_of(merged, catalog, names)
    return merged


def _with_rooms_of(base: Catalog, other: Catalog, names: RoomNames, excluded: Collection[str] = ()) -> Catalog:
    """Add the rooms that `base` has under no name. Raises CatalogInvalid."""
    rooms = dict(rooms_by_name(base))
    omitted = {*excluded, *(match.other_room for match in names.matches(base, other))}
    joined_rooms = [room for room in other.current_rooms if room.parts]
    for room in joined_rooms:
        # `base` has this space as one room, next to which its parts could be booked at the same time.
        if room.id in rooms and not rooms[room.id].parts:
            omitted.update(room.parts)
    for room in other.single_rooms:
        if room.id not in omitted:
            rooms.setdefault(room.id, room)
    known_parts = {frozenset(room.parts) for room in rooms.values()}
    for room in joined_rooms:
        # The lists may disagree on a joined room's parts. Terms share those parts even without the joined room.
        if frozenset(room.parts) not in known_parts and all(_is_part_of(rooms.get(part), room) for part in room.parts):
            rooms.setdefault(room.id, room)
    return Catalog.in_given_order(rooms.values())


def _is_part_of(part: Room | None, joined: Room) -> bool:
    return part is not None and not part.parts and part.kind == joined.kind
