"""The I/O layer of the witness process."""

from __future__ import annotations

from pathlib import Path

import pytest

from nodes.config.cluster import single_host_config
from nodes.process.loop import Loop
from nodes.replication import witness_state_file
from nodes.replication.datadir import create_data_directories, register_path
from nodes.replication.witness import WitnessProcess
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.authorization import NODES_ALONE
from nodes.transport.curve import OPEN
from ops.lab.scratch_directory import find_free_base_port


def test_restarted_witness_saves_its_register_again_before_serving(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a crash between the rename and the directory flush, a power cut could still undo the last save."""
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=find_free_base_port())
    create_data_directories(config)
    path = register_path(config.witness.data)
    stored_record = witness_state_file.load(path)
    saves: list[tuple[Path, bytes]] = []
    monkeypatch.setattr(witness_state_file, "save", lambda path, record: saves.append((path, record)))
    loop, context = Loop(), sockets.context()
    shell = WitnessProcess(config, loop, context, Authenticator(OPEN, loop, context, NODES_ALONE))
    assert saves == [(path, stored_record)]
    shell.close()
    loop.close()
    context.term()
