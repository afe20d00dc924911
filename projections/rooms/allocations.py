"""All allocations that were ever confirmed (A17), read from the exported events of a log. Commands and pages read them
from a chronicle (projections.rooms.allocation_history); both give the same."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from projections.rooms.catalog import CLASSROOM, LAB

CONFIRMED: Final = "confirmed"
RELEASED: Final = "released"
CLOSED: Final = "closed"
"""The states of an allocation: in force, released, or ended with its term."""
MOVED: Final = "moved"
"""The state of a period in a room's history that ended when the allocation was moved to another room."""

Transaction = tuple[int, str]
"""Faculty id and transaction id, which may be used again once its term is closed (A10)."""


@dataclass(slots=True)
class Allocation:
    """The rooms that a program was given, by their ids. Times are log times in µs.

    classrooms, labs, mobile   disjoint, as they are after corrections
    epoch, seq, hash           of the confirmation, as its receipt has them; the hash is that of the batch, in hex
    ended, ended_by            None while the allocation stands
    reason                     of a release; None otherwise
    program                    the registered name
    asked_as                   the name that the request came with, None if it is the same
    hours                      when the program has the rooms; empty for the whole week
    weeks                      the weeks of the term in which it has them; empty for all
    group                      what the rooms are for inside the program, None if the request did not say
    corrected                  the time of the last correction of the rooms, None if there was none
    moved_from, moved_to       only in a room's history: the rooms before and after the period, if it was moved
    """

    term: str
    faculty_id: int
    faculty: str
    program_id: int
    program: str
    transaction_id: str
    classrooms: list[str]
    labs: list[str]
    mobile: list[str]
    confirmed: int
    epoch: int
    seq: int
    hash: str
    state: str = CONFIRMED
    ended: int | None = None
    ended_by: str | None = None
    reason: str | None = None
    asked_as: str | None = None
    hours: Sequence[str] = ()
    group: str | None = None
    weeks: Sequence[str] = ()
    corrected: int | None = None
    moved_from: str | None = None
    moved_to: str | None = None

    def move(self, changes: Mapping[str, Mapping[str, Any]]) -> None:
        """Replace or take away some rooms, by their ids. A room that serves as a lab may be of either kind."""
        as_labs = [changes.get(room, {"to": room, "to_kind": LAB}) for room in self.labs]
        as_labs += [changes.get(room, {"to": room, "to_kind": CLASSROOM}) for room in self.mobile]
        classrooms = [changes[room]["to"] if room in changes else room for room in self.classrooms]
        self.classrooms = [room for room in classrooms if room is not None]
        self.labs = [one["to"] for one in as_labs if one["to_kind"] == LAB]
        self.mobile = [one["to"] for one in as_labs if one["to_kind"] == CLASSROOM]

    def rename(self, names: Mapping[str, str]) -> None:
        """Give some rooms other names."""
        self.classrooms, self.labs, self.mobile = (
            [names.get(room, room) for room in rooms] for rooms in (self.classrooms, self.labs, self.mobile)
        )

    def has(self, room: str) -> bool:
        """Whether that room is one of its rooms."""
        return room in self.classrooms or room in self.labs or room in self.mobile


@dataclass(slots=True)
class TermState:
    """A term and its allocations, in the order in which they were confirmed. `opened` and `closed` are log times in µs.
    `rooms` has every room that the term ever had. `classrooms` and `labs` count the single rooms that it has now.
    `parts` has for each joined room the number of its parts."""

    term: str
    opened: int
    rooms: frozenset[str]
    classrooms: int
    labs: int
    closed: int | None = None
    closed_by: str | None = None
    allocations: list[Allocation] = field(default_factory=list)
    parts: dict[str, int] = field(default_factory=dict)

    def list_rooms(self, rooms: Sequence[Mapping[str, Any]]) -> None:
        """Take another list of rooms. Earlier rooms stay in `rooms`."""
        kinds = Counter(room["kind"] for room in rooms if "parts" not in room)
        self.rooms |= {room["id"] for room in rooms}
        self.classrooms, self.labs = kinds["classroom"], kinds["lab"]
        self.parts |= {room["id"]: len(room["parts"]) for room in rooms if "parts" in room}

    def singles(self, rooms: Sequence[str]) -> int:
        """The number of single rooms: a joined room counts as its parts."""
        return sum(self.parts.get(room, 1) for room in rooms)


