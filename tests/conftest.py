"""What every test of the project shares."""

from __future__ import annotations

import os
import signal
import sys
import tempfile
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, settings

from tests.scheduling import GroupScheduling, interleave

# An example that takes long, to draw or to test, on a busy machine is no failure; one that fails prints how to run it
# again.
settings.register_profile("aulario", deadline=None, print_blob=True, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("aulario")

# A process that was started with a signal ignored has children that ignore it: nohup does so with SIGHUP, a shell with
# SIGINT for what it runs in the background.
signal.signal(signal.SIGHUP, signal.SIG_DFL)
signal.signal(signal.SIGINT, signal.default_int_handler)

# What tests start imports this checkout as they do, whatever is installed.
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [str(Path(__file__).parents[1]), os.environ.get("PYTHONPATH")]))

# Where compiled modules are not kept, each of the many processes that tests start compiles the whole product again.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# Every cluster flushes each batch twice. What tests of disks need of one they mount themselves.
MEMORY, ENOUGH_BYTES = Path("/dev/shm"), 4 << 30
if "TMPDIR" not in os.environ and MEMORY.is_dir():
    found = os.statvfs(MEMORY)
    if found.f_bavail * found.f_frsize >= ENOUGH_BYTES and not found.f_flag & os.ST_NOEXEC:
        os.environ["TMPDIR"] = tempfile.tempdir = str(MEMORY)


def pytest_xdist_auto_num_workers() -> int:
    """Use more workers than cores, because tests of whole clusters wait for about half of their time."""
    return 2 + (os.cpu_count() or 1)


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> GroupScheduling | None:
    return GroupScheduling(config, log) if config.getoption("dist") == "loadfile" else None


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    interleave(items)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--screenshots", type=Path, help="A directory for pictures of every screen that tests/web opens.")
    parser.addoption("--engine", action="store_true", help="Let NATS hold the logs of the clusters of tests.")
    parser.addoption(
        "--rewrite", action="store_true", help="Write the traces of scenarios anew instead of comparing them."
    )
