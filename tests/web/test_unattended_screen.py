"""A corridor screen in a browser, whose clock the tests advance. Its requests go to pages in this process."""

import os
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta

import pytest
from axe_playwright_python.base import AXE_SCRIPT, AxeResults
from playwright.sync_api import expect

from ops.web.live_updates import Freshness
from ops.web.rooms import app as rooms_app
from tests.unit.rooms.spring_campus import TODAY, on
from tests.web.screen_campus import ScreenCampus
from tests.web.site import AXE, AXE_CONTEXT, RUN_AXE, new_context

pytestmark = pytest.mark.slow

REFRESH_S = 21
FETCH_TIMEOUT_S = 10
TURN_S = 10
VISIBLE_ROOMS = """() => [...document.querySelectorAll(".frame:not([hidden]) tbody tr:not([hidden])")]
  .filter((row) => row.getBoundingClientRect().bottom <= document.querySelector("footer").offsetTop + 1)
  .map((row) => row.cells[0].textContent)"""
TRACK_FETCHES = """{
  const browserFetch = fetch;
  window.fetch = (...args) => {
    const reply = browserFetch(...args).then(async (response) => {
      const text = await response.text();
      return { text: () => text };
    });
    window.lastFetch = reply.catch(() => null).then(() => null);
    return reply;
  };
}"""
"""Lets a test wait for a refresh. Otherwise, advancing the clock could make the refresh time out."""


class Television:
    """Its own clock is wrong by years. `outage`, if set, answers its requests instead of the campus."""

    def __init__(self, campus, page):
        self.campus = campus
        self.page = page
        self.outage = None
        self.edit_reply = lambda text: text
        self.errors = []
        page.on("pageerror", self.errors.append)
        page.on("console", lambda message: "Content Security" in message.text and self.errors.append(message.text))
        page.add_init_script(TRACK_FETCHES)
        page.route("**", self._answer)
        page.clock.install(time="2001-01-01")
        page.clock.pause_at("2001-01-02")

    def switch_on(self, query, moment):
        os.environ["AULARIO_NOW"] = moment
        self.page.goto(f"http://localhost/horario/pantalla?{query}")

    def wait(self, seconds=REFRESH_S):
        """Advance the clocks, and let a refresh that is due finish."""
        self.advance_clocks(seconds)
        self.page.evaluate("window.lastFetch")

    def advance_clocks(self, seconds):
        moment = datetime.fromisoformat(os.environ["AULARIO_NOW"]) + timedelta(seconds=seconds)
        os.environ["AULARIO_NOW"] = moment.isoformat()
        self.page.clock.fast_forward(1_000 * seconds)

    def part(self, selector):
        return self.page.locator(f".frame:visible {selector}")

    def _answer(self, route):
        if self.outage:
            self.outage(route)
            return
        with ThreadPoolExecutor(1) as pool:  # Playwright runs an event loop in this thread
            reply = pool.submit(self.campus.site.send, route.request.url).result()
        headers = {name.decode(): value.decode() for name, value in reply.headers if name != b"content-length"}
        route.fulfill(status=reply.status, headers=headers, body=self.edit_reply(reply.text))


