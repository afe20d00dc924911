"""strace shows that each command flushes every file and directory entry that it changes, in a safe order."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from ops.lab.check_results import UnsupportedHost
from ops.lab.scratch_directory import find_free_base_port
from tests.certificates import write_certificate
from tests.crash.injection import check_permitted
from tests.process.running_cluster import up, wait_for

AULARIO = Path(sys.executable).with_name("aulario")
MACHINES = "--machine a=127.0.0.2 --machine b=127.0.0.3 --machine witness=127.0.0.4"
CALLS = "/^(open|mkdir|rename|unlink|write|pwrite|sendfile|copy_file_range|fsync|fdatasync)"

EXEMPT = re.compile(r"holder\.lock|\.lock|\.probe-.*|(data|lock)\.mdb|last_write|register\.(new|old)")
"""Locks and spare files may be lost. The log has its own tests, because LMDB also writes with O_DSYNC."""

WRITTEN_LAST = {"backup": "complete"} | dict.fromkeys(("join", "replace-witness", "add-reserve"), "aulario.toml")
"""The file that marks a command's directory as usable."""


def read_calls(trace: Path, root: Path):
    """Yield the name and paths of each successful call that changes or flushes something under `root`."""
    for name, arguments in re.findall(r"(?m)^\d+ +(\w+)\((.*)\) += \d", trace.read_text()):
        if name.startswith("open") and "O_CREAT" not in arguments:
            continue
        if name.startswith(("open", "mkdir", "rename", "unlink")):
            paths = [root / base / path for base, path in re.findall(r'(?:<([^>]*)>, )?"([^"]*)"', arguments)]
        else:
            paths = [Path(re.findall(r"<([^>]*)>", arguments)[1 if name == "copy_file_range" else 0])]
        if paths[0].is_relative_to(root) and not EXEMPT.fullmatch(paths[-1].name):
            yield name, paths


def check_flushes(calls, marker: str | None) -> None:
    unflushed_contents, unflushed_entries = set(), set()
    for name, paths in calls:
        path = paths[0]
        if name.endswith("sync"):
            unflushed_contents.discard(path)
            unflushed_entries = {entry for entry in unflushed_entries if entry.parent != path}
        elif name.startswith("rename"):
            assert path not in unflushed_contents, "renamed before it was flushed"
            if paths[1].name == marker:
                assert unflushed_contents | unflushed_entries <= {path}, f"not flushed before {marker}"
            unflushed_entries.update(paths)
        elif name.startswith(("open", "mkdir", "unlink")):
            unflushed_entries.add(path)
        else:
            assert path.name.startswith("."), f"{path} was written in place"
            unflushed_contents.add(path)
    assert not unflushed_contents
    assert not unflushed_entries


@pytest.fixture
def root(tmp_path: Path) -> Path:
    try:
        check_permitted()
    except UnsupportedHost as error:
        pytest.skip(str(error))
    (tmp_path / "root").mkdir()
    return tmp_path.resolve() / "root"


def run_traced(root: Path, command: str, *options: str) -> subprocess.CompletedProcess[str]:
    strace = ["strace", "-f", "--seccomp-bpf", "-qq", "-o", root.with_name("trace"), *options]
    return subprocess.run(
        [*strace, AULARIO, *command.split()], cwd=root, stdin=subprocess.DEVNULL, capture_output=True, text=True
    )


def run_and_check(root: Path, command: str) -> None:
    process = run_traced(root, command, "-y", "-z", "-s0", f"--trace={CALLS}")
    assert process.returncode == 0, process.stderr
    calls = list(read_calls(root.with_name("trace"), root))
    assert calls, "the command changed nothing"
    check_flushes(calls, WRITTEN_LAST.get(command.split()[0]))


def init(root: Path, options: str = "") -> None:
    run_and_check(root, f"init --faculties 1 --base-port {find_free_base_port()} {options}")


def test_init_flushes_new_parent_directories_and_units(root: Path) -> None:
    init(root, "--dir srv/aulario/cluster --systemd")
    run_and_check(root, "prometheus --write-only --dir srv/aulario/cluster")


