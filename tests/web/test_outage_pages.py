"""What the pages say while both servers are down."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.process.running_cluster import wait_for
from tests.web.client import Client
from tests.web.in_process import NOW
from tests.web.requesters import TERM, ask, linked_requester, open_term
from tests.web.routes import all_routes

CLUSTER = ("--faculties", 1, "--profile", "slow")
SETTINGS = {"AULARIO_NOW": NOW, "AULARIO_TERM": TERM}
INTERNALS = re.compile(r"tcp://|server:|witness|NOT_[A-Z]+|`aulario")
WITHOUT_SERVERS = ("/entrar", "/salir", "/idioma", "/registro/comprobar")


@pytest.fixture(scope="module")
def users(site):
    """Return an operator, a coordinator and a lecturer, whose forms were loaded before the servers stopped."""
    open_term(site)
    lecturer = linked_requester(site, "ana")
    ask(lecturer, "A-1", "Pending")
    coordinator = site.browse("/hoy", "faculty:1", "program:1/*", language="en")
    ask(lecturer, "Study", "Booked")
    operator = site.browse("/hoy")
    for pid in [site.cluster.server(name)["pid"] for name in "ab"]:
        site.cluster.kill(pid)
    wait_for(lambda: operator.post("/periodos/actual").status == 503, "the outage to be noticed")
    return operator, coordinator, lecturer


def assert_explained(page: Client, expected: str) -> None:
    assert page.count("header nav a") > 2
    assert expected in page.text("main")
    assert not INTERNALS.search(page.text("main")) and "tcp" not in page.url


def test_cancel_and_approve_keep_the_menu_and_say_that_nothing_was_changed(users, check_look):
    _, coordinator, lecturer = users
    lecturer.click(lecturer.find("#cancel button"))
    coordinator.check("Pending")
    coordinator.click("Approve selected")
    for page in (lecturer, coordinator):
        assert_explained(page, "This attempt changed nothing.")
        assert (page.response.status, page.response.headers["Retry-After"], page.count("#detail")) == (503, "1", 0)


def test_every_form_gets_a_page_in_the_readers_language(site, users, monkeypatch, visit):
    operator = users[0]
    routes = [route.split() for route in all_routes(site, monkeypatch)]
    paths = [re.sub("{.*?}", "1", path) for method, path in routes if method == "POST" and not path.startswith("/api")]
    paths = [path for path in paths if path not in WITHOUT_SERVERS]
    with ThreadPoolExecutor(len(paths)) as pool:
        responses = dict(zip(paths, pool.map(operator.post, paths), strict=True))
    for path, response in responses.items():
        assert '<html lang="es">' in response.text and 'href="/periodos"' in response.text, path
        is_empty_form_shown_again = 'class="error"' in response.text or response.status == 200
        assert is_empty_form_shown_again or re.search("No se cambió nada|no cambió nada", response.text), path
    assert "Para operadores:" in responses["/periodos/actual"].text


def test_booking_forms_keep_their_id_and_hide_the_servers_addresses(site, users):
    lecturer = Client(site.url, "en")
    lecturer.cookies = users[2].cookies
    lecturer.goto("/pedir/aula?aula=A-2&titulo=Talk&fecha=2026-08-26&desde=14:00&hasta=15:00&facultad=1&id=first")

    def is_refused():
        lecturer.click(lecturer.find("button.main, #again button"))
        return "/espera" not in lecturer.url

    wait_for(is_refused, "a refusal")
    assert_explained(lecturer, "this attempt booked nothing")
    assert lecturer.find("[name=id]")["value"] == "first"
    assert "tcp://" in (site.cluster.directory / "logs/web.log").read_text()
