"""Schedule the hashing of each server's state, and compare the digests between servers (I8).

Log time, the clock that timestamps batches, is divided into fixed intervals. At the end of each interval (a digest
point), every server hashes the state that results from all earlier batches. The servers have the same log, so they hash
the same state without coordinating. Log time advances even when nothing is written, so idle servers are compared too.
"""

from collections import Counter
from collections.abc import Iterable
from typing import Final, NamedTuple

from es.replication.messages import StateDigest

INTERVAL_US: Final = 60_000_000

SMALL_LOG_EVENTS: Final = 10_000
SMALL_LOG_INTERVAL_US: Final = 10_000_000
"""The state of a short log is cheap to hash, so it is compared more often."""

SNAPSHOT_EVENTS: Final = 10_000
"""A snapshot is due at each multiple of this many events. Replaying that many at startup takes less than a second."""

SNAPSHOT_INTERVAL_US: Final = 10_000_000
"""A snapshot is written from a state that the servers have compared, so the digest comes sooner if one is due."""

DIGESTS_KEPT: Final = 8
"""Digests kept per server, so that a slow server can still be compared with a fast one."""


def digest_interval_us(seq: int) -> int:
    """Return the interval between state digests, in µs of log time, for a log of `seq` events."""
    return SMALL_LOG_INTERVAL_US if seq < SMALL_LOG_EVENTS else INTERVAL_US


def is_snapshot_due(seq: int, previous_seq: int) -> bool:
    """Return whether the log has passed a multiple of SNAPSHOT_EVENTS between `previous_seq` and `seq`."""
    return seq // SNAPSHOT_EVENTS > previous_seq // SNAPSHOT_EVENTS


class DigestComparison(NamedTuple):
    """The state hashes of this server and of a peer, taken at the same point in the log."""

    own: StateDigest
    peer: StateDigest

    @property
    def is_equal(self) -> bool:
        """Whether both servers had the same state."""
        return self.own.digest == self.peer.digest


class DigestComparer:
    """Keep the recent digests of all `servers`, and compare those of server `own` with each peer's.

    Two digests are compared only if they have the same sequence number, batch hash and snapshot format version.
    """

    def __init__(self, own: str, servers: Iterable[str]) -> None:
        self._own_name = own
        self._digests: dict[str, dict[tuple[int, bytes, str], StateDigest]] = {name: {} for name in servers}
        self.latest: dict[str, DigestComparison] = {}
        """The latest comparison with each peer."""
        self.comparisons = 0
        self.mismatches = 0

    def add(self, digest: StateDigest) -> None:
        """Record a server's state digest and compare it with those taken at the same point. Ignore a duplicate."""
        node_digests = self._digests[digest.node]
        node_digests[digest.comparison_key] = digest
        if len(node_digests) > DIGESTS_KEPT:
            del node_digests[next(iter(node_digests))]
        for peer in self._digests:
            if peer != self._own_name:
                self._compare_with(peer)

    def _compare_with(self, peer: str) -> None:
        own_digests, peer_digests = self._digests[self._own_name], self._digests[peer]
        point = next((point for point in reversed(own_digests) if point in peer_digests), None)
        if point is None:
            return
        comparison = DigestComparison(own_digests[point], peer_digests[point])
        # Each new digest finds the latest common point again, which must be counted only once.
        if comparison != self.latest.get(peer):
            self.latest[peer] = comparison
            self.comparisons += 1
            self.mismatches += not comparison.is_equal

    def differing_peers(self) -> list[str]:
        """Return the peers whose state differed from this server's in the latest comparison."""
        return sorted(peer for peer, comparison in self.latest.items() if not comparison.is_equal)

    def outliers(self) -> list[str]:
        """Return the servers whose state digest differs from the majority's, or none if there is no majority.

        The result may include this server. The digests come from the most recent point in the log at which a majority
        of all servers agreed and at least one disagreed.
        """
        differing_peers = self.differing_peers()
        if not differing_peers:
            return []
        for point in reversed(self._digests[self._own_name]):
            votes = {
                name: node_digests[point].digest
                for name, node_digests in self._digests.items()
                if point in node_digests
            }
            [(majority, count)] = Counter(votes.values()).most_common(1)
            if len(votes) > count > len(self._digests) / 2:  # a majority of all servers, but not every voter
                return [
                    name for name in sorted((self._own_name, *differing_peers)) if votes.get(name, majority) != majority
                ]
        return []
