"""Importing room lists in the formats that universities use."""

import csv
from datetime import datetime, time
from io import StringIO
from itertools import product
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from es.name_validation import is_name, normalize_nfc
from ops.lists.answers.meanings import ROOM_MEANINGS, Answers, parse_value_option
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.rooms import RoomImport, read_rooms
from projections.rooms.domain.catalog import Catalog, CatalogInvalid, Room
from projections.rooms.domain.name_matching import normalize_name
from tests.unit.ops.lists.files import open_document, workbook

ROWS = [
    ["Código", "Tipo", "Edificio", "Capacidad"],
    ["01402", "Aula", "Diseño", "45"],
    ["01404", "Laboratorio", "Diseño", "24"],
]
ROOMS = [Room("01402", "classroom", "Diseño", 45), Room("01404", "lab", "Diseño", 24)]


def text(rows: list[list[str]], separator: str = ",") -> str:
    return "".join(f"{separator.join(row)}\r\n" for row in rows)


def read(rows: str, **options: Any) -> RoomImport:
    return read_rooms(rows.encode(), **options)


def codes(result: RoomImport) -> tuple[list[str], list[str]]:
    return [remark.code for remark in result.notes], [remark.code for remark in result.problems]


@pytest.mark.parametrize(("separator", "encoding"), [*product([",", ";", "\t"], ["utf-8", "utf-8-sig", "utf-16"])])
def test_separator_and_encoding_are_recognised(separator: str, encoding: str) -> None:
    assert read_rooms(text(ROWS, separator).encode(encoding)).rooms == ROOMS


@pytest.mark.parametrize(
    "header",
    ["Code,Room type,Building,Max. capacity", "nome,categoria,bloco,lugares", "ID, kind, BUILDING, seats",
     "Raumnummer,Raumtyp,Gebäude,Anzahl Plätze", "roomName,room_type,buildingName,CAP_S",
     "Salle,Catégorie,Bâtiment,Nombre de places", "Aula,Tipologia,Edificio,N. posti",
     "Espai,Tipus,Edifici,Núm. de places"],
)  # fmt: skip
def test_headers_in_seven_languages_are_recognized(header: str) -> None:
    assert read(f"{header}\n{text(ROWS[1:])}").rooms == ROOMS


@pytest.mark.parametrize(
    ("header", "rooms", "columns", "names"),
    [
        ("Lista sal,,\nBudynek,Sala wykładowa,Miejsca", "Główny,A1,30\nGłówny,A2,40", "building,room,seats", "A1 A2"),
        ("Derslik,Kapasite,Tür", "Z-12,40,Teorik\nZ-13,24,Laboratuvar", "room,seats,type", "Z-12 Z-13"),
        ("Αίθουσα,Κτίριο", "Α1,Κεντρικό\nΑ2,Κεντρικό", "room,building", "Α1 Α2"),
        ("楼,教室,容量", "一号楼,101,40\n一号楼,102,30", "building,room,seats", "101 102"),
        ("Lokaal,Zitplaatsen", "Aula,300\nB1.02,60", "room,seats", "Aula B1.02"),
        ("Auditorija,Pastatas,Vietos", "Didžioji,Centras,200\nMažoji,Naujas,5", "room,-,seats", "Didžioji Mažoji"),
    ],
    ids=["Polish", "Turkish", "Greek", "Chinese", "Dutch", "Lithuanian"],
)
def test_unrecognized_header_row_is_not_imported_as_a_room(header: str, rooms: str, columns: str, names: str) -> None:
    with pytest.raises(InvalidImportFile, match="is not a recognized header") as raised:
        read(f"{header}\n{rooms}\n")
    roles = [(column.name, role) for column, role in zip(raised.value.table.columns, columns.split(","), strict=True)]
    result = read(f"{header}\n{rooms}\n", columns=columns)
    assert " ".join(room.id for room in result.rooms) == names
    assert (result.problems, result.rooms) == ([], read(f"{header}\n{rooms}\n", answers=Answers(roles=roles)).rooms)
    assert result.columns[0].title == header.splitlines()[-1].split(",")[0]
    assert [note.lines for note in result.notes if note.code == "titles"] == [(header.count("\n") + 1,)]


SPECIALIST = (
    "Id,Room Type,Speciality,Beamer\n1A,Hall,,yes\n2A,Specialist,Wet Lab,no\n3A,Specialist,Gym,\n4A,PC pool,,\n"
)


