"""Fixtures for the web tests: one running cluster per module, and a real browser.

A module sets `CLUSTER` to the options of `aulario up`, and `SETTINGS` to its environment variables.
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
    """Return a browser that consecutive modules share."""
    if not _browsers:
        _browsers.append(_open.enter_context(chromium()))
    yield _browsers[0]
    for context in _browsers[0].contexts:
        context.close()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> Iterator[None]:
    """Close the browser before a module that does not use it, because that module may run an event loop."""
    yield
    if nextitem is None or (nextitem.path != item.path and "browser" not in getattr(nextitem, "fixturenames", ())):
        _browsers.clear()
        _open.close()


@pytest.fixture(scope="module")
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, browser: Browser) -> Iterator[Site]:
    """Start the module's cluster and web server with `aulario up`."""
    options = getattr(request.module, "CLUSTER", SLOW)
    settings = getattr(request.module, "SETTINGS", None)
    with cluster(tmp_path_factory.mktemp("c") / "c", *options, settings=settings, pages=True) as running:
        new_site = Site(running, browser)
        wait_for(lambda: fetch_status(new_site.url), "pages that answer")  # may outlast `up` on a busy machine
        yield new_site


@pytest.fixture(autouse=True)
def current_date(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give commands the same current date as the module's cluster."""
    if now := (getattr(request.module, "SETTINGS", None) or {}).get("AULARIO_NOW"):
        monkeypatch.setenv("AULARIO_NOW", now)


@pytest.fixture
def visit(request: pytest.FixtureRequest, site: Site) -> Iterator[Visitor]:
    """Return a function that opens pages: `visit("/aulas", language="en", width=390)`.

    The test fails if a page logs a warning or an error to the console.
    """
    visitor = Visitor(site, request.config.getoption("--screenshots"))
    yield visitor
    visitor.close()
    assert visitor.complaints == []
