"""`aulario switchover` waits as long as the configured timing requires."""

from tests.process.running_cluster import aulario, cluster


def test_switchover_outlasts_a_long_grace(tmp_path):
    # A witness permits no takeover until it has run for grace_ms.
    settings = {"AULARIO_TIMING_PROFILE": "slow", "AULARIO_TIMING_GRACE_MS": "12000"}
    with cluster(tmp_path / "c", "--faculties", 1, settings=settings) as running:
        successor = running.passive()
        result = aulario("switchover", "--dir", running.directory)
        assert result.returncode == 0, result.stderr
        assert running.active()["name"] == successor["name"]
