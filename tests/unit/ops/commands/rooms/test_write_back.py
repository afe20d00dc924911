"""Writing a copy of an import file that includes the room assigned to each row."""

import csv
from functools import partial
from io import BytesIO, StringIO
from xml.etree.ElementTree import fromstring
from zipfile import ZipFile

import pytest
from python_calamine import CalamineWorkbook
from xlsxwriter import Workbook

from ops.lists.answers.meanings import Answers, parse_value_option
from ops.lists.files.tables import read_candidate_tables
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.row_matching import TermRequests
from ops.services.imports.write_back import copy_file_with_rooms
from ops.text.translations import get_translations
from ops.web.actions import import_archive
from ops.web.actions.import_archive import FileStore, ImportFile
from projections.rooms.commands import Amendment, Release
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.unit.ops.lists.files import open_document, workbook
from tests.unit.rooms.fall_campus import ANA, FALL, MO_WE, TERM, TWO_WEEKS, FallCampus
from tests.unit.rooms.planning.registrar import Registrar

FACULTIES = {1: "Science", 2: "Arts"}
HEADER = "Course,Section,Students,Hours\n"
ALGEBRA = "Algebra,01,30,Mo We 8:00-10:00\n"


def imported(campus, data, faculty_id=1, encoding=None, **options):
    """Send the requests of a file, and return their transaction ids."""
    data = data.encode() if isinstance(data, str) else data
    parsed_file = read_list(
        read_candidate_tables(data, encoding=encoding),
        ListOptions(TERM, FACULTIES, faculty_id=faculty_id, details=TermDetails(FALL), **options),
    )
    for row in parsed_file.requests:
        send(campus, row.transaction_id, row.program, row.fit, row.faculty_id, row.classrooms)
    return [row.transaction_id for row in parsed_file.requests]


def send(campus, transaction_id, program, fit, faculty_id=1, classrooms=1):
    number = sum(program.encode())
    campus.reserve(transaction_id, classrooms, 0, fit=fit, program=program, program_id=number, faculty_id=faculty_id)
    campus.accept(transaction_id, faculty_id)


def copy_of(campus, data, language="en", encoding=None, **options):
    data = data.encode() if isinstance(data, str) else data
    requests = TermRequests(campus.history, TERM)
    return copy_file_with_rooms(
        data, requests, FACULTIES, ReadOptions(**options), get_translations(language), encoding=encoding
    ).copy


def results(campus, text, **options):
    rows = csv.reader(StringIO(copy_of(campus, text, **options).data.decode("utf-8-sig")))
    return [tuple(row[-2:]) for row in rows][1:]


def cells(data, sheet=0):
    return (
        CalamineWorkbook.from_filelike(BytesIO(data))
        .get_sheet_by_index(sheet, load_merged_cells=False)
        .to_python(skip_empty_area=False)
    )


def test_every_row_gets_its_room_or_the_reason_why_it_has_none():
    campus = FallCampus(40)
    text = (
        HEADER
        + ALGEBRA
        + (
            "Botany,01,30,Mo 9:00-11:00\nChoir,01,900,Tu 8:00-10:00\nThesis,01,1,\nDrama,01,10,Fr 10:00-9:00\n"
            "Ethics,01,10,Tu 8:00-9:00\nEthics,01,10,Th 8:00-9:00\nFrench,01,10,Fr 8:00-9:00\n"
        )
    )
    campus.do(Release(imported(campus, text)[-1], 1, ANA, "canceled"))
    assert results(campus, text + "German,01,10,Fr 12:00-13:00\n") == [
        ("A-1", ""),
        ("", "no suitable room was free"),
        ("", "no room is large enough: the largest has 40 seats"),
        ("", "skipped: no meeting times"),
        ("", "the meeting must end after it starts, and by midnight"),
        ("A-1", ""),
        ("A-1", ""),
        ("", "the room was released"),
        ("", f"not requested in term {TERM}"),
    ]


