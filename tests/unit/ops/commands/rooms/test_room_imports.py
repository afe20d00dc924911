"""Commands that read lists of rooms."""

import json
import os
import subprocess
import sys
from collections import Counter
from datetime import datetime
from io import BytesIO
from pathlib import Path
from zipfile import ZipFile

import pytest
from python_calamine import CalamineWorkbook

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.config.catalog_file import load_catalog
from ops.lists.rooms import read_rooms
from projections.rooms.commands import OpenTerm
from projections.rooms.domain.catalog import Room, default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.lists.files import workbook
from tests.unit.rooms.driver import Driver
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

ROWS = "Salón;Tipo;Cupo\n101;Aula;40\n102;Taller;24\n"


def test_check_shows_the_parsed_rooms(tmp_path: Path) -> None:
    path = tmp_path / "salones.csv"
    path.write_text(ROWS)
    process = aulario("room", "check", path, "--kind", "taller=lab")
    assert (process.returncode, process.stderr) == (0, "")
    assert process.stdout.startswith(f"{path}: 2 rooms\n")
    report = json.loads(aulario("room", "check", path, "--kind", "taller=lab", "-o", "json").stdout)
    assert [(room["id"], room["kind"]) for room in report["rooms"]] == [("101", "classroom"), ("102", "lab")]


def test_check_reports_problems_and_suggests_an_option(tmp_path: Path) -> None:
    path = tmp_path / "salones.csv"
    path.write_text(f"{ROWS}103;Aula;viele\n")
    process = aulario("room", "check", path)
    assert process.returncode == 1
    assert process.stdout.endswith("PROBLEM  line 4: seats must be a number from 0 to 10000, not 'viele'\n")
    path.write_text("Sede;Edificio;Área\nNorte;A;101\n")
    refused = aulario("room", "check", path)
    assert (refused.returncode, refused.stdout) == (1, "")
    assert refused.stderr.endswith("; missing roles: room, seats; choose columns with --column\n")
    chosen = aulario("room", "check", path, "--column", "área=room", "--value", "Sede:Norte=lab", "-o", "json")
    assert [(room["id"], room["kind"]) for room in json.loads(chosen.stdout)["rooms"]] == [("101", "lab")]


def test_error_for_unrecognized_sheet_lists_the_other_sheets(tmp_path: Path) -> None:
    path = tmp_path / "plan.xlsx"
    path.write_bytes(workbook([["Curso", "Color"]], [["Aula", "Cupo"], ["1", 4]], names="Cursos,Aulas"))
    assert aulario("room", "check", path, "--sheet", "Aulas").returncode == 0
    refused = aulario("room", "check", path, "--sheet", "Cursos").stderr
    error = "sheet Cursos: line 1 is not a recognized header: Curso,Color"
    assert f"{error}; other sheets, for --sheet: Aulas; missing roles: room" in refused


def test_other_sheets_with_the_same_columns_are_named_and_read_on_request(tmp_path: Path) -> None:
    path = tmp_path / "aulas.xlsx"
    path.write_bytes(workbook([["Aula", "Cupo"], ["1", 4], ["2", 4]], [["Aula", "Cupo"], ["3", 4]], names="Norte,Sur"))
    first_sheet = aulario("room", "check", path, "-o", "json")
    assert len(json.loads(first_sheet.stdout)["rooms"]) == 2
    assert first_sheet.stderr.endswith("are not read: Sur; add --all-sheets to read them\n")
    all_sheets = aulario("room", "check", path, "--all-sheets", "-o", "json")
    assert ([room["building"] for room in json.loads(all_sheets.stdout)["rooms"]], all_sheets.stderr) == (
        ["Norte", "Norte", "Sur"],
        "",
    )


def test_room_list_shows_states_and_transactions(history: Path) -> None:
    rooms = json_lines(aulario("room", "list", "--dir", history, "--term", "2025-2", "--taken", "-o", "json").stdout)
    assert Counter((room["state"], room["kind"], room["transaction"]) for room in rooms) == {
        ("taken", "classroom", "t1"): 7,
        ("taken", "lab", "t1"): 2,
        ("held", "classroom", "t2"): 8,
        ("held", "lab", "t2"): 3,
    }
    free = ("room", "list", "--dir", history, "--term", "2025-2", "--free", "-o", "json")
    assert len(json_lines(aulario(*free).stdout)) == 420
    assert [room["id"] for room in json_lines(aulario(*free, "--need", "b01", "--seats", 25).stdout)] == [
        f"B01-C{number:02}" for number in range(16, 39)
    ]


