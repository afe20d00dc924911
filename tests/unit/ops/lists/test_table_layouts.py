"""Which rows, columns and sheets of an import file are read as room requests, and which are skipped."""

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.lists.rooms import read_rooms
from tests.unit.ops.lists.files import workbook
from tests.unit.ops.lists.undated_lists import notes, read, read_file, sections

FACULTIES = {1: "Ingeniería", 2: "Ciencias"}


def programs(result):
    return [request.program for request in result.requests]


@pytest.mark.parametrize("titles", ["Subj,#", "Subject,No.", "Dept,Num", "Subject,Course ID", "Subj,Cat #"])
def test_a_number_after_a_subject_code_is_part_of_the_course(titles):
    result = read(f"{titles},Title,Sec,Days,Time\nBIOL,1400,Cells,A,MW,8-9\nBIOL,2300,Genes,A,TR,8-9\n")
    assert programs(result) == ["BIOL 1400", "BIOL 2300"]


def test_course_number_is_found_in_a_column_not_adjacent_to_the_subject():
    assert programs(read("Subj,Sec,#,Hours\nBIOL,A,1400,Mo 8-9\nBIOL,A,2300,Tu 8-9\n")) == ["BIOL 1400", "BIOL 2300"]


@pytest.mark.parametrize("text", ["#,Subject,Hours\n7,ART,Mo 8-9\n", "Subject,#,Hours\nART,1,Mo 8-9\n"])
def test_row_numbers_are_not_part_of_the_course(text):
    assert programs(read(text)) == ["ART"]


def test_rows_are_grouped_into_sections_by_course_registration_number():
    result = read("CRN,Title,Hours\n901,Art,Mo 8-9\n902,Art,Tu 8-9\n901,Art,We 8-9\n")
    assert [hours for *_, hours in sections(result)] == ["MO 08:00-09:00, WE 08:00-09:00", "TU 08:00-09:00"]
    assert len(read("CRN,Course,Sec,Hours\n901,Art,A,Mo 8-9\n902,Art,A,Tu 8-9\n").requests) == 2
    assert result.requests[1].transaction_id == read("Course,Hours\nArt,Tu 8-9\n").requests[0].transaction_id


@pytest.mark.parametrize("hours", ["Tu 8-9", "Mo 8-9"])
def test_merging_rows_that_differ_in_an_unknown_column_is_reported(hours):
    text = "No,Subject,{},Sec,Hours\n1,Biology,1400,A,Mo 8-9\n2,Biology,2300,A," + hours
    [warning] = [note for note in read(text.format("Kennung")).notes if note.code == "merged_courses"]
    assert (warning.values, warning.lines) == (("Kennung",), (2, 3))
    assert notes(read(text.format("Room")), "merged_courses") == []


@pytest.mark.parametrize("title", ["College", "Coll Code"])
def test_college_column_sets_the_faculty_unless_a_faculty_is_given(title):
    data = f"Course,{title},Faculty,Hours\nOptics,Ciencias,Dr. Ruiz,Mo 8-9\n".encode()
    assert read_list(data, ListOptions("T", FACULTIES)).requests[0].faculty_id == 2
    assert read_list(data, ListOptions("T", FACULTIES, faculty_id=1)).requests[0].faculty_id == 1


def test_faculty_column_that_contains_teacher_names_is_ignored():
    result = read("Course,Faculty,Sec,Hours\nArt,ABC,1,Mo 8-9\nArt,XYZ,1,Tu 8-9\n")
    assert (len(result.requests), notes(result, "teachers")) == (1, [()])
    misspelled = read("Course,Faculty,Hours\nArt,Ingeniería,Mo 8-9\nLaw,Ingeneria,Tu 8-9\n")
    assert [row.reasons[0].code for row in misspelled.skipped_rows] == ["bad_faculty"]


@pytest.mark.parametrize(
    ("text", "code", "columns"),
    [
        ("Course,Unit,Hours\nArt,Ciencias,Mo 8-9\n", "no_faculty", "program,-,hours"),
        ("Course,Faculty,Pattern,Start,End\nArt,2,MWF,8:00,9:00\n", "no_days", "program,faculty,-,from,until"),
        ("Course,Faculty,Time\nArt,2,8 am - 9 am\n", "no_days", "program,faculty,hours"),
    ],
)
def test_error_names_the_missing_column(text, code, columns):
    with pytest.raises(InvalidImportFile) as raised:
        read_list(text.encode(), ListOptions("T", FACULTIES))
    roles = [column.role for column in raised.value.table.columns]
    assert (raised.value.diagnostic.code, ",".join(roles)) == (code, columns)


def test_days_without_times_are_reported():
    assert notes(read("Course,Seats,Days\nArt,20,MWF\n"), "unread_days") == [()]
    assert notes(read("Course,Seats,Days\nArt,20,varies\n"), "no_times") == [(2,)]


def test_total_rows_are_skipped():
    result = read(
        "Program;Classrooms;Labs\nCivil;2;1\nMining;1;0\nEngineering Total;3;1\nArt;1;0\nTotal Art;1;0\n"
        "Law;2;0\nTotal Quality Management;2;0\nSuma;4;0\n-----;;\nGRAND TOTAL:;8;1\n"
    )
    assert programs(result) == ["Civil", "Mining", "Art", "Law", "Total Quality Management"]
    assert notes(result, "total") == [(4, 6, 9, 11)]
    assert len(read_rooms(b"Room;Seats\n101;30\nGrand total;30\nTotale;30\n").rooms) == 1


