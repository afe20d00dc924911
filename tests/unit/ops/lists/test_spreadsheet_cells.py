"""Cells are read as a spreadsheet displays them, and whatever Aulario writes can be read back."""

from io import BytesIO, StringIO
from zipfile import ZipFile

import pytest

from es.name_validation import is_name
from ops.config.catalog_file import format_catalog_csv, load_catalog
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.rooms import read_rooms
from ops.text.output_formats import write_csv
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import week_texts
from tests.unit.ops.lists.files import open_document, workbook
from tests.unit.ops.lists.undated_lists import notes, read, read_file, sections


def workbook_with_formats(rows, *cells):
    """Return a workbook with additional cells, each given as its address, number and number format."""

    def change(book, sheet):
        for address, value, code in cells:
            sheet.write_number(address, value, book.add_format({"num_format": code}))

    return workbook(rows, change=change)


def ods_with(rows, *replacements):
    """Return an ODS file after replacing parts of its XML."""
    file = BytesIO()
    with ZipFile(BytesIO(open_document(*rows))) as source, ZipFile(file, "w") as target:
        for name in source.namelist():
            xml = source.read(name).decode()
            for old_xml, new_xml in replacements:
                xml = xml.replace(old_xml, new_xml)
            target.writestr(name, xml)
    return file.getvalue()


def test_cell_number_format_is_applied_to_room_names_but_not_to_seat_counts():
    names = {
        "1.10": (1.1, "0.00"),
        "2.00": (2, 2),
        "007": (7, "000"),
        "A-012": (12, '"A-"000'),
        "03-15": (315, "00\\-00"),
        "-1.50": (-1.5, "0.00"),
        "1201": (1201, "#,##0"),
        "4.5": (4.5, "0.0#_);[Red](0.0#)"),
        "0.3": (0.1 + 0.2, "General"),
    }
    cells = [(f"A{line}", *cell) for line, cell in enumerate(names.values(), 2)]
    cells += [(f"B{line}", 30, '0 "seats"') for line in range(2, len(names) + 2)]
    result = read_rooms(workbook_with_formats([["Room", "Seats"]], *cells))
    assert [(room.id, room.seats) for room in result.rooms] == [(name, 30) for name in names]


def test_formatted_zero_in_a_feature_column_means_absent():
    data = workbook_with_formats([["Room", "Projector"], ["A"], ["B"]], ("B2", 0, "0.00"), ("B3", 1, "0.00"))
    assert [room.labels for room in read_rooms(data, columns="room,projector").rooms] == [(), ("projector",)]


@pytest.mark.parametrize(
    ("start", "end", "code"), [(22 / 24, 1, "[h]:mm"), (22 / 24, 1, "hh:mm"), (0.91666666, 0.99999999, "[h]:mm")]
)
def test_a_meeting_may_end_at_midnight(start, end, code):
    rows = [["Course", "Section", "Day", "Start", "End"], ["Astronomy", "", "Mo"]]
    data = workbook_with_formats(rows, ("B2", 1, "00"), ("D2", start, code), ("E2", end, code))
    assert sections(read_file(data)) == [("Astronomy", "01", "MO 22:00-24:00")]


def test_spreadsheet_error_cell_is_reported_in_any_imported_column():
    def change(_, sheet):
        for address, error in (("B2", "#N/A"), ("C3", "#REF!"), ("D4", "#VALUE!"), ("E5", "#N/A")):
            sheet.write_formula(address, "=1/0", None, error)

    rows = [["Course", "Students", "Hours", "Needs", "Teacher"], *([name, 30, "Mo 8-10"] for name in "ABCD")]
    result = read_file(workbook(rows, change=change))
    assert [request.program for request in result.requests] == ["D"]
    assert [row.reasons[0].values for row in result.skipped_rows] == [
        ("seats", "#N/A", "B2"),
        ("hours", "#REF!", "C3"),
        ("needs", "#VALUE!", "D4"),
    ]


@pytest.mark.parametrize("error", ["#N/A", "#N/D", "#NV", "#¡REF!", "#NAME?", "#DIV/0!", "Err:502", "#####"])
def test_spreadsheet_error_value_in_a_csv_file_is_reported(error):
    [problem] = read_rooms(f"Room;Building\n101;A\n102;{error}\n".encode()).problems
    assert f"cell B3 is the spreadsheet error {error}" in str(problem)


