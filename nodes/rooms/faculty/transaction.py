"""The state of a transaction in flight at a faculty."""

from dataclasses import dataclass, field

from es.replication.clock_reading import ClockReading
from nodes.rooms.client_metrics import is_part_of_import
from nodes.rooms.faculty.effects import RecordLatency
from nodes.rooms.wire.messages import Receipt, Res
from projections.rooms.commands import ACK_TIMEOUT, Answer, Days, Proposal, Reserve


@dataclass(slots=True)
class Transaction:
    """A request that has no result yet.

    routes              programs that wait for its result
    conflicting_routes  programs that sent a different request with the same id
    contacted_servers   servers that it was sent to
    unanswered_count    messages that may still get a response, including those of earlier requests with the id
    stale_refusals      how many of the next refusals may belong to a different request with the id
    stored_result       the last request with the id that had a stored result, and its receipt
    days                the days that the proposal repeated, which the reply to its acceptance lacks
    """

    reserve: Reserve
    routes: list[object]
    conflicting_routes: list[object]
    began_us: int
    retry_at_us: int
    retry_after_us: int
    answer: Answer | None = None
    sol_sent_us: int | None = None
    ack_sent_us: int | None = None
    server: str | None = None
    contacted_servers: set[str] = field(default_factory=set)
    was_redirected: bool = False
    attempts: int = 0
    refusals: int = 0
    unanswered_count: int = 0
    stale_refusals: int = 0
    stored_result: tuple[Reserve, Receipt] | None = None
    days: Days | None = None
    refusal: Res | None = field(default=None, repr=False)

    def latency_record(
        self, leg: str, began_us: int, now: ClockReading, status: str = "", code: str | None = None
    ) -> RecordLatency:
        """Return a `RecordLatency` for the stage `leg` of this transaction, lasting from `began_us` until now."""
        reserve = self.reserve
        duration_us = now.boot_us - began_us
        is_imported = is_part_of_import(reserve.attribution)
        return RecordLatency(
            leg, duration_us, reserve.transaction_id, reserve.program_id, now.boot_us, status, code or "", is_imported
        )


def may_be_expiry_notice(transaction: Transaction, message: Proposal | Res) -> bool:
    """Return whether the server may have sent this result unprompted, because the proposal expired.

    In that case the response to the faculty's answer (accept or reject) is still to come.
    """
    return isinstance(message, Res) and message.code == ACK_TIMEOUT and transaction.ack_sent_us is not None


def belongs_to_other_request(receipt: Receipt | None, transaction: Transaction) -> bool:
    """Return whether a result belongs to a different request with the same id.

    Results are compared by their receipts, ignoring how many nodes store the event, which may have changed since.
    """
    if receipt is None or transaction.stored_result is None:
        return False
    reserve, stored_receipt = transaction.stored_result
    is_same_event = receipt._replace(copies=stored_receipt.copies) == stored_receipt
    return is_same_event and not reserve.is_same_request(transaction.reserve)
