"""A server that reads a long log says how far it is, for whoever started it."""

from __future__ import annotations

from pathlib import Path

import pytest
from structlog.testing import capture_logs

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from nodes.config.cluster import one_host
from nodes.process.logs import READING
from nodes.replication.datadir import open_log
from tests.contract.chains import chain

BATCHES = 40_000
"""Reading them takes so much longer than `HEARD_EVERY_MS` below that it is heard on the way."""


def test_a_server_says_how_far_it_has_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("es.log.verify.HEARD_EVERY_MS", 10)
    config = one_host(tmp_path, cluster_id="campus", faculties=0)
    own = config.server("a")
    log = LmdbLog.create(own.data, NodeIdentity(config.cluster_id, own.name, "a1"))
    log.write(LogWrite(chain(BATCHES, events=1)))
    log.close()
    with capture_logs() as lines:
        open_log(config, own).close()
    said = [line["seq"] for line in lines if line["event"] == READING]
    assert said and said == sorted(said) and 0 < said[-1] <= BATCHES
