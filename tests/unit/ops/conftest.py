"""Directories of stopped clusters: an empty one, and one whose servers have the same short log."""

import shutil
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario
from tests.unit.rooms.driver import Driver


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create an empty, stopped cluster."""
    directory = tmp_path_factory.mktemp("cluster")
    port = find_free_base_port()
    assert aulario("init", "--dir", directory, "--base-port", port, "--faculties", 1).returncode == 0
    return directory


@pytest.fixture(scope="session")
def first_history(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create the template for `history`, because copying is much faster than creating."""
    directory = tmp_path_factory.mktemp("history")
    assert aulario("init", "--dir", directory, "--base-port", find_free_base_port()).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.reserve("t1", 7, 2)
    driver.accept("t1")
    driver.reserve("t2", 8, 3)
    for name in "ab":
        log = LmdbLog.open(directory / f"server-{name}")
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-2].last_seq))
        log.close()
    return directory


@pytest.fixture
def history(first_history: Path, tmp_path: Path) -> Path:
    """Create a stopped cluster in which transaction t1 is confirmed and t2 is held in the last, uncommitted batch."""
    shutil.copytree(first_history, tmp_path, dirs_exist_ok=True)
    return tmp_path
