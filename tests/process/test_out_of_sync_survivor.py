"""docs/operate/backup.md: after the only in-sync disk is lost, the cluster continues from the best survivor."""

import re
import shutil
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from tests.process.reader import Example, examples_in
from tests.process.running_cluster import REPOSITORY, RunningCluster, aulario, cluster, init_with_one_copy, wait_for

HEADING = "Continue from a server that was out of sync"
PAGE = (REPOSITORY / "docs/operate/backup.md").read_text(encoding="utf-8")
VERIFY, _, BACKUP, RESTORE = examples_in(PAGE.partition(f"## {HEADING}")[2])
OPTIONS = ("--servers", 3, "--faculties", 1, "--profile", "slow")


def book(running: RunningCluster, program: str) -> None:
    assert aulario("request", "--dir", running.directory, "--faculty", 1, program, 1, 0).returncode == 0


def run_documented(example: Example, home: Path) -> CompletedProcess[str]:
    words = example.command.split()[1:]
    return aulario(*(home / word if word.startswith(("cluster", "final", "restored")) else word for word in words))


@pytest.fixture(scope="module")
def stopped(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a cluster in which c stopped before the backup, b stopped after it, and a then lost its disk."""
    home = tmp_path_factory.mktemp("s")
    init_with_one_copy(home / "cluster", servers=3, faculties=1)
    with cluster(home / "cluster", *OPTIONS) as running:
        pids = {server["name"]: server["pid"] for server in running.complete_status()["servers"]}
        # Unlike a server in service, one that has only just started may have no signed checkpoint yet.
        wait_for(lambda: "beside it" in aulario("log", "verify", home / "cluster/server-c").stdout, "a checkpoint on c")
        running.kill(pids["c"])
        book(running, "BeforeBackup")
        assert aulario("backup", home / "backup", "--dir", running.directory).returncode == 0
        wait_for(lambda: len(running.active()["in_sync"]) == 2, "a and b in sync")
        book(running, "AfterBackup")
        running.kill(pids["b"])
        book(running, "OnOneDisk")
        running.kill(pids["a"])
        shutil.rmtree(home / "cluster/server-a")
        assert aulario("init", "--only", "a", "--dir", running.directory).returncode == 0
        for name in "abc":
            running.start_process("server", name)
        wait_for(lambda: HEADING in aulario("status", "--dir", running.directory).stderr, "advice from `status`")
    return home


def prepare_survivor(stopped: Path, home: Path, name: str) -> None:
    """Copy the backup, and the cluster without the other servers' directories."""
    others = [f"server-{other}" for other in "abc" if other != name]
    shutil.copytree(stopped / "cluster", home / "cluster", ignore=shutil.ignore_patterns("workers", "run", *others))
    shutil.copytree(stopped / "backup", home / "final")


def test_log_verify_shows_which_survivor_is_newer(stopped: Path) -> None:
    newer, older = run_documented(VERIFY, stopped), aulario("log", "verify", stopped / "cluster/server-c")
    ends = []
    for result in (newer, older):
        seq, epoch = re.match(r"ok: .* up to seq (\d+), epoch (\d+)", result.stdout).groups()
        ends.append((int(epoch), int(seq)))
    assert ends[0] > ends[1]


def test_restored_cluster_has_the_bookings_that_the_backup_lacked(stopped: Path, tmp_path: Path) -> None:
    prepare_survivor(stopped, tmp_path, "b")
    for example in (BACKUP, RESTORE):
        result = run_documented(example, tmp_path)
        assert result.returncode == 0, result.stderr
    with cluster(tmp_path / "restored", *OPTIONS) as restored:
        book(restored, "AfterRestore")
        allocations = aulario("allocations", "--dir", restored.directory, "-o", "json").stdout
    assert all(program in allocations for program in ("BeforeBackup", "AfterBackup", "AfterRestore"))
    assert "OnOneDisk" not in allocations


def test_survivor_that_is_older_than_the_backup_is_refused(stopped: Path, tmp_path: Path) -> None:
    prepare_survivor(stopped, tmp_path, "c")
    result = run_documented(BACKUP, tmp_path)
    assert result.returncode == 4
    assert "has later events" in result.stderr
