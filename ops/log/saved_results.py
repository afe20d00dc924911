"""Parse the saved `-o json` output of `aulario request`, `release` and `term close`, for the audit."""

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from es.codec import Batch
from es.replication.log_invariants import BrokenRule
from nodes.config.text_encoding import decode_lines, error_line_number
from nodes.rooms.wire.field_types import ID
from nodes.rooms.wire.messages import UNKNOWN, Receipt, Res, TermChangeReply, TermClosedReply
from nodes.rooms.wire.schema import CER, COUNTED, HEC, RES_WITH_ROOMS, decode_admin_answer
from ops.errors import USAGE, OperationError
from projections.rooms.audit.client_observations import (
    EVENTS_OF_ENDINGS,
    ObservedAllocation,
    ObservedResult,
    ObservedTermChange,
    ObservedTermClose,
    Seen,
    Transaction,
    describe_observation,
)
from projections.rooms.commands import ACCEPTED, DENIED, INVALID, NOT_ENOUGH_ROOMS, RELEASED, UNAVAILABLE
from projections.rooms.history.export import EventExporter

RECEIPT: Final = "receipt"
"""The name of the rule that is violated when a log contradicts a result that a client received."""

PROMISE_NOTHING: Final = (INVALID, UNAVAILABLE, UNKNOWN)
"""Statuses that record no event and therefore have no receipt."""

_CONFIRMED: Final = "Confirmed"
_KNOWN: Final = RES_WITH_ROOMS.names | CER.names | HEC.names


class SavedRefusal(NamedTuple):
    """A denied or canceled result that a client saved without a receipt, and the event type expected in the log."""

    transaction: Transaction
    status: str
    event_type: str


class _MissingFacultyId(Exception):
    """A saved result has no `faculty_id`, because it was copied from a raw protocol message, which lacks it."""


class SavedResults(NamedTuple):
    """The results in a file, by category.

    `observations` have a receipt, `refusals` have none, and `violations` are internally inconsistent. `unchecked_count`
    counts the results that cannot be checked because they record no event.
    """

    observations: Sequence[Seen] = ()
    refusals: Sequence[SavedRefusal] = ()
    unchecked_count: int = 0
    violations: Sequence[BrokenRule] = ()

    def count_by_category(self) -> dict[str, int]:
        """Return the number of saved results in each category."""
        kinds = Counter(map(_result_category, self.observations))
        return {
            **{kind: kinds[kind] for kind in ("accepted", "refused", "released", "closed")},
            **({"settled": kinds["settled"]} if kinds["settled"] else {}),
            "without_receipt": len(self.refusals),
            "passed_over": self.unchecked_count,
        }


def read_saved_results(path: Path) -> SavedResults:
    """Read a file of results. Raise OperationError with the line number if a line is not a result."""
    observations: list[Seen] = []
    refusals: list[SavedRefusal] = []
    violations: list[BrokenRule] = []
    passed_over = 0
    try:
        lines = decode_lines(path.read_bytes())
    except UnicodeDecodeError as error:
        raise OperationError(f"{path}, line {error_line_number(error)}: not UTF-8", USAGE) from None
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        try:
            fields = json.loads(line, object_pairs_hook=_dict_without_duplicate_keys)
            is_unchanged = fields.get("tipo") == "HEC"
            if (fields.get("status") in PROMISE_NOTHING or is_unchanged) and "recibo" not in fields:
                passed_over += 1
                continue
            answer = _parse_saved_result(fields)
            if isinstance(answer, SavedRefusal):
                refusals.append(answer)
                continue
        except _MissingFacultyId:
            problem = "this result lacks faculty_id: add the id of the faculty that returned it to the line"
            raise OperationError(f"{path}, line {number}: {problem}", USAGE) from None
        except ValueError, KeyError, TypeError, AttributeError, RecursionError:
            problem = "not a result of aulario request, release or term close -o json"
            raise OperationError(f"{path}, line {number}: {problem}", USAGE) from None
        observations.append(answer)
        if any(fields.get(count, length) != length for count, length in _expected_room_counts(fields).items()):
            violations.append(BrokenRule(answer.seq, RECEIPT, f"{describe_observation(answer)} with wrong room counts"))
    return SavedResults(observations, refusals, passed_over, violations)


