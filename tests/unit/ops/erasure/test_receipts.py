"""After an erasure, the audit still distinguishes true receipts from false ones."""

import pytest

from ops.services.erasure.rewrite import LogRewriter
from projections.rooms.audit.checker import (
    ObservedAllocation,
    ObservedResult,
    ObservedTermChange,
    ObservedTermClose,
    check_rooms,
)
from projections.rooms.commands import Change, CloseTerm
from projections.rooms.directory.erasure import find_erasure_orders
from tests.unit.ops.erasure.campus import JUANA, campus_with_ana
from tests.unit.rooms.audit.test_checker import receipt
from tests.unit.rooms.ruled_campus import OPERATOR, TERM, weekly

ONLY_THE_HASH_DIFFERS = ", but the log has another hash; the checked contents match"
FORGERIES = {
    "allocation": ({"classrooms": ("S1",)}, " with other rooms"),
    "correction": ({"changes": (Change(1, "botany", "A1", "S1"),)}, " with other rooms"),
    "release": ({"code": "REJECTED"}, ", but the log has no such event there"),
    "term closing": ({"holds": 99}, " with other counts"),
}


@pytest.fixture
def campus():
    campus = campus_with_ana()
    campus.book("botany", weekly("TU 08:00-10:00"), room="A1")
    campus.correct(actor=OPERATOR, changes=(Change(1, "botany", "A1", "A2"),))
    campus.release("botany", actor=OPERATOR)
    return campus


@pytest.fixture
def receipts(campus):
    closed = campus.do(CloseTerm(TERM, OPERATOR))
    counts = closed.classrooms, closed.labs, closed.holds
    epoch = campus.batches[-1].epoch
    moves = (Change(1, "botany", "A1", "A2"),)
    receipts = {
        "allocation": ObservedAllocation("botany", 1, *receipt(campus, "Confirmed", -1), ("A1",), (), (), epoch),
        "correction": ObservedTermChange(TERM, *receipt(campus, "Corrected", -1), moves, epoch),
        "release": ObservedResult("botany", 1, *receipt(campus, "Released", -1), "CANCELED", "RELEASED", epoch),
        "term closing": ObservedTermClose(TERM, *receipt(campus, "TermClosed"), *counts, epoch),
    }
    assert check_rooms(campus.batches, receipts.values()) == []
    return receipts


def violation_message(batches, observation):
    [violation] = check_rooms(batches, [observation])
    assert (violation.rule, violation.seq) == ("receipt", observation.seq)
    return violation.sentence


@pytest.mark.parametrize("kind", FORGERIES)
def test_erasure_is_named_only_for_a_receipt_that_differs_in_its_hash_alone(campus, receipts, kind):
    order_seq = campus.order()
    rewriter = LogRewriter(find_erasure_orders(campus.batches))
    campus.order(JUANA, ())  # stays pending
    erased = [rewriter.rewrite(batch) for batch in campus.batches]
    true_receipt, (false_fields, complaint) = receipts[kind], FORGERIES[kind]

    explanation = f"{ONLY_THE_HASH_DIFFERS}, and erasure order {order_seq} may explain the hash"
    assert violation_message(erased, true_receipt).endswith(explanation)
    assert violation_message(erased, true_receipt._replace(**false_fields)).endswith(complaint)
    assert violation_message(erased, true_receipt._replace(epoch=99)).endswith(", but the log has another epoch")


def test_pending_erasure_does_not_explain_a_different_hash(campus, receipts):
    campus.order()
    forged = receipts["allocation"]._replace(hash="0" * 64)
    assert violation_message(campus.batches, forged).endswith(ONLY_THE_HASH_DIFFERS)
