"""The university's name in the header, and the lecturers' menu."""

import pytest
from icalendar import Calendar

from ops.web.authentication import UserSessions
from tests.process.running_cluster import aulario, find_free_base_port
from tests.web.in_process import in_process_cluster
from tests.web.requesters import linked_requester, open_term
from tests.web.site import Site

UNIVERSITY = 'Universidad Pedagógica y Tecnológica "Francisco José de Caldas" <b>Sede</b> Bogotá & Tunja'


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a", encoding="utf-8") as file:
        file.write(f"\n[web]\nuniversity = '{UNIVERSITY}'\n")
    with in_process_cluster(directory) as cluster:
        site = Site(cluster)
        open_term(site)
        yield site


@pytest.mark.parametrize(("path", "signed_in"), [("/hoy", True), ("/entrar", False)])
def test_name_is_text_in_the_header_and_the_title(browse, check_look, path, signed_in):
    page = browse(path, signed_in=signed_in)
    assert page.text("header .university") == UNIVERSITY
    assert page.text("head title").endswith(f" · Aulario · {UNIVERSITY}")
    check_look(page, f"university-{path[1:]}")


def test_name_is_in_the_title_of_a_feed(site, browse):
    sessions = UserSessions(site.cluster.config, site.cluster.directory)
    _, path, _ = sessions.grants.create_feed("room", "A-1", "", None)
    feed = Calendar.from_ical(browse("/hoy").get(path).content)
    assert feed["X-WR-CALNAME"] == f"A-1 · {UNIVERSITY}"


@pytest.mark.parametrize("label", ["My week", "Timetable", "Free now", "Ask for a room"])
def test_lecturers_menu_marks_the_entry_that_was_opened(site, label):
    page = linked_requester(site, "ana@example.edu")
    page.click(page.find("header nav a", label))
    assert page.texts("header [aria-current]") == [label]
    assert page.url.endswith("/aulas?desde=ahora") == (label == "Free now")


@pytest.mark.parametrize("path", ["/aulas?desde=14:00", "/aulas/semana?aula=A-1", "/aulas/buscar?q=A-1"])
def test_other_schedules_belong_to_the_timetable(site, path):
    page = linked_requester(site, "ana@example.edu")
    page.goto(path)
    assert page.texts("header [aria-current]") == ["Timetable"]


@pytest.mark.parametrize("language", ["en", "es"])
def test_lecturers_menu_fits_on_one_line_of_a_phone(site, visit, language):
    client = linked_requester(site, "ana@example.edu", language)
    client.goto("/aulas?desde=ahora")
    page = visit.show(client)
    visit.check_look(page, "lecturer-menu")
    page.set_viewport_size({"width": 390, "height": 844})
    assert len({link.bounding_box()["y"] for link in page.locator("header nav a").all()}) == 1
