"""Settings and hooks for all tests."""

import gc
import os
import signal
import sys
import tempfile
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from tests.scheduling import GroupScheduling, interleave, move_summaries_last
from tests.sender_pools import close_sender_pools

pytest_plugins = [
    "tests.timeouts",
    "tests.kept_answers",
    "tests.seeds",
    "tests.replay.failure_reports",
    "tests.replay.every_test.plugin",
]

# By default, pytest shows the compared values only for assertions in test files, and not for those in their helpers.
HELPERS = {f"tests.{path.stem}" for path in Path(__file__).parent.iterdir()}
pytest.register_assert_rewrite(*(HELPERS - sys.modules.keys()))

# Slow examples on a busy machine must not fail a test. A failing example prints how to reproduce it.
settings.register_profile("explore", deadline=None, print_blob=True, suppress_health_check=[HealthCheck.too_slow])
# By default the examples are seeded, so that a commit that passed once passes again.
settings.register_profile("seeded", settings.get_profile("explore"), derandomize=True, database=None)
settings.load_profile("seeded")

# Children inherit ignored signals. nohup ignores SIGHUP, and shells ignore SIGINT for background jobs.
signal.signal(signal.SIGHUP, signal.SIG_DFL)
signal.signal(signal.SIGINT, signal.default_int_handler)

# Subprocesses must import this checkout, even if another version is installed.
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [str(Path(__file__).parents[1]), os.environ.get("PYTHONPATH")]))

# Without bytecode caching, each of the many subprocesses would compile the whole product again.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# Use a RAM disk, because clusters flush each batch twice. Tests of disk faults mount their own file systems.
MEMORY, ENOUGH_BYTES = Path("/dev/shm"), 4 << 30
if "TMPDIR" not in os.environ and MEMORY.is_dir():
    disk = os.statvfs(MEMORY)
    if disk.f_bavail * disk.f_frsize >= ENOUGH_BYTES and not disk.f_flag & os.ST_NOEXEC:
        os.environ["TMPDIR"] = tempfile.tempdir = str(MEMORY)

# Simulations and property tests allocate millions of short-lived objects, and make few reference cycles.
gc.set_threshold(20_000)


@pytest.fixture(autouse=True)
def reset_time_zone() -> None:
    """Keep the zone of one test's log from overriding the zone that the next test sets.

    Calendars and years need a zone, so it is UTC unless a fixture has set another.
    """
    if module := sys.modules.get("ops.config.time_zone"):
        module.set_logged_zone(None)
        if module.initial_zone() is None:
            module.set_display_zone("UTC")


@pytest.fixture(scope="module", autouse=True)
def close_kept_connections() -> Generator[None]:
    """Close the connections of senders that await garbage collection.

    They would keep connecting to their cluster's ports, and a later cluster on those ports would count the refusals.
    """
    yield
    close_sender_pools()


def pytest_sessionstart() -> None:
    # Hypothesis also draws literals from whichever modules are imported, so the test order would change the examples.
    if settings.default.derandomize:
        providers.is_local_module_file = lambda _path: False


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Hide the modules and the thousands of collected tests from the garbage collector, which would keep rescanning."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_xdist_auto_num_workers() -> int:
    """Use more workers than cores, because tests of whole clusters wait for about half of their time."""
    return 2 + (os.cpu_count() or 1)


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> GroupScheduling | None:
    return GroupScheduling(config, log) if config.getoption("dist") == "loadfile" else None


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    interleave(items)
    move_summaries_last(items)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--screenshots", type=Path, help="A directory for pictures of every screen that tests/web opens.")
    parser.addoption("--engine", action="store_true", help="Let NATS hold the logs of the clusters of tests.")
    parser.addoption(
        "--rewrite", action="store_true", help="Write the traces of scenarios anew instead of comparing them."
    )
