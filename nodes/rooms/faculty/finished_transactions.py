"""Remember recently finished transactions, so that a faculty can handle reused transaction ids."""

from collections import OrderedDict
from typing import Final, NamedTuple

from nodes.rooms.faculty.transaction import Transaction
from nodes.rooms.wire.messages import Receipt
from projections.rooms.commands import Reserve

UNSURE_MAX: Final = 10_000
"""How many transactions that ended UNKNOWN are remembered. A retry of one never ends UNAVAILABLE, because the servers
may have executed it."""

ENDED_MAX: Final = 20_000
"""How many other finished transactions are remembered: far more than can finish while one response is in transit."""


class FinishedTransaction(NamedTuple):
    """A finished request, remembered in case its transaction id is used again.

    `is_stored` is whether the servers stored a result for it, or None if that is unknown. The other fields are copied
    from its `Transaction`.
    """

    reserve: Reserve
    is_stored: bool | None
    unanswered_count: int
    stale_refusals: int
    stored_result: tuple[Reserve, Receipt] | None

    @property
    def may_get_late_result(self) -> bool:
        """Whether its result may still arrive and be mistaken for that of a new request with the same id."""
        return self.is_stored is None or (self.is_stored and self.unanswered_count > 0)

    def may_be_retried_by(self, reserve: Reserve) -> bool:
        """Return whether its stored result, if that arrives again, can only be the servers' answer to `reserve`.

        They count some other requirements as a retry: amended ones, and dates that round to the same weeks.
        """
        if self.stored_result is None or self.is_stored is None or self.unanswered_count:
            return False
        return self.stored_result[0].differs_only_in_requirements(reserve)


class FinishedTransactions:
    """Recently finished transactions by id: up to `UNSURE_MAX` with an unknown outcome and `ENDED_MAX` others."""

    def __init__(self) -> None:
        # A plain dict would scan past every evicted entry to find its oldest one.
        self._unknown_outcomes: OrderedDict[str, FinishedTransaction] = OrderedDict()
        self._known_outcomes: OrderedDict[str, FinishedTransaction] = OrderedDict()

    def find_latest(self, transaction_id: str) -> FinishedTransaction | None:
        """Return the last request with this transaction id, preferring one whose outcome is unknown."""
        return self._unknown_outcomes.get(transaction_id) or self._known_outcomes.get(transaction_id)

    def is_in_doubt(self, transaction_id: str) -> bool:
        """Return whether the servers may know this id: an earlier request with it ended UNKNOWN or INVALID."""
        finished = self._known_outcomes.get(transaction_id)
        return transaction_id in self._unknown_outcomes or (finished is not None and not finished.is_stored)

    def add_finished(self, transaction: Transaction, is_stored: bool) -> None:
        """Record a finished transaction. `is_stored` is False if the servers refused it as invalid."""
        self._unknown_outcomes.pop(transaction.reserve.transaction_id, None)
        _add_bounded(self._known_outcomes, ENDED_MAX, transaction, is_stored)

    def add_unknown(self, transaction: Transaction) -> None:
        """Record a transaction whose outcome is unknown."""
        _add_bounded(self._unknown_outcomes, UNSURE_MAX, transaction, is_stored=None)


def _add_bounded(
    transactions: OrderedDict[str, FinishedTransaction], size_max: int, transaction: Transaction, is_stored: bool | None
) -> None:
    """Add the transaction as the newest entry, and evict the oldest if there are more than `size_max`."""
    transaction_id = transaction.reserve.transaction_id
    transactions.pop(transaction_id, None)
    transactions[transaction_id] = FinishedTransaction(
        transaction.reserve,
        is_stored,
        transaction.unanswered_count,
        transaction.stale_refusals,
        transaction.stored_result,
    )
    if len(transactions) > size_max:
        transactions.popitem(last=False)
