"""With `min_copies = 1`, a cluster of three servers keeps working when only one server is left."""

import json
import signal
from pathlib import Path

from tests.process.running_cluster import aulario, cluster, init_with_one_copy, wait_for


def test_cluster_survives_the_death_of_two_of_three_servers(tmp_path: Path) -> None:
    def copies(program: str) -> int:
        process = aulario("request", "--dir", running.directory, "--faculty", 1, program, 1, 0, "-o", "json")
        assert process.returncode == 0, process.stdout + process.stderr
        number: int = json.loads(process.stdout)["recibo"]["copias"]
        return number

    init_with_one_copy(tmp_path / "c", servers=3, faculties=1)
    with cluster(tmp_path / "c", "--servers", 3, "--faculties", 1, "--profile", "slow") as running:
        running.wait_in_sync()
        assert copies("Historia") == 3
        primary, backup = running.active(), running.passive()
        running.kill(backup["pid"], signal.SIGSTOP)  # or it could take over between the two deaths
        for server in (primary, backup):
            running.kill(server["pid"])
        wait_for(lambda: len(running.active()["in_sync"]) == 1, "the third server alone")
        assert copies("Biología") == 1
        assert aulario("audit", "check", "--dir", running.directory).returncode == 0
