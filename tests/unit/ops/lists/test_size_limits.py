"""Reading stops at the row limit, and a file that was not read to its end is never imported."""

import tracemalloc
from io import BytesIO
from zipfile import ZipFile

import pytest

from ops.chat import people_import
from ops.commands.rooms.options.import_files import read_import_file
from ops.errors import OperationError
from ops.lists.files import tables
from ops.lists.files import workbook as workbook_reader
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables
from ops.lists.files.workbook import TABLE_ROWS_MAX
from ops.lists.files.xlsx_truncation import truncate_sheets
from ops.lists.rooms import read_rooms
from tests.unit.ops.lists.files import workbook

pytestmark = pytest.mark.slow


def test_long_text_file_takes_little_more_memory_than_its_text():
    data = ("Room;Seats\n" + "Salón;30\n" * 200_000).encode("cp1252")
    tracemalloc.start()
    try:
        with pytest.raises(InvalidImportFile, match="more than 30000 rows"):
            read_rooms(data, encoding="cp1252")
        assert tracemalloc.get_traced_memory()[1] < 20_000_000  # all its rows would take over 60 MB
    finally:
        tracemalloc.stop()


def test_truncated_table_is_refused_even_if_the_rows_below_its_header_fit():
    data = b"caption\n" * 100 + b"Derslik;Kapasite\n" + b"Z-1;40\n" * TABLE_ROWS_MAX
    with pytest.raises(InvalidImportFile, match="more than 30000 rows"):
        read_rooms(data, columns="room,seats")


def test_empty_rows_do_not_count_although_they_have_text_with_another_separator():
    data = b"Room;Seats\nA,1;30\n" + b";\n" * 2 * TABLE_ROWS_MAX + b"B;30\n"
    assert [room.id for room in read_rooms(data).rooms] == ["A,1", "B"]


def test_truncated_workbook_is_readable_and_keeps_its_short_sheets(monkeypatch):
    monkeypatch.setattr("ops.lists.files.xlsx_truncation._CHUNK_BYTES", 7)  # tags span chunks
    data, names = truncate_sheets(workbook([["a"], ["b"], ["c"], ["d"]], [["e"]]), 3)
    assert names == {"Hoja1"}
    assert [[row.cells for row in table.rows] for table in read_candidate_tables(data).tables] == [
        [["a"], ["b"], ["c"]],
        [["e"]],
    ]


def test_end_of_a_long_sheet_is_not_parsed(monkeypatch):
    monkeypatch.setattr(workbook_reader, "TABLE_ROWS_MAX", 5)
    damaged = BytesIO()
    with ZipFile(BytesIO(workbook([["a"]] * 20))) as original, ZipFile(damaged, "w") as copy:
        for name in original.namelist():
            copy.writestr(name, original.read(name).replace(b'<c r="A20"', b'<c r="?"'))
    [sheet] = workbook_reader._visible_sheets(damaged.getvalue())
    assert len(sheet.rows) == 6


def test_sheet_with_many_formatted_empty_rows_is_read_to_its_end(monkeypatch):
    def format_cells(book, sheet):
        for row in range(1, 20):
            sheet.write_blank(row, 0, None, book.add_format({"bold": True}))

    monkeypatch.setattr(workbook_reader, "TABLE_ROWS_MAX", 5)
    [sheet] = workbook_reader._visible_sheets(workbook([["first"], *[[]] * 19, ["last"]], change=format_cells))
    assert [cells for _, cells, *_ in sheet.rows] == [["first"], ["last"]]


@pytest.mark.parametrize("line", [b"Ana\n", b"Ana,Physics\n"])
def test_list_of_people_is_refused_rather_than_cut_off(monkeypatch, line):
    monkeypatch.setattr(people_import, "TEXT_ROWS_MAX", 5)
    assert list(people_import.read_people(line * 5)) == ["Ana"]
    with pytest.raises(InvalidImportFile, match="more than 5 rows"):
        people_import.read_people(line * 6)


def test_command_refuses_a_huge_file(monkeypatch, tmp_path):
    monkeypatch.setattr(tables, "FILE_MB_MAX", 1)
    path = tmp_path / "rooms.csv"
    path.write_bytes(b"x" * 1_000_001)
    with pytest.raises(OperationError, match="larger than 1 MB"):
        read_import_file(path, read_rooms, ())


def test_empty_columns_are_dropped_and_a_stray_cell_at_the_edge_is_reported():
    padding = "," * 16_381
    data = f"Room,Seats{padding}\nA,30{padding}x\nB,40{padding}\n".encode()
    assert [row.cells for row in read_candidate_tables(data).tables[0].rows] == [
        ["Room", "Seats"],
        ["A", "30"],
        ["B", "40"],
    ]
    assert [note.lines for note in read_rooms(data).notes if note.code == "far_cells"] == [(2,)]
    sheet = workbook([["Room", "Seats"], ["A", "30"]], change=lambda _, sheet: sheet.write(1, 16_383, "x"))
    assert [column.title for column in read_rooms(sheet).columns] == ["Room", "Seats"]


def test_text_file_with_too_many_cells_is_refused(monkeypatch):
    monkeypatch.setattr(tables, "CELLS_MAX", 8)
    assert read_rooms(b"Room,Seats,,,\nA,30,,,\nB,30,,,\nC,30,,,\n").rooms
    with pytest.raises(InvalidImportFile, match="more than 8 cells"):
        read_rooms(b"Room,Seats,\nA,30,\nB,30,x\n")


@pytest.mark.parametrize(
    ("filler", "cause"),
    [(b"," * 2_000_000, "no table"), (b'"\n",,' * 400_000, "no table"), (b"\n" * 3_000_000, "rows")],
    ids=["long line", "long row", "empty lines"],
)
def test_endless_row_or_empty_lines_are_refused(filler, cause):
    with pytest.raises(InvalidImportFile, match=cause):
        read_candidate_tables(b"Room,Seats\nA,30," + filler)
