"""Compare a local log with the signed checkpoints that servers on other machines have sent to its server."""

from pathlib import Path
from typing import NamedTuple

from es.log.signed_checkpoint import find_contradiction
from nodes.config.cluster import ClusterConfig
from ops.log.checkpoint_evidence import collect_checkpoint_evidence
from ops.log.reader import open_log_readonly


class CheckpointComparison(NamedTuple):
    """How a log relates to one server's checkpoints.

    signed_seq      the last event that the server is known to have signed; 0 if it has no valid checkpoint here
    equal_to_seq    the last event up to which a checkpoint proves the logs equal; 0 if none does
    contradiction   how a checkpoint differs from the committed log, or None
    """

    server: str
    signed_seq: int = 0
    equal_to_seq: int = 0
    contradiction: str | None = None

    def describe(self) -> str:
        if self.contradiction is not None:
            return self.contradiction
        if self.signed_seq > self.equal_to_seq:
            return f"it has signed seq {self.signed_seq}, which the log here has not committed"
        if self.equal_to_seq:
            return f"its signed checkpoint matches at seq {self.equal_to_seq}"
        return "no checkpoint here is signed with its allowed key"


def compare_checkpoints(data: Path, config: ClusterConfig, servers: list[str]) -> list[CheckpointComparison]:
    """Compare the log in `data` with the checkpoints of `servers`, such as `server-b`. Raise LogError."""
    found = collect_checkpoint_evidence(
        data, config
    )  # before the log is opened, so that a running server's log covers them
    comparisons = {server.removeprefix("server-"): CheckpointComparison(server) for server in servers}
    with open_log_readonly(data) as log:
        for signed in sorted(found.locations, key=lambda signed: signed.checkpoint.seq):
            checkpoint = signed.checkpoint
            if checkpoint.node not in comparisons or not found.is_signed_by_known_key(signed):
                continue
            comparison = comparisons[checkpoint.node]._replace(signed_seq=checkpoint.seq)
            is_in_log = checkpoint.seq <= log.head().seq
            problem = find_contradiction(log, checkpoint)
            if problem is None and is_in_log:
                comparison = comparison._replace(equal_to_seq=checkpoint.seq)
            elif problem is not None and checkpoint.seq <= log.commit_seq():
                # Beyond the commit point, a replaced primary may have other events until it rejoins (R8).
                comparison = comparison._replace(contradiction=problem)
            comparisons[checkpoint.node] = comparison
    return list(comparisons.values())
