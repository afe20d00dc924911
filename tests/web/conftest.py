"""What the tests of the pages share: a running cluster with its pages, one for a module, and a real browser.

A module says with `CLUSTER` how its cluster is started, and with `SETTINGS` in which environment.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from playwright.sync_api import Browser, expect

from ops.cluster.status_polling import fetch_status
from tests.process.running_cluster import WITHIN_S, cluster, wait_for
from tests.web.site import Site, Visitor, chromium

expect.set_options(timeout=WITHIN_S * 1_000)

SLOW = ("--faculties", 2, "--profile", "slow")


_open = ExitStack()
_browsers: list[Browser] = []


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """One for all modules that ask for it one after the other."""
    if not _browsers:
        _browsers.append(_open.enter_context(chromium()))
    yield _browsers[0]
    for context in _browsers[0].contexts:
        context.close()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> Iterator[None]:
    """Close it before a module that begins without it: that may run an event loop."""
    yield
    if nextitem is None or (nextitem.path != item.path and "browser" not in getattr(nextitem, "fixturenames", ())):
        _browsers.clear()
        _open.close()


@pytest.fixture(scope="module")
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, browser: Browser) -> Iterator[Site]:
    """The module's cluster, as `aulario up` starts it, and its pages."""
    options = getattr(request.module, "CLUSTER", SLOW)
    settings = getattr(request.module, "SETTINGS", None)
    with cluster(tmp_path_factory.mktemp("c") / "c", *options, settings=settings, pages=True) as running:
        started = Site(running, browser)
        wait_for(lambda: fetch_status(started.url), "pages that answer")  # on a busy machine later than `up` waits
        yield started


@pytest.fixture(autouse=True)
def current_date(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give commands the same current date as the module's cluster."""
    if now := (getattr(request.module, "SETTINGS", None) or {}).get("AULARIO_NOW"):
        monkeypatch.setenv("AULARIO_NOW", now)


@pytest.fixture
def visit(request: pytest.FixtureRequest, site: Site) -> Iterator[Visitor]:
    """Opens pages: `visit("/aulas", language="en", width=390)`. In the end none may have complained in its console."""
    visitor = Visitor(site, request.config.getoption("--screenshots"))
    yield visitor
    visitor.close()
    assert visitor.complaints == []
