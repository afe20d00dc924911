"""Simulated ledger clients that send one command at a time and retry until they get a reply.

Every total they read is checked against the log (I6). It must match a committed state, include all writes acknowledged
before the read began, and be no lower than any total read before it began.
"""

import random
from bisect import bisect_right
from typing import Any, NamedTuple

from es.replication.effects import Refusal
from es.testing.checker import InvariantViolation
from es.testing.cluster import SimulatedCluster
from es.testing.example_ledger import Credit, Credited, ReadTotal
from es.testing.retrying_clients import RetryingClient, RetryingClients


class ReadLowerBound(NamedTuple):
    """The highest acknowledged sequence number and the highest total read at the time a read began."""

    acknowledged_seq: int
    total: int


class CompletedRead(NamedTuple):
    """A completed read: its starting bounds, the total returned, and the commit point when the reply arrived."""

    asked: ReadLowerBound
    total: int
    committed_seq: int


class LedgerLoad(RetryingClients):
    """The ledger workload. The seed determines the number of clients and whether they mostly read or mostly write."""

    application = "ledger"

    def __init__(self, seed: int) -> None:
        generator = random.Random(f"load {seed}")
        self.reads = generator.choice((0.25, 0.25, 0.9))
        """The probability that a command is a read."""
        super().__init__(generator, generator.choice((4, 10)))
        self.credited: dict[str, Credited] = {}
        """The first reply to each credit, by request id."""
        self.floors: dict[str, int] = {}
        """The last acknowledged sequence number when each credit was sent, by request id."""
        self.totals_asked: dict[tuple[int, int], ReadLowerBound] = {}
        """The lower bound of each read, by client and command number."""
        self.highest_total = 0
        self.reads_made: list[CompletedRead] = []

    def next_command(self, client: RetryingClient) -> Credit | ReadTotal:
        """Return a random credit or read, and record the bounds that its reply must satisfy."""
        if self.random.random() >= self.reads:
            request_id = f"{client.name}/{client.number}"
            self.floors[request_id] = self.cluster.checker.acknowledged_seq
            return Credit(request_id, self.random.randint(1, 9))
        lower_bound = ReadLowerBound(self.cluster.checker.acknowledged_seq, self.highest_total)
        self.totals_asked[client.name, client.number] = lower_bound
        return ReadTotal()

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        """Check a reply against earlier replies, even if it answers an attempt that has since been retried."""
        name, number, _ = waiter
        if isinstance(answer, Refusal):
            return
        if isinstance(answer, Credited):
            first_reply = self.credited.setdefault(answer.request_id, answer)
            if first_reply != answer:
                raise InvariantViolation("I5", f"{answer.request_id} got two replies: {first_reply}, then {answer}")
            if seq is None or seq <= self.floors[answer.request_id]:
                raise InvariantViolation(
                    "I5", f"{answer.request_id} got seq {seq}, which does not follow all earlier acknowledged writes"
                )
        else:
            self._check_read(self.totals_asked[name, number], answer, node)
        self.record_answer(name, number, node)

    def _check_read(self, lower_bound: ReadLowerBound, total: int, node: str) -> None:
        if total < lower_bound.total:
            raise InvariantViolation(
                "I6", f"{node} returned total {total} after an earlier read saw {lower_bound.total}"
            )
        self.highest_total = max(self.highest_total, total)
        self.reads_made.append(CompletedRead(lower_bound, total, self.cluster.checker.committed_seq))

    def check(self, cluster: SimulatedCluster) -> None:
        """Check that each acknowledged credit is logged once with the reported total (I5), and check all reads (I6)."""
        total = 0
        logged_totals: dict[str, int] = {}
        seqs, totals = [0], [0]
        for batch in cluster.nodes["a"].log.batches():
            for entry in batch.entries:
                if entry.application == "ledger":
                    assert isinstance(entry.request_id, str)
                    if entry.request_id in logged_totals:
                        raise InvariantViolation("I5", f"{entry.request_id} is in the log twice")
                    total += entry.body[0]
                    logged_totals[entry.request_id] = total
                    seqs.append(batch.first_seq + entry.offset)
                    totals.append(total)
        for request_id, answer in self.credited.items():
            if logged_totals.get(request_id) != answer.total:
                raise InvariantViolation(
                    "I5",
                    f"{request_id} received total {answer.total}, but the log gives {logged_totals.get(request_id)}",
                )
        for read in self.reads_made:
            first = bisect_right(seqs, read.asked.acknowledged_seq) - 1
            last = bisect_right(seqs, read.committed_seq) - 1
            if read.total not in totals[first : last + 1]:
                raise InvariantViolation(
                    "I6",
                    f"a read returned {read.total}, which was never the total from seq {seqs[first]} to {seqs[last]}",
                )
