"""A list is read only through its table of columns, which the log keeps."""

import shlex

import pytest

from ops.commands.rooms.options.import_files import print_warnings
from ops.lists.answers.meanings import Answers, ValueMeaning, parse_value_option
from ops.lists.rooms import read_rooms
from projections.rooms.directory.events import ImportAnswersSaved
from tests.unit.ops.lists.kept_tables import TableRegistrar, with_column

PLAIN = "Course,Section,Hours\nArt,A,Mo 8-9\nLaw,A,Mo 8-9\n"
NAMED = "Nombre,Course,Section,Hours\nAna,Art,A,Mo 8-9\nEva,Law,A,Mo 8-9\n"
BOTH, UNCHANGED = ["Art A", "Law A"], ["unchanged"] * 2


@pytest.fixture
def registrar():
    return TableRegistrar()


@pytest.mark.parametrize("title", ["XL Cap", "XL Act", "XL Rem", "Cross List Max"])
def test_counts_of_a_cross_listing_link_no_sections(registrar, title):
    assert not registrar.answer(with_column(PLAIN, title, 40, 40)).combinable_listings


@pytest.mark.parametrize(
    ("title", "role", "cells"),
    [
        ("XListings", "cross_listing", ("40", "40")),
        ("Room", "room", ("plain", "plain")),
        ("Status", "status", ("Open", "Cancelled")),
        ("Cancelled", "skip_flag", ("N", "Y")),
        ("Campus", "building", ("Main", "Online")),
    ],
)
def test_column_that_combines_or_skips_has_a_role_that_can_be_changed(registrar, title, role, cells):
    text = with_column(PLAIN, title, *cells)
    registrar.answer(text)
    assert registrar.roles()[title] == role
    registrar.answer(text, **{title: "-"})
    registrar.load(text, cross_listed=True)
    assert registrar.booked() == BOTH
    assert TableRegistrar().load(with_column(PLAIN, "Zeta", *cells), cross_listed=True, Zeta=role) == ["new"]


def test_unused_cells_keep_equal_rows_apart(registrar):
    text = "Course,Hours,Zeta\nArt,Mo 8-9,a\nArt,Mo 8-9,b\n"
    assert (registrar.load(text), registrar.load(text)) == (["new"] * 2, UNCHANGED)


def test_status_survives_a_dash_in_columns(registrar):
    text = with_column(PLAIN, "Status", "Open", "Cancelled")
    assert len(registrar.answer(text, columns="program,group,hours,-").requests) == 1


def test_status_survives_a_dash_in_answers_without_a_table(registrar):
    titles = "Course", "Section", "Hours", "Status"
    registrar.change(ImportAnswersSaved("bc7e2dacd196b209f8a264f8ed2398ad", (1,), ",,,-", titles=titles))
    text = with_column(PLAIN, "Status", "Open", "Cancelled")
    assert [len(registrar.answer(text).requests) for _ in range(2)] == [1, 1]
    assert "kept_columns" in registrar.notes()


def test_repeated_row_stays_one_class_despite_a_dash_for_its_room(registrar):
    text = "Course,Hours,Room,Zeta\nArt,Mo 8-9,plain,a\nArt,Mo 8-9,plain,b\n"
    assert registrar.load(text, columns="program,hours,-,-") == ["new"]


@pytest.mark.parametrize("was_empty", [False, True])
@pytest.mark.parametrize(
    ("title", "cell", "role"), [("Weeks", "1-7", "weeks"), ("Cupo", 20, "seats"), ("Carrera", "Civil", "-")]
)
def test_new_column_gets_a_lacking_role_but_joins_no_name(registrar, was_empty, title, cell, role):
    registrar.load(with_column(PLAIN, title, "", "") if was_empty else PLAIN)
    registrar.load(text := with_column(PLAIN, title, cell, cell))
    assert (registrar.roles()[title], registrar.booked()) == (role, BOTH)
    assert registrar.notes()["unused_column" if role == "-" else "new_role"] == (title,)
    assert registrar.answer(text).answers_to_save is None


def test_new_status_skips_rows_beside_an_earlier_one(registrar):
    registrar.answer(text := with_column(PLAIN, "Type", "Lecture", "Lab"))
    assert len(registrar.answer(with_column(text, "Status", "Open", "Cancelled")).requests) == 1