def test_note_column_reflects_closures_and_amendments():
    campus = FallCampus(40, 50)
    imported(campus, HEADER + ALGEBRA)
    campus.close("A-1", TWO_WEEKS)
    assert results(campus, HEADER + ALGEBRA) == [("A-1", "October 12 to 21: A-2")]
    campus.close("A-2", TWO_WEEKS, allow_unplaced=True)
    assert results(campus, HEADER + ALGEBRA) == [("A-1", "October 12 to 21: no room")]
    campus = FallCampus(40)
    [algebra] = imported(campus, HEADER + ALGEBRA)
    campus.correct(amendments=(Amendment(1, algebra, seats=62, hours=parse_meeting_times(["TU 08:00-10:00"])),))
    too_small = "over capacity: 62 students, 40 seats in A-1"
    assert results(campus, HEADER + "Algebra,1,62,Tu 8:00-10:00\n") == [("A-1", too_small)]
    assert results(campus, HEADER + ALGEBRA) == [("A-1", f"allocated for other times: Tue 8:00-10:00; {too_small}")]


def test_cross_listed_sections_show_their_room_under_each_name():
    campus = FallCampus(70)
    send(campus, "both", "Algebra", Requirements(60, hours=parse_meeting_times(MO_WE), group="01", also=("Logic B",)))
    expected = [("A-1", "cross-listed: Algebra 01, Logic B")] * 2
    assert results(campus, HEADER + ALGEBRA + "Logic,B,30,Mo We 8:00-10:00\n") == expected


def test_separately_requested_rows_and_parallel_classes_get_their_own_rooms():
    campus = FallCampus(40, 50)
    campus.book("Other", "WE 08:00-10:00")
    text = HEADER + "Algebra,01,30,Mo 8:00-10:00\nAlgebra,01,30,We 8:00-10:00\n" + "Lab,,30,Fr 8:00-10:00\n" * 3
    imported(campus, text, apart=True)
    assert [room for room, _ in results(campus, text)] == ["A-1", "A-2", "A-1", "A-2", ""]


def test_each_section_is_read_apart_or_combined_like_its_bookings():
    campus = FallCampus(40, 50)
    campus.book("Other", "WE 08:00-10:00")
    algebra = "Algebra,01,30,Mo 8:00-10:00\nAlgebra,01,30,We 8:00-10:00\n"
    ethics = "Ethics,01,10,Tu 8:00-9:00\nEthics,01,10,Th 8:00-9:00\n"
    imported(campus, HEADER + algebra, apart=True)
    imported(campus, HEADER + ethics)
    assert results(campus, HEADER + algebra + ethics) == [("A-1", ""), ("A-2", ""), ("A-1", ""), ("A-1", "")]


def test_section_that_got_rooms_only_apart_does_not_show_its_earlier_denial():
    campus = FallCampus(40)
    campus.book("Other", "WE 08:00-10:00")
    text = HEADER + "Algebra,01,30,Mo 8:00-10:00\nAlgebra,01,30,We 8:00-10:00\n"
    imported(campus, text)
    assert results(campus, text) == [("", "no suitable room was free")] * 2
    imported(campus, text, apart=True)
    assert results(campus, text) == [("A-1", ""), ("", "no suitable room was free")]


@pytest.mark.parametrize("hours", ["Mo 8:00-10:00", "Mo We 8:00-10:00", "We 10:00-9:00"])
def test_line_imported_apart_shows_its_room_beside_a_denied_or_invalid_line(hours):
    campus = FallCampus(40)
    text = f"{HEADER}Algebra,01,30,Mo 8:00-10:00\nAlgebra,01,30,{hours}\n"
    imported(campus, text, apart=True)
    assert [room for room, _ in results(campus, text)] == ["A-1", ""]


def test_a_denied_exam_does_not_show_the_room_of_its_classes():
    campus = FallCampus(40)
    imported(campus, HEADER + ALGEBRA)
    exams = "Course,Section,Students,Date,Start,End\nAlgebra,01,30,2026-10-14,8:00,10:00\n"
    assert results(campus, exams) == [("", f"not requested in term {TERM}")]
    imported(campus, exams)
    assert results(campus, exams) == [("", "no suitable room was free")]


def test_faculty_must_be_specified_only_if_several_faculties_have_the_section():
    campus = FallCampus(40, 50)
    imported(campus, HEADER + ALGEBRA)
    imported(campus, HEADER + ALGEBRA, faculty_id=2)
    assert results(campus, HEADER + ALGEBRA) == [("", "several faculties have this section: specify the faculty")]
    assert results(campus, HEADER + ALGEBRA, faculty_id=2) == [("A-2", "")]
    assert results(campus, f"College,{HEADER}Arts,{ALGEBRA}Science,{ALGEBRA}") == [("A-2", ""), ("A-1", "")]


