"""A cluster continues from the data that a released version stored."""

import json
from pathlib import Path

from tests.process.running_cluster import aulario, cluster
from tests.process.verdict import wait_at_rest
from tests.replay.stored_cluster import unpacked_on_free_ports


def test_stored_cluster_serves_and_keeps_its_events(tmp_path: Path) -> None:
    stored = unpacked_on_free_ports(tmp_path)
    with cluster(stored.directory, "--profile", "slow") as running:
        running.wait_in_sync()
        options = ("--faculty", 2, "--term", "2031-1", "--dir", stored.directory, "-o", "json")
        request = aulario("request", "Biología", 2, 1, *options)
        assert request.returncode == 0, request.stderr
        wait_at_rest(running)  # the backup learns of the commit after the client does
    with stored.answers.open("a", encoding="utf-8") as file:
        file.write(request.stdout)
    for server in ("server-a", "server-b"):
        events = aulario("log", "export", stored.directory / server, "-o", "json").stdout
        assert events.startswith(stored.export)
        assert json.loads(request.stdout)["transaction_id"] in events[len(stored.export) :]
    checked = aulario("audit", "check", "--dir", stored.directory, "--receipts", stored.answers)
    assert (checked.returncode, "logs equal\n15 receipts (12 accepted" in checked.stdout) == (0, True), checked.stdout