def test_kept_table_repeats_the_warnings_about_unused_columns(registrar):
    text = with_column(PLAIN, "Second slot", "Tu 14:00-16:00", "We 14:00-16:00")
    assert registrar.answer(text).notes == registrar.answer(text).notes != []


def test_only_the_first_preview_points_out_a_joined_name(registrar):
    registrar.answer(NAMED)
    assert registrar.notes() == {"joined_name": ("Nombre, Course", "Ana Art")}
    registrar.answer(NAMED)
    assert registrar.notes() == {}


def test_list_without_a_column_of_the_name_needs_one_confirmation(registrar):
    registrar.load(NAMED)
    assert [note.values for note in registrar.answer(PLAIN).unusable_answers] == [("Nombre",)]
    assert not registrar.answer(PLAIN).unusable_answers
    assert registrar.answer(NAMED).requests[0].program == "Ana Art"


@pytest.mark.parametrize("first_import", [TableRegistrar.load, TableRegistrar.load_without_table])
@pytest.mark.parametrize("event", ["none", "undo", "interruption", "second correction"])
def test_corrected_role_renames_the_bookings(registrar, first_import, event):
    first_import(registrar, NAMED)
    if event == "second correction":
        registrar.answer(NAMED, Section="-")
    registrar.answer(NAMED, Nombre="instructor", Section="group")
    if event in ("none", "undo"):
        registrar.send("")
    if event == "undo":
        registrar.undo()
        assert registrar.booked() == ["Ana Art A", "Eva Law A"]
    registrar.load(NAMED.replace("8-9", "10-11"))
    assert (registrar.booked(), registrar.count("Reserved")) == (BOTH, 2)


def test_forgotten_and_temporary_tables_still_find_their_bookings(registrar):
    registrar.load(NAMED, columns="-,program,group,hours")
    for answers in ({}, {"Nombre": "-"}, {"forgets": True}):
        assert registrar.load(NAMED, **answers) == ["changed"] * 2


@pytest.mark.parametrize(
    "text",
    [
        "Nombre,Course,Section,Hours\nAna,Art,A,Mo 8-9\nEva,Art,A,Tu 8-9\n",
        "Nombre,Course,Classrooms\nAna,Art,1\n",
        with_column(NAMED, "Room", "plain", "plain"),
    ],
    ids=["joined rows", "no times", "cross-listed"],
)
def test_corrected_role_replaces_what_cannot_be_renamed(registrar, text):
    registrar.load(text, cross_listed=True)
    registrar.load(text, Nombre="instructor", Course="program")
    assert [name[:3] for name in registrar.booked()] == ["Art"]
    assert registrar.load(text) == ["unchanged"]


def test_correction_neither_revives_a_released_row_nor_loses_an_unclear_one(registrar):
    registrar.load(NAMED)
    registrar.release(0)
    registrar.load(NAMED.replace("Law,A,Mo", "Law,A,Xq"), Nombre="instructor")
    assert (registrar.booked(), list(registrar.report.missing_bookings)) == (["Eva Law A"], [])


@pytest.mark.parametrize("order", [1, -1])
def test_similar_lists_that_were_booked_without_tables_keep_their_own_names(registrar, order):
    lists = ["Course,Section,Hours\nZoo,A,Tu 8-9\n", NAMED][::order]
    for load in (registrar.load_without_table, registrar.load, registrar.load):
        for text in lists:
            load(text)
            assert not registrar.imported.unusable_answers
        assert registrar.booked() == ["Ana Art A", "Eva Law A", "Zoo A"]


def test_new_sections_that_only_a_new_column_tells_apart_need_a_decision(registrar):
    registrar.load("Course,Hours\nArt,Mo 8-9\n")
    imported = registrar.answer("Course,Section,Hours\nArt,A,Mo 8-9\nLaw,A,Mo 8-9\nLaw,B,Mo 8-9\n")
    assert [(note.code, note.values) for note in imported.unusable_answers] == [("merged_sections", ("Section",))]


@pytest.mark.parametrize("order", [1, -1])
def test_guessed_table_does_not_stop_another_list_of_the_faculty(registrar, order):
    lists = [("classes", PLAIN + "Law,B,Mo 8-9\n"), ("clubs", "Course,Hours\nChoir,Tu 18-20\n")][::order]
    for kind in ("new", "unchanged"):
        for name, text in lists:
            assert set(registrar.load(text, list_name=name)) == {kind}
            assert not registrar.imported.unusable_answers
        assert registrar.booked() == ["Art A", "Choir", "Law A", "Law B"]
    assert registrar.answer("Course,Section,Hours\nZoo,C,Fr 8-9\n", list_name="classes").requests[0].fit.group == "C"


