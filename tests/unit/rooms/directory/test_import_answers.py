"""The answers that imports keep in the directory."""

from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import (
    HEADERS_PER_FACULTY_MAX,
    NAMED_HEADERS_PER_FACULTY_MAX,
    ROOM_LISTS,
)
from tests.unit.rooms.directory.office import Office, grant, holder_of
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


def test_answers_of_a_list_replace_only_its_own(office):
    lists = [ANSWERS._replace(list_name=name) for name in (None, "", "evening")]
    for answers in lists:
        office.change(answers)
    office.change(ImportAnswersSaved("header", (1, 2), list_name=""))
    assert office.directory.import_answers == [lists[2], lists[0]]


def test_named_answers_have_their_own_limit(office):
    office.change(ANSWERS)
    for number in range(NAMED_HEADERS_PER_FACULTY_MAX + 1):
        office.change(ANSWERS._replace(list_name=str(number)))
    assert [record.list_name for record in office.directory.import_answers[-2:]] == ["1", None]


def test_even_an_empty_name_needs_level_7():
    office = Office(format_level=6)
    assert office.change(ANSWERS._replace(list_name="")) == "NOT_ACTIVATED"
    assert office.change(ANSWERS) == "ACCEPTED"
