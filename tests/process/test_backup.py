"""docs/operate/backup.md: a cluster is backed up while it runs, and restored with everything that was confirmed."""

import json
import random
import shutil
import signal
import time
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.config.directory import config_in_force
from ops.log.backup_directory import read_completion_marker
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.process.reader import Example, examples_in, is_signed, normalized
from tests.process.running_cluster import REPOSITORY, RunningCluster, aulario, cluster, spawn, wait_for
from tests.unit.rooms.driver import Driver

BackedUp = tuple[Path, list[dict[str, object]]]
"""A backup, and the allocations that it has."""

CLUSTER = ("--faculties", 1, "--profile", "slow")
KILLS = 4
PAGE = (REPOSITORY / "docs/operate/backup.md").read_text(encoding="utf-8")
BACKUP, RESTORE, *_ = examples_in(PAGE)


def run_documented(example: Example, paths: Mapping[str, Path]) -> CompletedProcess[str]:
    """Run a command from docs/operate/backup.md, substituting the test's paths."""
    result = aulario(*(paths.get(word, word) for word in example.command.split()[1:]))
    assert result.returncode == 0, result.stderr
    return result


def ask(running: RunningCluster, program: str) -> None:
    assert aulario("request", "--dir", running.directory, "--faculty", 1, program, 2, 0).returncode == 0


def allocations(directory: Path) -> list[dict[str, object]]:
    result = aulario("allocations", "--dir", directory, "-o", "json")
    return [json.loads(line) for line in result.stdout.splitlines()]


@pytest.fixture(scope="module")
def backed_up(running: RunningCluster, tmp_path_factory: pytest.TempPathFactory) -> BackedUp:
    """Create a backup in two incremental runs."""
    target = tmp_path_factory.mktemp("b") / "target"
    for program in ("Biología", "Física"):
        ask(running, program)
        result = run_documented(BACKUP, {"/backups/aulario": target, "cluster": running.directory})
        assert normalized(result.stdout.replace(str(target), "/backups/aulario")) == normalized(BACKUP.output)
    backed_up_allocations = allocations(running.directory)
    ask(running, "Later")
    return target, backed_up_allocations


def test_restored_backup_serves_with_the_same_allocations(backed_up: BackedUp, tmp_path: Path) -> None:
    target, backed_up_allocations = backed_up
    advice = run_documented(RESTORE, {"/backups/aulario": target, "restored": tmp_path / "new"}).stderr
    assert f"while the original cluster is running: aulario up --dir {tmp_path / 'new'} --base-port " in advice
    assert not list((target / "keys").rglob("secret"))
    with cluster(tmp_path / "new", "--profile", "slow") as restored:
        assert allocations(restored.directory) == backed_up_allocations
        ask(restored, "Química")
        restored.wait_in_sync()
    assert aulario("audit", "check", "--dir", tmp_path / "new").returncode == 0


@pytest.mark.parametrize(
    ("servers_with_event", "options", "expected_count"), [("ab", [], 1), ("a", [], 0), ("a", ["--final"], 1)]
)
def test_backup_includes_events_after_the_commit_point_only_if_final_or_on_every_server(
    tmp_path: Path, servers_with_event: str, options: list[str], expected_count: int
) -> None:
    directory, target = tmp_path / "c", tmp_path / "target"
    assert aulario("init", "--dir", directory, "--faculties", 1).returncode == 0
    config, driver = config_in_force(directory), Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    committed_batches = list(driver.batches)
    driver.allocate("t1", 2, 1, term=config.term)
    for server in config.servers:
        batches = driver.batches if server.name in servers_with_event else committed_batches
        with closing(LmdbLog.open(server.data)) as log:
            log.write(LogWrite(batches, commit_seq=committed_batches[-1].last_seq))

    result = aulario("backup", target, "--dir", directory, *options)
    assert result.returncode == 0, result.stderr
    assert aulario("restore", target, "--dir", tmp_path / "new").returncode == 0
    assert len(allocations(tmp_path / "new")) == expected_count


