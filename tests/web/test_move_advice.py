"""The advice to move another class leads to a form with the suitable rooms, and back to the class without a room."""

import pytest

from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import open_denial as open_denial
from tests.web.denied_sections import term as term


@pytest.fixture
def open_move_form(site, term, import_list, open_denial, tmp_path):
    """Art has the only room that is large enough for Health. Of the free rooms, only the last one suits Art."""
    rooms = "Room,Building,Seats,Equipment\nX-0,A,10,piano\nX-1,A,48,\nX-2,B,120,piano\nX-3,C,48,piano\n"
    (tmp_path / "rooms.csv").write_text(rooms.replace("X", term))
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    import_list("Faculty,Course,Students,Hours,Needs\n1,Art,30,Tu 10-12,piano\n", code=0)
    site.run("room", "move", f"{term}-3", f"{term}-2", "--term", term, "--reason", "test")
    site.run("request", "Health", 1, 0, "--faculty", 1, "--term", term, "--when", "Tu 10-12", "--seats", 101, code=1)

    def open_form(language="en"):
        page = open_denial(language=language)
        page.click(page.find("#remedies a"))
        return page

    return open_form


def test_suitable_rooms_come_first(term, open_move_form):
    page = open_move_form()
    assert [box["value"] for box in page.find_all("[name=elegida]")] == ["", f"{term}-3", f"{term}-0", f"{term}-1"]
    assert page.count("#unsuitable:not([open]) [name=elegida]") == 2


def test_move_returns_to_the_class_without_a_room(term, open_move_form):
    page = open_move_form()
    page.click("Show rooms for these times")
    page.submit()
    page.submit()
    assert page.text("h1") == "Health has no room"
    assert page.text("#moved").startswith("Art: ")
    assert page.text("#remedies span") == f"{term}-2 is free now."
    page.click(page.find("#moved a"))
    page.submit()
    page.click("Show the booking")
    assert page.texts("#remedies span")[0] == f"Move Art to {term}-3: that frees {term}-2."


@pytest.mark.parametrize("value", ["//example.org", "/hoy", "99999999", "-1"])
def test_only_the_number_of_a_request_is_followed(open_move_form, value):
    page = open_move_form()
    page.find("[name=para]").node.attrs["value"] = value
    page.submit()
    preview_url = page.url
    page.submit()
    assert page.url == preview_url


def test_pages_look_right(open_move_form, check_look):
    page = open_move_form("es")
    check_look(page, "move-advice-form")
    page.submit()
    page.submit()
    check_look(page, "move-advice-return")