def test_shared_room_has_a_row_per_section_and_the_csv_can_be_reimported(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.do(OpenTerm("o1", "2026-1", tuple(Room(name, "classroom", "Campus", 40) for name in "AB"), "operator:ana"))
    for group, meeting in (("02", "TU 08:00-10:00"), ("01", "MO 08:00-10:00")):
        driver.allocate(
            group, 1, 0, term="2026-1", fit=Requirements(30, hours=parse_meeting_times([meeting]), group=group)
        )
    log = LmdbLog.open(tmp_path / "server-a")
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    command = "room", "list", "--dir", tmp_path, "--term", "2026-1"
    rows = json_lines(aulario(*command, "-o", "json").stdout)
    assert [(row["id"], row["state"], row["group"], row["hours"]) for row in rows] == [
        ("A", "shared", "01", ["MO 08:00-10:00"]),
        ("A", "shared", "02", ["TU 08:00-10:00"]),
        ("B", "free", None, []),
    ]
    rows_at_hour = json_lines(aulario(*command, "--when", "Tu 9-10", "-o", "json").stdout)
    assert [(row["id"], row["group"]) for row in rows_at_hour] == [("A", "02"), ("B", None)]
    room_list = read_rooms(aulario(*command, "-o", "csv").stdout.encode())
    assert ([room.id for room in room_list.rooms], room_list.problems) == (["A", "B"], [])


def test_a_term_without_requests_has_the_configured_rooms(history: Path) -> None:
    (history / "rooms.csv").write_text("id;kind;building;seats;labels\n01402;lab;A;24;Projector, Mac\n")
    environ = {"AULARIO_CATALOG": str(history / "rooms.csv"), "AULARIO_TERM": "2031-1"}
    process = aulario("room", "list", "--dir", history, "--need", "mac", "-o", "csv", environ=environ)
    assert process.stdout.splitlines()[1] == '01402,lab,A,24,"Projector, Mac",free,,,,'
    refused = aulario("room", "list", "--dir", history, "--term", "2031-2")
    assert (refused.returncode, refused.stderr.splitlines()[-1]) == (
        2,
        "Error: there is no term 2031-2; up to this point the log has: 2025-2",
    )


def open_term_in_terminal(cluster: Path, term: str, rows: str, answers: bytes) -> subprocess.CompletedProcess[str]:
    """Run `aulario term open` on a pseudo-terminal with the given answers."""
    path = cluster / "salones.csv"
    path.write_text(rows)
    terminal, keyboard = os.openpty()
    os.write(terminal, answers)
    command = [sys.executable, "-m", "ops.cli", "term", "open", term, "--rooms", str(path), "--dir", str(cluster)]
    process = subprocess.run(command, stdin=keyboard, capture_output=True, text=True, timeout=WITHIN_S, check=False)
    os.close(keyboard)
    os.close(terminal)
    return process


def test_declining_the_prompt_cancels_term_open(history: Path) -> None:
    process = open_term_in_terminal(history, "2026-1", ROWS, b"n\n")
    assert (process.returncode, "Taller" in process.stdout) == (1, True)
    assert process.stderr.startswith("Give term 2026-1 these 2 rooms? [y/N]: ")
    assert process.stderr.endswith("Error: canceled; nothing was changed\n")


def test_replacing_allocated_sample_rooms_warns_before_the_prompt(history: Path) -> None:
    process = open_term_in_terminal(history, "2025-2", ROWS, b"n\n")
    prompt = (
        "These rooms replace the sample rooms: 2 requests lose their rooms.\nGive term 2025-2 these 2 rooms? [y/N]: "
    )
    assert process.stderr.startswith(prompt)


def test_term_open_asks_whether_allocated_rooms_were_renamed(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.do(OpenTerm("o1", "2026-1", tuple(Room(name, "classroom", "Campus", 40) for name in "AB"), "operator:ana"))
    driver.allocate("t1", 2, 0, term="2026-1")
    log = LmdbLog.open(tmp_path / "server-a")
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    one_renamed = open_term_in_terminal(tmp_path, "2026-1", "Salón;Cupo\nA;40\nB Turing;40\n", b"y\nn\n")
    assert one_renamed.stderr.startswith("Was room B renamed to B Turing? [y/n]: Give term 2026-1 these 2 rooms?")
    assert "B → B Turing" in one_renamed.stdout
    rows = "Salón;Cupo\nA Gauss;40\nB Turing;40\n"
    two_renamed = open_term_in_terminal(tmp_path, "2026-1", rows, b"some\nn\ny\ny\nn\n")
    question = "Which of these 2 rooms were renamed as shown?"
    assert two_renamed.stderr.startswith(f"  A -> A Gauss\n  B -> B Turing\n{question}")
    assert "A → B Turing" in two_renamed.stdout and "B → A Gauss" in two_renamed.stdout
    assert two_renamed.stderr.endswith("Error: canceled; nothing was changed\n")


def xlsx_output(history: Path, *command: object, **environ: str) -> bytes:
    """Run a command with `-o xlsx` and return the workbook."""
    clean = {name: value for name, value in os.environ.items() if not name.startswith("AULARIO_")}
    words = [sys.executable, "-m", "ops.cli", *map(str, command), "--dir", str(history), "-o", "xlsx"]
    return subprocess.run(words, env=clean | environ, capture_output=True, check=True, timeout=WITHIN_S).stdout


def test_room_list_exported_as_xlsx_can_be_reimported(history: Path) -> None:
    path = history / "rooms.csv"
    path.write_text(
        "id,kind,building,seats,labels,kept_for\n01402,classroom,=A,45,Mac; Piano,Ciencias\n0003,lab,=A,0,,\n"
        "1+2,lab,A,9,,\n1,lab,A,4,,\n2,lab,A,5,,Ciencias; Ingeniería\n"
    )
    sheet = xlsx_output(history, "room", "list", AULARIO_CATALOG=str(path), AULARIO_TERM="2031-1")
    faculties = {1: "Ingeniería", 2: "Ciencias"}
    reimported = read_rooms(sheet, faculties=faculties).catalog
    assert reimported is not None
    assert reimported.rooms == load_catalog(path, faculties).rooms
    assert list(map(str, reimported.rooms[-1].kept_for)) == ["Ingeniería", "Ciencias"]


def test_tables_explanations_and_spreadsheets_have_one_time_zone_and_name_it(history: Path) -> None:
    santiago = {"AULARIO_TIME_ZONE": "America/Santiago", "TZ": "Asia/Tokyo"}
    for command in (("allocations", "--dir", history), ("explain", "t1", "--dir", history)):
        process = aulario(*command, environ=santiago)
        assert "1969-12-31 21:00:01 America/Santiago" in process.stderr
        assert "1969-12-31 21:00:01 " in process.stdout
    sheet = BytesIO(xlsx_output(history, "allocations", **santiago))
    header, row = CalamineWorkbook.from_filelike(sheet).get_sheet_by_index(0, load_merged_cells=False).to_python()
    assert row[header.index("confirmed")] == datetime(1969, 12, 31, 21, 0, 1)  # noqa: DTZ001
    assert b"(America/Santiago)" in ZipFile(sheet).read("xl/styles.xml")
    [line] = json_lines(aulario("allocations", "--dir", history, "-o", "json", environ=santiago).stdout)
    assert line["confirmed"] == 1_000_000, "JSON uses UTC"


def test_log_given_by_path_uses_its_clusters_time_zone(history: Path) -> None:
    path = history / "aulario.toml"
    settings = [line for line in path.read_text().splitlines() if not line.startswith("time_zone")]
    path.write_text("\n".join(['time_zone = "America/Santiago"', *settings]))
    process = aulario("log", "tail", history / "server-a", "-n", 1)
    assert "time (America/Santiago)" in process.stdout and "1969-12-31 21:00:01.000" in process.stdout


def test_times_are_dates_in_a_spreadsheet(history: Path) -> None:
    header, row = (
        CalamineWorkbook.from_filelike(BytesIO(xlsx_output(history, "allocations", TZ="America/Bogota")))
        .get_sheet_by_index(0, load_merged_cells=False)
        .to_python()
    )
    values = dict(zip(header, row, strict=True))
    assert (values["transaction_id"], values["confirmed"]) == ("t1", datetime(1969, 12, 31, 19, 0, 1))  # noqa: DTZ001


def test_a_catalog_column_that_reserves_rooms_is_reported_and_can_be_ignored(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path, "--faculties", 2).returncode == 0
    (tmp_path / "rooms.csv").write_text("id;kind;building;seats;Facultad\n1;lab;N;40;Ingeniería\n2;lab;N;40;\n")
    settings = tmp_path / "aulario.toml"
    settings.write_text(f'catalog = "rooms.csv"\n{settings.read_text()}')
    note = aulario("config", "validate", "--dir", tmp_path).stderr
    assert f"the column 'Facultad' of {tmp_path / 'rooms.csv'} reserves 1 of 2 rooms for Ingeniería" in note
    advice = note.rpartition(" set ")[2]
    settings.write_text(settings.read_text().replace("catalog_reserves_rooms = true\n", advice))
    assert aulario("config", "validate", "--dir", tmp_path).stderr == ""
    rooms = json_lines(aulario("room", "list", "--dir", tmp_path, "-o", "json").stdout)
    assert [room.get("kept_for") or None for room in rooms] == [None, None]
