"""The web process verifies the local logs as `aulario log verify` does."""

import asyncio
import os
from pathlib import Path

import pytest

from es.log.chain_rules import head_of
from ops.config.directory import config_in_force
from ops.web.live.log_verification import ALTERED, DAMAGED, SIGNED, UNSHOWN, LogVerification, LogVerifier
from tests.contract.chains import chain
from tests.unit.ops.log.node_logs import batches_of, keep, own_history, signed, store


def verify_logs(directory: Path) -> LogVerification:
    """Verify a stopped cluster without server b's log, and return the worst result."""
    (directory / "server-b" / "data.mdb").unlink(missing_ok=True)

    async def prove() -> LogVerification:
        verifier, done = LogVerifier(config_in_force(directory)), asyncio.Event()
        verifier.start(done.set)
        verifier.verify_if_stale()
        verifier.verify_if_stale()  # a verification is already running
        await done.wait()
        worst = verifier.worst_result()
        assert worst is not None
        assert not verifier.is_verifying
        return worst

    return asyncio.run(prove())


@pytest.mark.slow
def test_verification_distinguishes_unsigned_signed_altered_and_damaged_logs(history: Path) -> None:
    batches = batches_of(history / "server-a")
    assert verify_logs(history).verdict == UNSHOWN

    own_history(history, signed(history, batches[0]))
    keep(history / "witness", signed(history, batches[2]))
    result = verify_logs(history)
    assert (result.verdict, result.signed_seq) == (SIGNED, batches[2].last_seq)

    store(history / "server-a", [batches[0], *chain(4, after=head_of(batches[0]))])
    result = verify_logs(history)
    assert (result.verdict, result.first_seq, result.last_seq) == (
        ALTERED,
        batches[0].last_seq + 1,
        batches[2].last_seq,
    )

    os.truncate(history / "server-a" / "data.mdb", 8192)
    assert verify_logs(history).verdict == DAMAGED