def test_unused_column_that_names_labs_gets_a_warning_and_shows_its_values() -> None:
    result = read(SPECIALIST)
    assert [note[1:3] for note in result.notes if note.code == "unused_labs"] == [(("Speciality", "Wet Lab"), (3,))]
    assert [value.text for value in result.column_table.by_priority[0].values.values] == ["", "Wet Lab", "Gym"]


def test_values_and_columns_of_a_room_list_get_meanings() -> None:
    values = "Speciality:wet lab=lab", "Speciality:Gym=skip", "Room Type:PC pool=classroom"
    answers = Answers([parse_value_option(value, ROOM_MEANINGS) for value in values], roles=[("Beamer", "feature")])
    rooms = [(room.id, room.kind, "Beamer" in room.labels) for room in read(SPECIALIST, answers=answers).rooms]
    assert rooms == [("1A", "classroom", True), ("2A", "lab", False), ("4A", "classroom", False)]
    by_value = Answers([parse_value_option("Room Type:Specialist=lab")])
    assert read(SPECIALIST, kinds={"specialist": "lab"}).rooms == read(SPECIALIST, answers=by_value).rooms


@pytest.mark.parametrize("first", ["Auditorio,Norte,", "Auditorio,Sur,120", "A101,Sur,viele", "101,Sur,"])
def test_first_row_that_may_be_data_is_not_skipped_as_a_header(first: str) -> None:
    result = read(f"{first}\n102,Norte,40\n103,Norte,40\n", columns="room,building,seats")
    assert len(result.rooms) + len(result.problems) == 3


def test_title_empty_and_total_rows_are_skipped() -> None:
    empty = [""] * 4
    rows = [["Aulas del campus norte 2026-1", "", "", ""], empty, *ROWS, empty, ["Total", "", "", "69"]]
    result = read(text(rows))
    assert result.rooms == ROOMS
    assert [str(note) for note in result.notes if note.code == "total"] == ["line 7: skipped: this row is a total"]


def test_xlsx_numbers_and_merged_cells_are_read_as_displayed() -> None:
    def merge(_: Any, sheet: Any) -> None:
        sheet.merge_range(1, 5, 3, 6, "")
        sheet.merge_range(1, 2, 2, 2, "Bloque A")

    rows = [["Salón", "Cupo", "Edificio"], [105.0, 40, ""], ["0106", 40.0, ""], ["A", "", "Bloque B"]]
    assert [(room.id, room.building, room.seats) for room in read_rooms(workbook(rows, change=merge)).rooms] == [
        ("105", "Bloque A", 40),
        ("0106", "Bloque A", 40),
        ("A", "Bloque B", 0),
    ]


def test_merged_ods_cells_apply_to_each_row() -> None:
    rows = ["1", "Laboratorio|3", "A|2"], ["2", "", ""], ["3", "", "B"], ["4", "Aula", "B"]
    result = read_rooms(open_document(["Salón", "Tipo", "Edificio"], *rows))
    assert [(room.id, room.kind, room.building) for room in result.rooms] == [
        ("1", "lab", "A"),
        ("2", "lab", "A"),
        ("3", "lab", "B"),
        ("4", "classroom", "B"),
    ]


def test_sheet_with_rooms_is_selected_and_skipped_sheets_are_reported() -> None:
    result = read_rooms(workbook([["Contenido"]], ROWS, [["Piso", "Sede"]]))
    assert result.rooms == ROOMS
    assert "only the sheet Hoja2 is read, not Hoja1, Hoja3" in map(str, result.notes)


def test_selected_sheets_are_read_together() -> None:
    north = [["Aula", "Cupo"], ["101", 40]]
    south = [["Aulas del sur"], ["Cupo", "Piso", "Tipo", "Aula"], [24, 1, "Lab", "101"], ["viele", 1, "Aula", "102"]]
    file = workbook([["Contenido"]], north, south, names="Inicio,Norte,Sur")
    assert "only the sheet Sur is read, not Inicio, Norte" in map(str, read_rooms(file).notes)
    result = read_rooms(file, sheets=["norte", "Sur"])
    assert [(room.id, room.kind, room.building, room.seats) for room in result.rooms] == [
        ("Norte 101", "classroom", "Norte", 40),
        ("Sur 101", "lab", "Sur", 24),
    ]
    assert [str(problem) for problem in result.problems] == [
        "sheet Sur, line 4: seats must be a number from 0 to 10000, not 'viele'"
    ]
    assert not any("sheet" in str(note) for note in read_rooms(file, sheets=["Norte"]).notes)
    for sheet_name, message in {
        "Inicio": "sheet Inicio: line 1 is not a recognized header: Contenido",
        "Este": "no sheet named 'Este'; available sheets: Inicio, Norte, Sur",
    }.items():
        with pytest.raises(InvalidImportFile) as raised:
            read_rooms(file, sheets=["Norte", sheet_name])
        assert str(raised.value) == message