def _dict_without_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Build a dict from JSON pairs. Raise ValueError for a duplicate key, which other parsers may read differently."""
    fields = dict(pairs)
    if len(fields) < len(pairs):
        raise ValueError("a key occurs twice")
    return fields


def _parse_saved_result(fields: Mapping[str, Any]) -> Seen | SavedRefusal:
    """Parse the result on one line. Raise ValueError or KeyError if it is not a result."""
    known_fields = {name: fields[name] for name in fields if name in _KNOWN}
    match decode_admin_answer(
        {"tipo": "RES"} | known_fields | _expected_room_counts(fields)
    ):  # wrong counts are reported later
        case TermClosedReply(_, term, classrooms, labs, holds, receipt):
            return ObservedTermClose(
                term, receipt.seq, receipt.hash, classrooms=classrooms, labs=labs, holds=holds, epoch=receipt.epoch
            )
        case TermChangeReply(_, term, Receipt() as receipt, changes):
            return ObservedTermChange(term, receipt.seq, receipt.hash, changes, receipt.epoch)
        case Res() if "faculty_id" not in fields:
            raise _MissingFacultyId
        case Res() as response:
            return _observation_from_reply(ID.read(fields["faculty_id"]), response)
    raise ValueError("not a result")


def _expected_room_counts(fields: Mapping[str, Any]) -> dict[str, int]:
    """Return the room counts that a saved result should state, computed from its room lists."""
    pairs = ((count, fields.get(rooms)) for count, rooms in COUNTED.items())
    return {count: len(rooms) for count, rooms in pairs if isinstance(rooms, list)}


def _observation_from_reply(faculty_id: int, response: Res) -> Seen | SavedRefusal:
    if response.receipt is None:
        code = NOT_ENOUGH_ROOMS if response.status == DENIED else response.code
        return SavedRefusal(
            (faculty_id, response.transaction_id), response.status, EVENTS_OF_ENDINGS[response.status, code]
        )
    epoch, seq, digest, _ = response.receipt
    if (response.status, response.code) == (ACCEPTED, None):
        return ObservedAllocation(
            response.transaction_id,
            faculty_id,
            seq,
            digest,
            classrooms=response.classrooms,
            labs=response.labs,
            mobile=response.mobile,
            epoch=epoch,
        )
    return ObservedResult(
        response.transaction_id, faculty_id, seq, digest, status=response.status, code=response.code, epoch=epoch
    )


def _result_category(observation: Seen) -> str:
    match observation:
        case ObservedTermClose():
            return "closed"
        case ObservedTermChange():
            return "settled"
        case ObservedAllocation():
            return "accepted"
        case ObservedResult():
            return "released" if observation.code == RELEASED else "refused"


class LoggedOutcomes:
    """Collect the outcome of each transaction across logs, to compare it with the refusals that clients received."""

    def __init__(self) -> None:
        self._seqs_by_transaction: dict[Transaction, dict[str, int]] = {}
        self._last_seq = 0

    def record_batches(self, batches: Iterable[Batch]) -> None:
        """Record the transaction outcomes in one log's committed batches, which must start at the first event."""
        exporter = EventExporter()
        for batch in batches:
            self._last_seq = max(self._last_seq, batch.last_seq)
            for event in exporter.export_batch(batch):
                if event["type"] == _CONFIRMED or event["type"] in EVENTS_OF_ENDINGS.values():
                    transaction = event["body"]["faculty_id"], event["body"]["transaction_id"]
                    self._seqs_by_transaction.setdefault(transaction, {})[event["type"]] = event["seq"]

    def find_contradicted_refusals(self, refusals: Iterable[SavedRefusal], *, are_all: bool) -> list[BrokenRule]:
        """Return a violation for each refusal saved by a client that the logs contradict.

        A refusal missing from the logs is contradicted if its transaction was confirmed, or if these are all of the
        cluster's logs (`are_all`). An id can be reused after its term closes, so it may be both confirmed and refused.
        """
        violations = []
        for (faculty_id, transaction_id), status, event_type in refusals:
            outcome_seqs = self._seqs_by_transaction.get((faculty_id, transaction_id), {})
            claim = f"a client saw transaction {transaction_id} of faculty {faculty_id} {status}"
            if event_type in outcome_seqs:
                continue
            if _CONFIRMED in outcome_seqs:
                violations.append(BrokenRule(outcome_seqs[_CONFIRMED], RECEIPT, f"{claim}; it is confirmed"))
            elif are_all:
                violations.append(BrokenRule(self._last_seq, RECEIPT, f"{claim}; no log records that up to this event"))
        return violations


def find_receipts_beyond_log(commit_seq: int, observations: Iterable[Seen]) -> list[BrokenRule]:
    """Return a violation for each receipt after `commit_seq`, the commit point of the longest log."""
    return [
        BrokenRule(
            observation.seq,
            RECEIPT,
            f"{describe_observation(observation)} there; no log is committed beyond seq {commit_seq}",
        )
        for observation in observations
        if observation.seq > commit_seq
    ]
