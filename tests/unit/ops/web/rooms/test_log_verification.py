"""What the pages tell of signatures: the verdict of `aulario log verify` on the logs that are here."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

from es.log.chain_rules import head_of
from ops.config.directory import config_in_force
from ops.web.rooms.live.log_verification import ALTERED, DAMAGED, SIGNED, UNSHOWN, LogVerification, LogVerifier
from tests.contract.chains import chain
from tests.unit.ops.log.test_verify import batches_of, keep, own_history, signed, store


def proven(directory: Path) -> LogVerification:
    """The worst proof of a stopped cluster, whose server b says nothing."""
    (directory / "server-b" / "data.mdb").unlink(missing_ok=True)

    async def prove() -> LogVerification:
        proofs, done = LogVerifier(config_in_force(directory)), asyncio.Event()
        proofs.start(done.set)
        proofs.renew()
        proofs.renew()  # one is under way
        await done.wait()
        worst = proofs.worst()
        assert worst is not None
        assert not proofs.is_proving
        return worst

    return asyncio.run(prove())


def test_a_log_is_unshown_until_it_is_signed_and_told_between_which_events_it_was_altered(history: Path) -> None:
    batches = batches_of(history / "server-a")
    assert proven(history).verdict == UNSHOWN

    own_history(history, signed(history, batches[0]))
    keep(history / "witness", signed(history, batches[2]))
    proof = proven(history)
    assert (proof.verdict, proof.signed_seq) == (SIGNED, batches[2].last_seq)

    store(history / "server-a", [batches[0], *chain(4, after=head_of(batches[0]))])
    proof = proven(history)
    assert (proof.verdict, proof.first_seq, proof.last_seq) == (ALTERED, batches[0].last_seq + 1, batches[2].last_seq)

    os.truncate(history / "server-a" / "data.mdb", 8192)
    assert proven(history).verdict == DAMAGED
