"""One cluster for all tests of the API. They use their own terms and kill none of its processes."""

from contextlib import ExitStack
from uuid import uuid4

import pytest

from tests.api.client import NOW, running_api
from tests.scheduling import API, group_of

_open = ExitStack()
_shared = []


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    if not _shared:
        directory = tmp_path_factory.mktemp("c") / "c"
        _shared.append(_open.enter_context(running_api(directory, "--faculties", 2, "--profile", "slow")))
    return _shared[0]


@pytest.fixture(scope="module", autouse=True)
def current_date():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AULARIO_NOW", NOW.isoformat())
        yield


@pytest.fixture
def term():
    return f"t-{uuid4().hex[:8]}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem):
    try:
        return (yield)
    finally:
        if nextitem is None or group_of(nextitem.nodeid) != API:
            _shared.clear()
            _open.close()
