"""Keep each term's imports and their summaries, so that a long-running reader reads each event once."""

from dataclasses import dataclass

from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import Obstacle, import_changes
from projections.rooms.queries.import_summaries import ImportSummary, LoggedImport, summarize_import
from projections.rooms.queries.undo import UndoRefused


@dataclass(slots=True)
class IndexedImport:
    """An import that requested or changed anything. `undone_seq` is the last event of its undo, or 0."""

    id: str
    term: str
    first_seq: int
    last_seq: int
    undone_seq: int = 0
    cached_summary: ImportSummary | None = None
    cached_is_fully_undone: bool | None = None


class ImportIndex:
    """The imports of `list_imports`, with one small record for each. Use it from only one thread."""

    def __init__(self, history: RequestHistory) -> None:
        self._history = history
        self._imports: dict[str, IndexedImport] = {}
        self._read_seq = 0

    def imports(self) -> list[IndexedImport]:
        """Return the imports of all terms, newest first."""
        for seq in range(self._read_seq + 1, self._history.seq + 1):
            self._add_event(seq)
        self._read_seq = self._history.seq
        return list(reversed(self._imports.values()))

    def summary(self, indexed: IndexedImport) -> ImportSummary:
        """Return `summarize_import` for an import that `imports` has just returned."""
        if indexed.cached_summary is not None:
            return indexed.cached_summary
        seqs = []
        for seq in range(indexed.first_seq, indexed.last_seq + 1):
            attribution = self._history.attribution(seq)
            if attribution is not None and attribution.import_id == indexed.id:
                seqs.append(seq)
        summary = summarize_import(self._history, LoggedImport(indexed.id, seqs))
        # The answer to a pending proposal changes the counts, but is not an event of the import.
        if not summary.counts["Reserved"]:
            indexed.cached_summary = summary
        return summary

    def is_fully_undone(self, indexed: IndexedImport) -> bool:
        """Return whether an undo has reversed every change of an import, except for the meetings that had ended."""
        if not indexed.undone_seq:
            return False
        if indexed.cached_is_fully_undone is None:
            try:
                changes = import_changes(self._history, indexed.id, self._history.moment(indexed.undone_seq)).changes
            except UndoRefused:  # the term is closed, so none of its bookings is left
                changes = []
            indexed.cached_is_fully_undone = all(change.obstacle == Obstacle.MEETINGS_ENDED for change in changes)
        return indexed.cached_is_fully_undone

    def _add_event(self, seq: int) -> None:
        attribution = self._history.attribution(seq)
        if attribution is None:
            return
        import_id = attribution.import_id
        if indexed := self._imports.get(import_id):
            indexed.last_seq = seq
            indexed.cached_summary = None
        elif import_id and (steps := self._history.steps_at(seq)):
            self._imports[import_id] = IndexedImport(import_id, steps[0].after.term.name, first_seq=seq, last_seq=seq)
        elif undone := self._imports.get(attribution.undone_import_id):
            undone.undone_seq = seq
            undone.cached_is_fully_undone = None
