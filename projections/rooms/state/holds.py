"""Holds: rooms reserved for proposals that await an answer, indexed by transaction and by deadline (requirement A9)."""

from dataclasses import dataclass
from heapq import heapify, heappop, heappush
from itertools import chain
from operator import attrgetter

from es.codec import Plain
from projections.rooms.domain.event_declarations import stored_fields
from projections.rooms.events import Reserved
from projections.rooms.state.term import RoomSet, Term

_ENDED_SLACK = 64


@dataclass(slots=True, eq=False)
class Hold:
    """The rooms that are held for one proposal, from event `seq` until it is answered or expires.

    `expiry_us` is not the actual deadline: it is relative to an offset that `Holds` increases to postpone all deadlines
    after an outage. Use `Holds.deadline_us` to get the actual deadline. `is_request` marks a requester's pending
    request, which lasts for days.
    """

    request_id: str | bytes
    reserved: Reserved
    term: Term
    rooms: RoomSet
    seq: int
    expiry_us: int
    ended: bool = False
    is_request: bool = False


class Holds:
    """The holds (rooms set aside for unanswered proposals) of all terms.

    Deadlines are kept in a heap, relative to a shared offset, so postponing all of them after an outage is a single
    addition. Removing an entry from the middle of a heap is slow, so a hold that ends is only marked. Its entry is
    removed when it reaches the top, or when marked entries outnumber active ones.
    """

    __slots__ = (
        "_active_count", "_deadline_heap", "_ended_count", "_holds_by_request_id", "_total_extension_us",
        "request_count",
    )  # fmt: skip

    def __init__(self) -> None:
        self._holds_by_request_id: dict[str | bytes, tuple[Hold, ...]] = {}
        self._deadline_heap: list[tuple[int, int, Hold]] = []
        self._active_count = 0
        self._ended_count = 0
        self._total_extension_us = 0
        self.request_count = 0
        """The number of active holds that are pending requests."""

    def __len__(self) -> int:
        """Return the number of active holds."""
        return self._active_count

    def find(self, faculty_id: int, request_id: str | bytes) -> Hold | None:
        """Return the active hold of a transaction, or None."""
        for hold in self._holds_by_request_id.get(request_id, ()):
            if hold.reserved.faculty_id == faculty_id:
                return hold
        return None

    def find_all(self, request_id: str | bytes) -> tuple[Hold, ...]:
        """Return the active holds with this request id, across all faculties."""
        return self._holds_by_request_id.get(request_id, ())

    def deadline_us(self, hold: Hold) -> int:
        """Return the log time at which the hold expires (requirement A9)."""
        return hold.expiry_us + self._total_extension_us

    def add_hold(
        self,
        request_id: str | bytes,
        reserved: Reserved,
        term: Term,
        rooms: RoomSet,
        seq: int,
        deadline_us: int,
        is_request: bool = False,
    ) -> None:
        """Add the hold for a new proposal."""
        hold = Hold(request_id, reserved, term, rooms, seq, deadline_us - self._total_extension_us, False, is_request)
        other_holds = self._holds_by_request_id.get(request_id)
        if other_holds is None:
            self._holds_by_request_id[request_id] = (hold,)
        else:
            assert self.find(reserved.faculty_id, request_id) is None, "the transaction already has a hold"
            self._holds_by_request_id[request_id] = (*other_holds, hold)
        self._active_count += 1
        self.request_count += is_request
        heappush(self._deadline_heap, (hold.expiry_us, seq, hold))

    def remove_hold(self, faculty_id: int, request_id: str | bytes) -> Hold:
        """Remove an active hold and return it."""
        holds = self._holds_by_request_id.pop(request_id)
        for hold in holds:
            if hold.reserved.faculty_id == faculty_id:
                break
        else:
            raise AssertionError(f"faculty {faculty_id} has no hold with the id {request_id!r}")
        if len(holds) > 1:
            self._holds_by_request_id[request_id] = tuple(other for other in holds if other is not hold)
        hold.ended = True
        self._active_count -= 1
        self.request_count -= hold.is_request
        self._ended_count += 1
        if self._ended_count > self._active_count + _ENDED_SLACK:
            self._drop_ended_from_heap()
        return hold

    def holds_in_term(self, term: Term) -> list[Hold]:
        """Return the active holds of a term, oldest first."""
        holds = [hold for hold in chain.from_iterable(self._holds_by_request_id.values()) if hold.term is term]
        return sorted(holds, key=attrgetter("seq"))

    def remove_term_holds(self, term: Term) -> list[Hold]:
        """Remove all holds of a term and return them."""
        holds = self.holds_in_term(term)
        for hold in holds:
            self.remove_hold(hold.reserved.faculty_id, hold.request_id)
        return holds

    def extend(self, by_us: int) -> None:
        """Postpone the deadlines of all holds by `by_us` after a server outage (replication rule R13)."""
        self._total_extension_us += by_us

    def next_deadline_us(self) -> int | None:
        """Return the earliest deadline, or None if there are no holds."""
        heap = self._deadline_heap
        while heap and heap[0][2].ended:
            heappop(heap)
            self._ended_count -= 1
        return heap[0][0] + self._total_extension_us if heap else None

    def has_overdue(self, now_us: int) -> bool:
        """Return whether any hold has reached its deadline."""
        deadline_us = self.next_deadline_us()
        return deadline_us is not None and deadline_us <= now_us

    def overdue_holds(self, now_us: int, holds_max: int) -> list[Hold]:
        """Return up to `holds_max` expired holds, earliest deadline first, without removing them."""
        due_entries: list[tuple[int, int, Hold]] = []
        while len(due_entries) < holds_max:
            deadline_us = self.next_deadline_us()
            if deadline_us is None or deadline_us > now_us:
                break
            due_entries.append(heappop(self._deadline_heap))
        for entry in due_entries:
            heappush(self._deadline_heap, entry)
        return [hold for _, _, hold in due_entries]

    def _drop_ended_from_heap(self) -> None:
        self._deadline_heap = [entry for entry in self._deadline_heap if not entry[2].ended]
        heapify(self._deadline_heap)
        self._ended_count = 0

    def to_plain(self) -> Plain:
        """Return all active holds with their deadlines as plain data, ordered by sequence number."""
        active_holds = sorted(chain.from_iterable(self._holds_by_request_id.values()), key=lambda hold: hold.seq)
        return tuple(
            (hold.seq, hold.request_id, stored_fields(hold.reserved), self.deadline_us(hold)) for hold in active_holds
        )
