"""List the free rooms that a form offers, and explain why a room that the user chose is not among them."""

from bisect import bisect_left
from collections.abc import Iterator
from typing import Final

from ops.text.dates import date_in_words
from ops.text.meeting_times import join_with_and
from ops.text.translations import Translations
from projections.rooms.domain.catalog import LAB, Catalog, Room, positions_in
from projections.rooms.domain.meeting_times import SLOT_MINUTES
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.policies.best_fit import available_rooms
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.room_search import has_feature

_DATES_SHOWN: Final = 4
_DAY_MINUTES: Final = 24 * 60


def suitable_rooms(catalog: Catalog, free: int, requirements: Requirements, own_rooms: int = 0) -> list[Room]:
    """Return the rooms in the bitmask `free` that have the required seats and features.

    Labs come last. Otherwise `own_rooms` (see `preferred_department_rooms`) come first, and then smaller rooms.
    """

    def rank(position: int) -> tuple[object, ...]:
        room = catalog.rooms[position]
        return room.kind == LAB, not own_rooms >> position & 1, room.seats, name_sort_key(room.id)

    positions = sorted(positions_in(available_rooms(catalog, free, requirements)), key=rank)
    return [catalog.rooms[position] for position in positions]


def room_problems(
    availability: Availability,
    room: Room,
    times: Times,
    requirements: Requirements,
    faculty_id: int,
    translate: Translations,
) -> Iterator[str]:
    """Yield a sentence for each reason why a faculty cannot book a room at these times."""
    catalog = availability.catalog
    parts = catalog.bits[catalog.ids.index(room.id)]
    yield from unavailable_dates_in_words(availability, room, times, translate)
    if room.seats < requirements.seats:
        yield translate("book.problems.too_small", room=room.id, count=room.seats)
    lacking = [need for need in requirements.needs if not has_feature(need, room.id, room.building, room.labels)]
    if lacking:
        yield translate("book.problems.lacks", room=room.id, features=join_with_and(lacking, translate))
    if parts & ~catalog.rooms_open_to(faculty_id):
        yield translate(
            "book.problems.kept", room=room.id, faculties=join_with_and(catalog.owning_faculties(parts), translate)
        )


def unavailable_dates_in_words(
    availability: Availability, room: Room, times: Times, translate: Translations
) -> Iterator[str]:
    """Yield a sentence with the dates on which a room is closed at these times, and one with those when it is taken."""
    catalog, calendar = availability.catalog, availability.calendar
    assert calendar is not None, "rooms are booked by date only in a term with dates"
    parts = catalog.bits[catalog.ids.index(room.id)]
    if not parts & ~availability.free_during(times):
        return
    days_by_problem: dict[str, list[str]] = {"closed": [], "taken": []}
    for meeting in calendar.occurrences(times):
        meeting_times = Times((span_on_date(*meeting, calendar),))
        if parts & ~availability.free_during(meeting_times):
            problem = "closed" if parts & availability.closed_during(meeting_times) else "taken"
            days_by_problem[problem].append(date_in_words(meeting.day, translate))
    for problem, days in days_by_problem.items():
        if len(days) > _DATES_SHOWN + 1:
            days[_DATES_SHOWN:] = [translate("book.more_dates", count=len(days) - _DATES_SHOWN)]
        if days:
            yield translate(f"book.problems.{problem}", room=room.id, dates=join_with_and(days, translate))


def why_no_room_suits(catalog: Catalog, requirements: Requirements, faculty_id: int, translate: Translations) -> str:
    """Say why a faculty could book no room even if all were free, or return "" if it could."""
    if suitable_rooms(catalog, catalog.every & catalog.rooms_open_to(faculty_id), requirements):
        return ""
    equipped = suitable_rooms(catalog, catalog.every, requirements._replace(seats=0))
    if not equipped:
        needs = requirements.needs
        unknown = [need for need in needs if not available_rooms(catalog, catalog.every, Requirements(needs=(need,)))]
        return translate("book.problems.no_feature", features=join_with_and(unknown or needs, translate))
    if (most_seats := max(room.seats for room in equipped)) < requirements.seats:
        return translate("book.problems.largest", count=most_seats)
    return translate("book.problems.all_kept")


def free_until(availability: Availability, room: Room, meeting: Occurrence) -> int | None:
    """Return when a room is next in use after a meeting, in minutes since midnight; None if not on that day."""
    catalog, calendar = availability.catalog, availability.calendar
    assert calendar is not None, "rooms are booked by date only in a term with dates"
    parts = catalog.bits[catalog.ids.index(room.id)]
    starts = range(meeting.end, _DAY_MINUTES, SLOT_MINUTES)

    def is_used_by_slot(start: int) -> bool:
        span = span_on_date(meeting.day, meeting.start, start + SLOT_MINUTES, calendar)
        return bool(parts & ~availability.free_during(Times((span,))))

    index = bisect_left(starts, True, key=is_used_by_slot)
    return starts[index] if index < len(starts) else None
