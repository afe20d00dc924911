"""Compute all allocations from the exported events of a log, to check that `aulario log export` is complete.

The results equal those of `projections.rooms.queries.allocations`, which commands and pages use.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from projections.rooms.domain.taken_dates import AROUND_TAKEN_DATES
from projections.rooms.queries.allocations import CLOSED, CONFIRMED, RELEASED, Allocation
from tests.export_reader.placements import ExportedPlacements

Transaction = tuple[int, str]
"""A faculty id and a transaction id. The pair may be reused after its term is closed (A10)."""


@dataclass(slots=True)
class TermAllocations:
    """A term and its allocations, in confirmation order.

    `opened` and `closed` are log times in µs. `rooms` holds every room the term ever had, while `classrooms` and `labs`
    count its current individual rooms. `parts` maps each joined (combined) room to its number of parts.
    """

    term: str
    opened: int
    rooms: frozenset[str]
    classrooms: int
    labs: int
    closed: int | None = None
    closed_by: str | None = None
    allocations: list[Allocation] = field(default_factory=list)
    parts: dict[str, int] = field(default_factory=dict)

    def set_catalog(self, rooms: Sequence[Mapping[str, Any]]) -> None:
        """Apply a new catalog. Rooms of earlier catalogs remain in `rooms`."""
        kinds = Counter(room["kind"] for room in rooms if "parts" not in room)
        self.rooms |= {room["id"] for room in rooms}
        self.classrooms, self.labs = kinds["classroom"], kinds["lab"]
        self.parts |= {room["id"]: len(room["parts"]) for room in rooms if "parts" in room}

    def count_single_rooms(self, rooms: Sequence[str]) -> int:
        """Count individual rooms. A joined room counts once for each room that it combines."""
        return sum(self.parts.get(room, 1) for room in rooms)


class AllocationsFromExport:
    """Build the terms and their allocations from exported events. Only `apply_event` modifies the state."""

    def __init__(self) -> None:
        self.terms: dict[str, TermAllocations] = {}
        """Terms by name, in opening order."""
        self._faculty_names_by_id: dict[int, str] = {}
        self._proposals: dict[Transaction, Mapping[str, Any]] = {}
        self._active_allocations: dict[Transaction, Allocation] = {}
        self._released_by_import: dict[Transaction, Allocation] = {}
        self._placements_by_term: dict[str, ExportedPlacements] = {}

    def apply_event(self, event: Mapping[str, Any]) -> None:
        """Apply the next event from `projections.rooms.history.export.EventExporter`, starting at sequence number 1."""
        body = event["body"]
        match event["type"]:
            case "TermOpened":
                term = self.terms[body["term"]] = TermAllocations(body["term"], event["ts"], frozenset(), 0, 0)
                term.set_catalog(body["rooms"])
                self._placements_by_term[body["term"]] = ExportedPlacements(body["rooms"])
            case "TermRelisted":
                self.terms[body["term"]].set_catalog(body["rooms"])
                self._rename(body["term"], body.get("renamed", {}))
                self._placements_by_term[body["term"]].replace_catalog(body["rooms"], body.get("renamed", {}))
            case "TermDated":
                self._placements_by_term[body["term"]].set_dates(body, self.terms[body["term"]].allocations)
            case "Corrected" if self._placements_by_term[body["term"]].needs_placements(body, self._active_allocations):
                self._placements_by_term[body["term"]].correct(body, self._active_allocations, event["ts"])
                self._update_cancellations(event)
                self._unmark_completed_booking(event)
            case "Corrected":
                changes_by_transaction: dict[Transaction, dict[str, Mapping[str, Any]]] = {}
                for change in body["changes"]:
                    changes_by_transaction.setdefault(_transaction_key(change), {})[change["room"]] = change
                for transaction, changes in changes_by_transaction.items():
                    self._active_allocations[transaction].move(changes)
                    self._active_allocations[transaction].corrected = event["ts"]
            case "TermClosed":
                self._close(self.terms[body["term"]], event)
            case "FacultyRegistered":
                self._faculty_names_by_id[body["faculty_id"]] = body["faculty"]
            case "Reserved":
                self._proposals[_transaction_key(body)] = body
            case "Confirmed":
                self._confirm(self._proposals.pop(_transaction_key(body)), event)
            case "Rejected" | "Expired":
                del self._proposals[_transaction_key(body)]
            case "Released":
                allocation = self._active_allocations.pop(_transaction_key(body))
                if body.get("by_import"):
                    self._released_by_import[_transaction_key(body)] = allocation
                _end_allocation(allocation, RELEASED, event, body.get("reason"))
            case "Reinstated":
                allocation = self._released_by_import.pop(_transaction_key(body))
                self._active_allocations[_transaction_key(body)] = allocation
                allocation.state = CONFIRMED
                allocation.ended = allocation.ended_by = allocation.reason = None

    def all(self) -> Iterator[Allocation]:
        """Yield all allocations, term by term."""
        for term in self.terms.values():
            yield from term.allocations

    def _update_cancellations(self, event: Mapping[str, Any]) -> None:
        """End the allocations whose meetings a correction all cancelled, and resume those that it restored."""
        body = event["body"]
        for transaction in map(_transaction_key, body.get("amendments", ())):
            allocation = self._active_allocations[transaction]
            if self._placements_by_term[body["term"]].is_cancelled(transaction):
                _end_allocation(allocation, RELEASED, event, body.get("reason"))
            else:
                allocation.state = CONFIRMED
                allocation.ended = allocation.ended_by = allocation.reason = None

    def _unmark_completed_booking(self, event: Mapping[str, Any]) -> None:
        """A correction that belongs to a new booking (`Booking.completion_seq`) does not make it a corrected one."""
        if event["body"].get("reason") == AROUND_TAKEN_DATES:
            for transaction in map(_transaction_key, event["body"].get("amendments", ())):
                allocation = self._active_allocations[transaction]
                if (allocation.seq + 1, allocation.hash) == (event["seq"], event["hash"]):
                    allocation.corrected = None

    def _rename(self, term: str, names: Mapping[str, str]) -> None:
        if not names:
            return
        for allocation in self.terms[term].allocations:
            allocation.rename(names)
        for transaction, proposal in self._proposals.items():
            if proposal["term"] == term:
                kinds = "classrooms", "labs", "mobile"
                renamed_rooms = {kind: [names.get(room, room) for room in proposal[kind]] for kind in kinds}
                self._proposals[transaction] = {**proposal, **renamed_rooms}

    def _confirm(self, proposal: Mapping[str, Any], event: Mapping[str, Any]) -> None:
        allocation = Allocation(
            term=proposal["term"],
            faculty_id=proposal["faculty_id"],
            faculty=self._faculty_names_by_id[proposal["faculty_id"]],
            program_id=proposal["program_id"],
            program=proposal["program"],
            transaction_id=proposal["transaction_id"],
            classrooms=proposal["classrooms"],
            labs=proposal["labs"],
            mobile=proposal["mobile"],
            confirmed=event["ts"],
            epoch=event["epoch"],
            seq=event["seq"],
            hash=event["hash"],
            asked_as=proposal.get("asked_as"),
            hours=proposal.get("hours", ()),
            group=proposal.get("group"),
            weeks=proposal.get("weeks", ()),
            also=tuple(proposal.get("also", ())),
        )
        self._placements_by_term[allocation.term].confirm(proposal)
        self._active_allocations[_transaction_key(proposal)] = allocation
        self.terms[allocation.term].allocations.append(allocation)

    def _close(self, term: TermAllocations, event: Mapping[str, Any]) -> None:
        term.closed, term.closed_by = event["ts"], event["actor"]
        for allocation in term.allocations:
            transaction = allocation.faculty_id, allocation.transaction_id
            if self._active_allocations.get(transaction) is allocation:
                _end_allocation(self._active_allocations.pop(transaction), CLOSED, event, None)
        self._proposals = {
            transaction: proposal for transaction, proposal in self._proposals.items() if proposal["term"] != term.term
        }


def _transaction_key(body: Mapping[str, Any]) -> Transaction:
    return body["faculty_id"], body["transaction_id"]


def _end_allocation(allocation: Allocation, state: str, event: Mapping[str, Any], reason: str | None) -> None:
    if allocation.state != CONFIRMED:  # all its meetings were cancelled earlier
        return
    allocation.state, allocation.ended, allocation.ended_by = state, event["ts"], event["actor"]
    allocation.reason = reason
