"""List the classes for which an exam or another event can be booked."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import NamedTuple

from ops.services.bookings.book import NewBooking
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.name_matching import name_sort_key, normalize_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import first_day_in_name, last_day_of_year
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms


class ClassNames(NamedTuple):
    """The values by which a booking belongs to a section or, with only a program, to all sections of a course."""

    faculty_id: int
    program: str
    group: str | None = None
    also: tuple[str, ...] = ()

    def apply_to(self, event: NewBooking) -> NewBooking:
        """Return an event as a booking of this class. Its title remains a detail, as in an imported exam."""
        fields = replace(event.fields, group=self.group, also=self.also)
        return replace(event, program=self.program, is_event=False, fields=fields)


def list_classes(
    history: RequestHistory, current: str, term: str, faculty_ids: Collection[int]
) -> dict[str, ClassNames]:
    """Return these faculties' sections and courses in a term, by displayed name and in that order.

    A year has no classes of its own, so it offers those of the open terms that it overlaps.
    """
    terms = [term]
    if term != current and (first := first_day_in_name(term)):  # the year need not be open yet
        year = TermCalendar(first, last_day_of_year(first))
        terms = [name for name, calendar in dated_terms(history, current).items() if calendar.overlaps(year)]
    sections: dict[str, ClassNames] = {}
    courses: dict[str, ClassNames] = {}
    for term_name in terms:
        bookings = [booking for booking in history.bookings(term_name, (CONFIRMED,)) if is_class(booking)]
        # Short ones come last, because sections that share an imported exam do not share their other exams.
        bookings.sort(key=lambda booking: is_short_event(booking.requirements))
        for booking in bookings:
            if booking.faculty_id not in faculty_ids:
                continue
            requirements = booking.requirements
            course = ClassNames(booking.faculty_id, booking.program)
            courses.setdefault(booking.program, course)
            # A request cannot set a displayed name, so that of a renamed section becomes a further name.
            section = course._replace(group=requirements.group, also=requirements.further_names)
            for name in booking.names:
                sections.setdefault(name, section)
    classes = courses | sections
    return {name: classes[name] for name in sorted(classes, key=name_sort_key)}


def is_class(booking: Booking) -> bool:
    """Return whether a booking is a section's. One that lasts only a few weeks counts if a list announced it."""
    if booking.owner or is_event(booking):
        return False
    return not is_short_event(booking.requirements) or booking.origin is not None


def is_event(booking: Booking) -> bool:
    """Return whether a booking was made with only a title."""
    return booking.at(0).requirements.title == booking.program


def find_class(classes: Mapping[str, ClassNames], text: str) -> ClassNames | None:
    """Return the class with this name, which may differ in case or accents if that leaves only one."""
    if text in classes:
        return classes[text]
    wanted = normalize_name(text)
    matches = {names for name, names in classes.items() if normalize_name(name) == wanted}
    return matches.pop() if len(matches) == 1 else None
