"""After an erasure, the audit still distinguishes true receipts from false ones."""

import json

import pytest

from ops.log.audit import erasure_may_explain
from ops.services.erasure.rewrite import LogRewriter
from projections.rooms.audit.checker import check_rooms
from projections.rooms.audit.client_observations import (
    ObservedAllocation,
    ObservedResult,
    ObservedTermChange,
    ObservedTermClose,
)
from projections.rooms.commands import Change, CloseTerm
from projections.rooms.directory.erasure import find_erasure_orders
from tests.unit.ops.command import aulario
from tests.unit.ops.log.stored_timetable import store
from tests.unit.ops.services.erasure.campus import JUANA, campus_with_ana
from tests.unit.rooms.driver import receipt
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
    closed = campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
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


def store_erased(data_dir, campus):
    rewriter = LogRewriter(find_erasure_orders(campus.batches))
    return store(data_dir, [rewriter.rewrite(batch) for batch in campus.batches])


def failed_audit(directory, allocations, *arguments):
    """Save these receipts as a client would, and run `audit check` on them."""
    path = directory / "results.jsonl"
    with path.open("w") as file:
        for seen in allocations:
            result = {"faculty_id": seen.faculty_id, "transaction_id": seen.transaction_id, "status": "ACCEPTED"}
            result |= {"aulas": seen.classrooms, "laboratorios": [], "moviles": []}
            result["recibo"] = {"epoch": seen.epoch, "seq": seen.seq, "hash": seen.hash, "copias": 2}
            print(json.dumps(result), file=file)
    process = aulario("audit", "check", "--receipts", path, *arguments)
    assert process.returncode == 4, process.stderr
    return process


@pytest.mark.slow
def test_last_line_names_the_erasure_if_only_receipt_hashes_differ(campus, receipts, tmp_path):
    campus.order()
    log = store_erased(tmp_path / "erased", campus)
    [last_line] = failed_audit(tmp_path, [receipts["allocation"]], log).stderr.splitlines()
    assert "the erasure may explain; other changes are not ruled out" in last_line

    findings = json.loads(failed_audit(tmp_path, [receipts["allocation"]], log, "-o", "json").stdout)
    assert (findings["ok"], len(findings["receipts"]["violations"])) == (False, 1)
    assert erasure_may_explain(findings | {"checkpoints": [{"contradiction": None}]})
    assert not erasure_may_explain(findings | {"checkpoints": [{"contradiction": "another hash"}]})
    assert not erasure_may_explain(findings | {"logs": [{"violations": ["seq 9: double-grant: A1"]}]})


@pytest.mark.slow
@pytest.mark.parametrize("problem", ["false room", "missing event", "different logs", "pending erasure"])
def test_last_line_reports_broken_rules_for_any_other_problem(campus, receipts, tmp_path, problem):
    campus.order()
    original = store(tmp_path / "original", campus.batches)
    erased = store_erased(tmp_path / "erased", campus)
    true_receipt = receipts["allocation"]
    arguments = {
        "false room": ([true_receipt, true_receipt._replace(classrooms=("S1",))], erased),
        "missing event": ([true_receipt, true_receipt._replace(seq=999)], erased),
        "different logs": ([true_receipt], erased, original),
        "pending erasure": ([true_receipt._replace(hash="0" * 64)], original),
    }
    assert failed_audit(tmp_path, *arguments[problem]).stderr.endswith("the logs break the rules\n")
