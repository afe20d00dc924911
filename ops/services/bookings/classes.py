"""List the classes for which an exam or another event can be booked."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from ops.services.calendars.class_bookings import is_exam
from ops.services.calendars.class_chains import members_of, term_chains
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.domain.name_matching import name_sort_key, normalize_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import first_day_in_name, last_day_of_year
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms


class ClassChoice(NamedTuple):
    """A section, with the `number` of one of its bookings, or all sections of a course. `name` may not be unique."""

    name: str
    faculty_id: int
    program: str
    group: str | None = None
    also: tuple[str, ...] = ()
    number: int | None = None


def list_classes(
    history: RequestHistory, current: str, term: str, faculty_ids: Collection[int]
) -> dict[str, ClassChoice]:
    """Return these faculties' sections and courses in a term, in order and by a label that tells namesakes apart.

    A year has no classes of its own, so it offers those of the open terms that it overlaps.
    """
    terms = [term]
    if term != current and (year := year_calendar(term)):
        terms = [name for name, calendar in dated_terms(history, current).items() if calendar.overlaps(year)]
    bookings = [booking for name in terms for booking in history.bookings(name, (CONFIRMED,))]
    bookings = [booking for booking in bookings if booking.faculty_id in faculty_ids and is_class(booking)]
    # Short ones come last, because sections that share an imported exam do not share their other exams.
    bookings.sort(key=lambda booking: is_short_event(booking.requirements))

    namesakes = defaultdict[str, dict[ClassChoice, Booking]](dict)
    for booking in bookings:
        if booking.requirements.group:
            course = ClassChoice(booking.program, booking.faculty_id, booking.program)
            namesakes[course.name].setdefault(course, booking)
    for booking in bookings:
        requirements = booking.requirements
        for name in booking.names:
            if not any(_covers(history, choice, other, booking) for choice, other in namesakes[name].items()):
                # A request cannot set a displayed name, so that of a renamed section becomes a further name.
                section = ClassChoice(
                    name,
                    booking.faculty_id,
                    booking.program,
                    group=requirements.group or None,
                    also=requirements.further_names,
                    number=booking.number if can_have_exams(history, booking) else None,
                )
                namesakes[name][section] = booking

    classes: dict[str, ClassChoice] = {}
    for name in sorted(namesakes, key=name_sort_key):
        labels = _distinct_labels(name, list(namesakes[name].values()))
        classes.update(zip(labels, namesakes[name], strict=True))
    return classes


def _covers(history: RequestHistory, choice: ClassChoice, listed: Booking, booking: Booking) -> bool:
    """Return whether a choice, which was made from `listed`, already stands for an equally named booking."""
    # A lecture or an exam that has only its course's name is for all sections.
    if choice.number is None or is_short_event(booking.requirements):
        return listed.faculty_id == booking.faculty_id
    return choice.number in class_numbers(history, booking)


def _distinct_labels(name: str, namesakes: Sequence[Booking]) -> list[str]:
    """Return a label for each of some equally named classes, with the facts in which they differ."""
    facts_by_kind = (
        [booking.faculty for booking in namesakes],
        [booking.term.name for booking in namesakes],
        [", ".join(hour_texts(booking.requirements.hours)) for booking in namesakes],
        [str(position) for position, _ in enumerate(namesakes, start=1)],
    )
    labels = [name] * len(namesakes)
    for facts in facts_by_kind:
        if len(set(labels)) < len(set(zip(labels, facts, strict=True))):
            labels = [f"{label} · {fact}" for label, fact in zip(labels, facts, strict=True)]
        if len(set(labels)) == len(labels):
            break
    return labels


def year_calendar(term: str) -> TermCalendar | None:
    """Return the dates of the year with this name, which need not be open yet. A term has None."""
    first = first_day_in_name(term)
    return None if first is None else TermCalendar(first, last_day_of_year(first))


def class_numbers(history: RequestHistory, booking: Booking) -> set[int]:
    """Return the numbers of all bookings that a booking's class has had."""
    chains = term_chains(history, booking.term.name).chains_of(members_of(booking))
    return {member.booking.number for chain in chains for member in chain.members}


def can_have_exams(history: RequestHistory, booking: Booking) -> bool:
    """Return whether an exam or a make-up class can record this booking as its class. An imported exam is no class."""
    return is_class(booking) and bool(booking.confirmed_seq or booking.origin) and not is_exam(history, booking)


def is_class(booking: Booking) -> bool:
    """Return whether a booking is a section's. One that lasts only a few weeks counts if a list announced it."""
    if booking.owner or booking.requirements.class_booking or is_event(booking):
        return False
    return not is_short_event(booking.requirements) or booking.origin is not None


def is_event(booking: Booking) -> bool:
    """Return whether a booking was made with only a title."""
    return booking.at(0).requirements.title == booking.program


def find_classes(classes: Mapping[str, ClassChoice], text: str) -> list[ClassChoice]:
    """Return the class with this label, or else those whose label or name differs only in case or accents."""
    if text in classes:
        return [classes[text]]
    wanted = normalize_name(text)
    return [choice for label, choice in classes.items() if wanted in map(normalize_name, (label, choice.name))]


def find_label(history: RequestHistory, classes: Mapping[str, ClassChoice], booking: Booking) -> str:
    """Return the label of a booking's class, or else its name."""
    numbers = class_numbers(history, booking)
    labels = (label for label, choice in classes.items() if choice.number in numbers and choice.name == booking.name)
    return next(labels, booking.name)