class Allocations:
    """Folds exported events. Only `take` changes it."""

    def __init__(self) -> None:
        self.terms: dict[str, TermState] = {}
        """By name, in the order in which they were opened."""
        self._faculties: dict[int, str] = {}
        self._held: dict[Transaction, Mapping[str, Any]] = {}
        self._standing: dict[Transaction, Allocation] = {}

    def take(self, event: Mapping[str, Any]) -> None:
        """Add the next event, from sequence number 1 on, as projections.rooms.export.Exporter gives it."""
        body = event["body"]
        match event["type"]:
            case "TermOpened":
                opened = self.terms[body["term"]] = TermState(body["term"], event["ts"], frozenset(), 0, 0)
                opened.list_rooms(body["rooms"])
            case "TermRelisted":
                self.terms[body["term"]].list_rooms(body["rooms"])
                self._rename(body["term"], body.get("renamed", {}))
            case "Corrected":
                moved: dict[Transaction, dict[str, Mapping[str, Any]]] = {}
                for change in body["changes"]:
                    moved.setdefault(_transaction(change), {})[change["room"]] = change
                for transaction, changes in moved.items():
                    self._standing[transaction].move(changes)
                    self._standing[transaction].corrected = event["ts"]
            case "TermClosed":
                self._close(self.terms[body["term"]], event)
            case "FacultyRegistered":
                self._faculties[body["faculty_id"]] = body["faculty"]
            case "Reserved":
                self._held[_transaction(body)] = body
            case "Confirmed":
                self._confirm(self._held.pop(_transaction(body)), event)
            case "Rejected" | "Expired":
                del self._held[_transaction(body)]
            case "Released":
                _end(self._standing.pop(_transaction(body)), RELEASED, event, body["reason"])

    def all(self) -> Iterator[Allocation]:
        """All allocations, term by term."""
        for term in self.terms.values():
            yield from term.allocations

    def _rename(self, term: str, names: Mapping[str, str]) -> None:
        if not names:
            return
        for allocation in self.terms[term].allocations:
            allocation.rename(names)
        for transaction, held in self._held.items():
            if held["term"] == term:
                kinds = "classrooms", "labs", "mobile"
                called = {kind: [names.get(room, room) for room in held[kind]] for kind in kinds}
                self._held[transaction] = {**held, **called}

    def _confirm(self, held: Mapping[str, Any], event: Mapping[str, Any]) -> None:
        confirmed = Allocation(
            held["term"], held["faculty_id"], self._faculties[held["faculty_id"]], held["program_id"], held["program"],
            held["transaction_id"], held["classrooms"], held["labs"], held["mobile"],
            event["ts"], event["epoch"], event["seq"], event["hash"], asked_as=held.get("asked_as"),
            hours=held.get("hours", ()), group=held.get("group"),
            weeks=held.get("weeks", ()),
        )  # fmt: skip
        self._standing[_transaction(held)] = confirmed
        self.terms[confirmed.term].allocations.append(confirmed)

    def _close(self, term: TermState, event: Mapping[str, Any]) -> None:
        term.closed, term.closed_by = event["ts"], event["actor"]
        for one in term.allocations:
            if one.state == CONFIRMED:
                _end(one, CLOSED, event, None)
                del self._standing[one.faculty_id, one.transaction_id]
        self._held = {transaction: held for transaction, held in self._held.items() if held["term"] != term.term}


def _transaction(body: Mapping[str, Any]) -> Transaction:
    return body["faculty_id"], body["transaction_id"]


def _end(allocation: Allocation, state: str, event: Mapping[str, Any], reason: str | None) -> None:
    allocation.state, allocation.ended, allocation.ended_by = state, event["ts"], event["actor"]
    allocation.reason = reason
