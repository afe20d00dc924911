"""Find the bookings that an import added or released in order to divide or combine classes."""

from collections import defaultdict
from typing import Final

from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import ADDED, RELEASED, AllocationChange

DIVIDED: Final = "divided"
COMBINED: Final = "combined"
_OPPOSITES: Final = {DIVIDED: COMBINED, COMBINED: DIVIDED, ADDED: RELEASED, RELEASED: ADDED}


class RegroupedClasses:
    """Index whole terms on demand, because a filtered listing may have only one part of a class."""

    def __init__(self, history: RequestHistory) -> None:
        self._history = history
        self._indexed_terms: set[str] = set()
        self._kinds = defaultdict[tuple[str | None, int, str], set[str]](set)  # by import, request and change

    def kinds_of(self, change: AllocationChange) -> list[str]:
        """Return DIVIDED, COMBINED, both or neither."""
        if change.change not in (ADDED, RELEASED):
            return []
        if change.allocation.term not in self._indexed_terms:
            self._index_term(change.allocation.term)
        request = change.allocation.request
        attribution = self._history.attribution(change.changed_seq)
        if attribution is not None and attribution.undone_import_id:
            undone_kinds = self._kinds[attribution.undone_import_id, request, _OPPOSITES[change.change]]
            return sorted(_OPPOSITES[kind] for kind in undone_kinds)
        step = self._history.booking_by_number(request).step_at(change.changed_seq)
        return sorted(self._kinds[step.import_id, request, change.change])

    def _index_term(self, term: str) -> None:
        self._indexed_terms.add(term)
        # After an undo, another import can replace the same booking in a different way.
        successors = defaultdict[tuple[str, int], list[int]](list)
        for new in self._history.bookings(term):
            replaced = [old for old in new.replaced_bookings if old.confirmed_seq]
            if not (replaced and new.confirmed_seq):
                continue
            import_id = new.step_at(new.number).import_id
            if not import_id:
                continue
            for old in replaced:
                successors[import_id, old.number].append(new.number)
                if len(replaced) > 1 or _gains_sections(old, new):
                    self._record(COMBINED, import_id, old.number, new.number)
        for (import_id, old_number), new_numbers in successors.items():
            if len(new_numbers) > 1:
                for new_number in new_numbers:
                    self._record(DIVIDED, import_id, old_number, new_number)

    def _record(self, kind: str, import_id: str, old_number: int, new_number: int) -> None:
        self._kinds[import_id, old_number, RELEASED].add(kind)
        self._kinds[import_id, new_number, ADDED].add(kind)


def _gains_sections(old: Booking, new: Booking) -> bool:
    """A new section can join a class without ever having had a booking of its own."""
    return len(new.registered_names) > len(old.registered_names)
