"""Tables that fit a terminal and keep their columns aligned."""

import random
import re

import pytest
from rich.cells import cell_len

from ops.commands.terminal.listing import print_compact_table
from tests.pseudo_terminal import terminal

ALGEBRA = {"term": "2026-2", "course": "Algebra", "room": "A-1", "labs": None, "at": "2026-08-03 14:30:00"}
BIOLOGY = ALGEBRA | {"course": "Biology", "at": "2026-08-03 15:00:00"}


def listing(rows, width=100, keep=("course", "room"), optional=()):
    with terminal(width) as lines:
        print_compact_table(rows, list(rows[0]), keep=keep, optional=optional)
    return [line for line in lines if "─" not in line]


def test_common_values_and_dates_move_to_the_heading_and_empty_columns_are_dropped():
    assert listing([ALGEBRA, BIOLOGY]) == [
        "term 2026-2, date 2026-08-03",
        "course   room  at",
        "Algebra  A-1   14:30:00",
        "Biology  A-1   15:00:00",
    ]


def test_rows_of_the_same_second_keep_their_time_column():
    lines = listing([ALGEBRA, BIOLOGY | {"at": ALGEBRA["at"]}])
    assert lines[:2] == listing([ALGEBRA, BIOLOGY])[:2]
    assert lines[3] == "Biology  A-1   14:30:00"


def test_timestamps_of_different_days_keep_their_dates():
    lines = listing([ALGEBRA, BIOLOGY | {"at": "2026-08-04 15:00:00"}])
    assert lines[2:] == ["Algebra  A-1   2026-08-03 14:30:00", "Biology  A-1   2026-08-04 15:00:00"]


def test_single_row_is_still_a_table():
    assert listing([ALGEBRA]) == ["term 2026-2, at 2026-08-03 14:30:00", "course   room", "Algebra  A-1"]


def test_least_important_column_is_hidden_and_reported():
    rows = [{"course": name, "by": name * 4, "reason": name * 5} for name in ("Algebra", "Biology")]
    header, first, _, note = listing(rows, 65, optional=("reason", "by"))
    assert header.split() == ["course", "reason"]
    assert first.split() == ["Algebra", "Algebra" * 5]
    assert note.startswith("(not shown: by;")


def test_long_cell_is_wrapped_within_its_column():
    rows = [
        {"course": "Art", "room": "A-10 A-11 A-12 A-13 A-14 A-15", "seats": 30},
        {"course": "Linear Algebra", "room": "B-1", "seats": 25},
        {"course": "Marine Biology", "room": "B-2", "seats": 20},
    ]
    assert listing(rows, 37) == [
        "course          room            seats",
        "Art             A-10 A-11 A-12  30",
        "                A-13 A-14 A-15",
        "Linear Algebra  B-1             25",
        "Marine Biology  B-2             20",
    ]


def test_cell_is_truncated_after_three_lines():
    rows = [{"course": "Art", "room": " ".join(f"A-{number}" for number in range(10, 30))}]
    lines = listing(rows, 19)
    assert lines[1:4] == ["Art     A-10 A-11", "        A-12 A-13", "        A-14 A-15…"]
    assert lines[4].startswith("(1 row truncated;")


def test_optional_column_is_truncated_before_a_required_one_and_is_reported():
    rows = [{"course": "c" * 30, "reason": "leak"}, {"course": "Art", "reason": "r" * 50}]
    _, first, second, note = listing(rows, 60, optional=("reason",))
    assert first.split() == ["c" * 30, "leak"]
    assert second.split() == ["Art", "r" * 27 + "…"]
    assert note.startswith("(1 row truncated;")


@pytest.mark.parametrize("seed", range(20))
def test_every_cell_stays_in_its_column_and_any_truncation_is_reported(seed):
    rng = random.Random(seed)
    width, names = rng.randint(60, 120), ("course", "hours", "room", "by")
    rows = [
        {"row": str(number)}
        | {name: "".join(rng.choices("abé生", k=1 + int(rng.expovariate(1 / 12)))) for name in names}
        for number in range(30)
    ]
    header, *lines = listing(rows, width, keep=names, optional=("by",))
    assert max(map(cell_len, lines)) <= width
    table, _, note = "\n".join(lines).partition("\n(")
    columns = {match.start(): match[0] for match in re.finditer(r"\S+", header)}
    printed_rows = []
    for line in table.splitlines():
        if not line.startswith(" "):
            printed_rows.append(dict.fromkeys(columns.values(), ""))
        for match in re.finditer(r"\S+", line):
            printed_rows[-1][columns[cell_len(line[: match.start()])]] += match[0]

    for row, printed in zip(rows, printed_rows, strict=True):
        for name, cell in printed.items():
            assert cell == row[name] or (cell.endswith("…") and row[name].startswith(cell[:-1]))
    truncated_rows = sum("…" in "".join(printed.values()) for printed in printed_rows)
    assert (f"{truncated_rows} row" in note) == bool(truncated_rows)
    assert ("not shown: by" in note) == ("by" not in columns.values())


def test_pipe_gets_every_column_in_full(capsys):
    print_compact_table([ALGEBRA | {"course": "c" * 300}], list(ALGEBRA), keep=(), optional=("at",))
    header, _, row = capsys.readouterr().out.strip().splitlines()
    assert header.split() == list(ALGEBRA)
    assert row.split() == ["2026-2", "c" * 300, "A-1", "-", "2026-08-03", "14:30:00"]
