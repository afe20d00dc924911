"""Importing request lists, in which each row is one request."""

from datetime import datetime
from typing import Any

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.requests import read_list
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.imported_request import ImportedRequest
from tests.unit.ops.lists.files import workbook

FACULTIES = {1: "Ingeniería", 2: "Artes"}
HEADER = "Facultad;Código;Asignatura;Nº de aulas;Laboratorios;Estudiantes;Requiere;Prefiere"


def read(text: str, term: str = "2026-1", **options: Any) -> RequestImport:
    return read_list(text.encode(), ListOptions(term, FACULTIES, **options))


def request_fields(request: ImportedRequest) -> tuple[object, ...]:
    return request[2:7]


def test_each_row_becomes_one_request() -> None:
    result = read(f"{HEADER}\ningenieria;CIT1;Física;2;1;45;accesible, Mac;Bloque A\n2;;Piano;;;;;\n")
    assert [request_fields(request) for request in result.requests] == [
        (1, "CIT1 Física", 2, 1, Requirements(45, ("accesible", "Mac"), ("Bloque A",))),
        (2, "Piano", 1, 0, None),
    ]
    assert ([(note.code, note.lines) for note in result.notes], result.problems) == ([("no_enrollment", (3,))], [])


def test_row_with_only_labs_requests_no_classroom() -> None:
    assert request_fields(read("Programa;Labs\nFísica;2\n", faculty_id=1).requests[0]) == (1, "Física", 0, 2, None)


def test_foreign_headers_are_recognized_or_skipped_when_columns_are_given() -> None:
    for header in ("Filière;Nombre de salles;Effectif", "Corso di studi;Numero di aule;Studenti"):
        assert request_fields(read(f"{header}\nFísica;2;45\n", faculty_id=1).requests[0]) == (
            1,
            "Física",
            2,
            0,
            Requirements(45),
        )
    rows = "Bölüm;Fakülte;Öğrenci\nFizik;Artes;30\nKimya;Artes;45\n"
    with pytest.raises(InvalidImportFile, match="not a recognized header"):
        read(rows)
    for columns in ("program,faculty,seats", "program,faculty", "program"):
        result = read(rows, columns=columns, faculty_id=1)
        assert [request.program for request in result.requests] == ["Fizik", "Kimya"]


def test_columns_option_overrides_an_unrecognized_header() -> None:
    sections = "ID SECCION,CODIGO SECCION,SECCION,ID CURSO,DEMANDA\n1,CIT1000_CA01,1,1,45\n"
    with pytest.raises(InvalidImportFile, match="no column for programs: found ID SECCION, CODIGO SECCION"):
        read(sections, faculty_id=1)
    result = read(sections, faculty_id=1, columns="-,program,mac,-,seats")
    assert request_fields(result.requests[0]) == (1, "CIT1000_CA01", 1, 0, Requirements(45, ("mac",)))


def test_invalid_rows_are_reported_with_their_line_numbers() -> None:
    rows = "Letras;Física;1\n1;Física;dos\n1;Física;0\n1;;1\n1;Física;1001\n"
    result = read(f"Facultad;Programa;Aulas\n{rows}")
    assert [str(problem) for problem in result.problems] == [
        "line 2: no faculty named 'Letras'; known faculties: Ingeniería, Artes",
        "line 3: classrooms must be a number from 0 to 1000, not 'dos'",
        "line 6: classrooms must be a number from 0 to 1000, not '1001'",
    ]
    assert [(note.code, note.lines) for note in result.notes] == [("no_rooms", (4,)), ("no_program", (5,))]
    with pytest.raises(InvalidImportFile, match="no column for faculties"):
        read("Programa;Aulas\nFísica;1\n")


def test_sheet_name_selects_the_faculty_unless_one_is_given() -> None:
    header = ["Programa", "Aulas"]
    file = workbook([header, ["Física", 2]], [header, ["Piano", 1]], names="Ingeniería,Artes")
    result = read_list(file, ListOptions("2026-1", FACULTIES, sheets=["Ingeniería", "Artes"]))
    assert [request_fields(request) for request in result.requests] == [
        (1, "Física", 2, 0, None),
        (2, "Piano", 1, 0, None),
    ]
    result = read_list(file, ListOptions("2026-1", FACULTIES, sheets=["Ingeniería", "Artes"], faculty_id=2))
    assert [request.faculty_id for request in result.requests] == [2, 2]


def test_code_that_a_spreadsheet_converted_to_a_date_is_an_error() -> None:
    def write_date(book: Any, sheet: Any) -> None:
        sheet.write_datetime(1, 0, datetime(2026, 3, 10), book.add_format({"num_format": "mmm-yy"}))  # noqa: DTZ001

    file = workbook([["Código", "Asignatura"], ["", "Física"], ["CIT1", "Química"]], change=write_date)
    result = read_list(file, ListOptions("2026-1", FACULTIES, faculty_id=1))
    assert [str(problem).partition(":")[::2] for problem in result.problems] == [
        ("line 2", " code is a date, 2026-03-10: format the column as text, and type it again")
    ]
    assert [request.program for request in result.requests] == ["CIT1 Química"]


def test_transaction_ids_depend_on_row_content_and_term_but_not_on_order() -> None:
    def ids(text: str, term: str = "2026-1") -> list[str]:
        return [request.transaction_id for request in read(f"Facultad;Programa;Aulas\n{text}", term).requests]

    first_ids = ids("1;Física;2\n1;Física;2\n2;Piano;1\n")
    assert len(set(first_ids)) == 3
    assert ids("2;Piano;1,0\n\nArtes;Canto;1\n1;Física;2\n1;Física;2\n")[::-1][:2] == first_ids[1::-1]
    assert set(ids("1;Física;3\n1;Física;2\n2;Piano;1\n")) & set(first_ids) == {first_ids[0], first_ids[2]}
    assert not set(ids("1;Física;2\n", "2026-2")) & set(first_ids)


def test_request_keeps_the_transaction_id_of_earlier_releases() -> None:
    result = read("Programa,Salones,Puestos,Necesita\nFísica,2,45,mac\nPiano,1,,\n", faculty_id=1)
    assert [request.transaction_id for request in result.requests] == [
        "54bdedc2-4545-5262-9e92-e33872bb41f1",
        "9f8add23-45b2-5921-9083-21bcdd5eebd1",
    ]


def test_a_section_keeps_the_transaction_id_of_earlier_releases():
    data = b"Course,Group,Students,Hours,Weeks\nArt,01,30,Mo 8-10,1-7\n"
    [request] = read_list(data, ListOptions("2025-2", {1: "Science"}, faculty_id=1)).requests
    assert request.transaction_id == "70592323-9f13-54cf-a4c0-f711389ffd02"
