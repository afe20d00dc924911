"""An unattended import refuses a file that is unlike its list, and a terminal asks about it."""

import shlex
from io import StringIO
from pathlib import Path
from unittest.mock import patch

import pytest

from tests.laws.campus import run_command
from tests.laws.memory_server import crashing_after
from tests.unit.rooms.planning.nightly_lists import SLOTS, rows
from tests.unit.rooms.planning.office import HEADER, ranged

pytestmark = pytest.mark.slow

COMPLETE = "--release-missing"
EVENING = ranged("Pottery", "Mo 20-21") + ranged("Chess", "Tu 20-21")


def send(text, *options):
    Path("evening.csv").write_text(HEADER + text)
    return run_command("import", "evening.csv", "--faculty", 1, "--yes", *options)


def rescheduled(count, total=20):
    return "".join(ranged(f"Art {100 + each}", SLOTS[each + 25 * (each < count)]) for each in range(total))


def renamed(count, total=20):
    return rows(total).replace("Art", "Law", count)


def advised_commands(outcome):
    return [shlex.split(line)[1:] for line in outcome.stderr.splitlines() if line.startswith("  aulario ")]


def count_bookings(office):
    return len({meeting.number for meeting in office.meetings("")})


@pytest.mark.parametrize(
    ("text", "options", "cause"),
    [
        (EVENING, (), "seems to be another list"),
        (EVENING, (COMPLETE,), "seems to be another list"),
        (rows(9), (COMPLETE,), "release 11 of the list's 20 sections. Check that the export"),
        (rows(15), (COMPLETE,), "release 5 of the list's 20 sections. Check that the export"),
        (renamed(5), (), "Check the sections' names"),
        (rescheduled(6), (), "new times to 6 of the list's 20 sections. Check that it is for this term"),
    ],
    ids=["other", "other and complete", "half", "five", "renamed", "rescheduled"],
)
def test_unlike_file_is_refused_and_the_advised_command_sends_it(office, text, options, cause):
    send(rows(20))
    seq = office.campus.history.seq
    outcome = send(text, *options)
    assert (outcome.status, office.campus.history.seq) == (1, seq)
    assert cause in outcome.stderr
    named, confirmed = advised_commands(outcome)
    assert named[-2:] == ["--list", "evening"]
    assert run_command(*confirmed).status == 0
    assert office.campus.history.seq > seq


@pytest.mark.parametrize(
    ("text", "options"),
    [(rows(16), (COMPLETE,)), (rows(2), ()), (renamed(4), ()), (rescheduled(5), ()), (rows(45), (COMPLETE,))],
    ids=["four leave", "excerpt", "four renamed", "a quarter rescheduled", "many added"],
)
def test_ordinary_night_is_imported(office, text, options):
    send(rows(20))
    assert send(text, *options).status == 0


def test_file_with_the_advised_name_leaves_the_list_alone(office):
    send(rows(20))
    outcome = send(EVENING, COMPLETE)
    assert "which releases 20 sections" in outcome.stderr
    assert run_command(*advised_commands(outcome)[0]).status == 0
    assert (send(rows(20), COMPLETE).status, count_bookings(office)) == (0, 22)


def test_force_does_not_lift_the_release_limit(office):
    send(rows(20))
    outcome = send(EVENING, COMPLETE, "--force", "--release-limit=25")
    assert (outcome.status, count_bookings(office)) == (1, 20)
    assert advised_commands(outcome)[1][-3:] == ["--force", "--release-limit", "100"]


def test_interrupted_import_that_was_forced_continues_without_force(office):
    send(rows(20))
    new = rows(12, name="Law")
    with crashing_after(5):
        send(new, "--force")
    assert 20 < count_bookings(office) < 32
    assert (send(new).status, count_bookings(office)) == (0, 32)


class Keyboard(StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(("typed", "count"), [("1\ny\n", 2), ("2\n\ny\n", 22), ("\n1\nn\n", 20)])
def test_terminal_asks_which_list_the_file_is(office, typed, count):
    send(rows(20))
    Path("evening.csv").write_text(HEADER + EVENING)
    with patch("tests.laws.campus.StringIO", lambda: Keyboard(typed)):
        outcome = run_command("import", "evening.csv", "--faculty", 1, COMPLETE)
    assert "1. A new version of this list\n  2. Another list" in outcome.stderr
    assert count_bookings(office) == count
