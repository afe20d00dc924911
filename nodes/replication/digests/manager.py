"""Compute a server's state digests, exchange them with its peers, and report mismatches.

A mismatch never stops a server: two servers cannot tell which of them is right, and halting would turn a bug into an
outage.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from es.codec import Batch
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.digests import DigestComparer
from es.replication.effects import SendMessage
from es.replication.fold import Fold
from es.replication.messages import StateDigest
from nodes.process.logs import logger
from nodes.replication.digests.hashing_process import DigestFailed, DigestProcess

RESEND_US: Final = 5_000_000
"""The latest digest is sent again at this interval, because messages get lost and peers restart."""

RESTART_US: Final = 600_000_000
"""A hashing process that is still running at a multiple of this log time is replaced.

That ends one that hangs, and makes slow servers, which skip different log positions, hash the same one again.
"""

MISMATCH: Final = "state mismatch: servers computed different states from the same log"
MISMATCH_RESOLVED: Final = "state mismatch resolved"
NO_DIGEST: Final = "could not compute the state digest"
REMEDY: Final = "fix the application, then restart each server in turn after deleting its snapshots"

Fork = Callable[[Fold, bytes, Sequence[Batch]], DigestProcess]
"""Starts hashing a state, given the hash of its last batch and the batches that are still in memory."""


class _DigestJob(NamedTuple):
    process: DigestProcess
    seq: int
    hash: bytes
    log_time_us: int


class DigestManager:
    """Periodically hash one server's state and compare the hash with those of its peers.

    Call `on_turn` several times per second. `servers` names all configured servers.
    """

    def __init__(self, node: DataNode, servers: Sequence[str], fork: Fork | None = None) -> None:
        self._node = node
        self._fork_hasher: Fork = fork or (lambda state, *_: DigestProcess(state))
        self._peers = [name for name in servers if name != node.me.node]
        self.comparer = DigestComparer(node.me.node, servers)
        self.ignored: Counter[str] = Counter()
        self.status: dict[str, Any] | None = None
        """The latest digest and comparisons. It is replaced, never modified, so other threads can read it."""
        self._job: _DigestJob | None = None
        self._finished_job: _DigestJob | None = None
        self._killed_process: DigestProcess | None = None
        self._uncommitted_digest: StateDigest | None = None
        self._latest_digest: StateDigest | None = None
        self._next_resend_us = 0
        self._logged_failure: str | None = None
        self._logged_differing_peers: list[str] = []
        self._logged_outliers: list[str] = []
        self._state_layout = node.fold.layout
        node.on_digest_point = self._start

    def on_turn(self, now: ClockReading) -> list[SendMessage]:
        """Collect a finished state hash, publish it once its events have committed, and return messages to send."""
        self._collect_finished_job()
        digest = self._uncommitted_digest
        if digest is not None and digest.seq <= self._node.commit_seq:
            self._uncommitted_digest = None
            if self._node.chain.hash_at(digest.seq) == digest.hash:  # otherwise a new primary replaced the batch
                self._latest_digest, self._next_resend_us = digest, now.boot_us
                self._compare(digest)
        if self._latest_digest is None or now.boot_us < self._next_resend_us:
            return []
        self._next_resend_us = now.boot_us + RESEND_US
        return [SendMessage(peer, self._latest_digest) for peer in self._peers]

    def on_message(self, digest: StateDigest) -> None:
        """Compare a peer's state hash with this server's, now or as soon as this server has computed its own."""
        if digest.cluster_id != self._node.cluster_id:
            self.ignored["another cluster"] += 1
        elif digest.node not in self._peers:
            self.ignored["malformed"] += 1
        else:
            self._compare(digest)

    def close(self) -> None:
        """Kill any child process."""
        self._node.on_digest_point = None
        if self._job is not None:
            self._job.process.close()
        if self._killed_process is not None:
            self._killed_process.close()
        self._job = self._killed_process = None

    # -- hashing

    def _start(self, batch_hash: bytes, log_time_us: int) -> None:
        """Fork a child to hash the current state, unless that state is already hashed or a child is still running."""
        self._collect_finished_job()
        state, job = self._node.fold, self._job
        if job is not None:
            if log_time_us // RESTART_US == job.log_time_us // RESTART_US or self._killed_process is not None:
                return
            self._log_failure(job.seq, "the process did not finish in time")
            job.process.kill()
            self._job, self._killed_process = None, job.process
        if self._latest_digest is not None and state.seq <= self._latest_digest.seq:
            return
        try:
            process = self._fork_hasher(state, batch_hash, self._node.chain.recent)
            self._job = _DigestJob(process, state.seq, batch_hash, log_time_us)
        except OSError as error:
            self._log_failure(state.seq, f"could not start a process: {error}")

    def _collect_finished_job(self) -> None:
        if self._killed_process is not None:
            try:
                if self._killed_process.poll() is not None:
                    self._killed_process = None
            except DigestFailed:
                self._killed_process = None
        job, node = self._job, self._node
        if job is None:
            return
        try:
            digest = job.process.poll()
        except DigestFailed as error:
            self._job = None
            self._log_failure(job.seq, str(error))
            return
        if digest is not None:
            if self._logged_failure is not None:
                logger().info("the state can be hashed again", seq=job.seq)
            self._job = self._logged_failure = None
            self._finished_job = job
            self._uncommitted_digest = StateDigest(
                node.cluster_id, node.me.node, job.seq, job.hash, self._state_layout, digest
            )

    def _confirm_agreed_digest(self) -> None:
        """Let the child save its state if a peer has the same. Only digests of committed states are ever compared."""
        job = self._finished_job
        if job is None:
            return
        for comparison in self.comparer.latest.values():
            if comparison.is_equal and (comparison.own.seq, comparison.own.hash) == (job.seq, job.hash):
                job.process.mark_digest_confirmed()

    # -- reporting

    def _log_failure(self, seq: int, reason: str) -> None:
        """Log a failure to hash the state, unless the previous failure had the same reason."""
        if reason != self._logged_failure:
            self._logged_failure = reason
            logger().warning(NO_DIGEST, seq=seq, why=reason)

    def _compare(self, digest: StateDigest) -> None:
        comparer, own_digest = self.comparer, self._latest_digest
        comparer.add(digest)
        if own_digest is None:
            return
        self._confirm_agreed_digest()
        differing = comparer.differing_peers()
        outliers = comparer.outliers()
        self.status = {
            "seq": own_digest.seq,
            "digest": own_digest.digest.hex(),
            "layout": own_digest.layout,
            "comparisons": [
                {"server": peer, "seq": comparison.own.seq, "equal": comparison.is_equal}
                for peer, comparison in sorted(comparer.latest.items())
            ],
            "outliers": outliers,
        }
        if (differing, outliers) == (self._logged_differing_peers, self._logged_outliers):
            return
        self._logged_differing_peers, self._logged_outliers = differing, outliers
        if not differing:
            logger().info(MISMATCH_RESOLVED, seq=own_digest.seq)
        for peer in differing:
            local_digest, peer_digest = comparer.latest[peer]
            logger().error(
                MISMATCH,
                seq=local_digest.seq,
                digest=local_digest.digest.hex(),
                peer=peer,
                peer_digest=peer_digest.digest.hex(),
                outliers=outliers,
                remedy=REMEDY,
            )
