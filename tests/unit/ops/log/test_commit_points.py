"""Which events count as committed beyond a log's stored commit point."""

from contextlib import closing
from dataclasses import replace

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.replication.messages import Member, Register
from es.replication.metadata_keys import PROPOSED, REGISTER
from ops.log.commit_points import CommittedEvent
from ops.log.reader import read_commit_points
from tests.contract.chains import IDENTITY, chain

BATCHES = chain(4)


def register(epoch, names):
    members = tuple(Member(name, "1") for name in names)
    return Register(
        cluster_id="c", epoch=epoch, primary=members[0], in_sync=members, author="x", witness_generation=1
    ).pack()


def store(path, batches, records):
    with closing(LmdbLog.create(path, replace(IDENTITY, node=path.name))) as log:
        log.write(LogWrite(batches, commit_seq=3, records=tuple(records.items())))
    return path


@pytest.mark.parametrize(
    ("seq", "batch", "expected"), [(8, 2, 9), (8, 3, 3), (13, 3, 3), (2**70, 3, 3), (-1, 0, 3), (1, 0, 3)]
)
def test_receipt_commits_its_batch_only_if_the_hash_matches(tmp_path, seq, batch, expected):
    path = store(tmp_path / "a", BATCHES, {})
    assert read_commit_points([path], [CommittedEvent(seq, BATCHES[batch].hash.hex())]) == {path: expected}


@pytest.mark.parametrize(
    ("records_of_a", "register_of_b", "expected"),
    [
        pytest.param({REGISTER: register(1, "ab")}, register(1, "ab"), 6, id="in sync"),
        pytest.param({REGISTER: register(2, "a")}, register(1, "ab"), 12, id="alone"),
        pytest.param({REGISTER: register(2, "a"), PROPOSED: register(3, "ab")}, register(2, "a"), 6, id="joining"),
        pytest.param({REGISTER: register(4, "a"), PROPOSED: register(3, "ab")}, register(3, "ab"), 12, id="left again"),
        pytest.param({REGISTER: register(2, "a")}, register(3, "b"), 6, id="replaced"),
    ],
)
def test_event_is_committed_if_every_possible_primary_has_it(tmp_path, records_of_a, register_of_b, expected):
    a = store(tmp_path / "a", BATCHES, records_of_a)
    b = store(tmp_path / "b", BATCHES[:2], {REGISTER: register_of_b})
    assert read_commit_points([a, b], has_every_log=True) == {a: expected, b: 6}
    assert read_commit_points([a]) == {a: 3}
