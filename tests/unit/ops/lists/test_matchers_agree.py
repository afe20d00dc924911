"""An import, `allocations --into` and a term's own export each match rows with bookings, and must agree."""

import csv
from pathlib import Path

import pytest

from tests.laws.campus import opened_campus, run_command

pytestmark = pytest.mark.slow

HEADER = "Faculty,CRN,Course,Students,Hours"
ROWS = (
    "1,7001,Law,20,Mo 8-10",
    "1,7002,Law,20,Mo 8-10",  # only its CRN differs
    "2,7003,Law,20,Mo 8-10",  # another faculty's course of that name
    "1,7004,Art,20,Tu 8-10",  # it gets other hours and a larger room by hand
)


def run(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome
    return outcome


def send(*lines):
    Path("list.csv").write_text("\n".join(lines))
    return run("import", "list.csv", "--yes", "--release-missing", "-o", "json").rows


def bookings_in(results):
    return [(result["transaction_id"], *result["rooms"]) for result in results]


def test_each_matcher_finds_the_same_bookings():
    with opened_campus() as campus:
        *law, (art_id, _) = bookings_in(send(HEADER, *ROWS))
        campus.connect("2035-09-13 09:00")
        run("change", art_id, "--when", "We 10-12", "--seats", 80)
        expected = [(art_id, "Large"), *reversed(law)]
        seq = campus.history.seq

        assert bookings_in(send(HEADER, *reversed(ROWS))) == expected

        copy = csv.DictReader(run("allocations", "--into", "list.csv").stdout.splitlines())
        assert [row["Aulario room"] for row in copy] == [room for _, room in expected]

        export = run("allocations", "-o", "csv").stdout.splitlines()
        rooms = dict(expected)
        exported_ids = [row["transaction_id"] for row in csv.DictReader(export)]
        assert bookings_in(send(*export)) == [(each, rooms[each]) for each in exported_ids]
        assert campus.history.seq == seq
