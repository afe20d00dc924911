"""A backup that root makes belongs to the owner of its directory."""

import os

import pytest

from tests.unit.ops.command import aulario

SERVICE_USER = 54_321

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.geteuid() != 0, reason="only root can change a file's owner")]


@pytest.fixture
def cluster(tmp_path):
    assert aulario("init", "--dir", tmp_path / "cluster", "--faculties", 1).returncode == 0
    return tmp_path / "cluster"


@pytest.fixture
def target(tmp_path):
    target = tmp_path / "backup"
    target.mkdir()
    os.chown(target, SERVICE_USER, SERVICE_USER)
    return target


def owners_in(directory):
    return {(path.lstat().st_uid, path.lstat().st_gid) for path in directory.rglob("*")}


def test_first_and_later_backups_keep_the_owner(cluster, target):
    for _ in range(2):
        assert aulario("backup", target, "--dir", cluster).returncode == 0
        assert owners_in(target) == {(SERVICE_USER, SERVICE_USER)}


def test_failed_backup_keeps_the_owner(cluster, target):
    (cluster / "keys/allowed/damaged.toml").write_text("damaged")
    assert aulario("backup", target, "--dir", cluster).returncode != 0
    assert (target / "log").is_dir()
    assert owners_in(target) == {(SERVICE_USER, SERVICE_USER)}


def test_other_files_and_the_targets_of_links_stay_with_root(cluster, target, tmp_path):
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "file").touch()
    (target / "lost+found").mkdir()
    (target / "programs").mkdir()
    (target / "programs/symbolic").symlink_to(outside)
    (target / "programs/hard").hardlink_to(outside / "file")
    assert aulario("backup", target, "--dir", cluster).returncode == 0
    assert [path.stat().st_uid for path in (outside, outside / "file", target / "lost+found")] == [0, 0, 0]
