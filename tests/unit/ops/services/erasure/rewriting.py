"""Rewrite a log for an erasure, and check that its allocations stay the same."""

from ops.services.erasure.rewrite import LogRewriter
from projections.rooms.history.store import RequestHistory
from projections.rooms.replay import VerifiedReplay
from tests.replay.kept_logs import event_digest


def rewrite(batches, order_seq, order):
    """Return the rewritten batches, after checking the rules and each event's effect on the allocations."""
    rewriter = LogRewriter({order_seq: order})
    new_batches = [rewriter.rewrite(batch) for batch in batches]
    assert VerifiedReplay().apply(new_batches) == VerifiedReplay().apply(batches)
    assert [(each.epoch, each.last_seq, each.ts_us) for each in new_batches] == [
        (each.epoch, each.last_seq, each.ts_us) for each in batches
    ]
    assert allocations_by_event(RequestHistory.of(new_batches)) == allocations_by_event(RequestHistory.of(batches))
    assert event_digest(new_batches) == event_digest(batches)
    return new_batches


def allocations_by_event(history):
    steps = (step for seq in range(1, history.seq + 1) for step in history.steps_at(seq))
    return [(step.seq, step.after.key, step.after.state, step.after.hours, step.after.placements) for step in steps]