@pytest.mark.parametrize(("first", "second"), [(NAMED, PLAIN), ("Course,Hours\nArt,Mo 8-9\n", PLAIN + "Law,B,Mo 8-9")])
def test_guessed_table_does_not_stop_the_first_import_of_a_term(registrar, first, second):
    registrar.answer(first)
    imported = registrar.answer(second)
    assert not imported.unusable_answers
    assert [request.names[0] for request in imported.requests][:2] == BOTH


def test_second_list_uses_its_sections_before_a_course_has_two(registrar):
    registrar.load("Course,Hours\nChoir,Tu 18-20\n", list_name="clubs")
    registrar.load(PLAIN, list_name="classes")
    assert registrar.load(PLAIN + "Law,B,Mo 8-9\n", list_name="classes") == [*UNCHANGED, "new"]


def test_guessed_table_keeps_its_names_in_a_new_term_if_a_new_column_tells_nothing_apart(registrar):
    registrar.answer("Course,Hours\nArt,Mo 8-9\n")
    registrar.load(PLAIN)
    assert registrar.booked() == ["Art", "Law"]


def test_guessed_table_of_exams_does_not_stop_them_because_classes_are_booked(registrar):
    registrar.load(PLAIN)
    registrar.answer("Course,Section,Date,Start,End\nArt,A,2026-12-15,10:00,12:00\n", list_name="exams")
    assert not registrar.answer(
        "Course,Date,Start,End\nArt,2026-12-15,10:00,12:00\n", list_name="exams"
    ).unusable_answers


def test_guessed_tables_that_disagree_do_not_stop_a_new_list(registrar):
    registrar.answer("Faculty,Course,Hours\n1,Art,Mo 8-9\n")
    for faculties in ((1, 1), (2, 2), (1, 2)):
        assert not registrar.answer(with_column(PLAIN, "Faculty", *faculties)).unusable_answers
    for _ in range(2):
        registrar.load(with_column(PLAIN, "Faculty", 1, 2))
        assert (len(registrar.booked()), registrar.imported.unusable_answers) == (2, [])


def test_chosen_answer_stops_even_a_list_without_bookings(registrar):
    registrar.answer(with_column(PLAIN, "Active", "Y", "N"), "Active:N=skip")
    assert [note.code for note in registrar.answer(PLAIN, list_name="clubs").unusable_answers] == [
        "missing_skip_column"
    ]


def test_guessed_table_protects_bookings_that_have_no_origin(registrar):
    registrar.answer(NAMED)
    registrar.send_as_released("")
    assert registrar.answer(PLAIN).unusable_answers


LINKED = [
    with_column(PLAIN, "XListings", "Law A", "Art A"),
    with_column(PLAIN, "Room", "plain", "plain"),
    with_column(PLAIN + "Zoo,A,Tu 8-9\n", "Room", "plain", "plain", "Online"),
]
DASH = "program,group,hours,-"


@pytest.mark.parametrize("text", LINKED)
def test_dash_in_columns_still_combines_new_sections_on_request(registrar, text):
    assert registrar.load(text, columns=DASH, cross_listed=True) == ["new"]
    assert registrar.imported.requests[0].room == ""
    seq = registrar.seq
    for cross_listed in (True, False):
        assert set(registrar.load(text, columns=DASH, cross_listed=cross_listed)) == {"unchanged"}
    assert registrar.seq == seq


@pytest.mark.parametrize("text", LINKED)
def test_dash_in_columns_leaves_separate_bookings_alone(registrar, text):
    assert registrar.load(text, columns=DASH) == ["new"] * 2
    assert registrar.load(text, columns=DASH, cross_listed=True) == UNCHANGED


def test_dash_in_columns_combines_nothing_beside_a_named_column_or_an_unused_one(registrar):
    text = with_column(LINKED[0], "Room", "plain", "large")
    assert not registrar.answer(text, columns=DASH + ",room").combinable_listings
    assert not registrar.answer(LINKED[0], columns=DASH, XListings="-").combinable_listings


