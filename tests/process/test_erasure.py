"""A person is erased from the logs that earlier releases stored, after their upgrade."""

import gzip
import re
import shutil

import pytest

from nodes.replication.datadir import restore_register
from ops.config.directory import config_in_force
from ops.log.copying import restore_log
from tests.mail_campus import write_configuration
from tests.process.running_cluster import aulario, cluster
from tests.process.verdict import wait_at_rest
from tests.replay.kept_logs import LOGS_DIR
from tests.replay.stored_cluster import unpacked_on_free_ports
from tests.unit.ops.command import json_lines

EVA = "eva@example.edu"


def first_release_cluster(tmp_path):
    return unpacked_on_free_ports(tmp_path).directory


def cluster_of_release_0_5(tmp_path):
    directory, source = tmp_path / "c", tmp_path / "stored"
    write_configuration(directory, "")
    source.mkdir()
    (source / "data.mdb").write_bytes(gzip.decompress((LOGS_DIR / "rooms-import-answers.mdb.gz").read_bytes()))
    config = config_in_force(directory)
    for data in (config.server("a").data, config.witness.data):
        shutil.rmtree(data)
    config.witness.data.mkdir()
    restore_log(source, config)
    restore_register(config, config.server("a"))
    return directory


@pytest.mark.parametrize("create_cluster", [first_release_cluster, cluster_of_release_0_5])
def test_person_is_erased_after_the_upgrade(tmp_path, create_cluster):
    directory = create_cluster(tmp_path)

    def run(*arguments):
        result = aulario(*arguments, "--dir", directory)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def read_allocations():
        fields = "transaction_id", "state", "classrooms", "labs", "hours", "placements"
        return [list(map(row.get, fields)) for row in json_lines(run("allocations", "--all", "-o", "json"))]

    with cluster(directory, "--profile", "slow") as running:
        running.wait_in_sync()
        run("people", "add", EVA, "--as", "lecturer")
        order_seq = re.search(r"order (\d+)", run("people", "erase", EVA, "--yes"))[1]
        wait_at_rest(running)
    allocations = read_allocations()

    run("erase", order_seq)
    assert read_allocations() == allocations != []
    # The sample log has the address in the ids of requests, which erasure leaves alone.
    trace = re.compile(rb"(?<!for )" + EVA.encode(), re.IGNORECASE)
    assert [path for path in directory.rglob("*") if path.is_file() and trace.search(path.read_bytes())] == []
    with cluster(directory, "--profile", "slow") as running:
        running.wait_in_sync()
        run("people", "add", "luis@example.edu", "--as", "operator")
        wait_at_rest(running)
    assert "logs equal" in run("audit", "check")
    run("log", "verify")


def test_leavers_of_a_file_are_erased_by_one_command_and_a_restore_names_dropped_orders(tmp_path):
    directory, courses, leavers = tmp_path / "c", tmp_path / "courses.csv", tmp_path / "leavers.csv"
    courses.write_text(
        f"Course,Instructor,accounts,Hours\nAlgebra,Eva Zorbel,{EVA},Mo 8-10\nBiology,L. Vex,luis@example.edu,Tu 8-10\n"
    )
    leavers.write_text(f"account,name\n{EVA},Eva Zorbel\nluis@example.edu,Luis Vex\n")

    def run(*arguments, directory=directory):
        result = aulario(*arguments, "--dir", directory)
        assert result.returncode == 0, result.stderr
        return " ".join(result.stdout.split())

    with cluster(directory, "--faculties", 1, "--profile", "slow") as running:
        run("import", courses, "--faculty", 1, "--yes")
        output = run("people", "erase", "--file", leavers, "--yes")
        wait_at_rest(running)
    for line in ("Eva Zorbel -> * (1 time)", "luis@example.edu: L. Vex", f"{EVA}: Algebra in"):
        assert line in output
    first_seq, last_seq = re.findall(r"order (\d+)", output)
    assert re.findall(r"aulario erase (\d+)", output) == [last_seq]

    run("backup", tmp_path / "backup")
    output = run("restore", tmp_path / "backup", "--at", first_seq, directory=tmp_path / "restored")
    assert re.findall(r"order (\d+) was dropped", output) == [last_seq]
    assert "aulario people erase luis@example.edu --name 'Luis Vex'" in output

    run("erase", last_seq)
    assert not re.search("Zorbel|@example.edu", run("log", "export"))
    assert "logs equal" in run("audit", "check")
