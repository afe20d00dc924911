"""Finding the process that holds a data directory's lock."""

import os
from pathlib import Path

import pytest

from es.log.directory_lock import LOCK_FILE, DirectoryLock, is_unlocked, lock_holder_pid
from tests.unit.es.log.lock_holder import held


def test_lock_holder_is_reported_only_while_it_runs(tmp_path: Path) -> None:
    assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (None, True), "nobody ever held it"
    with held(tmp_path) as pid:
        assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (pid, False)
    assert (tmp_path / LOCK_FILE).read_text() == f"{pid}\n"
    assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (None, True)


def test_live_pid_in_an_unlocked_lock_file_is_not_a_holder(tmp_path: Path) -> None:
    (tmp_path / LOCK_FILE).write_text(f"{os.getpid()}\n")
    assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (None, True)
    lock = DirectoryLock(tmp_path)
    assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (os.getpid(), False)
    lock.release()
    assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (None, True)


def test_directory_is_not_free_if_its_possible_holder_cannot_be_inspected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The open files of another user's process cannot be listed."""

    def refuse(_path: str) -> list[str]:
        raise PermissionError

    monkeypatch.setattr(os, "listdir", refuse)
    (tmp_path / LOCK_FILE).write_text(f"{os.getpid()}\n")
    assert (lock_holder_pid(tmp_path), is_unlocked(tmp_path)) == (None, False)
