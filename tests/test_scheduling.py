"""The order of test files and their distribution among workers."""

from itertools import groupby
from types import SimpleNamespace
from unittest.mock import Mock

from tests.conftest import pytest_xdist_make_scheduler
from tests.scheduling import FEW_TESTS, SHARE_A_CLUSTER, interleave, move_summaries_last


def test_waiting_and_computing_files_alternate_and_short_ones_come_last() -> None:
    first, second, *_ = SHARE_A_CLUSTER
    short, waiting, web, simulation = "tests/unit/a.py", "tests/links/a.py", "tests/web/a.py", "tests/simulation/a.py"
    short_web = "tests/web/b.py"
    files = short, first, waiting, short_web, simulation, second, *[web] * (FEW_TESTS + 1)
    items = [SimpleNamespace(nodeid=f"{file}::test") for file in files]
    interleave(items)
    order = [nodeid.removesuffix("::test") for nodeid, _ in groupby(item.nodeid for item in items)]
    assert order == [first, second, web, waiting, simulation, short, short_web]


def test_summary_runs_after_the_other_tests_of_its_own_file() -> None:
    markers = {"a.py::all": {"summary": True}, "a.py::two": {}, "a.py::one": {}, "b.py::one": {}}
    items = [SimpleNamespace(nodeid=name, get_closest_marker=own.get) for name, own in markers.items()]
    move_summaries_last(items)
    assert [item.nodeid for item in items] == ["a.py::two", "a.py::one", "a.py::all", "b.py::one"]


def test_files_that_share_a_cluster_go_to_one_worker() -> None:
    tests = [f"{file}::test_{number}" for file in (*SHARE_A_CLUSTER, "tests/web/a.py") for number in range(3)]
    options = {"dist": "loadfile", "tx": ["2*popen"]}
    config = Mock(getoption=options.get, getvalue=options.get, option=SimpleNamespace(loadscopereorder=False))
    scheduler = pytest_xdist_make_scheduler(config, None)
    workers = [Mock(shutting_down=False), Mock(shutting_down=False)]
    for worker in workers:
        scheduler.add_node(worker)
        scheduler.add_node_collection(worker, tests)
    scheduler.schedule()
    sent = [[tests[index] for index in worker.send_runtest_some.call_args.args[0]] for worker in workers]
    assert sent == [tests[:-3], tests[-3:]]
