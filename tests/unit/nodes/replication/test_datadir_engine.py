"""The data directories of servers whose log an engine holds."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.replication.data_node import REGISTER
from es.replication.messages import ENGINE, Member, Register
from nodes.config.cluster import ConfigError, one_host
from nodes.config.jetstream import JetStreamConfig
from nodes.replication.datadir import initialise, open_log, register_path


def test_such_a_log_is_opened_with_its_engine_only_and_there_is_no_register(tmp_path: Path) -> None:
    without = one_host(tmp_path, cluster_id="c")
    config, own = replace(without, engine=JetStreamConfig(("nats://n:1",), "s")), without.server("a")
    initialise(config)
    assert not register_path(config.witness.data).exists()
    open_log(without, own).close()
    with closing(LmdbLog.open(own.data)) as log:
        me = Member("a", log.identity.incarnation)
        log.write(LogWrite(records=((REGISTER, Register("c", 2, me, (me, ENGINE), 0).pack()),)))
    open_log(config, own).close()
    with pytest.raises(ConfigError, match="engine: is missing"):
        open_log(without, own)
