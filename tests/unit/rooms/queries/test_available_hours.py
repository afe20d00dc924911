"""The used and the available hours of the utilization report cover the same days."""

from datetime import timedelta
from pathlib import Path

import pytest

from projections.rooms.queries.utilization import UtilizationQuery
from tests.laws.campus import ROOM_LIST, TERM
from tests.unit.rooms.planning.office import KEEP, day, opened_office, ranged

ALL_DAY = "Mo Tu We Th Fr 8-20"


@pytest.fixture
def office():
    with opened_office() as office:
        office.send(ranged("Art", ALL_DAY, room="Small"), *KEEP)
        yield office


def hours_by_room(office):
    """Return the used and available hours per week."""
    rooms = UtilizationQuery(office.campus.history, TERM).by_room()
    return {room.id: (use.used / 60, use.open / 60) for room, use in rooms.items()}


def list_rooms(office, rooms):
    Path("rooms.csv").write_text(rooms)
    office.run("term", "open", TERM, "--rooms", "rooms.csv", "--not-renamed", "--yes")


def test_bookings_and_closures_in_a_break_do_not_count(office):
    office.run("term", "dates", TERM, day(1), day(10, "Fr"), "--pause", f"{day(10)}..{day(10, 'Fr')} Exams")
    office.run("request", "Exam", 1, 0, "--faculty", 1, "--need", "Small", "--when", f"{day(10)} 8-20")
    office.run("room", "close", "Small", "--on", day(10, "Tu"), "--reason", "Paint")
    assert hours_by_room(office)["Small"] == (60, 60)


def test_weekday_without_classes_is_not_available():
    with opened_office() as office:
        office.run("term", "dates", TERM, day(1), day(1, "We"))
        assert hours_by_room(office)["Small"] == (0, 36)


def test_cancelled_meeting_leaves_its_hours_available(office):
    office.cancel("Art", day(3))
    assert hours_by_room(office)["Small"] == (58.8, 60)


def test_room_counts_only_while_it_is_listed(office):
    office.advance(6)
    list_rooms(office, ROOM_LIST + "New,30,room,\n")
    office.send(ranged("Law", ALL_DAY, room="New"), *KEEP)
    list_rooms(office, ROOM_LIST.replace("Small", "Other") + "New,30,room,\n")
    hours = hours_by_room(office)
    assert [hours[room] for room in ("Small", "New", "Other", "Large")] == [(30, 30), (30, 30), (0, 30), (0, 60)]


def test_added_room_with_earlier_meetings_was_always_available(office):
    office.advance(6)
    list_rooms(office, ROOM_LIST + "New,30,room,\n")
    office.run("request", "Law", 1, 0, "--faculty", 1, "--need", "New", "--when", "Mo 8-10", "--weeks", "1-10")
    assert hours_by_room(office)["New"] == (2, 60)


def test_exchanged_day_counts_under_the_weekday_whose_classes_meet():
    with opened_office() as office:
        saturday = day(3) + timedelta(days=5)
        office.run("term", "dates", TERM, "--pause", f"{day(2)} Holiday", "--exchange", day(2), saturday)
        office.run("request", "Talk", 1, 0, "--faculty", 1, "--need", "Small", "--when", f"{saturday} 8-9")
        by_hour = UtilizationQuery(office.campus.history, TERM).by_hour()
        # It takes one of four rooms on one of ten Mondays.
        assert {hour: fraction for hour, fraction in by_hour.items() if fraction} == {(0, 8): 1 / 40}
