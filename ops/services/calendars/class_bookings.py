"""Internal: select everything that the students of a section or course attend: classes, exams and make-up classes."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import section_name
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import CLOSED, CONFIRMED, RequestHistory
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.queries.timetable import program_names, program_requests
from projections.rooms.queries.years import is_year


def section_booking_numbers(history: RequestHistory, terms: Collection[str], section: str) -> set[int]:
    """Return a section's own bookings, its make-up classes, and the short bookings of its whole course.

    The result has all such bookings of `terms`, and may have some of overlapping terms.
    """
    numbers = set[int]()
    for term, exam_terms in _terms_with_classes(history, terms):
        own = _bookings_named(history, [term], {section})
        # Sections that only share an exam do not share their lecturers or courses.
        classes = [booking for booking in own if not is_short_booking(booking)] or own
        courses = {course for booking in classes for course in _course_names(booking)}
        # Another section's booking is named after that section, so it does not match the bare name of the course.
        exams = filter(is_short_booking, _bookings_named(history, exam_terms, courses))
        numbers.update(booking.number for booking in (*own, *exams))
        numbers |= make_up_numbers(history, classes)
    return numbers


def course_booking_numbers(history: RequestHistory, terms: Collection[str], course: str) -> set[int]:
    """Return the bookings of all sections of a course in `terms`, and their make-up classes."""
    numbers = set[int]()
    for term in terms:
        numbers |= program_requests(history, term, course)
    classes = filter(_is_in_timetable, map(history.booking_by_number, numbers))
    return numbers | make_up_numbers(history, classes)


def _terms_with_classes(history: RequestHistory, terms: Collection[str]) -> Iterator[tuple[str, list[str]]]:
    """Yield each term whose classes can have exams in `terms`, with those of `terms` that can hold them.

    A course's exam between terms is in a year, and its class in a published term that overlaps the year.
    """
    years = [term for term in terms if is_year(history, term)]
    for term in history.terms:
        holders = [term] if term in terms else []
        if holders or history.is_published(term):
            holders += [year for year in years if year != term and _overlap(history, term, year)]
        if holders:
            yield term, holders


def _overlap(history: RequestHistory, term: str, other: str) -> bool:
    calendar = history.terms[term].calendar_at(history.seq)
    other_calendar = history.terms[other].calendar_at(history.seq)
    return calendar is not None and other_calendar is not None and calendar.overlaps(other_calendar)


def was_ever_published(history: RequestHistory, name: str) -> bool:
    """Return whether a course or section had this name in a published term, even if it was cancelled or renamed."""
    for term in filter(history.is_published, reversed(history.terms)):
        for booking in history.bookings(term):
            if booking.confirmed_seq and not booking.owner and name in _all_names(booking):
                return True
    return False


def _all_names(booking: Booking) -> Iterator[str]:
    for version in map(booking.at, (booking.number, *booking.revision_seqs)):
        yield from _section_names(version)
        yield from program_names(version.program, version.requirements)


def is_short_booking(booking: Booking) -> bool:
    """Return whether a booking lasts only a few weeks, as an exam does. A cancelled one counts as first booked."""
    version = booking.at(booking.number) if booking.requirements.is_cancelled else booking
    return is_short_event(version.requirements)


def _bookings_named(history: RequestHistory, terms: Iterable[str], names: set[str]) -> list[Booking]:
    matches: list[Booking] = []
    for term in terms if names else ():
        matches += history.search(lambda booking: not names.isdisjoint(_section_names(booking)), term)
    # A requester can give a booking any name.
    return [booking for booking in matches if not booking.owner and _is_in_timetable(booking)]


def _is_in_timetable(booking: Booking) -> bool:
    return booking.state in (CONFIRMED, CLOSED) or bool(booking.past_placements)


def _section_names(booking: Booking) -> set[str]:
    return {section_name(booking.program, booking.requirements.group), *booking.requirements.further_names}


def _course_names(booking: Booking) -> set[str]:
    if not booking.requirements.group:
        return _section_names(booking)
    return program_names(booking.program, booking.requirements) - _section_names(booking)


def make_up_numbers(history: RequestHistory, classes: Iterable[Booking]) -> set[int]:
    """Return the approved requests that the instructors of these classes made under a class's name."""
    numbers = set[int]()
    for booking in classes:
        for account in booking.requirements.instructors:
            requests = history.bookings_of_owner(account)
            numbers.update(request.number for request in requests if _is_make_up_for(request, booking))
    return numbers


def _is_make_up_for(request: Booking, booking: Booking) -> bool:
    """Return whether an approved request has the name of a class that its owner teaches."""
    if not request.confirmed_seq or request.term is not booking.term:
        return False
    # A make-up class still takes place if the class has since got another name or lecturer.
    for version in (booking, booking.at(request.number)):
        names = map(normalize_name, (version.full_name, *_section_names(version)))
        if request.owner in version.requirements.accounts and normalize_name(request.name) in names:
            return True
    return False