def test_sheet_named_after_a_room_type_sets_the_room_kind() -> None:
    file = workbook([["Aula", "Cupo"], ["1", 40]], [["Aula", "Cupo"], ["2", 24]], names="Aulas,Laboratorios")
    result = read_rooms(file, sheets=["Aulas", "Laboratorios"])
    assert [(room.id, room.kind, room.building) for room in result.rooms] == [
        ("1", "classroom", "Campus"),
        ("2", "lab", "Campus"),
    ]


def test_room_number_that_a_spreadsheet_converted_to_a_date_is_an_error() -> None:
    def write_date(book: Any, sheet: Any) -> None:
        sheet.write_datetime(2, 0, datetime(2026, 5, 3), book.add_format({"num_format": "d-m"}))  # noqa: DTZ001

    [problem] = read_rooms(workbook(ROWS, change=write_date)).problems
    assert str(problem).startswith("line 3: room is a date, 2026-05-03")


def test_time_or_uncalculated_formula_as_a_room_name_is_an_error() -> None:
    def change(book: Any, sheet: Any) -> None:
        sheet.write_datetime(1, 0, time(10, 30), book.add_format({"num_format": "hh:mm"}))
        sheet.write_formula(2, 0, '="A"&1', None, "")
        sheet.write_formula(3, 0, '="A"&2', None, "A2")
        sheet.write_formula(4, 0, '="A"&3', None, "")

    result = read_rooms(workbook([*ROWS, ["", "Aula", "B", "9"]], change=change))
    assert [str(problem) for problem in result.problems] == [
        "line 2: room is a time, 10:30:00: format the column as text, and type it again",
        "lines 3 and 5: room is a formula without a result: open the file in a spreadsheet, and save it",
    ]
    assert [room.id for room in result.rooms] == ["A2"]
    [problem] = read_rooms(open_document(["Salón", "Cupo"], ["1", "40"], ["2", "="])).problems
    assert (problem.code, problem.values[0], problem.lines) == ("formula", "seats", (3,))


@pytest.mark.parametrize("name", ["01-feb", "2-Jan", "3. Mrz", "10/fev", "5-sept.", "2026-03-10", "10/3/2026"])
def test_room_name_that_is_a_date_saved_as_text_is_an_error(name: str) -> None:
    [problem] = read(f"aula;cupo\n{name};40\n").problems
    assert str(problem).startswith(f"line 2: room is a date, {name}: ")


def test_decimal_room_numbers_are_normalized_and_scientific_notation_is_an_error() -> None:
    assert [room.id for room in read("aula;cupo\n101.0;40.0\n102.0;\n").rooms] == ["101", "102"]
    assert [room.id for room in read("aula;cupo\n1.0;40.0\n1.1;\n").rooms] == ["1.0", "1.1"]
    [problem] = read("aula;cupo\n2,00E+03;40\n").problems
    assert str(problem).startswith("line 2: room is in scientific notation, 2,00E+03: ")


@pytest.mark.parametrize("name", ["1-2", "01-FEB", "3-Mac", "1.02", "10/3", "2-Lab", "MAR-10", "1 Sur"])
def test_room_name_that_only_resembles_a_date_is_accepted(name: str) -> None:
    assert [room.id for room in read(f"aula;cupo\n{name};40\n").rooms] == [name]


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"PK\x03\x04 and no more", "cannot be read"),
        (text(ROWS[1:]).encode(), "line 1 is not a recognized header: 01402,Aula,Diseño,45"),
        (b"Sede,Edificio\nNorte,A\n", "no column for rooms: found Sede, Edificio"),
        (text(ROWS[:1]).encode(), "no rooms below the header"),
        (workbook([]), "the file is empty"),
        (b"Rooms: 6\nDays: 5\n", "no table found: "),
        (b'<?xml version="1.0"?><rooms/>', "the file is XML or HTML: "),
        (b"\xef\xbb\xbf\r\n", "the file is empty"),
        (b"aula,edificio\n" + b"".join(b"%d,A\n" % number for number in range(30_001)), "more than 30000 rows"),
    ],
    ids=["damaged", "no header", "no column", "no rows", "empty sheet", "no table", "XML", "empty", "long"],
)
def test_unusable_file_is_rejected_with_the_reason(data: bytes, message: str) -> None:
    with pytest.raises(InvalidImportFile) as raised:
        read_rooms(data)
    assert message in str(raised.value)


