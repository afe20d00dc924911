"""The LMDB log reports no write as durable unless reopening its path would find that write."""

import shutil
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from es.errors import LogWriteFailed
from es.log.base import LogWrite
from es.log.lmdb_log import DATA_FILE, FIRST_BYTES, LmdbLog
from tests.contract.chains import IDENTITY

WRITE = LogWrite(records=[("name", b"value")])

FAULTS = {
    "directory deleted": lambda path, copy: shutil.rmtree(path),
    "file deleted": lambda path, copy: (path / DATA_FILE).unlink(),
    "directory moved": lambda path, copy: path.rename(path.with_name("moved")),
    "file replaced": lambda path, copy: (copy / DATA_FILE).replace(path / DATA_FILE),
    "file overwritten": lambda path, copy: shutil.copy(copy / DATA_FILE, path / DATA_FILE),
}
OPERATIONS = {
    "write": lambda log: log.write(WRITE),
    "write that grows the file": lambda log: log.write(LogWrite(records=[("name", bytes(FIRST_BYTES))])),
    "idle check": LmdbLog.verify_storage,
}


@pytest.mark.parametrize("fault", FAULTS.values(), ids=FAULTS)
@pytest.mark.parametrize("operation", OPERATIONS.values(), ids=OPERATIONS)
def test_lost_file_is_a_failed_write(tmp_path: Path, fault: Callable, operation: Callable) -> None:
    path = tmp_path / "log"
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        copy = shutil.copytree(path, tmp_path / "copy")
        log.write(WRITE)
        log.verify_storage()
        fault(path, copy)
        with pytest.raises(LogWriteFailed, match="while in use"):
            operation(log)


def test_log_at_a_relative_path_survives_a_change_of_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    with closing(LmdbLog.create(Path("log"), IDENTITY)) as log:
        monkeypatch.chdir(tmp_path.parent)
        log.write(WRITE)
        assert log.record("name") == b"value"