def test_requests_for_the_whole_week_list_all_their_rooms():
    campus, text = FallCampus(40, 40, 40), "Program,Classrooms\nPhysics,2\nPhysics,1\nTotal,3\n"
    imported(campus, text)
    assert results(campus, text) == [("A-1; A-2", ""), ("A-3", ""), ("", "skipped: this row is a total")]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "cp1252", "mac-roman", "utf-16"])
def test_annotating_a_csv_file_preserves_its_text_and_adds_result_columns_once(encoding):
    lines = ["Año 2026", "", "Curso;Grupo;Horario;Notas", '"Física";="01";Lu 8-10;"a;\n""b"""', "Óptica;2;Ma 8-10"]
    added = ["", "", ";Aulario room;Aulario note", ";A-1;", ";;A-1;"]
    campus, data = FallCampus(40, 50), "\r\n".join(lines).encode(encoding)
    imported(campus, data, encoding=encoding)
    copy = copy_of(campus, data, encoding=encoding)
    assert copy == ("\r\n".join(map(str.__add__, lines, added)).encode(encoding), None)
    campus.close("A-1", None)
    second_copy = copy_of(campus, copy.data, encoding=encoding)
    assert second_copy.data.decode(encoding) == copy.data.decode(encoding).replace("A-1", "A-2")


@pytest.mark.parametrize(("stated", "written"), [("cp850", "cp850"), (None, "utf-8-sig")])
def test_copy_of_an_ascii_file_has_the_stated_encoding(stated, written):
    campus = FallCampus(40, name="Salón {}")
    imported(campus, HEADER + ALGEBRA)
    text = f"{HEADER.strip()},Aulario room,Aulario note\n{ALGEBRA.strip()},Salón 1,\n"
    assert copy_of(campus, HEADER + ALGEBRA, encoding=stated) == (text.encode(written), None)


def test_annotated_csv_escapes_formula_like_room_names_and_converts_to_utf8_if_needed():
    campus, data = FallCampus(40, name="=Ł{}"), (HEADER + "Física,01,30,Mo 8:00-10:00\n").encode("cp1252")
    imported(campus, data, encoding="cp1252")
    copy = copy_of(campus, data, encoding="cp1252")
    assert copy.converted_to == "utf-8"
    assert copy.data.decode("utf-8-sig").endswith("Física,01,30,Mo 8:00-10:00,'=Ł1,\n")
    assert read_list(copy.data, ListOptions("next", FACULTIES, faculty_id=1)).requests[0].fit.wishes == ("=Ł1",)


@pytest.mark.slow
def test_a_workbook_keeps_its_other_parts_formulas_and_formats():
    file = BytesIO()
    with Workbook(file, {"in_memory": True}) as book:
        book.add_worksheet("Read me").write_row(0, 0, ["Draft"])
        sheet = book.add_worksheet("Fall")
        sheet.set_column(0, 0, 33)
        sheet.write(0, 0, "Fall & winter")
        sheet.write_row(2, 0, HEADER.strip().split(","), book.add_format({"bold": True}))
        sheet.write_row(3, 0, ["Algebra", "01", None, "Mo 8:00-10:00"])
        sheet.write_formula(3, 2, "=10*3", None, 30)
        sheet.write_comment(3, 0, "Needs chalk")
    campus = FallCampus(40, name="=<{}>")
    imported(campus, file.getvalue())
    copy = copy_of(campus, file.getvalue())
    assert copy.converted_to is None
    assert cells(copy.data, 1)[2:] == [
        [*HEADER.strip().split(","), "Aulario room", "Aulario note"],
        ["Algebra", "01", 30, "Mo 8:00-10:00", "=<1>", ""],
    ]
    old, new = ZipFile(file), ZipFile(BytesIO(copy.data))
    assert [name for name in old.namelist() if old.read(name) != new.read(name)] == ["xl/worksheets/sheet2.xml"]
    xml = new.read("xl/worksheets/sheet2.xml").decode()
    assert xml.count("<f>") == 1
    assert all(part in xml for part in ("<f>10*3</f><v>30</v>", 'width="33.7', '<c r="F3" s="1"', 'ref="A1:F4"'))
    assert ZipFile(BytesIO(copy_of(campus, copy.data).data)).read("xl/worksheets/sheet2.xml").decode() == xml


