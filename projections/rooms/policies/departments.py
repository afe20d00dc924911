"""Departments get first call on their rooms: decide which rooms a request prefers for that reason.

The preference is derived from names whenever a room is chosen, and is never stored with a request. It therefore follows
the current room list, and changing a room's departments changes no booking.
"""

from collections import defaultdict
from collections.abc import Mapping
from functools import lru_cache, reduce
from itertools import accumulate, dropwhile
from operator import or_
from typing import Final, NamedTuple

from es.text_cache import text_cache
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.department_names import is_department_title, split_departments, words_and_numbers
from projections.rooms.domain.name_matching import search_key
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.best_fit import rooms_suitable_for

SPARE_SEATS_MAX: Final = 60
SEATS_PER_STUDENT_MAX: Final = 3
"""A room that exceeds both limits is not preferred, because a large class that is booked later may need it."""

_SUBJECT_DETAILS: Final = ("subj", "subject")


class CourseNames(NamedTuple):
    """The names under which a request's faculty and program are registered."""

    faculty: str
    program: str


def preferred_department_rooms(catalog: Catalog, course: CourseNames, fit: Requirements) -> int:
    """Return the `own_department_rooms` that are not far too large for a request."""
    rooms = own_department_rooms(catalog, course, fit)
    if not rooms:
        return 0
    people = max(fit.seats, fit.headcount)
    seats_max = max(people + SPARE_SEATS_MAX, people * SEATS_PER_STUDENT_MAX)
    return rooms & ~rooms_suitable_for(catalog, Requirements(seats=seats_max + 1))


def own_department_rooms(catalog: Catalog, course: CourseNames, fit: Requirements) -> int:
    """Return the rooms of a request's subject, of its cross-listed sections' subjects, and of its faculty's name.

    A detail that names a department with rooms takes precedence over the course's name.
    """
    rooms_by_department = _rooms_by_department(catalog)
    if not rooms_by_department:
        return 0
    rooms = 0
    for title, text in fit.details:
        if is_department_title(title) or title.casefold() in _SUBJECT_DETAILS:
            rooms |= _rooms_of_departments(rooms_by_department, text)
    rooms = rooms or _rooms_of_subject(rooms_by_department, course.program)
    for name in fit.further_names:
        rooms |= _rooms_of_subject(rooms_by_department, name)
    return rooms | _rooms_of_departments(rooms_by_department, course.faculty)


def has_departments(catalog: Catalog) -> bool:
    return bool(_rooms_by_department(catalog))


def _rooms_of_departments(rooms_by_department: Mapping[str, int], text: str) -> int:
    return reduce(or_, (rooms_by_department.get(key, 0) for key in _department_keys(text)), 0)


@text_cache
def _department_keys(text: str) -> tuple[str, ...]:
    return tuple(map(search_key, split_departments(text)))


def _rooms_of_subject(rooms_by_department: Mapping[str, int], course: str) -> int:
    """Return the rooms of the longest department name that begins a course's name: `Art History`, not `Art`."""
    for subject in _possible_subjects(course):
        if subject in rooms_by_department:
            return rooms_by_department[subject]
    return 0


@text_cache
def _possible_subjects(course: str) -> tuple[str, ...]:
    """Return the `search_key` of each beginning that ends with a word or number, longest first."""
    words = words_and_numbers(course)
    # A list may have the column of numbers before that of subjects, which gives names such as `101 MATH`.
    after_numbers = dropwhile(str.isdecimal, words)
    return tuple(sorted(dict.fromkeys((*accumulate(words), *accumulate(after_numbers))), key=len, reverse=True))


@lru_cache(maxsize=16)
def _rooms_by_department(catalog: Catalog) -> Mapping[str, int]:
    rooms = defaultdict[str, int](int)
    for position, room in enumerate(catalog.rooms):
        if position not in catalog.missing:
            for department in room.departments:
                rooms[search_key(department)] |= 1 << position
    return dict(rooms)
