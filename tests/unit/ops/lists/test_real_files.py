"""Import real universities' room lists, which their licenses keep out of this repository.

ROOM_LISTS names the folder that contains them, in `lists/` and `registrar/`.
"""

import os
from pathlib import Path

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.rooms import read_rooms

FOLDER = Path(os.environ.get("ROOM_LISTS", "/nowhere"))
pytestmark = pytest.mark.skipif(not FOLDER.is_dir(), reason="ROOM_LISTS names no folder with lists")


@pytest.mark.parametrize(
    ("name", "columns", "rooms", "labs", "combined_rooms"),
    [
        ("lists/03-uniandes-salones.csv", None, 12, 0, 0),
        ("lists/05-ull-classrooms.csv", None, 43, 19, 0),
        ("lists/06-etsidi-aulas.csv", None, 28, 0, 4),
        ("lists/08-udp-salas.csv", None, 32, 0, 0),
        ("lists/10-unicauca-salones.xlsx", None, 16, 4, 0),
        ("lists/04-hsma-raumliste.csv", "building,room,-", 50, 0, 0),
        ("lists/09-udg-aulas.xlsx", "-,building,-,room", 29, 0, 0),
        *[(f"registrar/{number:02}-*.csv", None, 2, 1, 0) for number in range(1, 12)],
        ("registrar/12-*.csv", None, 2, 0, 0),
        ("registrar/13-*.csv", None, 3, 0, 1),
    ],
)
def test_real_room_list_loads_with_the_expected_counts(
    name: str, columns: str | None, rooms: int, labs: int, combined_rooms: int
) -> None:
    [path] = FOLDER.glob(name)
    result = read_rooms(path.read_bytes(), columns=columns)
    assert result.catalog is not None
    kinds = [room.kind for room in result.rooms]
    assert (len(kinds), kinds.count("lab"), sum(bool(room.parts) for room in result.rooms)) == (
        rooms,
        labs,
        combined_rooms,
    )


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("lists/01-*.csv", "no_header"), ("lists/02-*.csv", "no_header"), ("lists/07-*.csv", "no_column"),
        ("lists/11-*.xlsx", "no_header"), ("lists/12-*.ctt", "no_table"), ("lists/13-*.xml", "markup"),
        ("lists/14-*.csv", "no_header"), ("registrar/14-*.csv", "no_header"),
    ],
)  # fmt: skip
def test_unusable_real_file_is_rejected_with_the_expected_code(name: str, code: str) -> None:
    [path] = FOLDER.glob(name)
    with pytest.raises(InvalidImportFile) as raised:
        read_rooms(path.read_bytes())
    assert raised.value.diagnostic.code == code


def test_contradictory_rooms_are_reported_with_their_line_numbers() -> None:
    [path] = FOLDER.glob("lists/01-*.csv")
    problems = read_rooms(path.read_bytes(), columns="room,type,seats,accesible").problems
    assert [(problem.values, problem.lines) for problem in problems] == [
        (("'01402'",), (1, 7, 8)),
        (("'18600'",), (14, 15)),
    ]