@pytest.mark.slow
def test_sheet_with_a_very_distant_cell_is_rejected() -> None:
    """Not a parameter of the previous test, because building the file takes a second."""
    data = workbook([["a"]], change=lambda _, sheet: sheet.write(1_048_575, 16_383, "b"))
    with pytest.raises(InvalidImportFile, match="cannot be read"):
        read_rooms(data)


def test_columns_can_be_named_with_or_without_a_header() -> None:
    rows = "Norte,A,101,1\nNorte,A,102,N/A\n"
    for header in ("", "Sede,Edificio,Área,?\n"):
        result = read(header + rows, columns="-,building,room,accesible")
        assert result.rooms == [Room("101", "classroom", "A", 0, ("accesible",)), Room("102", "classroom", "A", 0)]


def test_serial_number_column_is_not_used_for_room_names() -> None:
    assert [room.id for room in read("ID SALA,NOMBRE,CUPO\n1,AU1,9\n2,402,9\n5,106,9\n").rooms] == ["AU1", "402", "106"]
    assert [room.id for room in read("CODIGO,NOMBRE,CUPO\n402,Norte,9\n101,Sur,9\n").rooms] == ["402", "101"]


def test_serial_code_column_is_used_only_if_room_names_are_not_unique() -> None:
    result = read("room_id,room_name,block\nR01,410,A\nR02,406,A\nR03,410,B\n")
    assert [room.id for room in result.rooms] == ["A 410", "A 406", "B 410"]
    assert "room names are taken from column room_name, not from room_id" in map(str, result.notes)
    result = read("room_id,room_name,block\nR01,Lab,A\nR02,Lab,A\n")
    assert [room.id for room in result.rooms] == ["R01", "R02"]
    assert "room names are taken from column room_id, not from room_name" in map(str, result.notes)


def test_building_names_that_differ_in_spacing_or_case_are_merged() -> None:
    rows = "Auditorium  Wing,Hall  1\nAuditorium Wing,Hall 2\nNORTH,N1\nNorth,N2\n"
    assert [(room.building, room.id) for room in read(f"building,room\n{rows}").rooms] == [
        ("Auditorium Wing", "Hall 1"),
        ("Auditorium Wing", "Hall 2"),
        ("NORTH", "N1"),
        ("NORTH", "N2"),
    ]


@pytest.mark.parametrize(("seats", "number"), [("45", 45), ("45.0", 45), ("45,0", 45), ("", 0), ("N/A", 0), ("0", 0)])
def test_seat_counts_in_spreadsheet_formats_are_parsed(seats: str, number: int) -> None:
    assert read(f"aula;cupo\nA;{seats}\n").rooms[0].seats == number


@pytest.mark.parametrize("seats", ["1.000", "40-45", "10001", "45.5"])
def test_ambiguous_or_out_of_range_seat_count_is_an_error(seats: str) -> None:
    result = read(f"aula;cupo\nA;{seats}\n")
    assert (codes(result)[1], result.catalog) == (["bad_number"], None)


@pytest.mark.parametrize(
    ("type_name", "kind", "labels"),
    [
        ("Sala de cómputo", "lab", ("Sala de cómputo",)),
        ("computer_lab", "lab", ("computer_lab",)),
        ("Aula de informática", "lab", ("Aula de informática",)),
        ("LAB", "lab", ()),
        ("Laboratorio de áreas sanitarias", "lab", ("Laboratorio de áreas sanitarias",)),
        ("TEORIA", "classroom", ("TEORIA",)),
        ("Auditorio, proyector", "classroom", ("Auditorio", "proyector")),
        ("Salón", "classroom", ()),
        ("", "classroom", ()),
        ("x" * 41, "classroom", ()),
        ("Taller", "lab", ("Taller",)),
    ],
)
def test_room_type_sets_the_kind_and_is_kept_as_a_label(type_name: str, kind: str, labels: tuple[str, ...]) -> None:
    [room] = read(f"aula;tipo\nA;{type_name}\n", kinds={"TALLER": "lab"}).rooms
    assert (room.kind, room.labels) == (kind, labels)


