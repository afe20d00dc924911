"""`--release-limit` stops an import that would release too much of its list."""

from decimal import Decimal
from pathlib import Path
from unittest.mock import patch

import pytest

from ops.services.imports.release_limit import parse_release_limit
from tests.laws.campus import NEW_VERSION, run_command
from tests.laws.memory_server import MemoryConnection, crashing_after
from tests.unit.rooms.planning.nightly_lists import LIMIT, SLOTS, rows, send
from tests.unit.rooms.planning.office import ranged

pytestmark = pytest.mark.slow


def booked_count(office):
    return len({meeting.number for meeting in office.meetings("")})


def flattened(outcome):
    return " ".join(outcome.stderr.split())


@pytest.mark.parametrize(
    ("text", "percent"),
    [
        ("25%", "25"),
        ("25", "25"),
        (" 25\u00a0% ", "25"),
        ("12,5%", "12.5"),
        ("0.5%", "0.5"),
        ("0", "0"),
        ("100", "100"),
    ],
)
def test_limit_is_read_as_people_type_it(text, percent):
    assert parse_release_limit(text) == Decimal(percent)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        *((text, "is not a percentage") for text in ("", "%", "-5%", "nan", "1e1", "a quarter", "25%%")),
        ("101%", "more than the whole list"),
        ("0.25", "write 25% or 0.25%"),
    ],
)
def test_nonsense_is_a_usage_error(office, text, cause):
    outcome = send(rows(1), f"--release-limit={text}")
    assert (outcome.status, cause in flattened(outcome)) == (2, True)


def test_refused_import_logs_nothing_not_even_its_answers(office):
    send(rows(58), *LIMIT)
    seq = office.campus.history.seq
    outcome = send(rows(26) + ranged("New", "Mo 20-21"), *LIMIT, "--value", "Room:Nowhere=skip", "-o", "json")
    assert (outcome.status, outcome.stdout, office.campus.history.seq) == (1, "", seq)
    assert "which releases 32 sections" in flattened(outcome)
    assert flattened(outcome).endswith("--force --release-limit 56")

    outcome = send(rows(26), "--release-limit", 56, "--force")
    assert (outcome.status, booked_count(office)) == (0, 26)
    assert send(rows(26), *LIMIT).status == 0


@pytest.mark.parametrize(
    ("before", "after", "limit", "status"),
    [(20, 16, "0%", 0), (20, 15, "24%", 1), (80, 60, "25%", 0), (79, 59, "25%", 1), (80, 60, "24.9%", 1)],
)
def test_needs_five_releases_and_more_than_the_share(office, before, after, limit, status):
    send(rows(before))
    assert send(rows(after), "--release-limit", limit).status == status
    assert booked_count(office) == (before if status else after)


def test_dry_run_shows_its_rows_and_has_the_status_of_the_import(office):
    send(rows(58))
    outcome = send(rows(26), *LIMIT, "--dry-run", "-o", "json")
    assert (outcome.status, len(outcome.rows)) == (1, 26)
    assert "warning: The import would release 32 of" in flattened(outcome)
    assert send(rows(26), *NEW_VERSION, "--dry-run").status == 0


def test_new_rows_do_not_hide_a_list_whose_sections_all_have_other_names(office):
    send(rows(20))
    assert "20 of the list's 20 sections" in flattened(send(rows(70, name="Law"), *LIMIT, "--force"))


def test_classes_that_are_over_and_denials_count_on_neither_side(office):
    over = [ranged(f"Intro {number}", SLOTS[number], (1, 4)) for number in range(8)]
    denied = [ranged(f"Late {number}", "Mo 20-21", students=80) for number in range(7)]  # the first gets the room
    send(rows(30) + "".join(over + denied))
    office.advance(6)
    outcome = send(rows(10) + "".join(over[:4] + denied[:4]), *LIMIT)
    assert "20 of the list's 31 sections" in flattened(outcome)


def test_changed_and_unclear_rows_keep_their_bookings(office):
    send(rows(30))
    kept = rows(10).replace(",20,", ",21,", 3).replace(SLOTS[9], "sometimes")
    assert "20 of the list's 30 sections" in flattened(send(kept, *LIMIT))


def test_sections_that_leave_cross_listed_classes_count(office):
    arts, laws = (rows(20, name=name, students=10, room="Small") for name in ("Art", "Law"))
    send(arts + laws, "--cross-listed")
    assert "20 of the list's 40 sections" in flattened(send(arts, "--cross-listed", *LIMIT))


def test_retry_with_the_limit_continues_an_import_without_it(office):
    send(rows(58))
    with crashing_after(5):
        send(rows(48), *NEW_VERSION)
    outcome = send(rows(48), *LIMIT)
    assert (outcome.status, booked_count(office)) == (0, 48)
    assert "the earlier import of the same list" in flattened(outcome)


def test_releases_of_an_interrupted_attempt_count(office):
    send(rows(58))
    with crashing_after(26):
        send(rows(26), *NEW_VERSION)
    remaining = booked_count(office)
    assert 26 < remaining < 26 + 20
    assert "32 of the list's 58 sections" in flattened(send(rows(26), *LIMIT))
    assert booked_count(office) == remaining
    assert (send(rows(26), *NEW_VERSION).status, booked_count(office)) == (0, 26)


def test_limit_holds_for_the_new_plan_after_another_import(office):
    send(rows(10))

    def import_longer_list(_request):
        with patch.object(MemoryConnection, "before_call", staticmethod(lambda _request: None)):
            if booked_count(office) == 10:
                send(rows(40), path=Path("other.csv"))

    with patch.object(MemoryConnection, "before_call", staticmethod(import_longer_list)):
        outcome = send(rows(9), *LIMIT)
    assert (outcome.status, booked_count(office)) == (1, 40)
    assert "31 of the list's 40 sections. Check that the export is complete. The import was stopped" in flattened(
        outcome
    )


def test_limit_has_no_effect_unless_missing_sections_are_released(office):
    send(rows(30))
    Path("list.csv").write_text(Path("list.csv").read_text().replace(rows(30), rows(1)))
    assert run_command("import", "list.csv", "--faculty", 1, "--yes", *LIMIT).status == 0
