"""Fixtures for a term in which a list has a section that finds no room."""

from itertools import count
from uuid import uuid4

import pytest

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}
NUMBERS = count(1)
ROOMS = "Room,Building,Seats,Equipment\nA-1,A,48,\nA-2,A,120,projector\n"
COURSES = "Faculty,Course,Students,Hours\n1,History,110,Tu 10-12\n1,Health,101,Tu 10-12\n"
STATUSES = {
    "draft": ("--open-to", "operators", "--no-publish"),
    "draft for faculties": ("--open-to", "faculties", "--no-publish"),
    "published": ("--open-to", "operators", "--publish"),
    "open to faculties": ("--open-to", "faculties", "--publish"),
    "open to everyone": ("--open-to", "everyone", "--publish"),
}
"""The options of `term rules` for each status of a term."""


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
        return site.run("import", tmp_path / "list.csv", "--term", term, "--yes", code=code)

    return send


def _book(site, term, name, when, seats):
    """Book a room for faculty 2, by default the large one. Return the function that cancels the booking."""
    booking = str(uuid4())
    options = "--faculty", 2, "--term", term, "--when", when, "--seats", seats, "--transaction-id", booking
    site.run("request", name, 1, 0, *options)
    return lambda: site.run("release", booking, "--faculty", 2, "--reason", "cancelled")


@pytest.fixture
def book_event(site, term):
    return lambda day, name="Open day", seats=100: _book(site, term, name, f"{day} 9-13", seats)


@pytest.fixture
def book_weekly(site, term):
    return lambda when, seats=100: _book(site, term, "Weekly", when, seats)


@pytest.fixture
def open_denial(browse, term):
    def open_page(*principals, language="en"):
        page = browse(f"/hoy?periodo={term}", *principals, language=language)
        page.click(page.find("#no_room-action"))
        return page

    return open_page
