"""Record the messages of simulated programs and faculties, and check that each reply is the same at every hop."""

from typing import Any, TypeAlias

from es.log.base import EventLog
from es.testing.checker import InvariantViolation
from nodes.rooms.wire.messages import NOT_ACTIVE, UNKNOWN, ProgramRequest, Receipt, Res
from ops.lab.sim.client_journal import ClientJournal
from projections.rooms import commands, events
from projections.rooms.audit.client_observations import Transaction
from projections.rooms.commands import Answer, Proposal, Reserve, Result
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import NAME

TransactionRequest: TypeAlias = tuple[Transaction, ProgramRequest]
"""A request with its transaction. Conflicting requests share a transaction."""


class FacultyJournal(ClientJournal):
    """A `ClientJournal` that follows each reply from the server's kernel through the faculty to the program.

    `own_term` is the default term for requests that name none.
    """

    def __init__(self, own_term: str) -> None:
        super().__init__()
        self.own_term = own_term
        self.requests: dict[Transaction, list[ProgramRequest]] = {}
        self.submissions: dict[Transaction, list[Reserve]] = {}
        self.accepts: dict[Transaction, bool] = {}
        self.receipts: dict[int, Receipt] = {}
        self.decided_requests: dict[Transaction, ProgramRequest] = {}
        self.conflicts: set[TransactionRequest] = set()
        self.in_doubt: set[TransactionRequest] = set()
        self.refused_as_unavailable: set[TransactionRequest] = set()

    # -- requests

    def record_program_request(self, transaction: Transaction, request: ProgramRequest) -> None:
        """Record that a program is about to send a request, which may be new, a retry or a conflict."""
        requests = self.requests.setdefault(transaction, [])
        if request not in requests:
            requests.append(request)
        self.refused_as_unavailable.discard((transaction, request))

    def record_faculty_message(self, message: Reserve | Answer) -> bool:
        """Record a request or an answer to a proposal that a faculty sends to a server.

        Return True the first time that the transaction sends that type of message, and False for repeats. Raise
        `InvariantViolation` if no program made the request, if a retry differs from the original, or if the faculty
        changes its answer.
        """
        assert message.faculty_id is not None
        transaction = message.faculty_id, message.transaction_id
        if isinstance(message, Answer):
            is_first = transaction not in self.accepts
            if transaction not in self.proposals:
                raise InvariantViolation("I5", f"{message} answers a proposal that was never made")
            if self.accepts.setdefault(transaction, message.accept) != message.accept:
                raise InvariantViolation("I5", f"{message} contradicts the faculty's earlier answer")
        else:
            is_first = transaction not in self.reserves
            self._check_reserve_command(transaction, message)
        if is_first:
            self.record_command(message)
        return is_first

    def _check_reserve_command(self, transaction: Transaction, reserve: Reserve) -> None:
        """Check that a faculty's reservation request matches a program's request, and is identical on every retry."""
        submissions = self.submissions.setdefault(transaction, [])
        if reserve in submissions:
            return
        matching_requests = [
            request for request in self.requests.get(transaction, []) if self._matches_request(reserve, request)
        ]
        if not matching_requests:
            raise InvariantViolation("I5", f"{reserve} matches no program's request")
        for earlier_reserve in submissions:
            if self._matches_request(earlier_reserve, matching_requests[0]):
                raise InvariantViolation("I5", f"a retry changed its request from {earlier_reserve} to {reserve}")
        submissions.append(reserve)

    def _matches_request(self, reserve: Reserve, request: ProgramRequest) -> bool:
        """Return whether a faculty's reservation request matches a program's request."""
        term = self.own_term if request.term is None else request.term
        return (reserve.program, reserve.classrooms, reserve.labs, reserve.term, reserve.partial) == (
            request.program,
            request.classrooms,
            request.labs,
            term,
            request.partial,
        )

    # -- replies

    def check_server_reply(self, faculty_id: int, answer: Any, seq: int | None) -> None:
        """Check a server's reply at the moment it is produced, before the network can delay or lose it."""
        self.check(self._command_for_reply((faculty_id, answer.transaction_id), answer), answer, seq)

    def check_delivered_message(self, faculty_id: int, message: Proposal | Res) -> None:
        """Check that a proposal or result received by a faculty matches the reply that the server sent."""
        transaction = faculty_id, message.transaction_id
        if isinstance(message, Res):
            self._check_result_message(transaction, message)
        elif transaction not in self.proposals:
            raise InvariantViolation("I5", f"faculty {faculty_id} received {message}, but no server sent it")
        else:
            self.check(self.reserves[transaction], message, self.proposals[transaction][1])

    def check_program_reply(self, faculty_id: int, request: ProgramRequest, response: Res) -> None:
        """Check the reply that a program received, which may be a result, a refusal or UNKNOWN."""
        transaction = faculty_id, response.transaction_id
        is_known = transaction in self.results
        if response.status == UNKNOWN:
            self.record_unknown_outcome(transaction, request)
        elif response.status == commands.UNAVAILABLE:
            if (transaction, request) not in self.in_doubt and not is_known:
                self._check_no_rooms_proposed(transaction, request, response)
        elif response.status == commands.INVALID:
            if response.code != commands.CONFLICT or len(self.requests[transaction]) == 1:
                raise InvariantViolation("I5", f"{request} got an unexpected {response}")
            self.conflicts.add((transaction, request))
        elif not is_known:
            raise InvariantViolation("I5", f"a program received {response}, but no server sent it")
        else:
            self._check_result_message(transaction, response)
            self.in_doubt.discard((transaction, request))
            if self.decided_requests.setdefault(transaction, request) != request:
                raise InvariantViolation(
                    "A10", f"{request} got {response}, which belongs to {self.decided_requests[transaction]}"
                )
        if self.decided_requests.get(transaction) == request and (transaction, request) in self.conflicts:
            raise InvariantViolation("A10", f"{request} received both a result and a conflict error")

    def record_unknown_outcome(self, transaction: Transaction, request: ProgramRequest) -> None:
        """Record that a program got no definite reply, so the request may or may not have taken effect."""
        self.in_doubt.add((transaction, request))

    def _check_no_rooms_proposed(self, transaction: Transaction, request: ProgramRequest, response: Res) -> None:
        if transaction in self.proposals and len(self.requests[transaction]) == 1:
            raise InvariantViolation("I5", f"{response} says that nothing happened, but rooms had been proposed")
        self.refused_as_unavailable.add((transaction, request))

    def _check_result_message(self, transaction: Transaction, response: Res) -> None:
        if response.status == commands.UNAVAILABLE:
            if response.code not in (commands.BUSY, commands.LIMIT_REACHED, NOT_ACTIVE):
                raise InvariantViolation("I5", f"{response} has a code that is invalid for its status")
            return
        seq = None if response.receipt is None else response.receipt.seq
        rooms = response.classrooms, response.labs, response.mobile
        result = Result(response.transaction_id, response.status, response.code, response.reason, *rooms)
        self.check(self._command_for_reply(transaction, result), result, seq)
        if response.receipt is not None:
            first_receipt = self.receipts.setdefault(response.receipt.seq, response.receipt)
            is_same_event = response.receipt._replace(copies=first_receipt.copies) == first_receipt
            if not is_same_event or not 1 <= response.receipt.copies <= 2:
                raise InvariantViolation(
                    "I5", f"{response} has an invalid receipt or one that differs from {first_receipt}"
                )

    def _command_for_reply(self, transaction: Transaction, answer: Any) -> Reserve | Answer:
        """Return the command that caused a reply: an answer to a proposal, or a conflicting or original request."""
        if transaction not in self.reserves:
            raise InvariantViolation("I5", f"{answer} refers to transaction {transaction}, which was never started")
        if isinstance(answer, Result):
            if answer.code == commands.CONFLICT:
                return self.submissions[transaction][-1]
            if answer.status == commands.ACCEPTED or answer.code == commands.REJECTED:
                accept = answer.status == commands.ACCEPTED
                if accept and self.is_accepted_in_advance(transaction):
                    return self.reserves[transaction]
                if self.accepts.get(transaction) is not accept:
                    raise InvariantViolation("I5", f"{answer} of {transaction} contradicts the faculty's answer")
                return Answer(transaction[1], transaction[0], accept)
        return self.reserves[transaction]

    # -- the log

    def check_log(self, log: EventLog) -> None:
        """Check the final log against all replies that programs received (A10).

        In addition to the `ClientJournal` checks, the epoch and hash in each reply's receipt must match the log. A
        request that got a result must be logged with the same values. A request that was refused as UNAVAILABLE or as a
        conflict must not be logged at all.
        """
        super().check_log(log)
        for receipt in self.receipts.values():
            batch = log.batch_at(receipt.seq)
            if batch is None or (batch.epoch, batch.hash.hex()) != (receipt.epoch, receipt.hash):
                raise InvariantViolation("I5", f"{receipt} is not in the log")
        for batch in log.batches():
            for entry in batch.entries:
                if entry.application != NAME or entry.type not in ("Reserved", "Denied"):
                    continue
                transaction = entry.body[0], transaction_id_of(entry.request_id)
                kind = events.Reserved if entry.type == "Reserved" else events.Denied
                self._check_request(transaction, kind(*entry.body))

    def _check_request(self, transaction: Transaction, event: events.Reserved | events.Denied) -> None:
        logged_values = event.asked_classrooms, event.asked_labs, event.partial
        for request in self.requests[transaction]:
            is_logged = (request.classrooms, request.labs, request.partial) == logged_values
            if is_logged and (transaction, request) in self.refused_as_unavailable:
                raise InvariantViolation("I5", f"{transaction} was refused as UNAVAILABLE, but {event} is in the log")
            if is_logged and (transaction, request) in self.conflicts:
                raise InvariantViolation("A10", f"{request} received a conflict error, but {event} is in the log")
            if not is_logged and self.decided_requests.get(transaction) == request:
                raise InvariantViolation(
                    "A10", f"{request} received a result, but the log has a different request: {event}"
                )
