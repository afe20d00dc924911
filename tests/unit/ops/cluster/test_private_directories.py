"""Other users cannot enter a cluster's directory or a backup, which hold people's accounts."""

import os
from stat import S_IMODE

import pytest

from ops.config.directory import create_private_directory
from tests.unit.ops.cluster.machine_homes import run


@pytest.fixture(autouse=True)
def usual_umask():
    previous = os.umask(0o022)
    yield
    os.umask(previous)


@pytest.mark.slow
def test_cluster_backup_and_restored_cluster_are_private(tmp_path):
    run(tmp_path, "init", "--faculties", 0)
    run(tmp_path, "backup", "backup")
    run(tmp_path, "restore", "backup", "--dir", "restored")
    modes = {path.name: S_IMODE(path.stat().st_mode) for path in tmp_path.iterdir()}
    assert modes == {"cluster": 0o700, "backup": 0o700, "restored": 0o700}


@pytest.mark.parametrize(
    ("entry", "mode", "expected"), [("lost+found", 0o755, 0o700), ("notes", 0o755, 0o755), ("", 0o1777, 0o1777)]
)
def test_existing_directory_is_restricted_only_if_it_is_empty_and_not_shared(tmp_path, entry, mode, expected):
    directory = tmp_path / "target"
    (directory / entry).mkdir(parents=True)
    directory.chmod(mode)
    create_private_directory(directory)
    assert S_IMODE(directory.stat().st_mode) == expected
