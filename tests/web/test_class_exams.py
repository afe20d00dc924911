"""An exam or a make-up class reaches the students of its class, and no others."""

import pytest

from ops.services.calendars.class_bookings import course_booking_numbers, section_booking_numbers
from ops.services.calendars.section_lists import means_all_sections, parse_section_list
from projections.rooms.domain.attribution import PROXY, Attribution
from tests.unit.rooms.planning.office import day
from tests.unit.rooms.ruled_campus import NEXT_WEEK, TERM, RuledCampus, on, weekly
from tests.web.imported_campus import opened_imported_campus
from tests.web.student_campus import parse

ROWS = "41872,Physics,01,25,Mo 10-12", "40355,Physics,02,25,Tu 10-12", "47719,Physics,03,25,We 10-12"
RENUMBERED = "40355,Physics,01,25,Tu 10-12", "47719,Physics,02,25,We 10-12"
KEYS = "Physics 01~T~1", "Physics 02~T~1", "Physics 03~T~1"
EXAM_DAY = day(6, "Fr")
EVA, LUIS = "eva@example.edu", "luis@example.edu"


@pytest.fixture
def campus(tmp_path):
    with opened_imported_campus(tmp_path) as campus:
        yield campus


def exam(section, crn="", hour=8):
    return f'{crn},Physics,"{section}",25,{EXAM_DAY},{hour}:00-{hour + 1}:00'


def exam_hours(campus, *addresses):
    return [[start.hour for start in campus.starts(each) if start.date() == EXAM_DAY] for each in addresses]


@pytest.mark.parametrize(
    ("text", "sections"),
    [
        ("01, 02", "1 2"),
        ("01/02", "1 2"),
        ("1-3", "1 2 3"),
        ("001 – 003, 7", "1 2 3 7"),
        ("1, 2, and 4", "1 2 4"),
        ("1 y 2", "1 2"),
        ("1 a 3", "1 2 3"),
        ("A & B", "a b"),
        ("A-C", "a b c"),
        ("D, E, F", "d e f"),
        ("L1-L3", "l1 l2 l3"),
        ("1-2-4", "1 2 4"),
        ("A-1", "a-1"),
    ],
)
def test_section_list(text, sections):
    assert parse_section_list(text) == sections.split()


def test_words_for_all_sections():
    assert all(map(means_all_sections, ("ALL", "All sections", "Todos", "Todas las secciones", "(all)", "*")))
    assert not any(map(means_all_sections, ("A", "AL1", "All but 02")))


def test_common_exams_reach_the_sections_that_they_list(campus):
    campus.import_rows(*ROWS)
    campus.import_exams(exam("01, 02"), exam("2-3", hour=10), exam("Todos", hour=12), exam("3", hour=14))
    expected = [[8, 12], [8, 10, 12], [10, 12, 14]]
    assert exam_hours(campus, *KEYS) == expected
    assert exam_hours(campus, "Physics 01", "Physics 02", "Physics 03") == expected


def test_exam_in_the_search_links_to_its_class_or_else_to_the_course(campus):
    campus.import_rows(*ROWS)
    campus.import_exams(exam("Final", crn=40355), exam("ALL", hour=10))
    results = parse(campus.get("/buscar", q="physics"))
    assert results.link("Physics Final")["href"] == "/horario/semana?grupo=Physics+02~T~1"
    assert results.link("Physics ALL")["href"] == "/horario/semana?programa=Physics"


def test_section_whose_name_looks_like_a_list_keeps_its_exam(campus):
    campus.import_rows(*ROWS, "45000,Physics,1-2,25,Th 10-12")
    campus.import_exams(exam("1-2"))
    assert exam_hours(campus, *KEYS, "Physics 1-2~T~1") == [[], [], [], [8]]


def test_exam_of_another_course_with_a_similar_name_is_left_out(campus):
    campus.import_rows(*ROWS)
    campus.import_exams(f",Physics 2,,25,{EXAM_DAY},8:00-9:00", f",Physics 2,01,25,{EXAM_DAY},10:00-11:00")
    assert exam_hours(campus, *KEYS) == [[], [], []]


