"""The journal of replies to programs: a request never gets the result of another request with its id (A10)."""

import pytest

from es.testing.checker import InvariantChecker, InvariantViolation
from nodes.rooms.wire.messages import ProgramRequest, Receipt, Res
from ops.lab.sim.faculty_journal import FacultyJournal
from projections.rooms.commands import Answer, Proposal, Reserve, Result

FIRST = ProgramRequest("Sistemas", 1, 0, None, "t1")
OTHER = FIRST._replace(classrooms=2)
RESERVE = Reserve("t1", 3, "Ingeniería", 1, "Sistemas", "2025-2", 1, 0)
ACCEPTED = Res("t1", "ACCEPTED", None, None, ("C1",), (), (), Receipt(1, 2, "ab", 2))
CONFLICT = Res("t1", "INVALID", "CONFLICT")
UNKNOWN = Res("t1", "UNKNOWN")


@pytest.fixture
def journal() -> FacultyJournal:
    """Return a journal with a confirmed transaction and two different requests under its id."""
    faculty_journal = FacultyJournal("2025-2")
    faculty_journal.checker = InvariantChecker()
    faculty_journal.record_program_request((3, "t1"), FIRST)
    faculty_journal.record_program_request((3, "t1"), OTHER)
    assert faculty_journal.record_faculty_message(RESERVE)
    faculty_journal.check_server_reply(3, Proposal("t1", ("C1",), (), (), 99), 1)
    assert faculty_journal.record_faculty_message(Answer("t1", 3, True))
    faculty_journal.check_server_reply(3, Result("t1", "ACCEPTED", None, None, ("C1",)), 2)
    return faculty_journal


def test_valid_replies_to_each_request_are_accepted(journal: FacultyJournal) -> None:
    for request, res in ((FIRST, UNKNOWN), (FIRST, ACCEPTED), (OTHER, CONFLICT), (OTHER, UNKNOWN), (FIRST, ACCEPTED)):
        journal.check_program_reply(3, request, res)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ((FIRST, ACCEPTED), (OTHER, ACCEPTED)),
        ((FIRST, ACCEPTED), (FIRST, CONFLICT)),
        ((FIRST, CONFLICT), (FIRST, ACCEPTED)),
    ],
)
def test_returning_another_requests_result_is_an_invariant_violation(
    journal: FacultyJournal, first: tuple[ProgramRequest, Res], second: tuple[ProgramRequest, Res]
) -> None:
    journal.check_program_reply(3, *first)
    with pytest.raises(InvariantViolation, match="A10"):
        journal.check_program_reply(3, *second)


def test_conflict_reply_without_a_conflicting_request_is_an_invariant_violation(journal: FacultyJournal) -> None:
    journal.record_program_request((3, "t2"), FIRST._replace(transaction_id="t2"))
    with pytest.raises(InvariantViolation, match="I5"):
        journal.check_program_reply(3, FIRST._replace(transaction_id="t2"), CONFLICT._replace(transaction_id="t2"))


def test_submission_that_matches_no_program_request_is_a_violation(journal: FacultyJournal) -> None:
    assert not journal.record_faculty_message(RESERVE._replace(classrooms=2)), "a program contradicts itself"
    with pytest.raises(InvariantViolation, match="matches no program's request"):
        journal.record_faculty_message(RESERVE._replace(classrooms=3))
    with pytest.raises(InvariantViolation, match="a retry changed its request"):
        journal.record_faculty_message(RESERVE._replace(program_id=2))
    with pytest.raises(InvariantViolation, match="contradicts the faculty's earlier answer"):
        journal.record_faculty_message(Answer("t1", 3, False))
