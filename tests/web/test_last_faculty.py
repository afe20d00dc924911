"""The faculty that the request form preselects for a lecturer."""

import pytest

from ops.web.rooms.pages.bookings import booking
from tests.web.requesters import TERM, ProxyClient, ask, open_term, proxied_site

FORM = "/pedir/aula?fecha=2026-08-27&desde=14:00"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c")) as running:
        open_term(running)
        path = running.cluster.directory / "rooms.csv"
        rooms = [f"A-{number},Aula,40," for number in range(1, 10)]
        path.write_text("\n".join(["room,building,seats,faculty", *rooms, "A-10,Aula,40,1", "Study,Library,8,"]))
        running.run("term", "open", TERM, "--rooms", path, "--yes")
        yield running


@pytest.fixture(scope="module")
def lecturer(site):
    """Return a lecturer who asked faculty 1, and then faculty 2."""
    client = ProxyClient(site, "ana@example.edu")
    ask(client, "A-1", "First", facultad="1")
    ask(client, "A-2", "Second", facultad="2")
    return client


def preselected_faculty(client, url):
    client.goto(url)
    return client.value("#facultad")


@pytest.mark.parametrize("url", ["/pedir/aula", f"{FORM}&aula=A-3"])
def test_faculty_of_the_latest_own_request_is_preselected(site, lecturer, url):
    assert preselected_faculty(lecturer, url) == "2"
    assert preselected_faculty(ProxyClient(site, "bo@example.edu"), url) == ""


def test_faculty_in_the_address_wins(lecturer):
    assert preselected_faculty(lecturer, f"{FORM}&facultad=1") == "1"


def test_reserved_room_preselects_its_own_faculty(lecturer):
    assert preselected_faculty(lecturer, f"{FORM}&aula=A-10") == "1"


def test_removed_faculty_is_not_preselected(lecturer, monkeypatch):
    monkeypatch.setattr(booking, "ordered_faculties", lambda *_: {1: "Science", 3: "Law"})
    assert preselected_faculty(lecturer, FORM) == ""
    assert "facultad" not in lecturer.url
