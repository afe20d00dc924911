"""The simulator's check of a refusal that arrives after the same request was decided."""

import pytest

from es.testing.checker import InvariantChecker, InvariantViolation
from ops.lab.sim.client_journal import ClientJournal
from projections.rooms.commands import DENIED, INVALID, NOT_ENOUGH_ROOMS, Reserve, Result
from projections.rooms.domain.requirements import NO_SUCH_ROOM, Requirements

REQUEST = Reserve("t1", 1, "Science", 1, "Physics", "2026-2", 1, 0, fit=Requirements(seats=50))
REFUSAL = Result("t1", INVALID, NO_SUCH_ROOM)


@pytest.fixture
def journal() -> ClientJournal:
    """Return a journal in which the request was denied in event 7."""
    journal = ClientJournal()
    journal.checker = InvariantChecker()
    journal.record_command(REQUEST)
    journal.check(REQUEST, Result("t1", DENIED, NOT_ENOUGH_ROOMS), 7)
    return journal


def test_only_an_attempt_sent_before_the_decision_may_be_refused(journal: ClientJournal) -> None:
    journal.check(REQUEST, REFUSAL, None, sent_at_seq=6)
    for sent_at_seq in (7, None):
        with pytest.raises(InvariantViolation, match="unexpected reply"):
            journal.check(REQUEST, REFUSAL, None, sent_at_seq)