@pytest.fixture
def television(browser, tmp_path, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 07:00")
    monkeypatch.setattr(rooms_app, "_follower_freshness", lambda _: Freshness("live"))
    campus = ScreenCampus(tmp_path)
    campus.set_log_time(f"{TODAY} 07:00")
    with new_context(browser, timezone_id="Asia/Tokyo", viewport={"width": 1920, "height": 1080}) as context:
        television = Television(campus, context.new_page())
        yield television
    assert television.errors == []


def assert_accessible(page):
    page.evaluate(AXE_SCRIPT)
    report = AxeResults(page.evaluate(RUN_AXE, [AXE_CONTEXT, AXE]))
    assert report.violations_count == 0, report.generate_report()


def test_screen_follows_the_minute_changes_midnight_and_an_upgrade(television):
    page = television.page
    television.switch_on("aula=A1", f"{TODAY} 09:59:55")
    expect(television.part(".now")).to_contain_text("Algebra A")
    television.wait(4)
    expect(page.locator("#clock")).to_have_text("9:59")
    television.wait(1)  # too soon for a refresh
    expect(page.locator("#clock")).to_have_text("10:00")
    expect(television.part(".now")).to_contain_text("Latin B")

    television.campus.add("Drama D", "WE 12:00-13:00")
    television.campus.amend("Chess C", on(TODAY), cancels=True)
    television.wait()
    expect(television.part(".next")).to_contain_text("Drama D")
    expect(television.part(".later")).to_contain_text("Chess C Cancelled")

    television.wait(14 * 3600 - REFRESH_S - 5)
    expect(page.locator("#clock")).to_have_text("23:59")
    television.wait(5)
    expect(television.part(".date")).to_have_text("Thursday, March 11")
    expect(television.part(".next .entry")).to_have_text("9:00–10:00 Chess C")

    def upgrade(text):
        text = text.replace("?v=", "?v=2").replace('data-version="', 'data-version="2')
        return text.replace("const TICK_MS", "document.title = 'Upgraded'; const TICK_MS")

    television.edit_reply = upgrade
    television.wait()
    expect(page).to_have_title("Upgraded")
    expect(page.locator("link[rel=stylesheet]")).to_have_count(1)
    television.wait(9 * 3600)
    expect(television.part(".now")).to_contain_text("Chess C")


def test_screen_outlasts_every_kind_of_outage(television, monkeypatch):
    page = television.page
    notice = page.locator("#outdated")
    television.switch_on("aula=A1", f"{TODAY} 09:00")
    for outage in (
        lambda route: route.fulfill(status=502, content_type="text/html", body="<h1>Bad Gateway</h1>"),
        lambda route: route.fulfill(status=429),
        lambda route: route.fulfill(content_type="text/html", body="<h1>Sign in to the guest network</h1>"),
    ):
        television.outage = outage
        television.wait()
    expect(notice).to_contain_text("Not updated since March 10, 9:00")
    expect(notice).to_be_visible()
    expect(television.part(".now")).to_contain_text("Algebra A")

    television.outage = lambda route: None  # the request gets no answer
    with page.expect_request("**/pantalla?*"):
        television.advance_clocks(REFRESH_S)
    with page.expect_event("requestfailed"):
        television.advance_clocks(FETCH_TIMEOUT_S)
    television.outage = lambda route: route.abort()
    television.wait(3600)
    expect(television.part(".now h2")).to_have_text("AT 9:05", use_inner_text=True)
    television.wait(23 * 3600)
    expect(television.part(".entry")).to_have_count(0)
    expect(notice).to_be_visible()

    television.outage = None
    television.wait()
    expect(television.part(".now")).to_contain_text("Chess C")
    expect(notice).to_be_hidden()

    lost_at_us = int(datetime.fromisoformat("2027-03-11 09:02Z").timestamp() * 1e6)
    monkeypatch.setattr(rooms_app, "_follower_freshness", lambda _: Freshness("silent", lost_at_us))
    television.wait()
    expect(notice).to_be_visible()
    expect(notice).to_contain_text("Not updated since March 11")


def test_large_building_shows_every_room_in_turns_and_is_accessible(television):
    page = television.page
    television.campus.fill_building(40, "Seminario de introducción a la historia comparada de las instituciones")
    television.switch_on("edificio=A&idioma=es", f"{TODAY} 09:00")
    for width, height in ((1080, 1920), (1920, 1080)):
        page.set_viewport_size({"width": width, "height": height})
        television.wait(1)
        rooms = []
        for _ in range(int(page.inner_text("#turn").split("/")[1])):
            rooms += page.evaluate(VISIBLE_ROOMS)
            television.wait(TURN_S)
        assert sorted(rooms) == sorted(f"A{number}" for number in range(1, 41))
    page.clock.resume()  # axe needs timers
    assert_accessible(page)
    television.switch_on("aula=A1", f"{TODAY} 09:00")
    assert_accessible(page)
