"""A release or correction that names the position at which it was planned."""

import pytest

from es.machine import Accepted
from nodes.rooms import wire
from nodes.rooms.clients.operator_client import payload_of
from ops.services.server_requests import command_to_request
from projections.rooms.commands import Amendment, CorrectPlacements, Reinstate, SetTermDates
from projections.rooms.domain.attribution import Attribution
from tests.unit.rooms.decisions.restarting_primary import MOVE, OPERATOR, RELEASE, TERM, Primary

IMPORT, UNDO = Attribution(import_id="list"), Attribution(undone_import_id="list")


def amend(seats, name="algebra", **fields):
    amendments = (Amendment(1, name, seats),)
    return CorrectPlacements(f"{seats} seats", TERM, OPERATOR, "test", amendments=amendments, **fields)


each_change = pytest.mark.parametrize("change", [RELEASE, MOVE, amend(30)], ids=["release", "move", "amendment"])


@each_change
def test_change_is_refused_until_it_names_the_last_change_of_its_booking(change):
    primary = Primary()
    primary.apply(amend(20))
    changed_seq = primary.seq
    primary.apply(amend(21, "biology"))
    assert primary.refusal(change._replace(read_seq=changed_seq - 1)) == ("BOOKING_CHANGED", changed_seq)
    primary.apply(change._replace(read_seq=changed_seq))


@each_change
def test_new_term_dates_count_as_a_change(change):
    primary = Primary()
    change = change._replace(read_seq=primary.seq)
    primary.apply(SetTermDates("dates", TERM, OPERATOR, "2031-02-03", "2031-04-25"))
    assert primary.refusal(change) == ("DATES_CHANGED", primary.seq)


@each_change
def test_retry_gets_the_first_reply_whatever_its_position(change):
    primary = Primary()
    read_seq = primary.seq
    reply = primary.apply(change._replace(read_seq=read_seq))
    for position in (0, read_seq, primary.seq):
        decision = primary.machine.decide(change._replace(read_seq=position), 0)
        assert not isinstance(decision, Accepted) and decision.answer == reply


@each_change
def test_nothing_is_checked_without_a_position(change):
    primary = Primary()
    primary.apply(amend(20))
    primary.apply(change._replace(read_seq=0))


def test_release_and_reinstatement_count_as_changes():
    primary = Primary()
    change = amend(30, read_seq=primary.seq)
    primary.apply(RELEASE._replace(by_import=True, attribution=IMPORT))
    assert primary.refusal(change) == ("BOOKING_CHANGED", primary.seq)
    primary.apply(Reinstate("algebra", 1, OPERATOR, "undo", primary.seq, UNDO))
    assert primary.refusal(change) == ("BOOKING_CHANGED", primary.seq)


@pytest.mark.parametrize(("job", "other_job"), [(IMPORT, UNDO), (UNDO, IMPORT)])
def test_job_ignores_only_its_own_changes(job, other_job):
    primary = Primary()
    primary.apply(amend(20))
    read_seq = primary.seq
    for seats in (21, 22, 23):
        primary.apply(amend(seats, attribution=job, read_seq=read_seq))
    assert primary.refusal(amend(24, attribution=job, read_seq=read_seq - 1)) == ("BOOKING_CHANGED", read_seq)
    assert primary.refusal(amend(24, attribution=other_job, read_seq=read_seq)) == ("BOOKING_CHANGED", primary.seq)


@pytest.mark.parametrize("change", [RELEASE, CorrectPlacements(**MOVE._asdict()), amend(30)], ids=["LIB", "CAM", "COR"])
def test_message_carries_the_position(change):
    [message] = wire.decode_requests(payload_of(command_to_request(change._replace(read_seq=7)))).messages
    assert message.read_seq == 7
