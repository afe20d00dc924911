"""`aulario replace-witness` on a machine that has both servers."""

import os

from es.log.directory_lock import DirectoryLock
from ops.lab.scratch_directory import find_free_base_port
from tests.unit.ops.command import aulario


def test_replace_witness_is_refused_while_a_server_is_running(tmp_path):
    cluster, new = tmp_path / "cluster", tmp_path / "new"
    assert aulario("init", "--dir", cluster, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    lock = DirectoryLock(cluster / "server-b")
    try:
        refused = aulario("replace-witness", new, "--dir", cluster)
    finally:
        lock.release()
    assert refused.returncode == 1
    assert f"server b is running as process {os.getpid()}; stop all servers first" in refused.stderr
    assert not new.exists()

    assert "saved the state of server a, server b" in aulario("replace-witness", new, "--dir", cluster).stdout
