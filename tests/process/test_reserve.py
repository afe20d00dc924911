"""A cluster with a reserve serves every kind of client on two disks, whichever two servers run."""

import json

from aulario import connect
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario, cluster, logged_in_sync_sets, metrics, wait_for


def init_with_reserve(directory):
    options = "--servers", 3, "--faculties", 1, "--base-port", find_free_base_port()
    assert aulario("init", "--dir", directory, *options).returncode == 0
    path = directory / "aulario.toml"
    path.write_text(path.read_text().replace('name = "c"\n', 'name = "c"\nreserve = true\n'))


def test_clients_follow_the_reserve_from_rest_to_primary_and_back(tmp_path):
    directory = tmp_path / "c"
    init_with_reserve(directory)
    with cluster(directory, "--servers", 3, "--profile", "slow", pages=True) as running:
        token = aulario("web", "token", "new", "sis", "--as", "program:1/*", "--dir", directory).stdout.strip()
        url = aulario("web", "link", "--dir", directory).stdout.strip().rpartition("/")[0]

        def book_with_every_client(group):
            process = aulario("request", "--dir", directory, "--faculty", 1, f"Art {group}", 1, 0, "-o", "json")
            assert json.loads(process.stdout)["recibo"]["copias"] == 2
            with connect(url, token=token) as client:
                assert client.book("Music", faculty=1, group=group, when="MO 08:00-09:00").status == "ACCEPTED"

        primary, reserve = running.active(), running.server("c")
        backup_name = "b" if primary["name"] == "a" else "a"
        assert metrics(reserve["http"])['rsm_reserve_state{node="c",state="resting"}'] == 1
        running.kill(running.server(backup_name)["pid"])
        book_with_every_client("1")
        assert "only the reserve is in sync" in aulario("switchover", "--dir", directory).stderr

        running.kill(primary["pid"])
        running.start_process("server", backup_name)
        assert running.active()["name"] == "c"
        book_with_every_client("2")

        running.start_process("server", primary["name"])
        running.wait_ready()
        assert running.active()["in_sync"] == ["a", "b"]
        book_with_every_client("3")
        wait_for(lambda: running.server("c")["seq"] == running.active()["seq"], "the reserve to store the bookings")
    assert min(map(len, logged_in_sync_sets(directory))) == 2
