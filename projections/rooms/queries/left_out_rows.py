"""Find the rows that the latest import of each list left out."""

from typing import TypeAlias

from projections.rooms.directory.events import RowsLeftOut
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.history.store import RequestHistory

ListKey: TypeAlias = tuple[int, str, bool]


def list_key(record: RowsLeftOut) -> ListKey:
    return record.faculty_id, record.list_name, record.is_own_export


def current_left_out_rows(history: RequestHistory, term: str) -> dict[ListKey, RowsLeftOut]:
    """Return the record of each list that has such rows. An undone import's records do not count."""
    if history.directory.format_level < SEVENTH_LEVEL:
        return {}
    seqs = list(history.event_seqs(types=[RowsLeftOut.__name__]))  # newest first
    undone_ids = history.undone_import_ids() if seqs else set()
    latest: dict[ListKey, RowsLeftOut] = {}
    for seq in seqs:
        summary = history.event_summary(seq)
        assert summary is not None, "the event concerns no request"
        record = RowsLeftOut(**dict(summary.body))
        attribution = history.attribution(seq)
        if record.term == term and (attribution is None or attribution.import_id not in undone_ids):
            latest.setdefault(list_key(record), record)
    return {key: record.with_named_rows() for key, record in sorted(latest.items()) if record.rows}
