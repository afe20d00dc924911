"""Replacing and copying files, and flushing their directories."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from stat import S_IMODE

import pytest

from es.atomic_files import copy_directory, copy_file, replace_file, write_file
from es.durable_files import flush_directory

NOBODY = 65_534


def test_interrupted_write_leaves_only_the_old_file(tmp_path: Path) -> None:
    write_file(tmp_path / "settings", "old")
    with pytest.raises(KeyboardInterrupt), replace_file(tmp_path / "settings"):
        raise KeyboardInterrupt
    assert [path.read_text() for path in tmp_path.iterdir()] == ["old"]


def test_copy_follows_a_link_and_keeps_the_owner_of_its_target(tmp_path: Path) -> None:
    source, link, target = tmp_path / "source", tmp_path / "link", tmp_path / "target"
    source.write_text("new")
    target.write_text("old")
    link.symlink_to(target)
    owner = os.geteuid() or NOBODY
    os.chown(target, owner, -1)
    copy_file(source, link)
    assert link.is_symlink()
    assert (target.read_text(), target.stat().st_uid) == ("new", owner)


def test_copied_directory_keeps_its_modes_regardless_of_umask(tmp_path: Path) -> None:
    modes = {".": 0o775, "public": 0o666, "secret": 0o700, "secret/key": 0o600}
    (tmp_path / "keys/secret").mkdir(parents=True)
    for name, mode in modes.items():
        (tmp_path / "keys" / name).touch()
        (tmp_path / "keys" / name).chmod(mode)
    copy_directory(tmp_path / "keys", tmp_path / "copy")
    assert {name: S_IMODE((tmp_path / "copy" / name).stat().st_mode) for name in modes} == modes


def test_concurrent_flushes_do_not_collide(tmp_path: Path) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(flush_directory, [tmp_path] * 400))
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
@pytest.mark.parametrize("mode", [0o333, 0o555], ids=["unreadable", "unwritable"])
def test_directory_is_flushed_without_full_access(tmp_path: Path, mode: int) -> None:
    program = f"""
import os, pathlib
from es.durable_files import flush_directory
os.setuid(os.geteuid() or {NOBODY})
flush_directory(pathlib.Path())
"""
    tmp_path.chmod(mode)
    try:
        subprocess.run([sys.executable, "-P", "-c", program], cwd=tmp_path, check=True)
    finally:
        tmp_path.chmod(0o700)