def test_misspelled_room_type_is_matched_to_the_closest_known_type() -> None:
    result = read("aula;tipo\nA;Labratorio\nB;Oficinna\nC;Aula\nD;clasroom\nE;Officer\n")
    assert [(room.id, room.kind) for room in result.rooms] == [("A", "lab"), ("C", "classroom"), ("D", "classroom")]
    assert {
        "line 2: type 'Labratorio' looks like a misspelling of laboratorio",
        "line 2: type 'Labratorio': lab",
        "line 3: type 'Oficinna': left out",
        "line 6: type 'Officer' looks like a misspelling of office",
    } <= {*map(str, result.notes)}


@pytest.mark.parametrize("type_name", ["Store", "Stores", "Store room", "Lab Store", "Oficina", "Toilets", "Bodega"])
def test_non_teaching_room_types_are_left_out(type_name: str) -> None:
    result = read(f"room;type\nA;{type_name}\nB;Classroom\n")
    assert ([room.id for room in result.rooms], result.problems) == (["B"], [])
    assert f"line 2: type '{type_name}': left out" in map(str, result.notes)
    assert not any(note.code == "near_type" for note in result.notes)


def test_room_id_loses_its_invisible_characters() -> None:
    assert [room.id for room in read("aula,equipo\nA,\nB\u2800,\n").rooms] == ["A", "B"]


def test_room_id_that_is_too_long_is_an_error() -> None:
    [problem] = read(f"aula,equipo\nA,\n{'B' * 201},\n").problems
    assert str(problem).startswith("line 3: id must be 1 to 200 printable")


def test_labels_may_be_separated_by_line_breaks() -> None:
    assert read('aula,equipo\nA,"Proyector\nTV  4K, Mac"\n').rooms[0].labels == ("Proyector", "TV 4K", "Mac")


def test_excess_or_overlong_labels_are_dropped_with_a_note() -> None:
    result = read(f"aula,tipo,equipo\nA,Teatro,{';'.join(map(str, range(17)))}\nB,Teatro,{'x' * 201};TV\n")
    assert [room.labels for room in result.rooms] == [("Teatro", *map(str, range(15))), ("Teatro", "TV")]
    assert [(note.values[2], note.lines) for note in result.notes if note.code == "labels"] == [
        ("15, 16", (2,)),
        (f"{'x' * 79}…", (3,)),
    ]
    assert result.catalog is not None


def test_room_without_a_building_is_an_error() -> None:
    [problem] = read("aula,edificio\n1,A\n2,\n").problems
    assert str(problem) == "line 3: the building is missing"


def test_rooms_of_two_buildings_may_have_the_same_number() -> None:
    result = read("aula,edificio\n201,Bloque A\n202,Bloque A\n201+202,Bloque A\n201,Bloque B\n")
    assert [room.id for room in result.rooms] == [
        "Bloque A 201",
        "Bloque A 202",
        "Bloque A 201+Bloque A 202",
        "Bloque B 201",
    ]
    assert result.rooms[2].parts == ("Bloque A 201", "Bloque A 202")


def test_room_is_a_combined_room_only_if_its_parts_are_listed() -> None:
    result = read("aula,cupo\nA10+11,80\nA12,40\nA13,40\nA12+A13,80\n")
    assert [room.parts for room in result.rooms] == [(), (), (), ("A12", "A13")]


FACULTIES = {1: "Ingeniería", 2: "Facultad de Ciencias", 3: "Artes, Letras y Cine"}


@pytest.mark.parametrize(
    ("cell", "kept_for"),
    [
        ("Facultad de Ingeniería", [1]), ("CIENCIAS", [2]), ("1", [1]), ("Ciencias, ingenieria", [1, 2]),
        ("Artes, Letras y Cine", [3]), ("Artes, Letras y Cine; Ciencias", [2, 3]), ("", []), ("N/A", []),
        ("Física", []),
    ],
)  # fmt: skip
@pytest.mark.parametrize("title", ["Facultad", "Faculty", "Escuela", "kept_for", "Reservada para"])
def test_faculty_column_reserves_the_room_for_those_faculties(cell: str, kept_for: list[int], title: str) -> None:
    [room] = read(f'aula;cupo;{title}\nA;40;"{cell}"\n', faculties=FACULTIES).rooms
    assert [faculty.faculty_id for faculty in room.kept_for] == kept_for


