"""A pytest plugin that makes every test a replay test: `pytest --replay-checks`.

It watches what each test does in its own process. Failures are kept until the test ends, because servers catch
exceptions.
"""

import pytest

lazy from tests.replay.every_test.caches import CacheCheck
lazy from tests.replay.every_test.decisions import DecisionCheck
lazy from tests.replay.every_test.logs import LogCheck


def pytest_addoption(parser):
    parser.addoption(
        "--replay-checks",
        action="store_true",
        help="Check in every test that deciding changes no state, that caches are true, and that logs replay.",
    )


def pytest_configure(config):
    if config.getoption("replay_checks"):
        patch = pytest.MonkeyPatch()
        config.add_cleanup(patch.undo)
        config.pluginmanager.register(ReplayChecks(patch))


class ReplayChecks:
    def __init__(self, patch):
        self._checks = DecisionCheck(patch), LogCheck(patch), CacheCheck(patch)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self):
        for check in self._checks:
            check.reset()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self):
        result = yield  # first, so that the test's patches do not affect the replays
        for check in self._checks:
            check.verify()
        return result
