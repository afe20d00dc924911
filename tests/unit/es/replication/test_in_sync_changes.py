"""Which in-sync set a primary requests, and when, without a replica."""

import pytest

from es.replication.in_sync_set import InSyncChanges
from tests.unit.es.replication.driver import TIMING, A, B
from tests.unit.es.replication.tracked_primary import LATE_US, START_US, C, Primary


def start(**options):
    primary = Primary(**options)
    return primary, InSyncChanges(primary.node, primary.tracker, START_US)


@pytest.mark.parametrize(
    ("min_copies", "responding", "has_excluded_backup", "requested"),
    [
        (1, [B, C], False, None),
        (1, [B, C], True, None),
        (1, [B], False, {A, B}),
        (1, [], False, {A}),
        (2, [B], False, {A, B}),
        (2, [], False, None),
        (2, [], True, {A, B, C}),
    ],
)
def test_r3_late_members_are_removed_unless_too_few_would_remain(
    min_copies, responding, has_excluded_backup, requested
):
    primary, changes = start(min_copies=min_copies)
    for member in responding:
        primary.ack(member, stamp=LATE_US)
    if has_excluded_backup:
        primary.tracker.promising_servers.add("c")
    assert changes.take_due_swap(primary.required, LATE_US) == requested


def test_r12_a_repeated_swap_waits_but_a_departure_does_not():
    primary, changes = start()
    repeat_us = LATE_US + 2 * TIMING.beacon_us
    swaps = [changes.take_due_swap(primary.required, now_us) for now_us in (LATE_US, repeat_us - 1, repeat_us)]
    assert swaps == [{A}, None, {A}]
    changes.on_departed(B, START_US)
    assert changes.take_due_swap(primary.required, repeat_us) == {A}


@pytest.mark.parametrize(
    ("min_copies", "has_opened", "seq", "now_us", "pending"),
    [
        pytest.param(1, True, 9, START_US, B, id="nearly caught up"),
        pytest.param(1, True, 8, START_US, None, id="lacks a committed event"),
        pytest.param(1, True, 10, LATE_US, None, id="late"),
        pytest.param(1, False, 10, START_US, None, id="before the first commit"),
        pytest.param(2, False, 10, START_US, B, id="before the first commit, in a shortage"),
    ],
)
def test_r4_start_of_a_join(min_copies, has_opened, seq, now_us, pending):
    primary, changes = start(in_sync=(A,), commit_seq=9, min_copies=min_copies)
    primary.ack(B, seq)
    changes.start_join_if_ready(B, has_opened, now_us)
    assert changes.pending == pending


@pytest.mark.parametrize(
    ("seq", "applied_seq", "is_proposal_durable", "now_us", "requested"),
    [
        pytest.param(10, 10, True, START_US, {A, B}, id="caught up"),
        pytest.param(9, 10, True, START_US, None, id="not stored"),
        pytest.param(10, 9, True, START_US, None, id="not applied"),
        pytest.param(10, 10, False, START_US, None, id="proposal not durable"),
        pytest.param(10, 10, True, LATE_US, {A}, id="late"),
    ],
)
def test_r4_end_of_a_join(seq, applied_seq, is_proposal_durable, now_us, requested):
    primary, changes = start(in_sync=(A,), commit_seq=9)
    primary.ack(B, seq, applied_seq=applied_seq)
    changes.start_join_if_ready(B, True, START_US)
    if is_proposal_durable:
        primary.node.mark_durable(primary.node.out[-1].serial)
    assert changes.take_due_swap({A, B}, now_us) == requested


@pytest.mark.parametrize(
    ("shortage_since_us", "is_heard", "now_us", "lacks_copies"),
    [
        pytest.param(None, False, START_US, False, id="not late yet"),
        pytest.param(None, False, LATE_US, True, id="late"),
        pytest.param(START_US, False, START_US, True, id="a restarted timeout does not end a shortage"),
        pytest.param(START_US, True, START_US, False, id="an acknowledgement does"),
    ],
)
def test_r20_shortage(shortage_since_us, is_heard, now_us, lacks_copies):
    primary, changes = start(in_sync=(A, B), min_copies=2)
    changes.shortage_since_us = shortage_since_us
    if is_heard:
        primary.ack(B)
        primary.tracker.peers[B].heard_us = now_us
    assert changes.lacks_copies(primary.required, now_us) is lacks_copies


@pytest.mark.parametrize(("now_us", "pending"), [(START_US, None), (LATE_US, C)], ids=["backup not late", "late"])
def test_r22_the_reserve_joins_only_in_place_of_a_late_member(now_us, pending):
    primary, changes = start(in_sync=(A, B), min_copies=2, reserve="c")
    primary.ack(C, stamp=now_us)
    changes.start_join_if_ready(C, False, now_us)
    assert changes.pending == pending


@pytest.mark.parametrize(("responding", "requested"), [([B, C], {A, B}), ([C], None)])
def test_r22_only_a_backup_that_has_acknowledged_in_this_epoch_replaces_the_reserve(responding, requested):
    primary, changes = start(min_copies=2, reserve="c")
    for member in responding:
        primary.ack(member)
    assert changes.take_due_swap(primary.required, START_US) == requested
