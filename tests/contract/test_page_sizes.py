"""The log works with any system page size: 4 KiB on most machines, 16 KiB on a Raspberry Pi 5, 64 KiB on some."""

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
"""Enough for a log to grow where pages are 16 KiB; `_check_usable_on_both_hosts` writes megabytes."""

Machine = Callable[..., str]


@pytest.fixture(params=[16_384, 65_536], ids=["16 KiB", "64 KiB"])
def large_page_host(request: pytest.FixtureRequest, tmp_path: Path) -> Machine:
    """Return a function that runs a Python module with a larger page size and returns its output."""
    compiler = shutil.which("gcc")
    if compiler is None:
        pytest.skip("the library that simulates larger pages is compiled with gcc: apt-get install gcc")
    library = tmp_path / "page_size.so"
    source = Path(__file__).with_name("page_size.c")
    subprocess.run([compiler, "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True)
    environ = {**os.environ, "LD_PRELOAD": str(library), "PAGE_BYTES": str(request.param)}

    def run(*module: object) -> str:
        command = [sys.executable, "-m", *map(str, module)]
        process = subprocess.run(command, env=environ, cwd=ROOT, capture_output=True, text=True, timeout=WITHIN_S)
        assert process.returncode == 0, process.stderr
        return process.stdout

    assert run("tests.contract.test_page_sizes") == f"{request.param}\n"
    return run


@pytest.mark.slow
def test_log_created_with_large_pages_works_with_both_page_sizes(large_page_host: Machine, tmp_path: Path) -> None:
    large_page_host("ops", "init", "--dir", tmp_path / "cluster")
    log = tmp_path / "cluster" / "server-a"
    _write_on(large_page_host, log)
    _check_usable_on_both_hosts(large_page_host, log)


@pytest.mark.slow
def test_log_moved_to_a_host_with_large_pages_works_with_both_page_sizes(
    large_page_host: Machine, tmp_path: Path
) -> None:
    """The write is sized so that the file ends in the middle of a large page."""
    log = tmp_path / "log"
    with closing(LmdbLog.create(log, IDENTITY)) as new_log:
        new_log.write(LogWrite(chain(100, body_bytes=1_000)))
    _write_on(large_page_host, log)
    _check_usable_on_both_hosts(large_page_host, log)


def _write_on(large_page_host: Machine, log: Path) -> None:
    lines = large_page_host("tests.contract.log_writer", log, WRITES, BATCHES).splitlines()
    assert len(lines) == 1 + WRITES and lines[-1].isdecimal(), lines[-2:]


def _check_usable_on_both_hosts(large_page_host: Machine, log: Path) -> None:
    with closing(LmdbLog.open(log)) as moved_log:
        head = moved_log.write(LogWrite(chain(200, moved_log.head(), body_bytes=4_000)))
    assert verify(log).head == head
    _write_on(large_page_host, log)
    assert '"damage": null' in large_page_host("es.log.verify", log, 1)
    report = verify(log)
    assert (report.events, report.damage) == (head.seq + EVENTS, None)


if __name__ == "__main__":
    print(mmap.PAGESIZE)  # noqa: T201
