"""A cluster directory written by a released version must read the same in every later version."""

import json
from pathlib import Path

import pytest

from tests.replay.stored_cluster import StoredCluster, unpacked, without_display_names
from tests.unit.ops.command import aulario


@pytest.fixture(scope="module")
def stored_cluster(tmp_path_factory: pytest.TempPathFactory) -> StoredCluster:
    return unpacked(tmp_path_factory.mktemp("stored"))


@pytest.mark.parametrize("server", ["server-a", "server-b"])
def test_stored_log_verifies_and_gives_the_recorded_output(stored_cluster: StoredCluster, server: str) -> None:
    data_dir: Path = stored_cluster.directory / server
    verification = aulario("log", "verify", data_dir, "-o", "json")
    assert (verification.returncode, verification.stderr) == (0, "")
    assert (json.loads(verification.stdout)["events"], json.loads(verification.stdout)["unsigned_events"]) == (67, 0)
    assert aulario("log", "export", data_dir, "-o", "json").stdout == stored_cluster.export
    allocations = aulario("allocations", data_dir, "--all", "-o", "json")
    assert without_display_names(allocations.stdout) == stored_cluster.allocations


def test_stored_logs_match_the_receipts_that_clients_received(stored_cluster: StoredCluster) -> None:
    audit = aulario("audit", "check", "--dir", stored_cluster.directory, "--receipts", stored_cluster.answers)
    assert audit.returncode == 0, audit.stdout
    comparison_line, receipts_line = audit.stdout.splitlines()[2:]
    assert (comparison_line, receipts_line.endswith(" checked, 0 other results skipped, no violations")) == (
        "logs equal",
        True,
    )
    assert receipts_line.startswith("14 receipts (11 accepted, 1 refused, 1 released, 1 closed)")
