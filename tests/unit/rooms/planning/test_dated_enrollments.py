"""A list takes no seats from the dates on which a class has a higher enrollment."""

from __future__ import annotations

import pytest

from tests.unit.rooms.planning.office import day

HEADER = "Faculty,Course,Students,Hours,Room,CRN\n"


def send(office, faculty, hours, *options, room="", students=20):
    return office.send(f"{faculty},Art,{students},{hours},{room},50001\n", *options, header=HEADER)


def book_with_guests(office, *options, room="", guests=80):
    """Art has 20 students, and more in week 4."""
    send(office, 1, "Mo 8-10", *options, room=room)
    office.run("change", office.booking("Art", day(4)).transaction_id, "--seats", guests, "--on", day(4))
    office.advance(2, "We")


def rooms(office):
    return [office.rooms("Art", day(week)) for week in (3, 4, 5)]


@pytest.mark.parametrize("hours", ["Mo 8-10", "Mo 10-12"])
@pytest.mark.parametrize(("guests", "room"), [(45, "Medium"), (80, "Large"), (200, "Small")])
def test_new_faculty_gets_a_room_for_that_date(office, hours, guests, room):
    book_with_guests(office, guests=guests)
    send(office, 2, hours, "--replace")
    assert office.booking("Art", day(4)).faculty_id == 2
    assert rooms(office) == [["Small"], [room], ["Small"]]
    assert [office.meetings("Art", day(week))[0].size for week in (3, 4, 5)] == [20, guests, 20]


def test_new_faculty_gets_a_large_room_until_the_class_shrinks(office):
    send(office, 1, "Mo 8-10", students=80)
    office.run("change", office.booking("Art", day(4)).transaction_id, "--seats", 20, "--from", day(5))
    office.advance(2, "We")
    send(office, 2, "Mo 10-12", "--replace", students=80)
    assert rooms(office) == [["Large"], ["Large"], ["Small"]]


@pytest.mark.parametrize(("faculty", "hours"), [(1, "Mo 8-10"), (2, "Mo 9-11"), (2, "Mo 10-12")])
def test_named_room_is_taken_except_on_the_date_for_which_it_is_too_small(office, faculty, hours):
    book_with_guests(office, "--keep-rooms", room="Large")
    send(office, faculty, hours, "--keep-rooms", "--replace", room="Medium")
    assert [result["status"] for result in office.results] == ["ACCEPTED"]
    assert rooms(office) == [["Medium"], ["Large"], ["Medium"]]


@pytest.mark.parametrize(("faculty", "hours"), [(1, "Mo 8-10"), (2, "Mo 10-12")])
def test_undo_returns_every_date_to_its_room(office, faculty, hours):
    book_with_guests(office, "--keep-rooms", room="Large")
    before = [(meeting.time, meeting.rooms, meeting.size) for meeting in office.meetings("Art")]
    send(office, faculty, hours, "--keep-rooms", "--replace", room="Medium")
    office.run("undo-import", "--yes")
    assert [(meeting.time, meeting.rooms, meeting.size) for meeting in office.meetings("Art")] == before
