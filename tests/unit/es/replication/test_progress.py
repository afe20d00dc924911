"""The primary's progress tracker, tested with acknowledgements and without a replica."""

import pytest

from es.replication.messages import Member
from tests.unit.es.replication.driver import A, B
from tests.unit.es.replication.tracked_primary import LATE_US, NEW_B, START_US, C, Primary


@pytest.mark.parametrize(
    ("acks", "now_us", "late_members"),
    [
        pytest.param([], LATE_US - 1, set(), id="within the timeout"),
        pytest.param([], LATE_US, {B, C}, id="silent"),
        pytest.param([(B, 10, START_US + 1)], LATE_US, {C}, id="recent beacon"),
        pytest.param([(B, 9, LATE_US), (C, 10, LATE_US)], LATE_US, {B}, id="recent beacon but an old batch"),
        pytest.param([(B, 10, LATE_US), (B, 9, START_US)], LATE_US, {C}, id="reordered"),
        pytest.param([(B, 10), (NEW_B, 0)], START_US, {B}, id="replaced disk"),
    ],
)
def test_r3_late_members(acks, now_us, late_members):
    primary = Primary(commit_seq=9)
    for ack in acks:
        primary.ack(*ack)
    assert primary.tracker.find_late_members(primary.required, now_us) == late_members


@pytest.mark.parametrize(
    ("acks", "seq", "copies"),
    [
        pytest.param([], 9, 1, id="no acknowledgement"),
        pytest.param([(B, 10), (C, 9)], 10, 2, id="one backup behind"),
        pytest.param([(B, 0), (C, 0)], 9, 3, id="in-sync members have the committed events"),
        pytest.param([(Member("d", "d1"), 10)], 10, 1, id="out of sync"),
        pytest.param([(B, 10), (NEW_B, 10)], 10, 1, id="replaced disk"),
    ],
)
def test_r1_copies(acks, seq, copies):
    primary = Primary(commit_seq=9)
    for ack in acks:
        primary.ack(*ack)
    assert primary.tracker.copies_of(seq, primary.required) == copies


def test_r2_an_acknowledgement_of_another_log_does_not_count():
    tracker = Primary().tracker
    assert not tracker.record_ack(B, tracker.progress_of(B, {A, B}), 10, bytes(32))
    assert tracker.acked_seqs() == {B: 0}


@pytest.mark.parametrize(("stamp", "late_members"), [(START_US, {B}), (START_US + 1, set())])
def test_r12_only_a_later_beacon_shows_that_a_departed_backup_runs(stamp, late_members):
    primary = Primary()
    primary.tracker.departed[B] = START_US
    primary.ack(B, stamp=stamp)
    assert primary.tracker.find_late_members(primary.required, START_US) == late_members


def test_a_backup_that_acknowledges_has_not_promised_the_next_epoch():
    primary = Primary()
    primary.tracker.promising_servers.add("c")
    primary.ack(B)
    assert primary.tracker.has_excluded_backup
    primary.ack(C)
    assert not primary.tracker.has_excluded_backup


def test_a_new_epoch_keeps_only_the_highest_acknowledgements_and_departed_members_in_sync():
    primary = Primary()
    tracker = primary.tracker
    for member in (B, NEW_B, B):
        primary.ack(member)
    tracker.departed.update({C: START_US, NEW_B: START_US})
    assert tracker.has_excluded_backup
    primary.start_epoch((A, B, C), LATE_US)
    assert (tracker.acked_seqs(), tracker.acknowledged_stamps({A, B})) == ({}, [0])
    assert not tracker.has_excluded_backup
    assert tracker.find_late_members({A, B, C, NEW_B}, LATE_US) == {C}
    assert tracker.highest_acked_seq == {B: 10, NEW_B: 10}
