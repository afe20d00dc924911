"""The log works where calls that glibc provides are missing, as with musl on Alpine Linux."""

import errno
import os
from contextlib import closing
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.log.verify import PROGRESS_BATCHES, verify_in_child
from tests.contract.chains import IDENTITY, chain

pytestmark = pytest.mark.slow

NOT_IMPLEMENTED = """
import errno, os
def fail(*_):
    raise OSError(errno.ENOSYS, os.strerror(errno.ENOSYS))
os.sched_setscheduler = fail
"""


@pytest.mark.parametrize("setup", [NOT_IMPLEMENTED, "import os; del os.sched_setscheduler"], ids=["fails", "missing"])
def test_a_log_is_verified_without_sched_setscheduler(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, setup: str
) -> None:
    batches = chain(PROGRESS_BATCHES + 1, events=1)
    with closing(LmdbLog.create(tmp_path / "log", IDENTITY)) as log:
        log.write(LogWrite(tuple(batches), commit_seq=batches[-1].last_seq))
    (tmp_path / "sitecustomize.py").write_text(setup)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    assert verify_in_child(tmp_path / "log", is_beside=True).head.seq == len(batches)


def test_a_log_opens_on_a_file_system_without_fallocate(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def unsupported(*_: int) -> None:
        raise OSError(errno.EOPNOTSUPP, os.strerror(errno.EOPNOTSUPP))

    monkeypatch.setattr(os, "posix_fallocate", unsupported)
    LmdbLog.create(tmp_path / "log", IDENTITY).close()
    with closing(LmdbLog.open(tmp_path / "log")) as log:
        assert log.identity == IDENTITY
