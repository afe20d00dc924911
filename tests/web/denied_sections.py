"""Fixtures for a term in which a list has a section that finds no room."""

from itertools import count

import pytest

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}
NUMBERS = count(1)
ROOMS = "Room,Building,Seats,Equipment\nA-1,A,48,\nA-2,A,120,projector\n"
COURSES = "Faculty,Course,Students,Hours\n1,History,110,Tu 10-12\n1,Health,101,Tu 10-12\n"


@pytest.fixture
def term(site, tmp_path):
    name = f"T{next(NUMBERS)}"
    (tmp_path / "rooms.csv").write_text(ROOMS.replace("A", name))
    site.run("term", "open", name, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", name, "2026-08-24", "2026-11-13", "--pause", "2026-11-02 Holiday")
    return name


@pytest.fixture
def import_list(site, term, tmp_path):
    def send(content=COURSES, code=1):
        (tmp_path / "list.csv").write_text(content)
        return site.run("request", "--file", tmp_path / "list.csv", "--term", term, "--yes", code=code)

    return send


@pytest.fixture
def open_denial(browse, term):
    def open_page(*principals, language="en"):
        page = browse(f"/hoy?periodo={term}", *principals, language=language)
        page.click(page.find("#no_room-action"))
        return page

    return open_page
