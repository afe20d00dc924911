"""The requests of a closed term stay compressed until someone reads them."""

import zlib
from datetime import date

import msgpack
import pytest

from es.log import snapshot
from ops.log.reader import open_log_readonly
from ops.services.listings import AllocationFilter
from projections.rooms.history import parameter_table
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.overview import overview_of
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.timetable import timetable_extent, titles_of_courses
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.three_terms import three_terms


def restored_copy(history):
    copy = RequestHistory()
    snapshot.restore(copy, snapshot.Snapshot(history.seq, b"", msgpack.packb(history.to_plain())))
    return copy


@pytest.fixture
def history():
    return RequestHistory.of(three_terms()[0].batches)


def test_closed_term_has_the_requests_that_it_had_while_it_was_open(history):
    driver, seqs = three_terms()
    while_open = RequestHistory.of(batch for batch in driver.batches if batch.last_seq <= seqs["old"])
    expected = list(while_open.wishes.parameters_of_term("old"))
    assert expected
    for closed in (history, restored_copy(history)):
        assert list(closed.wishes.parameters_of_term("old")) == expected
        assert [allocation.program for allocation in AllocationHistory(closed).allocations_in("old")] == [
            "Algebra old",
            "Biology",
        ]


def test_views_of_the_open_term_decompress_no_other(history, monkeypatch):
    monkeypatch.setattr(parameter_table, "decompress", lambda _: pytest.fail("a closed term was decompressed"))
    history = restored_copy(history)
    assert len(list(AllocationFilter(None, None, None, None, False).select_allocations(history))) == 1
    assert len(RequestQuery(history).search(term="fall")) == 2
    assert overview_of(history, "fall", date(2030, 9, 2)).has_requests
    assert titles_of_courses(history.bookings("fall", (CONFIRMED,))) == {"Algebra fall": ""}
    assert timetable_extent(history, "fall") is None


def test_snapshot_from_another_build_of_zlib_equals_a_replay(history, tmp_path):
    def recompress(code, data):
        return msgpack.ExtType(code, zlib.compress(zlib.decompress(data), level=0))

    body = msgpack.packb(history.to_plain())
    other_body = msgpack.packb(msgpack.unpackb(body, ext_hook=recompress))
    assert other_body != body
    with open_log_readonly(store(tmp_path / "log", three_terms()[0].batches)) as log:
        assert snapshot.matches_replay(snapshot.Snapshot(history.seq, b"", other_body), RequestHistory(), log)
        altered_body = other_body.replace(b"Biology", b"Zoology")
        assert not snapshot.matches_replay(snapshot.Snapshot(history.seq, b"", altered_body), RequestHistory(), log)