def test_keys_tokens_and_links_are_flushed(root: Path) -> None:
    init(root)
    run_and_check(root, "keys new operator:ana")
    run_and_check(root, "keys rotate operator:ana")
    (public_key,) = root.glob("cluster/keys/allowed/operator-ana.*")
    (root / public_key.name).write_bytes(public_key.read_bytes())
    run_and_check(root, "keys revoke operator:ana")
    run_and_check(root, f"keys allow {public_key.name}")
    run_and_check(root, "web token new signs --as auditor:local")
    run_and_check(root, "web token revoke signs")
    run_and_check(root, "web link")


def test_backups_and_restores_are_flushed(root: Path) -> None:
    (root / "rooms.csv").write_text("id,kind,building,seats\nA1,classroom,A,30\n")
    options = "--base-port", str(find_free_base_port()), "--faculties", "1", "--rooms", str(root / "rooms.csv")
    with up(root / "cluster", *options):
        wait_for(lambda: list(root.glob("cluster/server-a/heads/[ab]")), "a checkpoint is signed")
    run_and_check(root, "keys new operator:ana")
    run_and_check(root, "keys new operator:eva")
    run_and_check(root, "backup disk/nightly")
    assert list(root.glob("disk/nightly/log/heads/*"))
    run_and_check(root, "keys revoke operator:ana")
    run_and_check(root, "backup disk/nightly")
    run_and_check(root, "restore disk/nightly --dir new/cluster")
    run_and_check(root, "backup disk/nightly --dir new/cluster")

    write_certificate(root, "127.0.0.2", "127.0.0.3")
    run_and_check(root, f"restore disk/nightly --dir bundles {MACHINES} --certificate rooms.pem --key rooms.key")
    run_and_check(root, "join bundles/a.bundle --dir a")


def test_bundles_and_joined_machines_are_flushed(root: Path) -> None:
    init(root, f"--dir new/bundles {MACHINES}")
    run_and_check(root, "join new/bundles/a.bundle --dir srv/a --systemd")
    run_and_check(root, "join new/bundles/witness.bundle --dir srv/witness")
    run_and_check(root, "replace-machine b --dir srv/a")
    run_and_check(root, "accept-machine b.keys --dir srv/witness")
    run_and_check(root, "replace-witness spare/witness --dir srv/a")


def test_added_reserve_is_flushed_before_its_settings(root: Path) -> None:
    init(root, f"{MACHINES} --servers 2")
    run_and_check(root, "join witness.bundle")
    run_and_check(root, "add-reserve")


@pytest.mark.parametrize("failing_file", ["log", "{archive}/complete.moving"])
def test_partly_moved_backup_is_not_marked_complete(root: Path, failing_file: str) -> None:
    init(root)
    run_and_check(root, "backup nightly")
    run_and_check(root, "restore nightly --dir restored")
    archive = "before-restore-" + (root / "restored/restored-from").read_text().strip()
    path = root / "nightly" / failing_file.format(archive=archive)
    command = f"backup {root}/nightly --dir restored"
    failed = run_traced(root, command, "--trace=/^rename", f"--trace-path={path}", "--inject=/^rename:error=EIO")
    assert "Input/output error" in failed.stderr
    assert not list(root.rglob("complete"))

    run_and_check(root, command)
    run_and_check(root, f"restore nightly/{archive} --dir again")


def test_file_system_without_unnamed_files_is_supported(root: Path) -> None:
    # Each flush opens the directory twice, the second time with O_TMPFILE.
    options = "--trace=openat", f"--trace-path={root}", "--inject=openat:error=EOPNOTSUPP:when=2"
    process = run_traced(root, f"init --faculties 1 --dir {root}/cluster", *options)
    assert process.returncode == 0, process.stderr
    assert re.search("O_TMPFILE.*INJECTED", root.with_name("trace").read_text())
    assert [path.name for path in root.iterdir()] == ["cluster"]
