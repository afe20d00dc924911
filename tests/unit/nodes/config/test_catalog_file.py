"""Room catalogs as spreadsheets save them."""

import pickle
from datetime import date
from pathlib import Path
from types import SimpleNamespace

import pytest

from nodes.config.file import load
from ops.config.catalog_file import (
    catalog_encoding_note,
    cell_format_note,
    create_configured_machine,
    format_catalog_csv,
    load_catalog,
)
from ops.lists.rooms import read_rooms
from tests.unit.ops.lists.files import workbook

ROWS = "id,kind,building,seats\nB01-C01,classroom,B01,40\nB01-L01,lab,B01,20\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_byte_order_mark_is_not_part_of_the_first_column(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "rooms.csv"
    path.write_text(ROWS, encoding=encoding)
    assert [room.id for room in load_catalog(path).rooms] == ["B01-C01", "B01-L01"]


@pytest.mark.parametrize(("encoding", "has_note"), [("utf-8", False), ("cp1252", True)])
def test_catalog_that_is_not_unicode_is_read_as_windows_1252(tmp_path: Path, encoding: str, has_note: bool) -> None:
    (tmp_path / "rooms.csv").write_text("id,seats\nSalón – 1,40\n", encoding=encoding)
    (tmp_path / "aulario.toml").write_text('catalog = "rooms.csv"\n')
    config = load(tmp_path / "aulario.toml", {}, {})
    assert [room.id for room in load_catalog(config.catalog).rooms] == ["Salón – 1"]
    assert ("is read as Windows-1252" in (catalog_encoding_note(config) or "")) == has_note


def test_imported_room_list_round_trips_through_the_catalog_file(tmp_path: Path) -> None:
    """Covers combined rooms, one number in several buildings, labels, and a name that looks like a total."""
    rows = (
        "Norte;7;Aula;40;TV, mesas\nNorte;8;Aula;;\nNorte;7+8;Aula;80;\nSur;7;Taller;24;\n=Sur;Total 1;Aula;10;no\n"
        'Norte;"Sala ""A"", 1";Aula;12;sí\n'
    )
    room_list = read_rooms(rows.encode(), columns="building,room,type,seats,labels", kinds={"taller": "lab"})
    assert room_list.catalog is not None, room_list.problems
    path = tmp_path / "rooms.csv"
    path.write_text(format_catalog_csv(room_list.rooms), encoding="utf-8")
    assert load_catalog(path).rows == room_list.catalog.rows


@pytest.mark.slow
@pytest.mark.parametrize(("has_error", "note"), [(True, "cell B2"), (False, "no room is named 1.10")])
def test_configured_xlsx_catalog_keeps_the_room_ids_of_earlier_releases(tmp_path, has_error, note):
    def change(book, sheet):
        sheet.write_number("A2", 1.1, book.add_format({"num_format": "0.00"}))
        if has_error:
            sheet.write_formula("B2", "=NA()", None, "#N/A")

    path = tmp_path / "rooms.xlsx"
    path.write_bytes(workbook([["Room", "Seats"]], change=change))
    assert [(room.id, room.seats) for room in load_catalog(path).rooms] == [("1.1", 0)]
    assert note in cell_format_note(SimpleNamespace(catalog=path, faculties=(), catalog_reserves_rooms=True))


def test_configured_csv_catalog_keeps_rows_with_error_cells_or_the_name_total(tmp_path):
    path = tmp_path / "rooms.csv"
    path.write_text("id,kind,building,labels\n1,classroom,North,#N/A\nTotal,lab,North,\n")
    assert list(load_catalog(path).ids) == ["1", "Total"]


def test_configured_state_machine_can_be_pickled_for_the_snapshot_process(tmp_path, monkeypatch):
    monkeypatch.delenv("AULARIO_NOW", raising=False)
    machine = create_configured_machine(load(None, {}, {"time_zone": "America/Bogota"}, root=tmp_path))
    assert pickle.loads(pickle.dumps(machine)).settings.today(0) == date(1969, 12, 31)