@pytest.mark.slow
@pytest.mark.parametrize("as_table", [False, True])
def test_autofilter_or_table_is_extended_to_the_added_columns(as_table):
    titles = ["Course", "Section", "Hours"]

    def add_filter(_book, sheet):
        if as_table:
            sheet.add_table("A1:C2", {"columns": [{"header": title} for title in titles]})
        else:
            sheet.autofilter("A1:C2")

    campus, data = FallCampus(40), workbook([titles, ["Algebra", "A", "Mo 8-10"]], change=add_filter)
    imported(campus, data)
    copy = ZipFile(BytesIO(copy_of(campus, copy_of(campus, data).data).data))
    part = fromstring(copy.read("xl/tables/table1.xml" if as_table else "xl/worksheets/sheet1.xml"))
    assert part.find("{*}autoFilter").get("ref") == "A1:E2"
    if as_table:
        assert (part.get("ref"), part.find("{*}tableColumns").get("count")) == ("A1:E2", "5")
        assert [column.get("name") for column in part.find("{*}tableColumns")] == [
            *titles,
            "Aulario room",
            "Aulario note",
        ]


def test_columns_are_added_after_each_sheets_last_column():
    first = [["Course", "Section", "Hours"], ["Algebra", "A", "Mo 8-10"]]
    second = [["Hours", "Course", "Section", "Students"], ["Mo 8-10", "Botany", "A", 20]]
    campus, data = FallCampus(40, 50), workbook(first, second, names="Science,Arts")
    imported(campus, data, faculty_id=None, sheets=["*"])
    copy = copy_of(campus, data, sheets=["*"]).data
    assert (cells(copy, 0)[1][3:], cells(copy, 1)[1][4:]) == (["A-1", ""], ["A-2", ""])


@pytest.mark.slow
def test_other_spreadsheets_become_xlsx_with_their_values():
    rows = ["Course", "Section", "Hours"], ["Algebra|2", "01|2", "Mo 8-10"], ["", "", "We 8-10"]
    campus, data = FallCampus(40), open_document(*rows)
    ids = imported(campus, data)
    copy = copy_of(campus, data)
    assert copy.converted_to == "xlsx"
    assert cells(copy.data)[1:] == [["Algebra", "01", "Mo 8-10", "A-1", ""], ["", "", "We 8-10", "A-1", ""]]
    assert imported(campus, copy.data) == ids


def test_reimporting_an_annotated_file_is_idempotent_and_prefers_its_listed_rooms():
    text = HEADER + ALGEBRA + "Lab,,30,Fr 8:00-10:00\n" * 2 + "Thesis,01,1,\n"
    campus = FallCampus(40, 50)
    ids = imported(campus, text)
    campus.close("A-1", None)
    copy, events = copy_of(campus, text).data, len(campus.batches)
    assert imported(campus, copy) == ids
    assert len(campus.batches) == events
    following = FallCampus(40, 50)
    imported(following, copy)
    assert [room for room, _ in results(following, copy)] == ["A-2", "A-2", "A-2", ""]


def test_import_archive_keeps_a_duration_and_reads_files_stored_without_one(tmp_path):
    store = FileStore(tmp_path)
    key = store.save("1", "exams.csv", {1}, ImportFile(b"a", ReadOptions(sheets=[], duration=90)))
    assert store.load(key)[1].options.duration == 90
    (tmp_path / "web" / "lists" / key).write_bytes(b'["1", "exams.csv", [1], [1, null, [], null, true]]\na')
    assert store.load(key)[1] == (b"a", ReadOptions(1, sheets=[], apart=True), None)


@pytest.mark.parametrize(
    ("stored", "encoding"),
    [
        (b'["1", "a.csv", [1], [1, null, [], null, false]]\nM\xc3\xbasica', None),
        (b'["1", "a.csv", [1], [1, null, [], null, false]]\nM\xfasica', "windows-1252"),
        (b'["1", "a.csv", [1], [1, null, [], null, false], "macintosh"]\nM\x9csica', "macintosh"),
    ],
)
def test_stored_list_opens_in_its_recorded_encoding_or_else_in_windows_1252(tmp_path, stored, encoding):
    store = FileStore(tmp_path)
    file = ImportFile(stored.partition(b"\n")[2], ReadOptions(1, sheets=[]), encoding)
    key = store.save("1", "a.csv", {1}, file)
    assert store.load(key)[1] == file
    (tmp_path / "web" / "lists" / key).write_bytes(stored)
    assert store.load(key)[1] == file


