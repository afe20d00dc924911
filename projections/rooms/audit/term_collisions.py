"""Find rooms that two terms with overlapping dates use at the same time.

Older releases allowed this, so a collision does not make a log invalid.
"""

from collections.abc import Iterator, Mapping
from datetime import date
from functools import cache, reduce
from itertools import combinations, product
from operator import or_

from projections.rooms.audit.checked_calendar import CheckedCalendar
from projections.rooms.audit.client_observations import Transaction, format_transaction
from projections.rooms.audit.dated_occupancy import DatedOccupancy


def collisions_between(terms: Mapping[str, DatedOccupancy]) -> Iterator[str]:
    """Describe each collision between these terms, which are keyed by name. Two closures do not collide."""
    calendars = {name: term.calendar for name, term in terms.items() if term.calendar is not None}

    @cache
    def uses_of(name: str) -> dict[str, dict[Transaction | None, int]]:
        return terms[name].room_uses()

    for (name, calendar), (other_name, other_calendar) in combinations(calendars.items(), 2):
        if calendar.last < other_calendar.first or other_calendar.last < calendar.first:
            continue
        for room, uses in sorted(uses_of(name).items()):
            for other_room in _room_ids_in_other_term(room, terms[name], terms[other_name]):
                other_uses = uses_of(other_name).get(other_room, {})
                all_times = reduce(or_, uses.values(), 0)
                all_other_times = reduce(or_, other_uses.values(), 0)
                if not _first_common_day(all_times, calendar, all_other_times, other_calendar):
                    continue
                for (user, times), (other_user, other_times) in product(uses.items(), other_uses.items()):
                    day = _first_common_day(times, calendar, other_times, other_calendar)
                    if day and (user or other_user):
                        yield (
                            f"on {day}, room {room} is {_describe_use(user)} in term {name} "
                            f"and {_describe_use(other_user)} in term {other_name}"
                        )


def _room_ids_in_other_term(room: str, term: DatedOccupancy, other: DatedOccupancy) -> list[str]:
    """Return the ids that another term may have for a single room. A joined room may be a single one there."""
    joined_rooms = (joined for joined, parts in term.parts.items() if room in parts and joined not in other.parts)
    return [*other.parts.get(room, (room,)), *joined_rooms]


def _first_common_day(
    times: int, calendar: CheckedCalendar, other_times: int, other_calendar: CheckedCalendar
) -> date | None:
    for day in calendar.dates(times) if other_times else ():
        if day in other_calendar and calendar.slots_on_day(times, day) & other_calendar.slots_on_day(other_times, day):
            return day
    return None


def _describe_use(transaction: Transaction | None) -> str:
    return "closed" if transaction is None else f"used by {format_transaction(transaction)}"
