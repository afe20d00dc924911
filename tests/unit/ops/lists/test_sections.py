"""Importing section lists, whose rows have meeting times."""

from datetime import date, timedelta
from typing import Any

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.requests import read_list
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.requirements import ANY
from tests.unit.ops.lists.files import workbook
from tests.unit.ops.lists.undated_lists import read, sections


@pytest.mark.parametrize(
    "text",
    [
        "Programa;Grupo;Horario\nFísica;01;Lu y Mi 8-10\n",
        "Curso;Días;Hora;Sección\nFísica;LMi;8:00-10:00;01\n",
        "Asignatura;Grupo;Día;Inicio;Fin\nFísica;01;Lu;8:00;10:00\nFísica;01;Mi;8:00;10:00\n",
        "Asignatura;Grupo;Lunes;Martes;Miércoles\nFísica;01;8-10;;8-10\nQuímica;;;;\n",
        "Asignatura;Grupo;Lu;Ma;Mi;Horario\nFísica;01;x;;x;8-10\n",
        "Asignatura;Grupo;L;M;X;J;V\nFísica;01;8-10;;8-10;;\n",
        "Asignatura;Grupo;Día 1;Hora 1;Día 2;Hora 2\nFísica;01;Lu;8-10;Mi;8-10\n",
        "Subj,Sec,Enrl,Days & Times\nFísica,01,,MoWe 8:00AM - 10:00AM\n",
        "Course,Section,MeetingTime,MeetingDays\nFísica,01,8:00 AM - 10:00 AM,MW\nArt,01,,TBA\n",
        "Veranstaltung;Gruppe;Tag;von;bis\nFísica;01;Mo;8:00;10:00\nFísica;01;Mi;8:00;10:00\n",
    ],
)
def test_meeting_times_are_read_from_one_or_several_columns(text: str) -> None:
    assert sections(read(text)) == [("Física", "01", "MO 08:00-10:00, WE 08:00-10:00")]


def test_course_name_columns_are_joined_and_previous_room_names_are_ignored() -> None:
    for titles in ("subject,number", "dept,number", "Subject,Catalog Nbr", "Subj,Crse"):
        result = read(f"{titles},section,seats,room,when\nCS,101,A,45,B-201,MWF 9-10\n")
        [request] = result.requests
        assert (request.program, request.classrooms, (request.fit or ANY).seats) == ("CS 101", 1, 45)
    assert read("course,code,dept,when\nIntro,CS101,Mathematics,MWF 9-10\n").requests[0].program == "CS101 Intro"
    template = "Programa;Grupo;Salones;Horario\nFísica;01;{};Lu 8-10\n"
    assert [read(template.format(cell)).requests[0].classrooms for cell in ("2", "B-201", "201")] == [2, 1, 1]


def test_shift_column_names_the_section_only_if_there_is_no_better_column() -> None:
    assert sections(read("Programa;Turno;Grupo;Horario\nFísica;Mañana;01;Lu 8-10\n"))[0][1] == "01"
    assert sections(read("Programa;Turno;Horario\nFísica;Mañana;Lu 8-10\n"))[0][1] == "Mañana"
    portuguese = "Unidade curricular;Turno;Turma;Horário\nFísica;TP01;MEA1;Seg 8-10\nFísica;TP02;MEA1;Ter 8-10\n"
    assert [group for _, group, _ in sections(read(portuguese))] == ["TP01", "TP02"]


def test_rows_of_one_section_become_one_request() -> None:
    text = "Programa;Grupo;Cupo;Horario\nFísica;01;40;Mi 8-10\nFísica;02;40;Lu 8-10\nFísica;01;40;Lu 8-10\n"
    result = read(text + "Física;01;40;Mi 8-10\n")
    assert sections(result) == [("Física", "01", "MO 08:00-10:00, WE 08:00-10:00"), ("Física", "02", "MO 08:00-10:00")]
    assert [str(note) for note in result.notes] == ["line 5: duplicate of an earlier row: counted once"]
    assert list(result.times_texts.values()) == ["Mi 8-10; Lu 8-10", "Lu 8-10"]
    assert len(read(text, apart=True).requests) == 3
    without_sections = read("Programa;Cupo;Horario\nFísica;40;Lu 8-10\nFísica;40;Lu 8-10\n", apart=True)
    assert len({request.transaction_id for request in without_sections.requests}) == 2


