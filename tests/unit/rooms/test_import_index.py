"""`ImportIndex` follows a growing log, and agrees with a full scan of it."""

from projections.rooms.commands import Release
from projections.rooms.domain.attribution import Attribution
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries import import_index
from projections.rooms.queries.import_index import ImportIndex
from projections.rooms.queries.import_summaries import list_imports, summarize_import
from tests.unit.rooms.driver import request
from tests.unit.rooms.spring_campus import OPERATOR, SpringCampus


def campus_with_imports():
    """Return a campus with two interleaved imports, a proposal that is accepted later, and an undo."""
    campus = SpringCampus()
    for name, import_id in ("algebra", "first"), ("botany", "second"), ("civics", "first"):
        campus.do(request(name, 1, 0, term=f"{import_id} term")._replace(attribution=Attribution(import_id=import_id)))
        campus.accept(name)
    for name in "algebra", "civics":
        campus.do(Release(name, 1, OPERATOR, "undo", attribution=Attribution(undone_import_id="first")))
    return campus


def test_index_agrees_with_a_full_scan_after_every_batch():
    history = RequestHistory()
    index = ImportIndex(history)
    for batch in campus_with_imports().batches:
        history.apply(batch)
        for indexed, logged in zip(index.imports(), list_imports(history), strict=True):
            summary = summarize_import(history, logged)
            assert (indexed.id, indexed.term, indexed.first_seq) == (logged.id, summary.term, logged.seqs[0])
            assert indexed.undone_seq == max(logged.undo_seqs, default=0)
            assert index.summary(indexed) == summary
    assert [bool(indexed.undone_seq) for indexed in index.imports()] == [False, True]


def test_finished_imports_are_not_read_again(monkeypatch):
    index = ImportIndex(RequestHistory.of(campus_with_imports().batches))
    summaries = [index.summary(indexed) for indexed in index.imports()]
    monkeypatch.delattr(import_index, "summarize_import")
    monkeypatch.setattr(RequestHistory, "attribution", None)
    assert [index.summary(indexed) for indexed in index.imports()] == summaries
