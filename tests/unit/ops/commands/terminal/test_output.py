"""Output on terminals of several widths, in pipes and on closed streams."""

import csv
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from ops.commands.terminal.output import print_rows, print_table
from ops.commands.terminal.wrapping import echo
from ops.text.formatting import join_names, printable_text
from tests.pseudo_terminal import terminal
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.waiting import WITHIN_S

STATUS_COLUMNS = ("process", "state", "pid", "role", "epoch", "seq", "in_sync", "endpoint")
STATUS = ["faculty-10", "running", 1234567, None, None, None, None, "tcp://127.0.0.1:20199"]
EVENT_COLUMNS = ("seq", "time", "epoch", "actor", "type", "what")
EVENT = [12, "2026-11-22 21:48:41.123", 3, "faculty:10", "ProgramRegistered", "tx 362546fd-a4c2 " * 9]


def on_terminal(columns: tuple[str, ...], values: list[object], width: int) -> list[str]:
    """Return the lines of a table with one row in a terminal of this width."""
    with terminal(width) as lines:
        print_table([dict(zip(columns, values, strict=True))], columns)
    return lines


@pytest.mark.parametrize("width", [79, 80, 120, 200])
def test_a_status_fits_a_terminal_and_no_port_is_lost(width: int) -> None:
    lines = on_terminal(STATUS_COLUMNS, STATUS, width)
    assert max(map(len, lines)) <= width
    text = "\n".join(lines)
    assert all(column in text for column in STATUS_COLUMNS)
    assert all(str(value) in text for value in STATUS if value is not None)


@pytest.mark.parametrize("width", [80, 120])
def test_long_cell_is_wrapped_within_its_column(width: int) -> None:
    header, _, first, *rest = lines = on_terminal(EVENT_COLUMNS, EVENT, width)
    assert max(map(len, lines)) <= width
    assert all(str(value) in first for value in EVENT[:-1])
    assert " ".join(line[header.index("what") :] for line in (first, *rest)).split() == EVENT[-1].split()


def test_control_characters_are_replaced() -> None:
    assert printable_text("the \x1b[31mroof\u202e leaks\n") == "the �[31mroof� leaks�"


@pytest.mark.parametrize("text", ["=1+1", "+1", "-1", "@x", " =1", "\N{FULLWIDTH EQUALS SIGN}1", "=cmd|' /C calc'!A1"])
def test_formula_like_text_is_escaped_in_csv_but_not_in_json(text: str, capsys: pytest.CaptureFixture[str]) -> None:
    row = {"program": text, "rooms": [text, "B01-C01"], "change": -1, "share": -0.5, "nothing": None, "of": "a=b"}
    print_rows([row], tuple(row), "csv")
    assert [*csv.reader(capsys.readouterr().out.splitlines())][1] == [
        f"'{text}",
        f"'{join_names([text, 'B01-C01'])}",
        "-1",
        "-0.5",
        "",
        "a=b",
    ]
    print_rows([row], tuple(row), "json")
    assert json.loads(capsys.readouterr().out) == row


def test_wide_characters_are_not_wrapped() -> None:
    lines = on_terminal(("program", "rooms"), ["Biología Ñandú 生物", "B01-C01"], 80)
    assert any("Biología Ñandú 生物" in line for line in lines)


def test_long_cell_in_the_first_column_loses_nothing() -> None:
    rooms = " ".join(f"B{number:02}-C01..B{number:02}-C38" for number in range(1, 11))
    lines = on_terminal(("rooms", "term"), [rooms, "2026-1"], 80)
    assert max(map(len, lines)) <= 80
    assert all(room in "\n".join(lines) for room in rooms.split())


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("note     " + "word " * 8, ["note     word word word word", "         word word word word"]),
        ("to retry, run: aulario release 'a b' --faculty 1", ["to retry, run:", "aulario release 'a b' --faculty 1"]),
        ("in /" + "long/" * 8, ["in", "/" + "long/" * 8]),
    ],
)
def test_text_is_wrapped_under_its_label_but_not_inside_a_command_or_path(text: str, expected: list[str]) -> None:
    with terminal(30) as lines:
        echo(text)
    assert lines == expected


def test_in_a_pipe_nothing_is_cut_or_folded(capsys: pytest.CaptureFixture[str]) -> None:
    row = {"problem": "is open to others: chmod go= " * 9, "file": "/a/long/path" * 9}
    print_table([row], tuple(row), title="keys")
    title, *_, line = capsys.readouterr().out.rstrip().splitlines()
    assert (title.strip(), line.split()) == ("keys", [*row["problem"].split(), row["file"]])
    print_table([{"n": r":smile: \[b] C:\\"}], ("n",), title="cluster 0123456789abcdef")
    title, *_, line = capsys.readouterr().out.rstrip().splitlines()
    assert (title, line.strip()) == ("cluster 0123456789abcdef", r":smile: \[b] C:\\")


@pytest.mark.parametrize(("columns", "values"), [(STATUS_COLUMNS, STATUS), (EVENT_COLUMNS, EVENT)])
def test_table_too_wide_for_the_terminal_is_printed_vertically(columns: tuple[str, ...], values: list[object]) -> None:
    unwrapped = re.sub(r"\n +", " ", "\n".join(on_terminal(columns, values, 40)))
    lines = [line.split(maxsplit=1) for line in unwrapped.splitlines() if line]
    assert [name for name, _ in lines] == list(columns)
    assert [cell.strip() for _, cell in lines] == ["-" if value is None else str(value).strip() for value in values]


@pytest.mark.slow
@pytest.mark.parametrize("output", ["table", "csv", "json"])
def test_non_ascii_text_is_escaped_if_stdout_is_ascii(tmp_path: Path, history: Path, output: str) -> None:
    ascii_only = {"PYTHONIOENCODING": "ascii"}
    process = aulario("log", "tail", history / "server-a", "-n", 100, "-o", output, environ=ascii_only)
    assert (process.returncode, process.stderr) == (0, "")
    assert process.stdout.isascii()
    if output == "json":
        assert json_lines(process.stdout) == json_lines(aulario("log", "export", history / "server-a").stdout)


def test_unknown_values_are_empty_csv_fields(history: Path) -> None:
    first = aulario("status", "--dir", history, "-o", "csv").stdout.splitlines()[1]
    assert first.startswith("server-a,dead,,,,,,tcp://")


@pytest.mark.slow
@pytest.mark.parametrize("closed", [">&-", ">&- 2>&-", "<&- >&- 2>&-"])
def test_output_for_a_closed_stdout_is_not_written_to_another_file(history: Path, closed: str) -> None:
    """A file that is opened later, such as the log, would otherwise get the descriptor of stdout."""
    for arguments in (f"status --dir {history}", f"log tail {history}/server-a"):
        command = f"{sys.executable} -m ops.cli {arguments} {closed}"
        process = subprocess.run(
            ["sh", "-c", command], cwd=REPOSITORY, capture_output=True, text=True, timeout=WITHIN_S
        )
        assert (process.returncode, "Traceback" in process.stderr) == (3, False), process.stderr
    assert json.loads(aulario("log", "verify", history / "server-a", "-o", "json").stdout)["events"] > 0