@pytest.mark.parametrize("import_id", ["", "5f0c2a9e"])
def test_stored_list_opens_with_and_without_its_import_id(tmp_path, import_id):
    folder, key = tmp_path / "web" / "lists", "ab" * 16
    folder.mkdir(parents=True)
    (folder / key).write_bytes(b'["1", "fall.csv", [1], [1, null, [], null, false]]\nCourse\nArt\n')
    if import_id:
        (folder / f"{key}.import").write_text(import_id)
    [listed] = FileStore(tmp_path).list_files()
    assert (listed.name, listed.import_id) == ("fall.csv", import_id)
    assert FileStore(tmp_path).load(key) == (listed, (b"Course\nArt\n", ReadOptions(1, sheets=[]), None))


def test_import_archive_keeps_only_the_newest_files(tmp_path, monkeypatch):
    monkeypatch.setattr(import_archive, "FILES_PER_TERM_MAX", 2)
    monkeypatch.setattr(import_archive, "FILES_MAX", 3)
    store, options = FileStore(tmp_path), ReadOptions(1, "program,hours", ["Fall"], FALL.first, True)
    for term, name in ("1a", "2a", "2b", "2c", "2c"):
        key = store.save(term, name, {1}, ImportFile(b"a\nb", options))
    assert len(store.list_files()) == 4  # the two versions of c count as one
    assert [file.term for file in store.list_files()].count("1") == 1
    assert store.load(key)[1] == (b"a\nb", options, None)
    store.save("3", "a", {1}, ImportFile(b"", options))
    assert sorted(file.term + file.name for file in store.list_files()) == ["2b", "2c", "2c", "3a"]
    (tmp_path / "web" / "lists" / key).write_bytes(b"damaged")
    assert store.load(key) is None


def test_many_versions_of_a_file_evict_only_each_other(tmp_path, monkeypatch):
    monkeypatch.setattr(import_archive, "FILES_PER_TERM_MAX", 2)
    monkeypatch.setattr(import_archive, "VERSIONS_MAX", 2)
    store = FileStore(tmp_path)
    for name in ("exams", "courses", "courses", "courses"):
        key = store.save("1", name, {1}, ImportFile(b"a", ReadOptions()))
    assert sorted(file.name for file in store.list_files()) == ["courses", "courses", "exams"]
    assert store.load(key) is not None


def test_row_without_a_room_does_not_get_that_of_another_list_or_of_a_booking_made_by_hand():
    registrar, rows = Registrar(), "Art,A,30,Mo 8-10\nLaw,A,300,Mo 8-10\n"
    registrar.send(rows, HEADER)
    registrar.release(0)
    registrar.send("Art,A,20,Th 16-17", HEADER, list_name="tutorials")
    registrar.book("Law A", 20, "FR 16:00-17:00")
    assert results(registrar, HEADER + rows) == [
        ("", "the room was released"),
        ("", "no room is large enough: the largest has 90 seats"),
    ]


def test_row_finds_its_booking_after_changes_by_its_list_and_by_hand():
    registrar = Registrar()
    registrar.book("Art A", 20, "TH 16:00-17:00")
    registrar.send("Art,A,40,Mo 8-10", HEADER)
    registrar.send("Art,A,40,Tu 8-10", HEADER)
    registrar.amend(0, hours=parse_meeting_times(["WE 08:00-10:00"]))
    assert results(registrar, HEADER + "Art,A,40,Tu 8-10") == [("plain", "allocated for other times: Wed 8:00-10:00")]


@pytest.mark.parametrize("faculty_id", [None, 1])
def test_rows_find_their_rooms_without_the_column_that_gave_labs_and_weeks(faculty_id):
    registrar, lines = Registrar(has_dates=True), ["Course,Section,Students,Hours,Type"]
    lines += ["Art,1,20,Mo 8-9,T", "Art,1,20,Tu 8-9,P", "Law,1,80,We 8-9,Intro"]
    meanings = tuple(map(parse_value_option, ("Type:P=lab", "Type:Intro=weeks:1-2")))
    registrar.read = partial(registrar.read, answers=Answers(meanings))
    registrar.send("\n".join(lines).replace("Tu", "Fr"), "")
    registrar.send("\n".join(lines), "")  # the lab moves
    rows = results(registrar, "\n".join(line.rpartition(",")[0] for line in lines), faculty_id=faculty_id)
    assert [room for room, _ in rows] == ["computers", "lab", "large"]
    assert [note for _, note in rows] == ["", "", ""]
