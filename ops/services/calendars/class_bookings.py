"""Select everything that the students of a section or course attend: classes, exams and make-up classes."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from ops.services.calendars.class_chains import ClassChain, TermChains, is_short_booking, members_of, term_chains
from ops.services.calendars.class_exams import find_examined_classes, find_exams
from ops.services.calendars.class_keys import PublishedClass, class_of_member, classes_of_booking, find_class_by_key
from ops.services.calendars.published_bookings import is_announcement, shown_versions
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.denial_trace import DenialTrace
from projections.rooms.queries.timetable import program_names, program_requests, section_names
from projections.rooms.queries.years import is_year


def section_booking_numbers(history: RequestHistory, terms: Collection[str], address: str) -> set[int]:
    """Return the bookings of the class that a key selects, or of all with a bare name, and their exams and make-ups.

    The result has all such bookings of `terms`, and may have some of overlapping terms.
    """
    found = find_class_by_key(history, address)
    numbers = set[int]()
    for term, exam_terms in _terms_with_classes(history, terms):
        if found is not None and found.term != term:
            continue
        own = _bookings_named(history, term, address) if found is None else found.chain.bookings
        numbers |= _numbers_ever_listed(own)
        if not (own := _in_timetable(history, own)):
            continue
        chains = term_chains(history, term)
        for chain in _classes_named(chains, own, address) if found is None else [found.chain]:
            numbers |= _numbers_ever_listed(find_exams(chains, chain, exam_terms))
            numbers |= make_up_numbers(history, chain.bookings)
    return numbers


def _classes_named(chains: TermChains, bookings: Sequence[Booking], name: str) -> list[ClassChain]:
    # Sections that only share an exam do not share their lecturers or courses.
    regular = [booking for booking in bookings if not is_short_booking(booking)] or bookings
    members = []
    for booking in regular:
        position = booking.names.index(name) if name in booking.names else 0
        members += members_of(booking)[position : position + 1]
    return chains.chains_of(members)


def classes_in_address(history: RequestHistory, address: str, numbers: Iterable[int]) -> list[PublishedClass]:
    """Return the classes that a key or a bare name selects, given its `section_booking_numbers`. Exams are omitted."""
    classes = {}
    for booking in map(history.booking_by_number, sorted(numbers)):
        for each in () if is_exam(history, booking) else classes_of_booking(history, booking):
            is_selected = address in each.keys or any(key.startswith(f"{address}~{each.term}~") for key in each.keys)
            if is_selected:
                classes[each.key] = each
    return list(classes.values())


def is_exam(history: RequestHistory, booking: Booking) -> bool:
    """Return whether staff made a booking for the students of a class. A short course of its own is no exam."""
    return not booking.owner and bool(booking.requirements.class_booking or _examined_classes(history, booking))


def _examined_classes(history: RequestHistory, booking: Booking) -> set[ClassChain]:
    terms = _terms_with_classes(history, [booking.term.name]) if is_short_booking(booking) else ()
    return set().union(*(find_examined_classes(term_chains(history, term), booking) for term, _ in terms))


def find_class_key(history: RequestHistory, booking: Booking) -> str | None:
    """Return the key of a booking's own class, or of an exam's class. An exam of several classes has none."""
    if not is_exam(history, booking):
        members = members_of(booking)[:1]
    elif (class_booking := history.find_booking(booking.requirements.class_booking or None)) is not None:
        members = members_of(class_booking)[:1]
    else:
        members = [chain.members[0] for chain in _examined_classes(history, booking)]
    found = class_of_member(history, members[0]) if len(members) == 1 else None
    return None if found is None else found.key


def course_booking_numbers(history: RequestHistory, terms: Collection[str], course: str) -> set[int]:
    """Return the bookings of all sections of a course in `terms`, with their exams and make-up classes."""
    numbers = set[int]()
    for term in terms:
        numbers |= program_requests(history, term, course)
    bookings = list(map(history.booking_by_number, numbers))
    # An exam or a make-up class may have any name, and may record a booking that an import has replaced since.
    listed = _numbers_ever_listed(bookings)
    for term in terms:
        for linked in history.bookings_for_class(term, listed):
            class_booking = history.booking_by_number(linked.requirements.class_booking)
            if linked.confirmed_seq and (not linked.owner or _is_make_up_for(history, linked, class_booking)):
                numbers.add(linked.number)
    return numbers | make_up_numbers(history, _in_timetable(history, bookings))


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


def was_ever_published(history: RequestHistory, address: str) -> bool:
    """Return whether a key or the name of a course or section was ever valid in a published term."""
    if find_class_by_key(history, address) is not None:
        return True
    for term in filter(history.is_published, reversed(history.terms)):
        for booking in history.candidates_by_name(term, [address]):
            for version in () if booking.owner else shown_versions(history, booking):
                if address in program_names(version.program, version.requirements).union(section_names(version)):
                    return True
    return False


def announced_denials(history: RequestHistory, bookings: Iterable[Booking]) -> dict[int, Times]:
    """Return, by number, the meetings of those denied requests that take place without a room.

    An imported list announces its sections, whereas any other denied request may never take place. A denial that was
    replaced keeps its past meetings, unless the section was dismissed.
    """
    denials = list(filter(is_announcement, bookings))
    if not denials:
        return {}
    trace = DenialTrace.around(history, denials)
    superseded = trace.superseded_meetings(ignores_attempts=True)
    announced = {}
    for denial in denials:
        times = Times.of(denial.hours) - superseded.get(denial.row, ALWAYS)
        # A class whose last meetings fall in a new break still gets their notices.
        calendar = denial.calendar and denial.calendar.without_breaks()
        if DatedTimes(times, denial.hours, calendar).times and not trace.last_replacement(denial).dismissed_seq:
            announced[denial.number] = times
    return announced


def open_announcements(history: RequestHistory, bookings: Iterable[Booking]) -> set[int]:
    """Return the numbers of the `announced_denials` that still wait for a room."""
    denials = list(filter(is_announcement, bookings))
    trace = DenialTrace.around(history, denials)
    return {denial.number for denial in denials if trace.is_open_despite_attempts(denial)}


def _bookings_named(history: RequestHistory, term: str, name: str) -> list[Booking]:
    candidates = history.candidates_by_name(term, [name])
    # A requester can give a booking any name.
    return [each for each in candidates if not each.owner and name in section_names(each)]


def _numbers_ever_listed(bookings: Iterable[Booking]) -> set[int]:
    """Keep the bookings that have ended too, because their meetings are reported as moved or cancelled."""
    numbers = set()
    for booking in bookings:
        if booking.confirmed_seq or (booking.state == DENIED and booking.requirements.has_list_row):
            numbers.add(booking.number)
    return numbers


def _in_timetable(history: RequestHistory, bookings: list[Booking]) -> list[Booking]:
    denials = announced_denials(history, bookings)
    return [
        booking
        for booking in bookings
        if booking.state in (CONFIRMED, CLOSED) or booking.past_placements or booking.number in denials
    ]


def make_up_numbers(history: RequestHistory, classes: Iterable[Booking]) -> set[int]:
    """Return the approved requests that the instructors of these classes made for them."""
    numbers = set[int]()
    for booking in classes:
        versions = map(booking.at, (booking.number, *booking.revision_seqs))
        for account in {account for version in versions for account in version.requirements.instructors}:
            requests = history.bookings_of_owner(account)
            numbers.update(request.number for request in requests if _is_make_up_for(history, request, booking))
    return numbers


def _is_make_up_for(history: RequestHistory, request: Booking, booking: Booking) -> bool:
    """Return whether an approved request records, or else has the name of, a class that its owner teaches."""
    term, class_term = request.term.name, booking.term.name
    is_in_year_of_class = is_year(history, term) and _overlap(history, term, class_term)
    if not request.confirmed_seq or not (term == class_term or is_in_year_of_class):
        return False
    if request.requirements.class_booking:
        # The servers only store the number, so any requester could send that of another lecturer's class.
        instructors = {*booking.requirements.instructors, *booking.at(request.number).requirements.instructors}
        return request.requirements.class_booking == booking.number and request.owner in instructors
    # A make-up class still takes place if the class has since got another name or lecturer.
    for version in (booking, booking.at(request.number)):
        names = map(normalize_name, (version.full_name, *section_names(version)))
        if request.owner in version.requirements.accounts and normalize_name(request.name) in names:
            return True
    return False