def test_imported_exam_follows_its_crn_or_else_the_present_name(campus):
    campus.import_rows(*ROWS)
    campus.import_exams(exam("02", crn=40355), exam("01", hour=10), exam("", crn=47719, hour=12))
    campus.advance(2)
    campus.import_rows(*RENUMBERED)
    assert exam_hours(campus, *KEYS) == [[], [8, 10], [12]]


def test_exam_stays_with_the_namesake_of_its_faculty(campus):
    campus.import_rows(",Physics,01,25,Mo 10-12")
    campus.import_rows(",Physics,01,25,Tu 10-12", faculty=2)
    campus.import_exams(exam("01"), exam("ALL", hour=10), faculty=2)
    assert exam_hours(campus, "Physics 01~T~1", "Physics 01~T~2") == [[], [8, 10]]


def test_exam_from_another_faculty_reaches_a_class_without_namesakes(campus):
    campus.import_rows(*ROWS)
    campus.import_exams(exam("01"), faculty=2)
    assert exam_hours(campus, *KEYS) == [[8], [], []]


def test_exam_booked_by_hand_stays_with_its_class(campus):
    campus.import_rows(*ROWS)
    request = "request", "--faculty", 1, "Physics", 1, 0, "--group", "02", "--when"
    campus.run(*request, f"{EXAM_DAY} 8-9")
    number = campus.booking("Physics", day(1, "We")).number
    campus.run(*request, f"{EXAM_DAY} 10-11", "--detail", f"class_booking={number}")
    campus.import_rows(*RENUMBERED)
    assert exam_hours(campus, *KEYS) == [[], [8], [10]]


@pytest.mark.parametrize(("requester", "is_shown"), [(EVA, True), (LUIS, False)])
def test_make_up_class_counts_only_if_its_owner_teaches_the_recorded_class(requester, is_shown):
    campus = RuledCampus()
    campus.book("first", weekly("MO 08:00-10:00", group="01", accounts=(EVA,)))
    campus.book("second", weekly("TU 08:00-10:00", group="02", accounts=(EVA, LUIS)))
    details = ("class_booking", str(campus.booking("first").number)), ("title", "Algebra 02")
    campus.ask("make-up", on(NEXT_WEEK, details=details), by=Attribution(requester, PROXY, role="requester"))
    campus.answer("make-up")
    make_up = campus.booking("make-up")
    assert make_up.confirmed_seq
    assert (make_up.number in section_booking_numbers(campus.history, [TERM], f"Algebra 01~{TERM}~1")) == is_shown
    assert make_up.number not in section_booking_numbers(campus.history, [TERM], f"Algebra 02~{TERM}~1")
    assert (make_up.number in course_booking_numbers(campus.history, [TERM], "Algebra")) == is_shown


def test_list_cannot_name_a_class_by_number(campus):
    """Such a column comes from an export, whose numbers are those of another term or cluster."""
    campus.import_rows("41872,Physics,01,25,Tu 10-12", "40355,Physics,02,25,We 10-12")
    number = campus.booking("Physics", day(1, "We")).number
    header = "Course,Section,Students,Date,Time,detail:class_booking\n"
    campus.import_rows(f"Physics,01,25,{EXAM_DAY},8-9,{number}", header=header, options=("--list", "exams"))
    assert exam_hours(campus, "Physics 01~T~1", "Physics 02~T~1") == [[8], []]


def test_course_has_the_exams_that_record_its_classes(campus):
    campus.import_rows(*ROWS)
    number = campus.booking("Physics", day(1, "We")).number
    campus.run("request", "--faculty", 1, "Oral", 1, 0, "--when", f"{EXAM_DAY} 8-9", "--class", number)
    assert campus.booking("Oral", EXAM_DAY).number in course_booking_numbers(campus.campus.history, ["T"], "Physics")
    assert exam_hours(campus, *KEYS) == [[], [], [8]]
