"""Import an export of `aulario allocations` into its own term."""

import csv
from contextlib import redirect_stdout
from pathlib import Path

import pytest

from ops.cli import cli
from tests.laws.calls import make_call
from tests.laws.campus import TERM, opened_campus, run_command

pytestmark = pytest.mark.slow

CLASSES = """Faculty,Course,Section,Students,Hours,Weeks,Room,Taught with,CRN,Instructor
1,Botany,01,20,Mo 8-10,,,X1,1,Ruiz
2,Ecology,01,20,Mo 8-10,,,X1,2,Ruiz
1,Divided,01,20,Tu 8-10,,Small,,3,
1,Divided,01,20,Th 8-10,,Medium,,3,
1,Plain,01,20,We 8-10,,,,4,=Kim
1,Cancelled,01,20,Fr 8-10,,,,5,
1,Moved,01,20,Fr 10-12,,Small,,6,
1,Chemestry,01,20,Mo 12-14,,,,7,
1,Gaps,01,20,Tu 12-14,"1-2,4-6",,,8,
1,Huge,01,80,We 14-16,,,,9,
1,Denied,01,80,We 14-16,,,,10,
1,Released,01,20,Th 14-16,,,,11,
1,Rescheduled,01,20,Mo 16-18,,,,12,
"""
ALL_OPTIONS = "--keep-rooms", "--cross-listed", "--release-missing", "--replace"


def run(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome
    return outcome


def send(text, *options):
    Path("list.csv").write_text(text)
    return run_command("import", "list.csv", "--yes", *options)


def export(*options):
    return list(csv.DictReader(run("allocations", "-o", "csv", *options).stdout.splitlines()))


def send_rows(rows, *options):
    with Path("export.csv").open("w") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    return run_command("import", "export.csv", "--yes", *options)


def row_of(rows, program):
    return next(row for row in rows if row["program"] == program)


@pytest.fixture
def campus():
    with opened_campus() as campus:
        for text in (CLASSES, CLASSES.replace("Chemestry", "Chemistry")):
            send(text, "--keep-rooms", "--cross-listed")
        send("Faculty,Course,Students,Hours\n1,Evening,10,Mo 18-20\n", "--list", "evening")
        send("Faculty,Program,Classrooms,Labs\n1,Untimed,0,1\n")
        run("term", "rules", TERM, "--open-to", "everyone")
        campus.connect("2035-09-19 07:00")
        ids = {row["program"]: row["transaction_id"] for row in export()}
        run("change", ids["Rescheduled"], "--when", "Tu 16-18", "--seats", 25)
        run("release", ids["Released"], "--faculty", 1, "--reason", "test")
        for call in (
            ("cancel_meeting", "", [ids["Cancelled"], "2035-09-28", 480, "Small"]),
            ("move_meeting", "", [ids["Moved"], "2035-09-28", 600, "Small"], "Large"),
            ("book_rooms", "", "exam", "Final exam", ["Medium", "Large"], {"seats": 40, "when": "2035-10-04 18-20"}),
            ("hold", "ana@example.edu", "talk", "Talk", ["Small"], {"seats": 9, "when": "2035-10-03 12-13"}, None),
        ):
            assert make_call(*call).status == 0, call
        make_call("answer", "", "talk", True)
        assert len(export()) == 14, [row["program"] for row in export()]
        yield campus


@pytest.mark.parametrize("options", [(), ALL_OPTIONS, ("--list", "evening", "--release-missing")])
@pytest.mark.parametrize("view", [(), ("--whole-term",), ("--all",)])
def test_unchanged_export_logs_nothing(campus, view, options):
    seq = campus.history.seq
    outcome = send_rows(export(*view), *options)
    assert "0 new, 0 changed, 14 unchanged, 0 missing" in outcome.stdout
    assert (outcome.status, campus.history.seq) == (0, seq)


@pytest.mark.parametrize(
    ("program", "field", "value"), [("Rescheduled", "enrollment", "22"), ("Plain", "detail:instructor", "Lee")]
)
def test_edited_row_changes_only_its_booking(campus, program, field, value):
    rows = export()
    row_of(rows, program)[field] = value
    outcome = send_rows(rows, *ALL_OPTIONS)
    assert "0 new, 1 changed, 13 unchanged, 0 missing" in outcome.stdout
    assert outcome.status == 0
    assert [row | {"corrected": ""} for row in export()] == [row | {"corrected": ""} for row in rows]


@pytest.mark.parametrize(
    "program", ["Botany", "Divided", "Cancelled", "Moved", "Chemestry", "Evening", "Untimed", "(requests)"]
)
def test_edit_that_cannot_be_applied_exactly_is_left_out(campus, program):
    rows, seq = export(), campus.history.seq
    row_of(rows, program)["enrollment"] = "22"
    outcome = send_rows(rows, *ALL_OPTIONS, "--show-all", "-o", "json")
    [unclear] = [row for row in outcome.rows if row["change"] != "unchanged"]
    assert unclear["line"] == rows.index(row_of(rows, program)) + 2
    assert "change the booking itself" in outcome.stderr
    assert (outcome.status, campus.event_types_after(seq)) == (1, ["RowsLeftOut"])


def test_unchanged_workbook_logs_nothing(campus):
    with Path("export.xlsx").open("w") as file, redirect_stdout(file):
        cli.main(["allocations", "-o", "xlsx"], standalone_mode=False)
    seq = campus.history.seq
    assert "14 unchanged" in run("import", "export.xlsx", "--yes", *ALL_OPTIONS).stdout
    assert campus.history.seq == seq


def test_deleted_row_is_missing_and_copied_row_is_new(campus):
    rows = [row for row in export() if row["program"] != "Gaps"]
    rows.append(row_of(rows, "Plain") | {"program": "Copy", "hours": "We 10-12"})
    assert "1 new, 0 changed, 13 unchanged, 1 missing" in send_rows(rows, "--release-missing").stdout
    assert [row["program"] for row in export()] == [row["program"] for row in rows]


def test_value_meaning_applies_to_an_unchanged_row(campus):
    rows = export()
    send_rows(rows, "--value", "enrollment:80=text:70")
    row_of(rows, "Huge")["enrollment"] = "70"
    assert [row | {"corrected": ""} for row in export()] == [row | {"corrected": ""} for row in rows]


def test_rows_of_another_term_are_left_out(campus):
    run("term", "open", "Next", "--rooms", "rooms.csv", "--yes")
    assert send_rows([row_of(export(), "Plain")], "--term", "Next").status == 0
    seq = campus.history.seq
    assert "belongs to the term Next" in send_rows(export()).stdout
    assert campus.event_types_after(seq) == ["RowsLeftOut"]
