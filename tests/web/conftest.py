"""Fixtures for the web tests: one cluster per module, an HTTP client and a real browser.

The cluster runs in the test process, unless the module sets `CLUSTER` to the options of `aulario up`. `SETTINGS` has
the environment variables of either kind. See `tests.configured_rooms` for `HAS_CONFIGURED_ROOMS`.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest
from playwright.sync_api import Browser, expect

from tests.configured_rooms import configured_rooms
from tests.process.running_cluster import WITHIN_S, cluster
from tests.web.client import Client
from tests.web.in_process import NOW, in_process_cluster
from tests.web.site import Site, Visitor, chromium

expect.set_options(timeout=WITHIN_S * 1_000)

_open = ExitStack()
_browsers: list[Browser] = []


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Return a browser that consecutive modules share."""
    if not _browsers:
        _browsers.append(_open.enter_context(chromium()))
    yield _browsers[0]
    for context in _browsers[0].contexts:
        context.close()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> Iterator[None]:
    """Close the browser before a module that does not use it, because that module may run an event loop."""
    try:
        return (yield)
    finally:
        if nextitem is None or (nextitem.path != item.path and not _module_uses_browser(nextitem)):
            _browsers.clear()
            _open.close()


def _module_uses_browser(item: pytest.Item) -> bool:
    return any(other.path == item.path and "browser" in other.fixturenames for other in item.session.items)


@pytest.fixture(scope="module")
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Start the module's cluster and web server."""
    directory, settings = tmp_path_factory.mktemp("c") / "c", getattr(request.module, "SETTINGS", {})
    if getattr(request.module, "HAS_CONFIGURED_ROOMS", False):
        settings = settings | configured_rooms(directory.parent)
    if not hasattr(request.module, "CLUSTER"):
        with in_process_cluster(directory, settings=settings) as running:
            yield Site(running)
        return
    with cluster(directory, *request.module.CLUSTER, settings=settings, pages=True) as running:
        new_site = Site(running)
        new_site.wait_until_ready()
        yield new_site


@pytest.fixture(autouse=True)
def current_date(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give commands the same date as the module's cluster, and undo a test's `set_time`."""
    default = None if hasattr(request.module, "CLUSTER") else NOW
    if now := getattr(request.module, "SETTINGS", {}).get("AULARIO_NOW", default):
        monkeypatch.setenv("AULARIO_NOW", now)


@pytest.fixture
def browse(site: Site) -> Callable[..., Client]:
    """Return a function that opens pages without a browser: `browse("/aulas", "auditor:local", language="en")`."""
    return site.browse


@pytest.fixture
def visit(request: pytest.FixtureRequest, site: Site, browser: Browser) -> Iterator[Visitor]:
    """Return a function that opens pages in the browser: `visit("/aulas", language="en", width=390)`.

    The test fails if a page logs a warning or an error to the console.
    """
    visitor = Visitor(site, browser, request.config.getoption("--screenshots"))
    yield visitor
    visitor.close()
    assert visitor.complaints == []


@pytest.fixture
def check_look(visit: Visitor) -> Callable[[Client, str], None]:
    """Return a function that checks the layout and accessibility of an HTTP client's current page in the browser."""
    return visit.check_look
