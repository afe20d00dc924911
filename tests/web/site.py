"""A cluster's pages and commands as tests use them, with an HTTP client or a browser."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import pytest
from axe_playwright_python.base import AXE_SCRIPT, AxeResults
from playwright.sync_api import Browser, BrowserContext, ConsoleMessage, Error, Page, sync_playwright
from playwright.sync_api import TimeoutError as TimedOut

from nodes.config.cluster import ClusterConfig
from nodes.replication.status_client import fetch_status
from ops.commands.web.command import create_sign_in_link
from ops.config.directory import config_in_force
from ops.config.web_address import local_web_interface, web_base_url
from tests.process.running_cluster import WITHIN_S, RunningCluster, aulario, spawn, wait_for
from tests.unit.ops.command import json_lines
from tests.web.client import Client
from tests.web.in_process import InProcessCluster

LANGUAGES: Final = {"es": "es-CO", "en": "en-GB"}
WIDTHS: Final = {390: 844, 1280: 960}
"""A phone and a small notebook, with their heights."""

VARIANTS: Final = ((390, "light"), (1280, "dark"))
"""Two variants cover both themes and widths, because colors depend only on the theme, and sizes only on the width."""

SCREENSHOT_VARIANTS: Final = ((390, "dark"), (1280, "light"))

AXE: Final = {"resultTypes": ["violations"], "rules": {"target-size": {"enabled": True}}}
"""All rules, including the WCAG 2.2 rule that is off by default."""

AXE_CONTEXT: Final = {"exclude": [["tbody tr:nth-child(n + 20)"]]}
"""Axe checks only the first rows of a long table."""

RUN_AXE: Final = "async ([context, options]) => ({ violations: (await axe.run(context, options)).violations })"


def chromium_path() -> str:
    """Return the path of Chromium, preferably the headless shell, which needs a third of the time per page."""
    program = shutil.which("chromium-headless-shell") or shutil.which("chromium")
    if program is None:
        pytest.skip("there is no chromium on this host: apt-get install chromium-headless-shell")
    return program


@contextmanager
def chromium(*options: str) -> Iterator[Browser]:
    """Launch Chromium. Nothing else in this process can run an event loop until it closes."""
    with sync_playwright() as playwright:
        # Emulating a GPU takes more time than drawing without one.
        browser = playwright.chromium.launch(executable_path=chromium_path(), args=("--disable-gpu", *options))
        yield browser
        browser.close()


def new_context(browser: Browser, **options: Any) -> BrowserContext:
    """Return a browser context whose actions wait as long as the other conditions in tests do."""
    context = browser.new_context(**options)
    context.set_default_timeout(WITHIN_S * 1_000)
    return context


class StoppedCluster(NamedTuple):
    directory: Path
    config: ClusterConfig


class Site:
    """A cluster and its web server."""

    def __init__(self, cluster: RunningCluster | InProcessCluster | StoppedCluster) -> None:
        self.cluster = cluster
        self.url = web_base_url(cluster.config)

    def wait_until_ready(self) -> None:
        """Wait until the web server answers and has read the log. It starts answering before it has."""
        status_url = local_web_interface(self.cluster.config).http
        wait_for(lambda: fetch_status(self.url) and (fetch_status(status_url) or {}).get("ready"), "a ready web server")

    def wait_for_newest_event(self) -> None:
        """Wait until the web server has read every event. Only the public timetable, feeds and door signs may lag."""
        assert self.browse("/registro").response.status == 200  # a signed-in page waits for the primary's position

    def restart_web_server(self) -> None:
        """Start the web server after it was killed. If it exits instead of answering, fail with its error."""
        process = self.cluster.start_process("web")
        wait_for(lambda: process.poll() is not None or fetch_status(self.url), "a restarted web server")
        assert process.poll() is None, self.cluster.directory.with_suffix(".web.stderr").read_text()

    def run(self, *arguments: object, code: int = 0) -> str:
        """Run a command and return its output."""
        process = aulario(*arguments, "--dir", self.cluster.directory)
        assert process.returncode == code, process.stderr
        return process.stdout

    def rows(self, *arguments: object, code: int = 0) -> list[Any]:
        """Run a command with `-o json` and return its rows."""
        return json_lines(self.run(*arguments, "-o", "json", code=code))

    def new_link(self, *principals: str) -> str:
        """Return a new sign-in link, as `aulario web link` does. By default it grants all of the cluster's keys."""
        return create_sign_in_link(self.cluster.directory, self.cluster.config, "\n".join(principals))

    def browse(self, path: str, *principals: str, language: str = "es", signed_in: bool = True) -> Client:
        """Open a page in a new HTTP client, signed in with all of the cluster's keys or only with `principals`."""
        client = Client(self.url, language)
        if principals:
            client.sign_in(self.new_link(*principals))
        elif signed_in:
            client.cookies.update(self._session_cookies)
        client.goto(path)
        return client

    @cached_property
    def signed_in(self) -> Any:
        """The storage state of a browser that is signed in with all of the cluster's keys."""
        scope = {"domain": urlsplit(self.url).hostname, "path": "/", "httpOnly": True, "sameSite": "Lax"}
        return {"cookies": [{"name": name, "value": value, **scope} for name, value in self._session_cookies.items()]}

    @cached_property
    def _session_cookies(self) -> dict[str, str]:
        client = Client(self.url)
        client.sign_in(self.new_link())
        return client.cookies


