"""Titles that name a course or a room only in a file that has no other column for it."""

import pytest

from ops.lists.answers.meanings import Answers
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.lists.rooms import read_rooms
from tests.unit.ops.lists.files import workbook


def courses(data, *roles):
    parsed = read_list(data, ListOptions("T", {1: "Arts"}, faculty_id=1), Answers(roles=roles))
    return [request.program for request in parsed.requests]


@pytest.mark.parametrize(
    "data",
    [
        b"Module Title,Day,Time\nLaw,Mo,8-10\n",
        b"Autumn;draft\nMODULE_TITLE;Time\nLaw;Mo 8-10\n",
        b"Module Name,Students\nLaw,20\n",
    ],
)
def test_module_title_names_the_course(data):
    assert courses(data) == ["Law"]


@pytest.mark.parametrize(
    ("title", "roles"), [("Code", []), ("Title", []), ("Module Code", []), ("Unit", [("Unit", "program")])]
)
def test_module_title_is_unused_beside_another_name(title, roles):
    assert courses(f"Module Title,{title},Day,Time\nLaw,L100,Mo,8-10\n".encode(), *roles) == ["L100"]


def test_module_title_can_be_marked_as_unused():
    with pytest.raises(InvalidImportFile, match="program"):
        courses(b"Module Title,Day,Time\nLaw,Mo,8-10\n", ("Module Title", "-"))


def test_module_title_does_not_change_the_choice_of_a_sheet():
    modules = [["Module Title", "Day", "Time"], ["Law", "Mo", "8-10"], ["Art", "Tu", "8-10"]]
    assert courses(workbook(modules, [["Course", "Time"], ["Music", "We 8-10"]])) == ["Music"]


@pytest.mark.parametrize(
    ("data", "room"),
    [
        (b"Venue Name,Capacity\nOld Hall,80\n", "Old Hall"),
        (b"Building,Venue Name,Capacity\nNorth,Old Hall,80\n", "Old Hall"),
        (b"Venue Name,Code,Capacity\nOld Hall,H7,80\n", "H7"),
    ],
)
def test_venue_name_is_the_last_choice_for_a_room(data, room):
    assert [(each.id, each.seats) for each in read_rooms(data).rooms] == [(room, 80)]
