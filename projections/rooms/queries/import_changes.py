"""Find what an import changed, and what would reverse each change."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, PlacementChange
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.placements import Placements
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.store import CONFIRMED, DENIED, KINDS, RELEASED, RESULTS, RequestHistory
from projections.rooms.queries.pending_decisions import names_of_row
from projections.rooms.queries.undo import UndoRefused, build_reversal_to_event


class UndoAction(StrEnum):
    """What an undo does with a request, in the order in which the actions are carried out."""

    WITHDRAW = "withdraw"
    DISMISS = "dismiss"
    REVERSE = "reverse"
    REINSTATE = "reinstate"


class Obstacle(StrEnum):
    """Why an undo leaves a booking alone."""

    CHANGED_SINCE = "changed_since"
    BOOKED_AGAIN = "booked_again"
    ROOM_TAKEN = "room_taken"
    TERM_CHANGED = "term_changed"
    PREDECESSOR_BLOCKED = "predecessor_blocked"
    SUCCESSOR_STAYS = "successor_stays"
    REFUSED = "refused"


class ImportChange(NamedTuple):
    """One change of an import that has not been undone.

    - `request`: the request's number
    - `replaces`: for a new booking, the numbers of the bookings that the import released in its favor
    - `released_seq`: the release to reverse
    - `amendment`, `moves`: the correction that reverses the import's corrections
    - `current`, `former`: the placements before and after that correction
    """

    action: UndoAction
    request: int
    faculty_id: int
    transaction_id: str
    name: str
    obstacle: Obstacle | None = None
    replaces: tuple[int, ...] = ()
    released_seq: int = 0
    amendment: Amendment | None = None
    moves: tuple[Change | PlacementChange, ...] = ()
    current: Placements = ()
    former: Placements = ()


class ImportChanges(NamedTuple):
    """The changes that are left to undo. `first_seq` is the import's first event."""

    import_id: str
    term: str
    first_seq: int
    changes: Sequence[ImportChange]

    @property
    def faculty_ids(self) -> set[int]:
        return {change.faculty_id for change in self.changes}


def import_of_event(history: RequestHistory, seq: int) -> str | None:
    """Return the id of the import that an event belongs to, or None."""
    if 0 < seq <= history.seq and KINDS[history.kinds[seq - 1]] == "Confirmed":
        seq = history.decided[history.subjects[seq - 1]]  # a faculty process accepts a proposal without an attribution
    attribution = history.attribution(seq)
    return attribution.import_id or None if attribution else None


def last_import(history: RequestHistory) -> str | None:
    """Return the id of the latest import that requested or changed anything, or None."""
    for seq, attribution in reversed(list(history.attributed_events())):
        if attribution.import_id and ((note := history.event_summary(seq)) is None or note.type == "Corrected"):
            return attribution.import_id
    return None


def import_changes(history: RequestHistory, import_id: str) -> ImportChanges:
    """Return what an import changed and no undo has reversed yet. Raises UndoRefused."""
    reader = _ImportReader(history, import_id)
    rows = reader.affected_rows()
    if not rows:
        raise UndoRefused(f"the log has no change of an import with the id {import_id}")
    term = history.terms[history.parameters_of(rows[0]).term]
    if term.closed_seq is not None:
        raise UndoRefused(f"term {term.name} was closed by event {term.closed_seq}", term.closed_seq)
    changes = [change for row in rows for change in reader.changes_of(row)]
    return ImportChanges(import_id, term.name, min(reader.seqs), changes)