@pytest.mark.parametrize(
    ("title", "cells", "requests"),
    [
        ("Level;Lecturer", ("100;Ruiz", "100;Ruiz"), 1),
        ("No;Lecturer", ("1;Ruiz", "2;Ruiz"), 1),
        ("Level;Lecture Hall", ("100;Main", "200;Main"), 1),
        ("Level;Lecture Hall", ("100;Main", "100;Annex"), 2),
        ("Building;Room", ("North;101", "South;101"), 2),
        ("Lecturer;Room", ("Ruiz;TBA", "Okoye;TBA"), 2),
    ],
)
def test_duplicate_lecture_rows_are_merged_but_parallel_classes_stay_separate(title, cells, requests):
    result = read(f"{title};Course;Hours\n" + "".join(f"{cell};French;Th 8-10\n" for cell in cells))
    assert len(result.requests) == requests
    assert notes(result, "equal" if requests == 1 else "repeated") == [(3,)]


def merged(rows, *ranges):
    def change(book, sheet):
        for first, last, column in ranges:
            sheet.merge_range(first, column, last, column, rows[first][column], book.add_format())

    return workbook(rows, change=change)


def test_a_course_on_two_merged_lines_is_one_request():
    rows = [["Course", "Students", "Hours"], ["(VIRTUAL)", 30, "Mo 7-10"], ["Quality"], ["Security", 30, "Tu 9-11"]]
    result = read_file(merged(rows, (1, 2, 1), (1, 2, 2)))
    assert programs(result) == ["(VIRTUAL) Quality", "Security"]
    assert list(result.source_rows.values()) == [[("Hoja1", 2), ("Hoja1", 3)], [("Hoja1", 4)]]
    assert notes(result, "continued") == [(3,)]


def test_merged_row_with_two_teachers_creates_one_request():
    rows = [["Program", "Classrooms", "Teacher"], ["Art", 2, "Ruiz"], ["", "", "Okoye"]]
    assert programs(read_file(merged(rows, (1, 2, 0), (1, 2, 1)))) == ["Art"]


def test_courses_that_share_a_merged_time_stay_separate():
    result = read_file(merged([["Hours", "Course"], ["Mo 8-10", "Art"], ["", "Law"]], (1, 2, 0)))
    assert (programs(result), notes(result, "shared_cells")) == (["Art", "Law"], [(3,)])


def test_hidden_rows_are_skipped():
    def hide(_, sheet):
        sheet.set_row(0, options={"hidden": True})
        sheet.set_row(2, options={"hidden": True})
        sheet.set_row(3, 0)

    result = read_file(workbook([["Course", "Seats"], ["Art", 9], ["Canceled", 9], ["Flat", 9]], change=hide))
    assert (programs(result), notes(result, "hidden")) == (["Art"], [(3, 4)])


def test_section_records_all_of_its_source_rows():
    header = ["Course", "Sec", "Hours", "Weeks"]
    north = [header, ["Art", "A", "Mo 8-9", "1-4"], ["Law", "A", "Mo 8-9"], ["Art", "A", "Mo 8-9", "5-8"]]
    south = [header, ["Art", "A", "We 8-9", "1-8"], ["Art", "A", "We 8-9", "1-8"], ["Art", "A", "Wed 8-9", "1-8"]]
    result = read_file(workbook(north, south, names="N,S"), sheets=["N", "S"])
    assert [result.source_rows[request.transaction_id] for request in result.requests] == [
        [("N", 2), ("N", 4), ("S", 2), ("S", 3), ("S", 4)],
        [("N", 3)],
    ]
    assert list(read("Course;Hours\nArt;Mo 8-9\n").source_rows.values()) == [[(None, 2)]]


def test_sheets_with_the_same_columns_are_reported_and_can_be_imported_together():
    data = workbook(
        [["Cupo", "Aula", "Tipo"], [20, "S1", "Lab"]],
        [["Room", "Seats"], ["N1", 30], ["N2", 30]],
        [["Lecture", "Room", "Seats"], ["Art", "N1", 25]],
        names="South,North,Timetable",
    )
    result = read_rooms(data)
    assert ([room.id for room in result.rooms], result.similar_sheets) == (["N1", "N2"], ["South"])
    result = read_rooms(data, sheets=["*"])
    assert [room[:4] for room in result.rooms] == [
        ("S1", "lab", "South", 20),
        ("N1", "classroom", "North", 30),
        ("N2", "classroom", "North", 30),
    ]
    assert [note.values for note in result.notes if "sheets" in note.code] == [("South, North", "Timetable")]
    assert not read_rooms(data, sheets=["North"]).similar_sheets


@pytest.mark.parametrize("title", ["display_name", "Shown as", "Se muestra como"])
def test_the_displayed_name_in_an_export_is_not_imported(title):
    exported = read(f"program,group,hours,{title}\nAlgebra,01,Mo 8-10,Rings 02\n")
    assert exported.requests == read("program,group,hours\nAlgebra,01,Mo 8-10\n").requests
