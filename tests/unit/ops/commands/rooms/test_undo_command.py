"""When an import offers an undo, and which import `aulario undo-import` chooses without an id."""

import re
from pathlib import Path

import pytest

from projections.rooms.commands import Amendment, CorrectPlacements
from tests.laws.campus import TERM, opened_campus, run_command
from tests.laws.memory_server import MemoryConnection, crashing_after
from tests.laws.timetable import read_timetable


@pytest.fixture
def campus():
    with opened_campus() as campus:
        yield campus


def import_list(students, *options):
    Path("list.csv").write_text(f"Faculty,Course,Students,Hours\n1,Art 01,{students},Mo 8-10\n")
    return run_command("import", "list.csv", "--yes", *options)


def offered_id(outcome):
    [import_id] = re.findall(r"undo-import\s+([0-9a-f-]{36})", outcome.stderr)
    return import_id


def enrollments(campus):
    return {meeting.size for meeting in read_timetable(campus.history)}


def test_import_that_changes_nothing_offers_no_undo(campus, monkeypatch):
    import_list(20)
    [booking] = campus.history.bookings(TERM)
    start_seq = campus.history.seq + 1

    def overtake(_request):
        if campus.history.seq == start_seq:
            amendment = Amendment(*booking.key, seats=22)
            campus.driver.do(CorrectPlacements("by hand", TERM, "operator:ana", "test", amendments=(amendment,)))

    monkeypatch.setattr(MemoryConnection, "before_call", staticmethod(overtake))
    outcome = import_list(25)
    assert campus.history.event_type(start_seq) == "ImportStarted" and enrollments(campus) == {22}
    assert "undo-import" not in outcome.stderr


def test_import_that_was_interrupted_before_its_first_change_is_not_continued(campus):
    import_list(20)
    seq = campus.history.seq
    with crashing_after(1):
        import_list(25)
    assert campus.history.event_type(seq + 1) == "ImportStarted" and enrollments(campus) == {20}
    assert "to undo this import:" in import_list(25).stderr


def test_undo_does_not_skip_an_import_that_changed_nothing(campus):
    first_id = offered_id(import_list(20))
    with crashing_after(1):
        import_list(25)
    outcome = run_command("undo-import", "--yes")
    assert (outcome.status, offered_id(outcome), enrollments(campus)) == (1, first_id, {20})
    assert run_command("undo-import", first_id, "--yes").status == 0
    assert enrollments(campus) == set()


def test_repeated_undo_only_names_the_import_before(campus):
    first_id = offered_id(import_list(20))
    second_id = offered_id(import_list(25))
    import_list(28)
    assert run_command("undo-import", "--yes").status == 0
    seq = campus.history.seq
    outcome = run_command("undo-import", "--yes")
    assert "already undone" in outcome.stderr
    assert (outcome.status, offered_id(outcome), campus.history.seq) == (0, second_id, seq)
    assert run_command("undo-import", second_id, "--yes").status == 0
    assert enrollments(campus) == {20}
    assert offered_id(run_command("undo-import", "--yes")) == first_id
