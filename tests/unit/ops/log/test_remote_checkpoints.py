"""`aulario audit check` compares the local log with the checkpoints of a server on another machine."""

import json

import pytest

from es.log.signed_checkpoint import sign
from nodes.keys import principals
from nodes.keys.secret_keys import load_secret
from tests.unit.ops.command import aulario
from tests.unit.ops.log.node_logs import batches_of, keep, signed
from tests.unit.ops.log.remote_host import move_to_another_machine

pytestmark = pytest.mark.slow


@pytest.fixture
def audit(history):
    """Return a function that audits server a's machine, which has b's checkpoint of a batch, with changed fields."""

    def run(batch, signer="b", **changes):
        checkpoint = signed(history, batch, "b").checkpoint._replace(**changes)
        seed = load_secret(history / "keys", principals.server(signer)).signing_seed
        keep(history / "server-a", sign(seed, checkpoint))
        move_to_another_machine(history, "b")
        text = aulario("audit", "check", "--dir", history)
        findings = json.loads(aulario("audit", "check", "--dir", history, "-o", "json").stdout)
        return text.returncode, text.stdout.splitlines()[2:], findings

    return run


def test_logs_are_equal_up_to_the_other_servers_checkpoint(history, audit):
    batch = batches_of(history / "server-a")[-2]
    seq = batch.last_seq
    code, lines, findings = audit(batch)
    assert code == 0
    assert lines == [f"server-b: its signed checkpoint matches at seq {seq}", f"logs equal up to seq {seq}"]
    assert findings["checkpoints"] == [
        {"server": "server-b", "signed_seq": seq, "equal_to_seq": seq, "contradiction": None}
    ]


def test_checkpoint_of_another_history_fails_the_audit(history, audit):
    code, lines, findings = audit(batches_of(history / "server-a")[-2], hash=bytes(32))
    assert (code, findings["ok"]) == (4, False)
    assert lines[-1].startswith("logs differ")


def test_checkpoint_signed_with_another_key_proves_nothing(history, audit):
    code, lines, _ = audit(batches_of(history / "server-a")[-1], signer="a")
    assert (code, lines[-1]) == (0, "the logs could not be compared")


def test_log_that_is_behind_is_not_reported_as_equal(history, audit):
    code, lines, _ = audit(batches_of(history / "server-a")[-1], seq=1_000)
    assert (code, lines[-1]) == (0, "the logs could not be compared")
    assert "has signed seq 1000" in lines[0]


def test_uncommitted_events_of_a_replaced_primary_are_no_violation(history, audit):
    uncommitted = batches_of(history / "server-a")[-1]
    code, lines, _ = audit(uncommitted, hash=bytes(32))
    assert (code, lines[-1]) == (0, "the logs could not be compared")