def test_backup_reports_events_that_only_a_server_on_another_machine_has(tmp_path: Path) -> None:
    machine, target = tmp_path / "machine-b", tmp_path / "target"
    with cluster(tmp_path / "c", *CLUSTER, "--servers", 2) as running:
        machine.mkdir()
        for path in running.directory.iterdir():
            if path.name != "server-a":
                (machine / path.name).symlink_to(path)
        result = aulario("backup", target, "--dir", machine)
        assert (result.returncode, result.stderr) == (0, "")

        running.kill(running.complete_status()["servers"][1]["pid"])
        ask(running, "Física")
        result = aulario("backup", target, "--dir", machine)
        assert (result.returncode, result.stdout) == (3, "")
        copied, committed = read_completion_marker(target).seq, running.active()["commit"]
        assert f"has only {copied} of {committed} events, because server b is not responding" in result.stderr
        assert aulario("restore", target, "--dir", tmp_path / "new").returncode == 0

    result = aulario("backup", target, "--dir", machine)
    assert result.returncode == 0
    assert "warning: no primary responded" in result.stderr

    assert aulario("backup", target, "--dir", running.directory).returncode == 0
    result = aulario("backup", target, "--dir", machine)
    assert result.returncode == 4
    assert "has later events than" in result.stderr


def test_a_backup_is_verified_against_the_signatures_of_the_servers(running: RunningCluster, tmp_path: Path) -> None:
    ask(running, "Signed")
    wait_for(lambda: all(is_signed(server.http) for server in running.config.servers), "signed logs")
    target = tmp_path / "target"

    def verified_to_the_end() -> bool:
        assert aulario("backup", target, "--dir", running.directory).returncode == 0
        result = aulario("log", "verify", target, "-o", "json")
        return result.returncode == 0 and json.loads(result.stdout)["unsigned_events"] == 0

    wait_for(verified_to_the_end, "a backup with the newest checkpoint")
    assert aulario("log", "checkpoint", target).returncode == 0
    [unrelated] = (running.directory / "keys/allowed").glob("witness*")
    assert aulario("log", "verify", target, "--key", unrelated).returncode == 1, "--key replaces the stored keys"
    shutil.rmtree(target / "signers")
    assert aulario("log", "verify", target).returncode == 1


def test_restore_refuses_a_backup_with_a_flipped_bit(backed_up: BackedUp, tmp_path: Path) -> None:
    copy = Path(shutil.copytree(backed_up[0], tmp_path / "copy"))
    file = copy / "log/data.mdb"
    # Flip the bit in every copy of the name: the first one may be on a page that LMDB no longer uses.
    file.write_bytes(file.read_bytes().replace("Biología".encode(), "Ciología".encode()))
    result = aulario("restore", copy, "--dir", tmp_path / "new")
    assert (result.returncode, (tmp_path / "new").exists()) == (4, False), result.stderr


def test_backup_command_refuses_to_overwrite_another_clusters_backup(backed_up: BackedUp, tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path / "other", "--faculties", 0).returncode == 0
    result = aulario("backup", backed_up[0], "--dir", tmp_path / "other")
    assert result.returncode == 4
    assert "holds a different history" in result.stderr


def test_complete_backup_restores_after_later_runs_were_killed(
    running: RunningCluster, backed_up: BackedUp, tmp_path: Path
) -> None:
    target, rng = Path(shutil.copytree(backed_up[0], tmp_path / "target")), random.Random(5)
    for number in range(KILLS):
        ask(running, f"P{number}")
        backup = spawn("backup", target, "--dir", running.directory, stderr=tmp_path / "said")
        time.sleep(rng.uniform(0.0, 1.0))
        backup.send_signal(signal.SIGKILL)
        backup.communicate()
    result = aulario("restore", target, "--dir", tmp_path / "new")
    assert result.returncode == 0, result.stderr
    assert aulario("audit", "check", "--dir", tmp_path / "new").returncode == 0
