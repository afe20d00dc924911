"""Select everything that the students of a section or course attend: classes, exams and make-up classes."""

from collections.abc import Collection, Iterable, Iterator

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.denial_trace import DenialTrace
from projections.rooms.queries.timetable import program_names, program_requests, section_names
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
        # A list goes on using the former name of a renamed section, also for its exams.
        courses.update(booking.registered_names[0] for booking in classes if booking.requirements.name == section)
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
    classes = _in_timetable(history, list(map(history.booking_by_number, numbers)))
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
        for booking in history.candidates_by_name(term, [name]):
            for version in () if booking.owner else published_versions(history, booking):
                is_shown = version.state == CONFIRMED or version.past_placements or _is_announcement(version)
                names = program_names(version.program, version.requirements).union(section_names(version))
                if is_shown and name in names:
                    return True
    return False


def published_versions(history: RequestHistory, booking: Booking) -> Iterator[Booking]:
    """Yield a booking after each event that may have changed what visitors see of it, oldest first."""
    term = booking.term.name
    seqs = {step.seq for step in booking.timeline(with_term_changes=True)}
    seqs.update(history.rule_change_seqs(term))  # one of them may have published the term
    for seq in sorted(seqs):
        if 0 < booking.answered_seq <= seq <= booking.seq and history.is_published(term, seq):
            yield booking.at(seq)


def announced_denials(history: RequestHistory, bookings: Iterable[Booking]) -> dict[int, Times]:
    """Return, by number, the meetings of those denied requests that take place without a room.

    An imported list announces its sections, whereas any other denied request may never take place. A denial that was
    replaced keeps its past meetings, unless the section was dismissed.
    """
    denials = list(filter(_is_announcement, bookings))
    if not denials:
        return {}
    trace = DenialTrace.around(history, denials)
    superseded = trace.superseded_meetings(ignores_attempts=True)
    announced = {}
    for denial in denials:
        times = Times.of(denial.hours) - superseded.get(denial.row, ALWAYS)
        if denial.dated_times(times).times and not trace.last_replacement(denial).dismissed_seq:
            announced[denial.number] = times
    return announced


def open_announcements(history: RequestHistory, bookings: Iterable[Booking]) -> set[int]:
    """Return the numbers of the `announced_denials` that still wait for a room."""
    denials = list(filter(_is_announcement, bookings))
    trace = DenialTrace.around(history, denials)
    return {denial.number for denial in denials if trace.is_open_despite_attempts(denial)}


def _is_announcement(booking: Booking) -> bool:
    return booking.state == DENIED and booking.requirements.has_list_row and not booking.dismissed_seq


def is_short_booking(booking: Booking) -> bool:
    """Return whether a booking lasts only a few weeks, as an exam does. A cancelled one counts as first booked."""
    version = booking.at(booking.number) if booking.requirements.is_cancelled else booking
    return is_short_event(version.requirements)


def _bookings_named(history: RequestHistory, terms: Iterable[str], names: set[str]) -> list[Booking]:
    matches: list[Booking] = []
    for term in terms if names else ():
        for booking in history.candidates_by_name(term, names):
            # A requester can give a booking any name.
            if not booking.owner and not names.isdisjoint(section_names(booking)):
                matches.append(booking)
    return _in_timetable(history, matches)


def _in_timetable(history: RequestHistory, bookings: list[Booking]) -> list[Booking]:
    denials = announced_denials(history, bookings)
    return [
        booking
        for booking in bookings
        if booking.state in (CONFIRMED, CLOSED) or booking.past_placements or booking.number in denials
    ]


def _course_names(booking: Booking) -> set[str]:
    if not booking.requirements.group:
        return set(section_names(booking))
    return program_names(booking.program, booking.requirements).difference(section_names(booking))


def make_up_numbers(history: RequestHistory, classes: Iterable[Booking]) -> set[int]:
    """Return the approved requests that the instructors of these classes made under a class's name."""
    numbers = set[int]()
    for booking in classes:
        versions = map(booking.at, (booking.number, *booking.revision_seqs))
        for account in {account for version in versions for account in version.requirements.instructors}:
            requests = history.bookings_of_owner(account)
            numbers.update(request.number for request in requests if _is_make_up_for(history, request, booking))
    return numbers


def _is_make_up_for(history: RequestHistory, request: Booking, booking: Booking) -> bool:
    """Return whether an approved request has the name of a class that its owner teaches."""
    term, class_term = request.term.name, booking.term.name
    is_in_year_of_class = is_year(history, term) and _overlap(history, term, class_term)
    if not request.confirmed_seq or not (term == class_term or is_in_year_of_class):
        return False
    # A make-up class still takes place if the class has since got another name or lecturer.
    for version in (booking, booking.at(request.number)):
        names = map(normalize_name, (version.full_name, *section_names(version)))
        if request.owner in version.requirements.accounts and normalize_name(request.name) in names:
            return True
    return False