def test_rooms_of_unknown_faculties_are_reported_once_and_stay_unrestricted() -> None:
    result = read("aula;facultad\nA;Física\nB;Rectorado\nC;Física\nD;Ciencias\n", faculties=FACULTIES)
    assert result.catalog is not None
    assert [str(note) for note in result.notes if note.code.startswith("kept")] == [
        "line 5: kept for Facultad de Ciencias",
        "lines 2, 3 and 4: open to all faculties, because there is no faculty named Física, Rectorado; "
        "known faculties: Ingeniería, Facultad de Ciencias, Artes, Letras y Cine",
    ]


@pytest.mark.parametrize(
    ("titles", "row"),
    [
        ("id,kind,building,seats,labels,state,faculty,program,transaction", "A,lab,B,1,,taken,Ciencias,Física,t1"),
        ("Edificio,Aula,Tipo,Puestos,Estado,Programa,Facultad", "B,A,lab,1,ocupada,Física,Ciencias"),
        ("id,kind,building,seats,labels,faculty,kept_for", "A,lab,B,1,,Ciencias,"),
    ],
)
def test_occupying_faculty_in_an_exported_list_does_not_reserve_the_room(titles: str, row: str) -> None:
    [room] = read(f"{titles}\n{row}\n", faculties=FACULTIES).rooms
    assert room == Room("A", "lab", "B", 1)


def test_room_with_one_row_per_faculty_is_reserved_for_all_of_them() -> None:
    result = read("aula;cupo;facultad\nA;4;1\nA;4;2\nB;4;\nA+B;8;3\n", faculties=FACULTIES)
    assert [[str(faculty) for faculty in room.kept_for] for room in result.rooms] == [
        ["Ingeniería", "Facultad de Ciencias"],
        [],
        ["Ingeniería", "Facultad de Ciencias"],
    ]
    assert "kept_in_parts" in codes(result)[0]


def test_duplicate_rows_count_once_and_conflicting_rows_are_an_error() -> None:
    result = read("aula,cupo\nA,40\nB,40\nA,40\nB,30\n")
    assert [note.lines for note in result.notes if note.code == "equal"] == [(4,)]
    assert [(problem.values, problem.lines) for problem in result.problems] == [(("'B'",), (3, 5))]


NAMES = (
    st.text("Ab1ñ ,;\t\"'-.", min_size=1, max_size=8)
    .map(normalize_nfc)
    .filter(is_name)
    .filter(lambda name: "  " not in name)
)


@pytest.mark.slow
@given(
    st.lists(st.tuples(NAMES, st.sampled_from(["classroom", "lab"]), NAMES, st.integers(0, 10_000)), min_size=1),
    st.permutations(["id", "kind", "building", "seats", "name", "type"]),
)
def test_catalog_in_the_old_format_gives_the_same_rooms_in_file_order(
    rows: list[tuple[str, str, str, int]], columns: list[str]
) -> None:
    buildings = {building for _, _, building, _ in rows}
    assume(len({*map(normalize_name, buildings)}) == len(buildings))
    file = StringIO()
    writer = csv.DictWriter(file, columns, restval="1")
    writer.writeheader()
    writer.writerows(dict(zip(("id", "kind", "building", "seats"), row, strict=True)) for row in rows)
    try:
        old_catalog = Catalog.of(
            [Room(normalize_nfc(name), kind, normalize_nfc(at), seats) for name, kind, at, seats in rows]
        )
    except CatalogInvalid:
        return
    new_catalog = read_rooms(file.getvalue().encode(), verbatim=True).catalog  # as the configured catalog is read
    assert new_catalog is not None
    assert Catalog.of(new_catalog.rooms).catalog_id == old_catalog.catalog_id
    assert new_catalog.ids == tuple(normalize_nfc(row[0]) for row in rows)


def test_building_named_like_a_total_is_not_skipped():
    result = read_rooms(b"Building,Room,Seats\nSOMA,101,40\nNorth,Soma 2,30\nTotal,2,70\n")
    assert [room.id for room in result.rooms] == ["101", "Soma 2"]