def test_invalid_row_is_left_out_with_the_rest_of_its_section() -> None:
    rows = "Física;01;40;Lu 8-10\nFísica;02;40;Lu 8-10\nFísica;01;40;Ma 1-3\nArte;;x;Lu 8-10\n"
    text = f"Programa;Grupo;Cupo;Horario\n{rows}"
    result = read(text)
    assert sections(result) == [("Física", "02", "MO 08:00-10:00")]
    assert [(row.row.line, row.times_text, [remark.code for remark in row.reasons]) for row in result.skipped_rows] == [
        (2, "Lu 8-10", ["unclear_group"]),
        (4, "Ma 1-3", ["at_night"]),
        (5, "Lu 8-10", ["bad_number"]),
    ]
    assert result.problems == []
    assert len(read(text, apart=True).requests) == 2


def test_rows_without_meeting_times_are_skipped() -> None:
    result = read("Programa;Grupo;Horario\nFísica;01;Lu 8-10\nArte;01;TBA\nCanto;01;\n")
    assert len(result.requests) == 1
    assert [str(note) for note in result.notes] == ["lines 3 and 4: skipped: no meeting times"]


def test_columns_without_meeting_times_do_not_change_the_requests() -> None:
    baseline = read("Programa;Salones;Cupo\nFísica;2;40\n").requests
    for column, cell in (("Horas", "4"), ("Horario", "Diurno"), ("Grupo", "01"), ("Observaciones", "desde las 8:00")):
        [request] = read(f"Programa;Salones;Cupo;{column}\nFísica;2;40;{cell}\n").requests
    assert (request[:6], request.fit.identity) == (baseline[0][:6], baseline[0].fit.identity)


@pytest.mark.parametrize("cells", ["8:00;10:00", "Lu 8-10;", "08:00 - 10:00;nada", "8-10;"])
def test_meeting_times_under_an_unknown_title_are_an_error(cells: str) -> None:
    with pytest.raises(InvalidImportFile, match="column Franja contains times") as raised:
        read(f"Programa;Cupo;Franja;Otra\nFísica;40;{cells}\n")
    assert [column.name for column in raised.value.table.columns if column.needs_choice] == ["Franja"]
    assert read(f"Programa;Cupo;Franja;Otra\nFísica;40;{cells}\n", columns="program,seats").requests[0].classrooms == 1


def test_list_without_a_header_needs_column_names() -> None:
    rows = "Física;35;Lu;8:00;10:00\nArte;45;Ma;9:00;11:00\n", "Física;Lu 8-10\nArte;Ma 9-11\n"
    for text, columns in zip(rows, ("program,seats,days,from,until", "program,hours"), strict=True):
        with pytest.raises(InvalidImportFile, match="not a recognized header"):
            read(text)
        assert len(read(text, columns=columns).requests) == 2


def test_meeting_time_that_a_spreadsheet_converted_to_a_date_is_reported() -> None:
    header = ["Programa", "Grupo", "Lunes", "Martes"]

    def change(book: Any, sheet: Any) -> None:
        sheet.write_datetime(1, 2, date(2026, 10, 8), book.add_format({"num_format": "d-mmm"}))

    file = workbook([header, ["Física", "01", "", ""], ["Arte", "01", "", "8:00-10:00"]], change=change)
    result = read_list(file, ListOptions("2026-2", {1: "Ingeniería"}, faculty_id=1))
    assert [str(remark) for row in result.skipped_rows for remark in row.reasons] == [
        "line 2: Lunes is a date, 2026-10-08: format the column as text, and type it again"
    ]


def hours_and_weeks(result: RequestImport) -> list[tuple[str, str]]:
    """Return the meeting times and weeks of each request."""
    requirements_list = [request.fit or ANY for request in result.requests]
    return [
        (", ".join(hour_texts(requirements.hours)), ", ".join(week_texts(requirements.weeks)))
        for requirements in requirements_list
    ]


