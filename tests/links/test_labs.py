"""Clusters that start concurrently on this host get different ports."""

from pathlib import Path

import pytest

from ops.lab.drills import environments
from ops.lab.drills.environments import configure_local_cluster
from ops.lab.scratch_directory import find_free_base_port


def test_concurrent_clusters_do_not_share_a_base_port(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first_port, second_port = find_free_base_port(), find_free_base_port()
    while second_port == first_port:
        second_port = find_free_base_port()
    probed_ports = iter([first_port, first_port, second_port])  # both clusters probe before either binds
    monkeypatch.setattr(environments, "find_free_base_port", lambda: next(probed_ports))
    with (
        configure_local_cluster(tmp_path / "1", "slow", 1) as first_config,
        configure_local_cluster(tmp_path / "2", "slow", 1) as second_config,
    ):
        assert first_config.servers[0].requests == f"tcp://127.0.0.1:{first_port}"
        assert second_config.servers[0].requests == f"tcp://127.0.0.1:{second_port}"
