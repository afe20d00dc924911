"""Record the results that load-test clients receive, for later comparison with the log."""

from collections import Counter
from typing import NamedTuple

from es.testing.checker import RequestSpan
from nodes.process.loop import read_clock
from nodes.rooms.wire.messages import Res
from projections.rooms.audit.client_observations import ObservedAllocation
from projections.rooms.commands import ACCEPTED, INVALID


class FirstResultOfEpoch(NamedTuple):
    """The epoch and arrival time of the first result that was decided in a newer epoch."""

    epoch: int
    boot_us: int


class ResultJournal:
    """Record each definite result once, along with any replies that contradict the protocol."""

    def __init__(self) -> None:
        self.statuses: Counter[str] = Counter()
        self.begun = 0
        """The number of transactions that the load's clients have started."""
        self.accepted: list[ObservedAllocation] = []
        self.spans: list[RequestSpan] = []
        """The start, end and event of each request, for checking their order."""
        self.contradictions: list[str] = []
        self.new_result: FirstResultOfEpoch | None = None
        self._awaited_epoch: int | None = None

    def await_epoch_after(self, epoch: int) -> None:
        """Start waiting for a failover: clear `new_result` until a result arrives that was decided after `epoch`."""
        self.new_result = None
        self._awaited_epoch = epoch

    def record_result(self, faculty_id: int, res: Res, began_us: int) -> None:
        """Record the first definite result of a request that was first sent at `began_us` (µs since boot)."""
        ended_us = read_clock().boot_us  # the result may have arrived after the loop last read the clock
        self.statuses[res.status] += 1
        receipt = res.receipt
        if res.status == INVALID:
            self._record_contradiction(faculty_id, res, "a valid request was rejected as invalid")
        if receipt is None:
            return
        self.spans.append(RequestSpan(began_us, ended_us, receipt.seq))
        if res.status == ACCEPTED:
            rooms = res.classrooms, res.labs, res.mobile
            observation = ObservedAllocation(
                res.transaction_id, faculty_id, receipt.seq, receipt.hash, *rooms, receipt.epoch
            )
            self.accepted.append(observation)
        if self._awaited_epoch is not None and receipt.epoch > self._awaited_epoch and self.new_result is None:
            self.new_result = FirstResultOfEpoch(receipt.epoch, ended_us)

    def record_repeated_result(self, faculty_id: int, first: Res, second: Res) -> None:
        """Record a contradiction if a repeated request returned a different result than the first time."""
        if not _is_same_result(first, second):
            self._record_contradiction(faculty_id, second, f"differs from the first result ({first.status})")

    def _record_contradiction(self, faculty_id: int, response: Res, problem: str) -> None:
        """Record a reply that the client should never have received."""
        self.contradictions.append(
            f"faculty {faculty_id}, {response.transaction_id}: {problem}: {response.status} {response.reason}"
        )


def _is_same_result(first: Res, second: Res) -> bool:
    """Return whether two results are equal, ignoring how many nodes store their event, which can change over time."""
    if first.receipt is None or second.receipt is None:
        return first == second
    return first._replace(receipt=first.receipt._replace(copies=0)) == second._replace(
        receipt=second.receipt._replace(copies=0)
    )