class _ImportReader:
    """Compare the requests of one import with their current state."""

    def __init__(self, history: RequestHistory, import_id: str) -> None:
        self._history = history
        self.seqs: set[int] = set()
        self._undo_seqs: set[int] = set()
        for seq, attribution in history.attributed_events():
            if attribution.import_id == import_id:
                self.seqs.add(seq)
            elif attribution.undone_import_id == import_id:
                self._undo_seqs.add(seq)
        self._sections_booked_since_import: set[tuple[str, int, str, bool]] = set()
        """The sections that others have booked since the import began."""
        for row in range(history.row_count_until(min(self.seqs, default=history.seq)), len(history.decided)):
            if history.result_of(row) == CONFIRMED and history.decided[row] not in self.seqs:
                self._sections_booked_since_import.update(self._section_keys(row))

    def affected_rows(self) -> list[int]:
        history = self._history
        rows = {history.subjects[seq - 1] for seq in self.seqs if KINDS[history.kinds[seq - 1]]}
        for row, versions in history.versions.items():
            if any(version.seq in self.seqs for version in versions):
                rows.add(row)
        return sorted(rows)

    def changes_of(self, row: int) -> Iterator[ImportChange]:
        history = self._history
        if history.decided[row] in self.seqs:
            yield from self._changes_for_new_request(row)
            return
        ended_seq = history.ended[row]
        if ended_seq in self.seqs:
            is_booked_again = not self._sections_booked_since_import.isdisjoint(self._section_keys(row))
            obstacle = Obstacle.BOOKED_AGAIN if is_booked_again else None
            yield self._build_change(UndoAction.REINSTATE, row, obstacle)._replace(released_seq=ended_seq)
        version_seqs = [version.seq for version in history.versions.get(row, ())]
        first_seq = next((seq for seq in version_seqs if seq in self.seqs), None)
        if first_seq is None or not self._undo_seqs.isdisjoint(version_seqs):
            return
        if (ended_seq and ended_seq not in self.seqs) or self._is_changed_since_import(row):
            yield self._build_change(UndoAction.REVERSE, row, Obstacle.CHANGED_SINCE)
            return
        amendment, moves = build_reversal_to_event(history, row, first_seq - 1)
        if amendment is not None or moves:
            current, former = history.placements(row, history.seq), history.placements(row, first_seq - 1)
            change = self._build_change(UndoAction.REVERSE, row)
            yield change._replace(amendment=amendment, moves=moves, current=current, former=former)

    def _is_changed_since_import(self, row: int) -> bool:
        """Return whether a booking differs from how the import left it. A change that was undone does not count."""
        history = self._history
        version_seqs = [version.seq for version in history.versions.get(row, ())]
        own_seqs = [seq for seq in (history.decided[row], *version_seqs) if seq in self.seqs]
        if any(own_seqs[0] < seq < own_seqs[-1] and seq not in self.seqs for seq in version_seqs):
            return True
        if history.parameters_at(row, own_seqs[-1]) != history.parameters_of(row):
            return True
        return set(history.placements(row, own_seqs[-1])) != set(history.placements(row, history.seq))

    def _changes_for_new_request(self, row: int) -> Iterator[ImportChange]:
        history = self._history
        result, ended_seq = RESULTS[history.result[row]], history.ended[row]
        if result == DENIED and row not in history.dismissed:
            yield self._build_change(UndoAction.DISMISS, row)
        if result not in (CONFIRMED, RELEASED) or ended_seq in self._undo_seqs or ended_seq in self.seqs:
            return
        is_changed = ended_seq or self._is_changed_since_import(row)
        change = self._build_change(UndoAction.WITHDRAW, row, Obstacle.CHANGED_SINCE if is_changed else None)
        origin = Origin.from_stored((history.parameters_at(row, 0).fit or ANY).origin)
        # An origin names each earlier request by the event that confirmed it.
        confirmations = [seq for seq in (origin.replaces if origin else ()) if 0 < seq <= history.seq]
        earlier_rows = [history.subjects[seq - 1] for seq in confirmations if history.event_summary(seq) is None]
        yield change._replace(replaces=tuple(history.decided[earlier_row] for earlier_row in earlier_rows))

    def _build_change(self, action: UndoAction, row: int, obstacle: Obstacle | None = None) -> ImportChange:
        history = self._history
        faculty_id, name = history.requester_of(row).faculty_id, " / ".join(names_of_row(history, row))
        return ImportChange(action, history.decided[row], faculty_id, history.transaction_id(row), name, obstacle)

    def _section_keys(self, row: int) -> set[tuple[str, int, str, bool]]:
        history = self._history
        term, faculty_id = history.term_of(row), history.requester_of(row).faculty_id
        # A section's exam is no new booking of its classes.
        is_exam = 0 < (history.parameters_at(row, 0).fit or ANY).weeks.bit_count() <= EXAM_WEEKS_MAX
        return {(term, faculty_id, name, is_exam) for name in names_of_row(history, row)}
