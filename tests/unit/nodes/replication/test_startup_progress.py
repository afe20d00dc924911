"""A server logs its progress while it reads a long log at startup."""

from pathlib import Path

import pytest
from structlog.testing import capture_logs

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from nodes.config.cluster import single_host_config
from nodes.process.logs import READING
from nodes.replication.datadir import open_log
from tests.contract.chains import chain

BATCHES = 40_000
"""Enough that reading takes much longer than the progress interval set below."""


@pytest.mark.slow
def test_server_logs_its_progress_while_reading_the_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("es.log.verify.HEARD_EVERY_MS", 10)
    config = single_host_config(tmp_path, cluster_id="campus", faculties=0)
    server = config.server("a")
    log = LmdbLog.create(server.data, NodeIdentity(config.cluster_id, server.name, "a1"))
    log.write(LogWrite(chain(BATCHES, events=1)))
    log.close()
    with capture_logs() as lines:
        open_log(config, server).close()
    logged_seqs = [line["seq"] for line in lines if line["event"] == READING]
    assert logged_seqs and logged_seqs == sorted(logged_seqs) and 0 < logged_seqs[-1] <= BATCHES