def test_added_column_takes_over_once_the_earlier_one_is_gone(registrar):
    registrar.answer(text := with_column(PLAIN, "Students", 20, 20))
    registrar.answer(with_column(text, "Enrollment", 80, 80))
    assert registrar.answer(with_column(PLAIN, "Enrollment", 80, 80)).requests[0].fit.seats == 80


def test_retitled_column_keeps_its_place_in_the_name(registrar):
    registrar.load(NAMED)
    assert [registrar.load(NAMED.replace("Nombre", "Carrera")) for _ in range(2)] == [UNCHANGED] * 2


def test_exams_do_not_inherit_the_table_of_the_classes(registrar):
    registrar.load(with_column(PLAIN, "Exam Date", "2026-12-15", "2026-12-16"))
    exams = "Course,Section,Hours,Exam Date\nArt,A,10:00-12:00,2026-12-15\n"
    assert registrar.load(exams, list_name="exams") == ["new"]


def test_sections_that_share_an_unknown_place_stay_together(registrar):
    registrar.load(with_column(PLAIN, "Location", "plain", "plain"), cross_listed=True)
    assert registrar.load(with_column(PLAIN, "Location", "Old Mill", "Old Mill")) == ["unchanged"]


def test_faculty_without_a_table_takes_that_of_the_list(registrar):
    registrar.answer(with_column(NAMED, "Faculty", 1, 1), Nombre="instructor")
    for faculties in ((1, 2), (2, 2)):
        imported = registrar.answer(with_column(NAMED, "Faculty", *faculties))
        assert (imported.requests[1].program, imported.unusable_answers) == ("Law", [])


def test_faculties_with_different_names_need_a_decision(registrar):
    registrar.answer(with_column(NAMED, "Faculty", 1, 1), Nombre="instructor")
    registrar.answer(with_column(NAMED, "Faculty", 2, 2))
    assert registrar.answer(with_column(NAMED, "Faculty", 1, 2)).unusable_answers[0].code == "other_columns"


def test_table_passes_no_meanings_to_another_faculty(registrar):
    registrar.answer(with_column(NAMED, "Faculty", 1, 1), "Nombre:Eva=skip")
    registrar.answer(with_column(NAMED, "Faculty", 1, 2))
    assert [len(registrar.answer(with_column(NAMED, "Faculty", each, each)).requests) for each in (1, 2)] == [1, 2]


def test_room_list_keeps_roles_meanings_and_kinds(registrar):
    def read(text, **options):
        return read_rooms(text.encode(), directory=registrar.history.directory, **options)

    text = "Room,Size,Type,Open\nB1,40,TD,Y\nP1,24,TP,Y\nX1,40,TD,N\n"
    answers = Answers([ValueMeaning("Open", "N", "skip")], roles=[("Size", "seats")])
    first = read(text, answers=answers, kinds={"TP": "lab"})
    registrar.change(first.answers_to_save)
    assert (read(text).rooms, read(text).answers_to_save) == (first.rooms, None)
    assert read("Name," + text.replace("\n", "\nx,")[:-2]).rooms == first.rooms
    assert read(text, kinds={"TP": "classroom"}).rooms[1].kind == "classroom"
    assert [problem.code for problem in read(text + "Z1,9,TD,Soon\n").problems] == ["new_value"]
    assert not read(text + "Z1,9,TD,Soon\n", answers=answers).problems
    assert [problem.code for problem in read(text.replace("Open", "Zeta")).problems] == ["missing_room_column"]
    registrar.change(read(text, answers=Answers(forgets=True)).answers_to_save)
    assert len(read(text).rooms) == 3


def test_rooms_that_a_kept_meaning_skips_are_counted_in_a_warning(registrar, capsys):
    def read(*meanings):
        text = b"Room,Seats,Summer Use\nNorth,30,Y\nSouth,40,N\nWest,50,N\n"
        imported = read_rooms(text, directory=registrar.history.directory, answers=Answers(meanings))
        print_warnings(imported.notes)
        return imported, " ".join(capsys.readouterr().err.split())

    first, warning = read(skip := ValueMeaning("Summer Use", "N", "skip"))
    registrar.change(first.answers_to_save)
    assert (warning, read(skip)[1]) == ("", "")
    later, warning = read()
    assert (len(later.rooms), "leaves out 2 of the rooms" in warning) == (1, True)
    restored, warning = read(parse_value_option(shlex.split(warning)[-1]))
    assert (len(restored.rooms), warning) == (3, "")
