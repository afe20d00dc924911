"""LMDB stores in pages as large as the system's: 4 KiB on most machines, 16 KiB on a Raspberry Pi 5, 64 KiB on some."""

from __future__ import annotations

import mmap
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify
from tests.contract.chains import IDENTITY, chain
from tests.waiting import WITHIN_S

ROOT = Path(__file__).parents[2]
WRITES, BATCHES, EVENTS = 10, 50, 10 * 50 * 3
"""Enough for a log to grow where pages are 16 KiB; `_goes_on_here_and_there` writes megabytes."""

Machine = Callable[..., str]


@pytest.fixture(params=[16_384, 65_536], ids=["16 KiB", "64 KiB"])
def elsewhere(request: pytest.FixtureRequest, tmp_path: Path) -> Machine:
    """Runs a Python module on a machine with larger pages; gives what it prints."""
    compiler = shutil.which("gcc")
    if compiler is None:
        pytest.skip("the library that answers for larger pages is compiled with gcc: apt-get install gcc")
    library = tmp_path / "page_size.so"
    source = Path(__file__).with_name("page_size.c")
    subprocess.run([compiler, "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
    environ = {**os.environ, "LD_PRELOAD": str(library), "PAGE_BYTES": str(request.param)}

    def run(*module: object) -> str:
        command = [sys.executable, "-m", *map(str, module)]
        done = subprocess.run(command, env=environ, cwd=ROOT, capture_output=True, text=True, timeout=WITHIN_S)
        assert done.returncode == 0, done.stderr
        return done.stdout

    assert run("tests.contract.test_page_sizes") == f"{request.param}\n"
    return run


def test_a_cluster_that_is_made_with_larger_pages_keeps_its_logs_there_and_here(
    elsewhere: Machine, tmp_path: Path
) -> None:
    elsewhere("ops", "init", "--dir", tmp_path / "cluster")
    log = tmp_path / "cluster" / "server-a"
    _write_there(elsewhere, log)
    _goes_on_here_and_there(elsewhere, log)


def test_a_log_that_is_carried_to_larger_pages_goes_on_there_and_here(elsewhere: Machine, tmp_path: Path) -> None:
    """One write of that size leaves a file that ends within a larger page."""
    log = tmp_path / "log"
    with closing(LmdbLog.create(log, IDENTITY)) as made:
        made.write(LogWrite(chain(100, body_bytes=1_000)))
    _write_there(elsewhere, log)
    _goes_on_here_and_there(elsewhere, log)


def _write_there(elsewhere: Machine, log: Path) -> None:
    said = elsewhere("tests.contract.log_writer", log, WRITES, BATCHES).splitlines()
    assert len(said) == 1 + WRITES and said[-1].isdecimal(), said[-2:]


def _goes_on_here_and_there(elsewhere: Machine, log: Path) -> None:
    with closing(LmdbLog.open(log)) as carried:
        written = carried.write(LogWrite(chain(200, carried.head(), body_bytes=4_000)))
    assert verify(log).head == written
    _write_there(elsewhere, log)
    assert '"damage": null' in elsewhere("es.log.verify", log, 1)
    report = verify(log)
    assert (report.events, report.damage) == (written.seq + EVENTS, None)


if __name__ == "__main__":
    print(mmap.PAGESIZE)  # noqa: T201