class Visitor:
    """Opens each page in its own browser context, and collects console warnings and errors."""

    def __init__(self, site: Site, browser: Browser, screenshots: Path | None) -> None:
        self.complaints: list[str] = []
        self._site = site
        self._browser = browser
        self._shown: Page | None = None
        self._screenshots = screenshots
        self._contexts: list[BrowserContext] = []

    def __call__(
        self,
        path: str,
        *,
        language: str = "es",
        theme: str = "light",
        width: int = 1280,
        signed_in: bool = True,
        **options: Any,
    ) -> Page:
        """Load a page. Extra options are passed to the browser context."""
        context = new_context(
            self._browser,
            base_url=self._site.url,
            locale=LANGUAGES[language],
            color_scheme=theme,
            viewport={"width": width, "height": WIDTHS[width]},
            storage_state=self._site.signed_in if signed_in else None,
            **options,
        )
        self._contexts.append(context)
        page = context.new_page()
        self._watch_console(page)
        page.goto(path)
        return page

    def show(self, client: Client) -> Page:
        """Open an HTTP client's current page, with its session, and return the browser's tab.

        All calls share one tab, which is much cheaper than a new context. Do not add routes or scripts to it.
        """
        page = _shared_tab(self._browser)
        if self._shown is None:
            self._shown = page
            self._watch_console(page)
        cookies = {"aulario-language": client.find("html")["lang"], **client.cookies}
        if cookies != {cookie["name"]: cookie["value"] for cookie in page.context.cookies()}:
            self._leave_page(page)  # it would react to the change of session
            page.context.clear_cookies()
            url = self._site.url
            page.context.add_cookies([{"name": name, "value": value, "url": url} for name, value in cookies.items()])
        page.set_viewport_size({"width": 1280, "height": WIDTHS[1280]})
        response = client.response
        if response.method == "POST":  # posting again could have another result
            replay = {"status": response.status, "headers": dict(response.headers), "body": response.content}
            page.route("**", lambda route: route.fulfill(**replay), times=1)
        page.goto(response.url)
        return page

    def check_look(self, page: Page | Client, name: str) -> None:
        """Check the page for horizontal overflow at both widths, and a Spanish page for axe violations in both themes.

        With `--screenshots`, save a screenshot of each theme and width under `name`.
        """
        page = self.show(page) if isinstance(page, Client) else page
        page.wait_for_load_state()  # the layout depends on the style sheets
        language = page.evaluate("document.documentElement.lang")
        if language == "es":
            page.evaluate(AXE_SCRIPT)
        for width, theme in VARIANTS + (SCREENSHOT_VARIANTS if self._screenshots else ()):
            page.set_viewport_size({"width": width, "height": WIDTHS[width]})
            page.emulate_media(color_scheme=theme)  # type: ignore[arg-type]
            variant = f"{name}-{language}-{width}-{theme}"
            if self._screenshots is not None:
                self._screenshots.mkdir(parents=True, exist_ok=True)
                page.screenshot(path=self._screenshots / f"{variant}.png", full_page=True)
            fits = "width => innerWidth === width && document.documentElement.scrollWidth <= width"
            try:
                page.wait_for_function(fits, arg=width, timeout=WITHIN_S * 1_000)  # a busy browser is slow
            except TimedOut:
                pytest.fail(f"{variant} is wider than its window")
            if language == "es":
                report = AxeResults(page.evaluate(RUN_AXE, [AXE_CONTEXT, AXE]))
                assert report.violations_count == 0, f"{variant}: {report.generate_report()}"

    def close(self) -> None:
        if self._shown is not None:
            self._shown.remove_listener("console", self._record_console_message)
            self._shown.remove_listener("pageerror", self._record_error)
            self._leave_page(self._shown)
        for context in self._contexts:
            context.close()

    def _leave_page(self, page: Page) -> None:
        """Stop a page's scripts. Going to about:blank would also end its renderer process, which is slow to start."""
        page.goto(f"{self._site.url}/static/icon.svg")

    def _watch_console(self, page: Page) -> None:
        page.on("console", self._record_console_message)
        page.on("pageerror", self._record_error)

    def _record_error(self, error: Error) -> None:
        self.complaints.append(str(error))

    def _record_console_message(self, message: ConsoleMessage) -> None:
        url = message.location["url"]
        is_refusal = "responded with a status of 4" in message.text and "/static/" not in url
        if message.type in ("error", "warning") and not is_refusal:
            self.complaints.append(f"{url}: {message.text}")


_shared_tabs: list[Page] = []


def _shared_tab(browser: Browser) -> Page:
    if not _shared_tabs or _shared_tabs[0].is_closed():
        # Chromium takes a replayed response for one from the internet, and would block its WebSocket to this machine.
        context = new_context(browser, locale=LANGUAGES["es"], permissions=["local-network-access"])
        _shared_tabs[:] = [context.new_page()]
    return _shared_tabs[0]


@contextmanager
def pages_of(directory: Path) -> Iterator[Site]:
    """Run the web server of a stopped cluster."""
    site = Site(StoppedCluster(directory, config_in_force(directory)))
    with spawn("web", "--dir", directory, stderr=directory / "web.stderr") as pages:
        try:
            site.wait_until_ready()
            yield site
        finally:
            pages.terminate()
        assert pages.wait(WITHIN_S) == 0
