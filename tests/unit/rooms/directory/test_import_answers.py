"""The answers that imports keep in the directory."""

from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import HEADERS_PER_FACULTY_MAX, ROOM_LISTS
from tests.unit.rooms.directory.office import grant, holder_of
from tests.unit.rooms.directory.sample_changes import ANSWERS


def test_answers_are_logged_once(office):
    assert office.change(ANSWERS) == office.change(ANSWERS) == "ACCEPTED"
    assert len(office.events("ImportAnswersSaved")) == 1


def test_titles_are_saved_with_the_answers(office):
    titled = ANSWERS._replace(titles=("Course", "Type"))
    assert (office.change(titled), office.directory.import_answers) == ("ACCEPTED", [titled])


def test_coordinator_drops_only_the_answers_of_their_faculty(office):
    office.change(ANSWERS)
    coordinator = holder_of(office.add(grant("ana", "program:1/*")))
    assert office.change(ImportAnswersSaved("header", (1, 2)), coordinator) == "FORBIDDEN"
    assert office.change(ImportAnswersSaved("header", (1,)), coordinator) == "ACCEPTED"
    assert office.directory.import_answers == [ANSWERS._replace(faculty_ids=(2,))]


def test_faculty_with_too_many_headers_loses_only_its_oldest(office):
    office.change(ANSWERS)
    for number in range(HEADERS_PER_FACULTY_MAX):
        office.change(ANSWERS._replace(header=str(number), faculty_ids=(1,)))
    owners = [record.faculty_ids for record in office.directory.import_answers]
    assert owners == [(1,)] * HEADERS_PER_FACULTY_MAX + [(2,)]


TABLE = ImportAnswersSaved("table", (1,), titles=("Course",), tables=(((0, "program"),),))


def test_tables_displace_no_answers(office):
    office.change(ANSWERS)
    for number in range(HEADERS_PER_FACULTY_MAX + 1):
        office.change(TABLE._replace(header=str(number)))
    assert office.directory.import_answers[HEADERS_PER_FACULTY_MAX:] == [ANSWERS]


def test_coordinator_cannot_answer_for_room_lists(office):
    coordinator = holder_of(office.add(grant("ana", "program:1/*")))
    assert office.change(TABLE._replace(faculty_ids=(ROOM_LISTS,)), coordinator) == "FORBIDDEN"