def test_ods_number_formats_error_cells_and_hidden_rows_are_read():
    calc = "urn:org:documentfoundation:names:experimental:calc:xmlns:calcext:1.0"
    data = ods_with(
        [["Room", "Seats"], ["1,10", "30"], ["B", "#N/A"]],
        ('"string"><text:p>1,10', '"float" office:value="1.1"><text:p>1,10'),
        ("><text:p>#N/A", f' xmlns:calcext="{calc}" calcext:value-type="error"><text:p>#N/A'),
        (
            '<table:table-row><table:table-cell office:value-type="float"',
            '<table:table-row table:visibility="filter"><table:table-cell office:value-type="float"',
        ),
    )
    result = read_rooms(data)
    assert [room.id for room in result.rooms] == ["1.10"]
    assert notes(result, "hidden_rooms") == [(2,)]
    assert [problem.values for problem in result.problems] == [("seats", "#N/A", "B3")]


def test_missing_enrollments_get_one_note():
    result = read("Course;Students;Hours\nA;;Mo 8-10\nB;n/a;Mo 8-10\nC;30;Mo 8-10\nD;;\n")
    assert notes(result, "no_enrollment") == [(2, 3)]
    assert notes(read("Course;Hours\nA;Mo 8-10\n"), "no_enrollment") == []


@pytest.mark.parametrize("text", ["1,200", "1.200", "1 200", "1\u202f200", "1'200"])
def test_seats_may_have_a_thousands_separator(text):
    assert [room.seats for room in read_rooms(f"Room;Seats\nA;{text}\nB;40\n".encode()).rooms] == [1200, 40]
    assert read(f"Course;Students\nA;{text}\n").requests[0].fit.seats == 1200


def test_decimal_point_is_not_parsed_as_a_thousands_separator():
    for data in (
        b"Room;Seats\nA;5.000\nB;8.000\n",
        b"Room;Seats\nA;2.125\nB;3.5\n",
        workbook([["Room", "Seats"], ["A", 2.125]]),
    ):
        assert not read_rooms(data).rooms


def test_zero_width_joiners_are_kept_in_words_and_other_invisible_characters_dropped():
    persian, malayalam = "برنامه\u200cنویسی", "അവന്\u200d"
    text = [persian, malayalam, "Algebra\u200b", "\u200fBio\u00adlogy\u200d"]
    names = [request.program for request in read("Course;Seats\n" + "".join(f"{name};5\n" for name in text)).requests]
    assert names == [persian, malayalam, "Algebra", "Biology"]
    assert all(map(is_name, names))
    assert not any(map(is_name, ["a\u200cb", f"\u200c{persian}", "ب\u200c\u200cن", "ب \u200cن"]))


@pytest.mark.slow
def test_the_row_limit_does_not_count_the_header():
    def rooms(count):
        return b"Rooms of the campus\nRoom;Seats\n" + b";\t1\n" * (count - 1) + b"A;1\n"

    assert len(read_rooms(rooms(30_000)).rooms) == 1
    with pytest.raises(InvalidImportFile, match="more than 30000 rows"):
        read_rooms(rooms(30_001))


def test_exported_room_names_with_special_characters_round_trip(tmp_path):
    names = ["-1.05", "@home", "=A", "'-2", "'t Hoekje", "سالن\u200cها"]
    file = StringIO()
    write_csv(file, ["id", "seats"], [(name, 30) for name in names])
    assert [room.id for room in read_rooms(file.getvalue().encode()).rooms] == names
    (tmp_path / "catalog.csv").write_text(format_catalog_csv(Room(name, "classroom", "A", 30) for name in names))
    assert list(load_catalog(tmp_path / "catalog.csv").ids) == names


def test_cell_written_as_a_quoted_formula_is_read_as_text():
    assert sections(read('Course;Section;Hours\nA;="01";Mo 8-10\n'))[0][1] == "01"


@pytest.mark.parametrize("hours", ["", "MO 14:00-17:00"])
def test_exported_allocations_request_the_same_numbers_of_rooms(hours):
    weeks = ["1", "3", "5-7"] if hours else []
    file = StringIO()
    write_csv(
        file,
        ["program", "transaction_id", "classrooms", "labs", "mobile", "ended", "hours", "weeks"],
        [
            ("A", "a", ["B01-C01", "B01-C02"], ["B01-L01"], ["B01-C03"], None, hours, weeks),
            ("B", "b", ["5"], [], [], None, hours, []),
            ("C", "c", [], ["Lab 1"], [], None, hours, []),
            ("D", "d", ["Aula Magna", "101"], [], [], None, hours, []),
            ("Released", "e", ["102"], [], [], 1_800_000_000_000_000, hours, []),
        ],
    )
    result = read(file.getvalue())
    assert [request[3:6] for request in result.requests] == [("A", 2, 2), ("B", 1, 0), ("C", 0, 1), ("D", 2, 0)]
    assert notes(result, "one_room") == [(4,)]
    assert not hours or list(week_texts(result.requests[0].fit.weeks)) == weeks
