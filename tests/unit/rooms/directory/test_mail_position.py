"""The primary lets one web interface at a time send the mail, and never lets its position go back."""

import pytest

from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.domain.moment import Moment, log_time_in
from projections.rooms.event_encoding import event_of, with_moment
from tests.unit.rooms.directory.office import Office
from tests.unit.rooms.directory.sample_changes import DEFERRING, FINISHED, LEASE_US, STARTED

NEXT_RANGE = STARTED._replace(first_seq=21, last_seq=30)


def office_at(position):
    office = Office()
    assert office.change(position) == "ACCEPTED"
    return office


def audit_after_forging(office, position):
    event = event_of(position, f"web:{position.sender}", "t")
    office.commit(events.NAME, with_moment(event, Moment.of(log_time_in(None, office.now_us))))
    return [violation.rule for violation in check_rooms(office.batches)]


def test_audit_reports_a_position_before_level_2():
    office = Office(format_level=1)
    office.raise_format_level()
    assert audit_after_forging(office, STARTED) == ["activation"]


def test_position_advances_and_survives_snapshots():
    office = office_at(STARTED)
    for position in (STARTED, DEFERRING, DEFERRING._replace(deferred=("owner:ana",)), FINISHED, NEXT_RANGE):
        assert office.change(position) == "ACCEPTED"
        assert office.directory.mail_position == position
        office.verify()


@pytest.mark.parametrize(
    ("saved", "refused"),
    [
        (DEFERRING, STARTED),
        (FINISHED, DEFERRING),
        (DEFERRING, NEXT_RANGE),
        (STARTED, STARTED._replace(last_seq=25)),
        (FINISHED, NEXT_RANGE._replace(first_seq=20)),
        (STARTED, STARTED._replace(sender="b")),
    ],
)
def test_position_that_would_repeat_or_skip_mail_is_refused_and_audited(saved, refused):
    office = office_at(saved)
    assert office.change(refused) == "CONFLICT"
    assert office.directory.mail_position == saved
    assert audit_after_forging(office, refused) == ["mail"]


def test_another_interface_takes_over_when_the_renewed_lease_ends():
    office = office_at(STARTED)
    office.now_us += LEASE_US - 1
    assert office.change(STARTED) == "ACCEPTED"
    office.now_us += LEASE_US - 1
    assert office.change(STARTED._replace(sender="b"), actor="web:b") == "CONFLICT"
    office.now_us += 1
    assert office.change(STARTED._replace(sender="b"), actor="web:b") == "ACCEPTED"
    assert office.change(DEFERRING) == "CONFLICT"
    office.verify()


def test_restored_cluster_ignores_the_position_in_its_backup():
    office = office_at(DEFERRING)
    assert office.change(FINISHED._replace(cluster_id="restored", sender="b"), actor="web:b") == "ACCEPTED"
    office.verify()
