"""Names that differ only in case and accents are listed in the same order by every process."""

from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.people import known_people
from projections.rooms.queries.timetable import titles_of_courses
from tests.unit.rooms.directory.office import Office

SPELLINGS = ["LEON", "LEÓN", "Leon", "León", "leon", "león"]


def test_people_are_sorted_by_spelling_among_equal_names():
    office = Office()
    for number, name in enumerate(["Zoe", *reversed(SPELLINGS), "ana"]):
        assert office.book(f"t{number}", attribution=Attribution(name, COMMAND)) == "ACCEPTED"
    assert known_people(RequestHistory.of(office.batches)) == ["ana", *SPELLINGS, "Zoe"]


def test_cross_listed_courses_are_sorted_by_spelling_among_equal_names():
    office = Office()
    sections = tuple(f"{name} {number}" for number, name in enumerate(SPELLINGS))
    assert office.book("class", program="Arte", fit=Requirements(also=sections)) == "ACCEPTED"
    bookings = RequestHistory.of(office.batches).bookings("2025-2", (CONFIRMED,))
    assert list(titles_of_courses(bookings)) == ["Arte", *SPELLINGS]
