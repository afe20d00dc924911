"""A lecturer's request and its approval in a browser, with the primary killed in between, and a corridor screen."""

import pytest
from playwright.sync_api import expect

from tests.process.running_cluster import cluster, init_with_one_copy, wait_for
from tests.web.in_process import NOW
from tests.web.requesters import TERM, ask, linked_requester, open_term
from tests.web.site import Site

CLUSTER = ("--faculties", 2, "--profile", "slow")
SETTINGS = {"AULARIO_NOW": NOW, "AULARIO_TERM": TERM}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c") / "c"
    init_with_one_copy(directory, servers=2, faculties=2)
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    with cluster(directory, *CLUSTER, settings=SETTINGS, pages=True) as running:
        site = Site(running)
        site.wait_until_ready()
        yield site


def advance_until(screen, condition, what):
    def is_met():
        screen.clock.fast_forward(2_000)  # a larger step would make each refresh time out
        return condition()

    wait_for(is_met, what)


def test_a_lecturer_asks_in_four_clicks_and_a_coordinator_approves_in_two_after_a_failover(site, visit):
    open_term(site)
    screen = visit("/horario?edificio=A", signed_in=False, language="en")
    screen.clock.install()
    with screen.expect_navigation():
        screen.get_by_role("link", name="Corridor screen").click()
    lecturer = visit(
        site.run("web", "link", "--as", "requester", "--name", "ana").strip(), signed_in=False, language="en"
    )
    websockets = []
    lecturer.on("websocket", websockets.append)
    lecturer.get_by_role("button", name="Sign in").click()
    coordinator = visit(site.new_link("faculty:1", "program:1/*"), signed_in=False, language="en")
    expect(coordinator.locator("#live")).to_have_class("state live")

    lecturer.get_by_role("link", name="My week").wait_for()
    lecturer.goto("/aulas")
    lecturer.get_by_role("link", name="Go to Tuesday").click()
    lecturer.get_by_role("link", name="A-1, 14:00–15:00").click()
    expect(lecturer.get_by_label("Title")).to_be_focused()
    lecturer.keyboard.type("Review session")
    lecturer.get_by_label("Faculty", exact=True).select_option("1")
    lecturer.get_by_role("button", name="Ask for this room").click()
    expect(lecturer.locator(".outcome b")).to_have_text("Awaiting approval")

    coordinator.get_by_label("Review session").check()
    ask(linked_requester(site, "eva"), "A-2", "Another")
    expect(coordinator.locator("#approvals h2")).to_have_text("2 requests to approve")  # it keeps the selection
    site.cluster.kill(site.cluster.active()["pid"])
    coordinator.get_by_role("button", name="Approve selected").click()
    expect(coordinator.locator("#answers")).to_have_text("Review session: approved in A-1.")

    lecturer.get_by_role("link", name="My week").click()
    expect(lecturer.locator(".outcome b")).to_have_text("Booked")
    assert websockets == []

    advance_until(screen, lambda: "Review session" in screen.inner_text("main"), "the booking on the screen")
    lecturer.close()
    coordinator.close()
    assert visit.complaints == []
    site.cluster.kill(site.cluster.wait_alive(site.url)["pid"])
    advance_until(screen, screen.locator("#outdated").is_visible, "a notice on the screen")
    site.restart_web_server()
    advance_until(screen, screen.locator("#outdated").is_hidden, "the screen to recover")
    expect(screen.locator(".frame:visible")).to_contain_text("Review session")
    visit.complaints.clear()  # the browser logged the failed connections
