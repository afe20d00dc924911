"""The table of `replay --since` notes that a class was divided or combined."""

import re
from pathlib import Path
from tempfile import mkdtemp

import pytest

from tests.laws.campus import OPENING_TIME, opened_campus, run_command
from tests.unit.ops.command import aulario, aulario_in_terminal, json_lines
from tests.unit.ops.log.stored_timetable import store

pytestmark = pytest.mark.slow

WHOLE = "Art,Mo We 8-10,Small"
PARTS = "Art,Mo 8-10,Small\nArt,We 8-10,Medium"
SEPARATE = "Art,Mo We 8-10,Small\nLaw,Mo We 8-10,Medium"
CROSS_LISTED = "Art,Mo We 8-10,Large\nLaw,Mo We 8-10,Large"
DIVISION = [("added", "divided"), ("added", "divided"), ("released", "divided")]
COMBINATION = [("added", "combined"), ("released", "combined"), ("released", "combined")]


@pytest.fixture
def campus():
    with opened_campus() as campus:
        yield campus


def import_rows(campus, rows):
    """Import a list, and return the last event's number."""
    lines = [f"1,01,10,{row}" for row in rows.splitlines()]
    Path("list.csv").write_text("\n".join(["Faculty,Section,Students,Course,Hours,Room", *lines]))
    outcome = run_command("import", "list.csv", "--yes", "--keep-rooms", "--release-missing", "--cross-listed")
    assert outcome.status == 0, outcome
    return campus.history.seq


def stored_log(campus):
    return store(Path(mkdtemp(dir=Path.cwd())) / "log", campus.driver.batches)


def changes_with_notes(campus, since_seq, *options):
    result = aulario("replay", stored_log(campus), "--since", since_seq, *options)
    assert result.returncode == 0, result.stderr
    return sorted(re.findall(r"^ *(added|released)(?:.* class ([a-z ]+):)?", result.stdout, re.MULTILINE))


@pytest.mark.parametrize("now", [OPENING_TIME, "2035-09-18 09:00"], ids=["before the term", "during the term"])
@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        pytest.param(WHOLE, PARTS, DIVISION, id="divided by room"),
        pytest.param(CROSS_LISTED, SEPARATE, DIVISION, id="divided by section"),
        pytest.param(SEPARATE, CROSS_LISTED, COMBINATION, id="cross-listed"),
        pytest.param(WHOLE, CROSS_LISTED, COMBINATION[:2], id="joined by a new section"),
        pytest.param(CROSS_LISTED, WHOLE, [("added", ""), ("released", "")], id="section cancelled"),
    ],
)
def test_table_notes_how_an_import_regrouped_a_class(campus, now, before, after, expected):
    seq = import_rows(campus, before)
    import_rows(campus.connect(now), after)
    assert changes_with_notes(campus, seq) == expected


def test_note_appears_in_filtered_and_narrow_tables_but_not_in_other_formats(campus):
    seq = import_rows(campus, WHOLE)
    import_rows(campus, PARTS)
    assert changes_with_notes(campus, seq, "--room", "Medium", "--quick") == [("added", "divided")]
    replay = "replay", stored_log(campus), "--since", seq
    assert sum("class divided" in line for line in aulario_in_terminal(*replay)) == 3
    json_text = aulario(*replay, "-o", "json").stdout
    assert sorted(row["change"] for row in json_lines(json_text)) == ["added", "added", "released"]
    assert "class divided" not in json_text + aulario(*replay, "-o", "csv").stdout


def test_earlier_and_later_steps_of_a_divided_class_have_no_note(campus):
    import_rows(campus, WHOLE)
    import_rows(campus, PARTS)
    import_rows(campus, PARTS.splitlines()[0])
    assert changes_with_notes(campus, 0, "--all") == sorted([("added", ""), *DIVISION, ("released", "")])


def test_undo_combines_a_divided_class_and_does_not_affect_later_notes(campus):
    import_rows(campus, WHOLE)
    seq = import_rows(campus, PARTS)
    outcome = run_command("undo-import", "--yes")
    assert outcome.status == 0, outcome
    assert changes_with_notes(campus, seq) == COMBINATION
    seq = campus.history.seq
    import_rows(campus, CROSS_LISTED)
    assert changes_with_notes(campus, seq) == COMBINATION[:2]