def test_weeks_column_limits_the_request_to_those_weeks() -> None:
    cells = "1-7", "Semanas 8 a 14", "1,3,5", "1–3 y 9", "", "-"
    rows = "".join(f'Física;0{number};Lu 8-10;"{cell}"\n' for number, cell in enumerate(cells))
    result = read(f"Programa;Grupo;Horario;Semanas\n{rows}")
    assert [weeks for _, weeks in hours_and_weeks(result)] == ["1-7", "8-14", "1, 3, 5", "1-3, 9", "", ""]
    number_of_weeks = read("Programa;Grupo;Horario;Semanas\nFísica;01;Lu 8-10;14\n")
    assert hours_and_weeks(number_of_weeks) == [("MO 08:00-10:00", "")]
    invalid_weeks = read("Programa;Grupo;Horario;Semanas\nFísica;01;Lu 8-10;1-7\nArte;01;Lu 8-10;impares\n")
    assert (
        str(invalid_weeks.skipped_rows[0].reasons[0])
        == "line 3: invalid term weeks impares: expected a form such as 1-7 or 1,3,5"
    )


DATED_HEADER = "Unidade;Turno;Dia da semana;Início;Fim;Data\n"


def dated_rows(group: str, day: str, *dates: str) -> str:
    return "".join(f"Física;{group};{day};8:00;10:00;{date_text}\n" for date_text in dates)


def test_a_row_for_each_date_becomes_one_request_with_its_weeks() -> None:
    monday, wednesday = ("05/09/2022", "12/09/2022", "19/09/2022", "26/09/2022"), ("07/09/2022", "14/09/2022")
    text = DATED_HEADER + dated_rows("01", "Seg", *reversed(monday)) + dated_rows("01", "Qua", *wednesday)
    text += dated_rows("02", "Seg", *monday[1:])
    first_day = date(2022, 9, 7)
    expected = [("MO 08:00-10:00", "1-4"), ("WE 08:00-10:00", "1-2"), ("MO 08:00-10:00", "2-4")]
    assert hours_and_weeks(read(text, first_day=first_day)) == expected
    assert hours_and_weeks(read(text, first_day=first_day, apart=True)) == expected
    without_first_day = read(text)
    assert hours_and_weeks(without_first_day) == [("MO 08:00-10:00, WE 08:00-10:00", ""), ("MO 08:00-10:00", "")]
    assert (
        str(without_first_day.notes[0]) == "column Data is ignored unless the first day of the term is given (--from)"
    )


def test_section_stays_one_request_if_its_weekdays_have_different_holidays() -> None:
    weeks = [date(2022, 9, 5) + timedelta(weeks=week) for week in range(8)]
    monday, wednesday = (
        [f"{week_start + timedelta(day):%d/%m/%Y}" for number, week_start in enumerate(weeks) if number != holiday]
        for day, holiday in ((0, 3), (2, 5))
    )
    result = read(
        DATED_HEADER + dated_rows("01", "Seg", *monday) + dated_rows("01", "Qua", *wednesday), first_day=weeks[0]
    )
    assert hours_and_weeks(result) == [("MO 08:00-10:00, WE 08:00-10:00", "1-8")]


@pytest.mark.parametrize(
    ("cell", "reason"),
    [
        ("09/01/2022", "day and month are ambiguous in 09/01/2022: write the year first, as in 2026-08-03"),
        ("2022-08-31", "2022-08-31 is outside the term"),
        ("2022-02-30", "2022-02-30 is not a valid date"),
    ],
)
def test_row_with_an_ambiguous_or_invalid_date_is_left_out(cell: str, reason: str) -> None:
    result = read(DATED_HEADER + dated_rows("01", "Seg", cell), first_day=date(2022, 9, 5))
    assert [str(row.reasons[0]) for row in result.skipped_rows] == [f"line 2: {reason}"]


def test_start_and_end_dates_determine_the_weeks() -> None:
    text = "Course,Section,MeetingTime,MeetingDays,SectionStartDate,SectionEndDate\nArt,1,8-9,MW,2/3/2020,3/26/2020\n"
    assert hours_and_weeks(read(text, first_day=date(2020, 2, 3))) == [("MO 08:00-09:00, WE 08:00-09:00", "1-8")]
