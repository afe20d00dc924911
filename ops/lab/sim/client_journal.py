"""Record the replies that simulated clients get for room requests, and check them against each other and the log."""

from typing import Any

from es.log.base import EventLog
from es.testing.checker import InvariantChecker, InvariantViolation
from projections.rooms import commands, events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.audit.client_observations import EVENTS_OF_ENDINGS, ObservedAllocation, Transaction
from projections.rooms.commands import (
    Answer,
    CloseTerm,
    Correct,
    OpenTerm,
    Proposal,
    Release,
    Reserve,
    Result,
    TermChangeResult,
    TermResult,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.domain.requirements import NO_SUCH_ROOM
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import NAME
from projections.rooms.upcast import record_of

OperatorCommand = OpenTerm | Correct | commands.CorrectPlacements | commands.SetTermDates | ChangeDirectory

ENDINGS = {
    (commands.ACCEPTED, None): "Confirmed",
    **{result: event for result, event in EVENTS_OF_ENDINGS.items() if event != "Released"},
}
"""The event type that the log must contain for each (status, code) of a result."""

FORGOTTEN = {commands.TERM_CLOSED, commands.UNKNOWN_TRANSACTION}
"""Result codes that are allowed only once the transaction's term is being closed."""


class ClientJournal:
    """The requests and replies of every transaction, keyed by (faculty id, transaction id).

    Raises `InvariantViolation` as soon as a reply contradicts an earlier one (I5), or places a request before one that
    had already been answered when it was sent (I6).
    """

    def __init__(self) -> None:
        self.checker: InvariantChecker
        self.reserves: dict[Transaction, Reserve] = {}
        self.proposals: dict[Transaction, tuple[Proposal, int | None]] = {}
        self.results: dict[Transaction, tuple[Result, int | None]] = {}
        self.release_seqs: dict[Transaction, int | None] = {}
        self.term_change_results: dict[str, tuple[TermChangeResult, int]] = {}
        """Replies to operator commands on terms, with their sequence numbers, by transaction id."""
        self.closing_terms: set[str] = set()
        self._closed_terms: dict[str, tuple[TermResult, int | None]] = {}
        self._opened_terms: dict[str, bool] = {}
        self._min_seq_by_command: dict[tuple[type[Any], Transaction], int] = {}
        self._receipts: list[tuple[int, tuple[str, Transaction]]] = []

    def record_command(self, command: commands.Command) -> None:
        """Record a command that a client is about to send for the first time."""
        if isinstance(command, CloseTerm):
            self.closing_terms.add(command.term)
            answered_transactions = (*self.proposals, *self.results)
            self._opened_terms[command.term] = any(
                self.reserves[key].term == command.term for key in answered_transactions
            )
        elif isinstance(command, Reserve | Answer | Release):
            transaction = _transaction_key(command)
            self._min_seq_by_command.setdefault((type(command), transaction), self.checker.acknowledged_seq)
            if isinstance(command, Reserve):
                self.reserves.setdefault(transaction, command)

    def record_receipt(self, seq: int, event_type: str, command: Release | commands.Reinstate) -> None:
        """Record the event that a reply names, for a transaction that `check` does not follow."""
        self._receipts.append((seq, (event_type, (command.faculty_id, command.transaction_id))))

    def is_accepted_in_advance(self, transaction: Transaction) -> bool:
        """Return whether a request accepted in advance, and no server has replied with a proposal instead."""
        return self.reserves[transaction].accept and transaction not in self.proposals

    # -- replies

    def check(self, command: commands.Command, answer: Any, seq: int | None, sent_at_seq: int | None = None) -> None:
        """Check a reply against all earlier replies.

        `sent_at_seq` is the last event that had been acknowledged when this attempt was sent, if that is known.
        """
        if isinstance(command, CloseTerm):
            self._check_term_close_reply(command, answer, seq)
            return
        if isinstance(command, OperatorCommand):
            self._check_operator_command(command, answer, seq)
            return
        assert isinstance(command, Reserve | Answer | Release)
        transaction = _transaction_key(command)
        if isinstance(answer, Result) and answer.code == NO_SUCH_ROOM:
            _assert_expected_reply(isinstance(command, Reserve) and command.fit is not None, command, answer)
            self._check_refusal_precedes_decision(command, transaction, answer, sent_at_seq)
        elif isinstance(answer, Result) and answer.code in FORGOTTEN:
            _assert_expected_reply(self.reserves[transaction].term in self.closing_terms, command, answer)
        elif isinstance(answer, Result) and answer.code in (commands.BUSY, commands.LIMIT_REACHED):
            _assert_expected_reply(isinstance(command, Reserve), command, answer)
        elif isinstance(command, Reserve) and command != self.reserves[transaction]:
            _assert_expected_reply(isinstance(answer, Result) and answer.code == commands.CONFLICT, command, answer)
        elif isinstance(command, Release):
            _assert_expected_reply(isinstance(answer, Result) and answer.code == commands.RELEASED, command, answer)
            self._check_seq_is_newer(command, transaction, seq)
            _assert_expected_reply(self.release_seqs.setdefault(transaction, seq) == seq, command, answer)
        elif isinstance(answer, Proposal):
            _assert_expected_reply(isinstance(command, Reserve), command, answer)
            self._check_proposal(command, transaction, answer, seq)
        else:
            self._check_result(command, transaction, answer, seq)

    def _check_refusal_precedes_decision(
        self, command: Any, transaction: Transaction, refusal: Result, sent_at_seq: int | None
    ) -> None:
        """Check that a refused attempt was sent before the request was decided.

        A refusal is not logged, so a retry is decided if the term's rooms have changed. Its reply may arrive first.
        """
        first_reply = self.proposals.get(transaction) or self.results.get(transaction)
        if first_reply is not None:
            _, decided_seq = first_reply
            is_earlier = sent_at_seq is not None and decided_seq is not None and sent_at_seq < decided_seq
            _assert_expected_reply(is_earlier, command, refusal, first_reply)

    def _check_operator_command(self, command: OperatorCommand, answer: Any, seq: int | None) -> None:
        """Check that retries of an operator command get the same result. Refusals may come from earlier attempts."""
        if isinstance(answer, TermChangeResult) and seq is not None:
            first_reply = self.term_change_results.setdefault(command.transaction_id, (answer, seq))
            _assert_expected_reply((answer, seq) == first_reply, command, (answer, seq), first_reply)

    def _check_term_close_reply(self, command: CloseTerm, answer: Any, seq: int | None) -> None:
        """Check the reply to a command that closes a term.

        Every successful reply for a term must be identical. The error UNKNOWN_TERM is allowed only if no request for
        that term had been answered when the command was sent.
        """
        assert isinstance(answer, TermResult)
        if answer.status == commands.ACCEPTED:
            first_reply = self._closed_terms.setdefault(command.term, (answer, seq))
            _assert_expected_reply((answer, seq) == first_reply, command, (answer, seq), first_reply)
        is_unknown_term = answer.code == commands.UNKNOWN_TERM and not self._opened_terms[command.term]
        _assert_expected_reply(is_unknown_term or answer.status == commands.ACCEPTED, command, answer)

    def _check_proposal(self, command: Any, transaction: Transaction, proposal: Proposal, seq: int | None) -> None:
        """Check that a retried request gets the same proposal, with the same rooms and sequence number.

        Deadlines are not compared, because an outage postpones them.
        """
        self._check_seq_is_newer(command, transaction, seq)
        first_reply, first_seq = self.proposals.setdefault(transaction, (proposal, seq))
        is_same = proposal.transaction_id == first_reply.transaction_id and _rooms(proposal) == _rooms(first_reply)
        _assert_expected_reply(is_same and seq == first_seq, command, proposal, first_reply)

    def _check_result(self, command: Any, transaction: Transaction, result: Any, seq: int | None) -> None:
        """Check that retries of a transaction get the same result, and that the rooms granted are those proposed."""
        _assert_expected_reply(isinstance(result, Result) and (result.status, result.code) in ENDINGS, command, result)
        if ENDINGS[result.status, result.code] in ("Confirmed", "Rejected"):
            if self.is_accepted_in_advance(transaction):
                _assert_expected_reply(result.status == commands.ACCEPTED, command, result)
                self._check_seq_is_newer(self.reserves[transaction], transaction, seq)
            elif isinstance(command, Answer):
                self._check_seq_is_newer(command, transaction, seq)
        result = result._replace(now=None)  # the original allocation is fixed, but the current one may change
        first_reply = self.results.setdefault(transaction, (result, seq))
        _assert_expected_reply((result, seq) == first_reply, command, (result, seq), first_reply)
        if result.status == commands.ACCEPTED and transaction in self.proposals:
            proposal, _ = self.proposals[transaction]
            _assert_expected_reply(_rooms(result) == _rooms(proposal), command, result, proposal)

    def _check_seq_is_newer(self, command: Any, transaction: Transaction, seq: int | None) -> None:
        """Check that the reply's sequence number is above all those acknowledged before the command was sent."""
        _assert_expected_reply(
            seq is not None and seq > self._min_seq_by_command[type(command), transaction], command, f"seq {seq}"
        )

    # -- the log

    def check_log(self, log: EventLog) -> None:
        """Check the log's room allocations (I9), the event that each reply refers to, and each hold's duration."""
        observations = [
            ObservedAllocation(transaction_id, faculty_id, seq, self.checker.promises[seq].hex(), *_rooms(result))
            for (faculty_id, transaction_id), (result, seq) in self.results.items()
            if result.status == commands.ACCEPTED and seq is not None
        ]
        for violation in check_rooms(log.batches(), observations, across_terms=True):
            raise InvariantViolation("I9", f"{violation.rule} at seq {violation.seq}: {violation.sentence}")
        self._check_receipts(log)
        self._check_no_early_expiry(log)

    def _check_receipts(self, log: EventLog) -> None:
        """Check that each reply's sequence number points to the matching event in the log (I5)."""
        reported_events = {seq: ("Reserved", transaction) for transaction, (_, seq) in self.proposals.items()}
        reported_events |= {seq: ("Released", transaction) for transaction, seq in self.release_seqs.items()}
        for transaction, (result, seq) in self.results.items():
            reported_events[seq] = (ENDINGS[result.status, result.code], transaction)
        for seq, event in self._receipts:
            _assert_expected_reply(reported_events.setdefault(seq, event) == event, event, reported_events[seq])
        operator_replies = {seq: transaction_id for transaction_id, (_, seq) in self.term_change_results.items()}
        for batch in log.batches():
            for entry in batch.entries:
                if (
                    reply_id := operator_replies.pop(batch.first_seq + entry.offset, entry.request_id)
                ) != entry.request_id:
                    raise InvariantViolation(
                        "I5", f"the reply to {reply_id!r} named an event that belongs to {entry.request_id!r}"
                    )
                expected_event = reported_events.pop(batch.first_seq + entry.offset, None)
                if expected_event is None:
                    continue
                logged_event = (entry.type, (entry.body[0], transaction_id_of(entry.request_id)))
                if logged_event != expected_event:
                    raise InvariantViolation(
                        "I5", f"a reply named the event {expected_event}, but the log has {logged_event}"
                    )
        if reported_events or operator_replies:
            raise InvariantViolation(
                "I5", f"replies referred to events that are not in the log: {reported_events or operator_replies}"
            )

    def _check_no_early_expiry(self, log: EventLog) -> None:
        """Check that no proposal expired before its rooms had been held for `hold_ms` of real time (A9).

        The exact start of a hold is unknown. It is therefore measured from the creation of the batch before the one
        with the proposal, which is the earliest possible start, to the creation of the batch with the expiry.
        """
        holds: dict[tuple[int, str | bytes], tuple[int, int]] = {}
        previous_batch_us = 0
        for batch in log.batches():
            batch_us = self.checker.born_us[batch.hash]
            for entry in batch.entries:
                if entry.application != NAME or entry.type not in ("Reserved", "Expired"):
                    continue
                key = entry.body[0], entry.request_id
                if isinstance(record := record_of(entry), events.Reserved):
                    holds[key] = (previous_batch_us, record.hold_ms)
                else:
                    start_us, hold_ms = holds.pop(key)
                    if batch_us - start_us < hold_ms * 1_000:
                        raise InvariantViolation(
                            "A9", f"the hold of {key} expired too early, after {(batch_us - start_us) // 1_000} ms"
                        )
            previous_batch_us = batch_us


def _transaction_key(command: Reserve | Answer | Release) -> Transaction:
    assert command.faculty_id is not None
    return command.faculty_id, command.transaction_id


def _rooms(reply: Proposal | Result) -> tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]]:
    return reply.classrooms, reply.labs, reply.mobile


def _assert_expected_reply(condition: bool, command: Any, *replies: Any) -> None:
    if not condition:
        raise InvariantViolation("I5", f"{command} got an unexpected reply: {' after '.join(map(str, replies))}")
