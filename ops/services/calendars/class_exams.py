"""Find the classes whose students take an exam, or attend another booking that staff made for them."""

from collections import defaultdict
from collections.abc import Collection, Iterator

from ops.services.calendars.class_chains import ClassChain, ClassMember, TermChains, is_short_booking, members_of
from ops.services.calendars.published_bookings import was_shown
from ops.services.calendars.section_lists import means_all_sections, parse_section_list
from projections.rooms.domain.name_matching import name_key
from projections.rooms.history.booking import Booking
from projections.rooms.queries.timetable import program_names, section_names


def find_exams(chains: TermChains, chain: ClassChain, terms: Collection[str]) -> list[Booking]:
    """Return a class's exams in `terms`, whatever their states."""
    numbers = {booking.number for booking in chain.bookings}
    courses = set().union(*map(_course_names, chain.bookings))
    linked = (exam for term in terms for exam in chains.history.bookings_for_class(term, numbers))
    exams = {exam.number: exam for exam in linked if not exam.owner}
    for course in courses:
        sections = chains.index(_CourseSections, course)
        for term in terms:
            for exam, classes in sections.exams_in(term):
                if exam.number not in numbers and chain in classes:
                    exams[exam.number] = exam
    return list(exams.values())


def find_examined_classes(chains: TermChains, booking: Booking) -> set[ClassChain]:
    """Return the classes whose students attend a short booking. Other short bookings are left out."""
    classes = set[ClassChain]()
    for course in _course_names(booking):
        sections = chains.index(_CourseSections, course)
        classes |= sections.regular & sections.classes_of_exam(booking)
    return classes


def _course_names(booking: Booking) -> set[str]:
    if not booking.requirements.group:
        return set(section_names(booking))
    return program_names(booking.program, booking.requirements).difference(section_names(booking))


class _CourseSections:
    """The classes of one course, indexed by what an exam can have in common with them.

    `regular` has those that last more than a few weeks, and so are no exams themselves.
    """

    def __init__(self, chains: TermChains, course: str) -> None:
        self._chains = chains
        self._course = course
        self._exams: dict[str, list[tuple[Booking, set[ClassChain]]]] = {}
        self._regular_namesakes: dict[str, list[ClassMember]] = {}
        bookings = [each for each in chains.history.candidates_by_name(chains.term, [course]) if self._has_course(each)]
        self._classes = chains.chains_of(
            member for booking in filter(self._is_shown, bookings) for member in members_of(booking)
        )
        shown = {chain: self._shown_part(chain) for chain in self._classes}
        self.regular = {chain for chain in self._classes if not shown[chain].is_short}
        self._ended = {chain for chain in self._classes if shown[chain].has_ended}
        self._by_crn = defaultdict[str, set[ClassChain]](set)
        self._by_name = defaultdict[str, set[ClassChain]](set)
        self._by_faculty = defaultdict[int, set[ClassChain]](set)
        faculties_by_name = defaultdict[str, set[int]](set)
        for chain in self._classes:
            for member in shown[chain].members:
                self._by_faculty[member.faculty_id].add(chain)
                if member.crn and chain in self.regular:
                    self._by_crn[member.crn].add(chain)
            for member in shown[chain].current_members:
                for name in member.names:
                    self._by_name[name_key(name)].add(chain)
                if chain in self.regular:
                    faculties_by_name[member.name].add(member.faculty_id)
        # Faculties may share a course's sections, but then no two of those have the same name.
        self._has_unrelated_namesakes = any(len(faculty_ids) > 1 for faculty_ids in faculties_by_name.values())

    def _has_course(self, booking: Booking) -> bool:
        return self._course in _course_names(booking)

    def _is_shown(self, booking: Booking) -> bool:
        """A request that visitors never saw must not change their exams. Only staff see a draft, and see all of it."""
        return not self._chains.history.is_published(self._chains.term) or was_shown(booking)

    def _shown_part(self, chain: ClassChain) -> ClassChain:
        return ClassChain([member for member in chain.members if self._is_shown(member.booking)])

    def exams_in(self, term: str) -> list[tuple[Booking, set[ClassChain]]]:
        """Return the bookings that may be the course's exams and record no class, each with its classes."""
        if term not in self._exams:
            exams = self._exams[term] = []
            # The index of names does not know where the course ends in a further name such as `MATH 101 01, 02`.
            for booking in self._chains.history.candidates_by_text(term, self._course):
                if booking.owner:  # a requester can give a booking any name
                    continue
                if is_short_booking(booking) and not booking.requirements.class_booking:
                    exams.append((booking, self.classes_of_exam(booking)))
        return self._exams[term]

    def classes_of_exam(self, exam: Booking) -> set[ClassChain]:
        classes = set[ClassChain]()
        for member in members_of(exam):
            classes |= self._classes_of_member(member)
        return classes

    def _classes_of_member(self, exam: ClassMember) -> set[ClassChain]:
        classes = set[ClassChain]()
        for name in exam.names:
            section = self._section_in(name, exam)
            named = self._classes_named(name, exam) if section else set()
            # A section may really be called `1-3` or `ALL`.
            is_literal = not section or not self.regular.isdisjoint(named)
            if section and not is_literal and means_all_sections(section):
                classes.update(self._classes)
            elif section and not is_literal and len(listed := parse_section_list(section)) > 1:
                classes.update(*(self._classes_named(f"{self._course} {each}", exam) for each in listed))
            elif exam.crn in self._by_crn:
                return self._by_crn[exam.crn]
            else:
                classes.update(self._classes if section == "" else named)
        own_faculty = self._by_faculty.get(exam.faculty_id, set())
        if self._has_unrelated_namesakes and not self.regular.isdisjoint(own_faculty):
            return classes & own_faculty
        return classes

    def _section_in(self, name: str, exam: ClassMember) -> str | None:
        """Return the section in an exam's name: "" for the whole course, and None for another course."""
        if name == self._course:
            return ""
        # The course Physics 2 is not section 02 of Physics.
        is_other_course = name == exam.booking.registered_names[0] and exam.booking.program != self._course
        if is_other_course or not name.startswith(f"{self._course} "):
            return None
        return name.removeprefix(f"{self._course} ")

    def _classes_named(self, name: str, exam: ClassMember) -> set[ClassChain]:
        """A list follows the classes' names, whereas an exam that was booked by hand stays with its class."""
        classes = self._by_name.get(name_key(name), set())
        if not exam.booking.requirements.has_list_row:
            classes = set(self._chains.chains_of(self._members_named_then(name, exam))) or classes
        # A section that was dropped may have left its number to another one.
        is_name_taken = any(chain in self.regular and chain not in self._ended for chain in classes)
        return classes - self._ended if is_name_taken else classes

    def _members_named_then(self, name: str, exam: ClassMember) -> Iterator[ClassMember]:
        if name not in self._regular_namesakes:  # a series of single dates would otherwise search itself for each
            namesakes = self._chains.members_named(name)
            self._regular_namesakes[name] = [each for each in namesakes if self._chains.chain_of(each) in self.regular]
        for member in self._regular_namesakes[name]:
            is_earlier = member.booking.number < exam.booking.number
            if is_earlier and name in member.at(exam.booking.number).names and self._is_shown(member.booking):
                yield member
