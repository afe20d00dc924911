"""Data directories of servers whose log is stored in an external engine (NATS JetStream)."""

from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.replication.messages import ENGINE, Member, Register
from es.replication.metadata_keys import REGISTER
from nodes.config.cluster import ConfigError, single_host_config
from nodes.config.jetstream import JetStreamConfig
from nodes.replication.datadir import create_data_directories, open_log, register_path


@pytest.mark.slow
def test_engine_log_has_no_register_file_and_opens_only_with_its_engine(tmp_path: Path) -> None:
    config_without_engine = single_host_config(tmp_path, cluster_id="c")
    config, server = (
        replace(config_without_engine, engine=JetStreamConfig(("nats://n:1",), "s")),
        config_without_engine.server("a"),
    )
    create_data_directories(config)
    assert not register_path(config.witness.data).exists()
    open_log(config_without_engine, server).close()
    with closing(LmdbLog.open(server.data)) as log:
        member = Member("a", log.identity.incarnation)
        log.write(LogWrite(records=((REGISTER, Register("c", 2, member, (member, ENGINE), 0).pack()),)))
    open_log(config, server).close()
    with pytest.raises(ConfigError, match="engine: is missing"):
        open_log(config_without_engine, server)
