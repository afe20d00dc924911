"""The read model and the naive model agree on which dismissals the undo of an import reverses."""

from datetime import date

import pytest

from projections.rooms.commands import Reserve
from projections.rooms.directory.commands import SUPERSEDED, ChangeDirectory
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.attribution import COMMAND, Attribution
from tests.property.bookings.campus import OPERATOR, Campus
from tests.replay.copies import Copy
from tests.replay.expected_records import ExpectedRecords

TERM = "2031-1"
IMPORT = Attribution(import_id="import")
UNDO = Attribution("ana", COMMAND, undone_import_id="import", role=OPERATOR)


@pytest.fixture
def campus():
    """A running import, which has dismissed the first of two denied requests."""
    campus = Campus(date(2031, 3, 3))
    campus.send(ChangeDirectory("start", ImportStarted("import", TERM, (1,)), OPERATOR))
    for name in ("first", "second"):
        campus.send(Reserve(name, 1, "F1", 1, "P", TERM, 100, 0))
    dismiss(campus, "first")
    assert dismissed_requests(campus) == ["first"]
    return campus


def dismiss(campus, name):
    answer, _ = campus.send(campus.correction(TERM)._replace(dismisses=((1, name),), attribution=IMPORT))
    return answer


def send_undo_step(campus, sender):
    _, seq = campus.send(Reserve(campus.new_id(), 1, "F1", 1, "P", TERM, 1, 0, accept=True, attribution=sender))
    assert seq


def dismissed_requests(campus):
    """Return the ids of the dismissed requests, after checking that the naive model agrees."""
    ExpectedRecords().assert_matches(Copy(campus.replay.state, campus.history), campus.batches_after(0))
    return [campus.history.transaction_id(row) for row in campus.history.dismissed]


def test_undo_that_stops_the_import_leaves_no_dismissal(campus):
    campus.send(ChangeDirectory("stop", ImportStarted("empty", TERM, (1,)), OPERATOR, UNDO))
    assert dismiss(campus, "second").code == SUPERSEDED
    assert dismissed_requests(campus) == []


def test_dismissal_after_the_start_of_an_undo_stays_until_another_sender_undoes_the_import(campus):
    """Only a client that omits the stop can log this, and its stored logs must keep replaying to the same state."""
    send_undo_step(campus, UNDO)
    dismiss(campus, "second")
    send_undo_step(campus, UNDO)
    assert dismissed_requests(campus) == ["second"]
    send_undo_step(campus, UNDO._replace(name="olga"))
    assert dismissed_requests(campus) == []
