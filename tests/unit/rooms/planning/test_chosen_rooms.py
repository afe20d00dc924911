"""A plan moves only the bookings whose rooms Aulario chose."""

import pytest

from tests.laws.calls import make_call
from tests.unit.rooms.planning.office import day

HEADER = "Faculty,Course,Section,Students,Hours\n"
ART = "{},Art,1,20,Mo 8-10\n"
BOTANY = "1,Botany,1,80,Mo 8-10\n"


def send(office, rows, *options):
    return office.send(rows, *options, header=HEADER)


def rooms(office, *courses):
    return [office.rooms(course, day(5)) for course in courses]


def move_art_to_large(office):
    send(office, ART.format(1))
    office.run("room", "move", "Small", "Large", "--reason", "wheelchair")


@pytest.mark.parametrize("is_running", [False, True])
def test_class_that_was_moved_by_hand_stays(office, is_running):
    if is_running:
        office.advance(2)
    move_art_to_large(office)
    send(office, ART.format(1) + BOTANY, "--move")
    assert rooms(office, "Art", "Botany") == [["Large"], []]


def test_replace_lets_the_plan_reverse_a_move(office):
    move_art_to_large(office)
    send(office, ART.format(1) + BOTANY, "--move", "--replace")
    assert rooms(office, "Art", "Botany") == [["Small"], ["Large"]]


def test_class_whose_room_was_planned_moves(office):
    send(office, "1,Art,1,80,Mo 8-10\n")
    send(office, ART.format(1) + BOTANY, "--move")
    assert rooms(office, "Art", "Botany") == [["Small"], ["Large"]]


def test_replacement_stays_in_the_room_that_was_chosen_for_its_predecessor(office):
    move_art_to_large(office)
    assert send(office, ART.format(2) + BOTANY, "--move")[0] == "changed"
    assert office.booking("Art", day(5)).faculty_id == 2
    assert rooms(office, "Art", "Botany") == [["Large"], []]


@pytest.mark.parametrize("options", [(), ("--replace",)])
def test_room_that_was_booked_by_name_stays(office, options):
    outcome = make_call("book_rooms", "", "seminar", "Seminar 1", ["Large"], {"seats": 20, "when": "Mo 8-10"})
    assert outcome.status == 0
    send(office, BOTANY, "--move", *options)
    assert rooms(office, "Seminar", "Botany") == [["Large"], []]


def test_booking_by_hand_moves_if_it_named_no_room(office):
    words = "--faculty", 1, "--group", 1, "--when", "Mo 8-10", "--transaction-id", "seminar"
    office.run("request", "Seminar", 1, 0, "--seats", 80, *words)
    office.run("change", "seminar", "--seats", 20)
    send(office, BOTANY, "--move")
    assert rooms(office, "Seminar", "Botany") == [["Small"], ["Large"]]


@pytest.mark.parametrize(("students", "room"), [(40, "Small"), (45, "Medium")])
def test_small_room_that_was_chosen_stays_until_the_class_grows(office, students, room):
    rows = "1,Art,1,{},Mo 8-10\n1,Civics,1,{},Mo 8-10\n" + BOTANY
    send(office, "1,Art,1,40,Mo 8-10\n")
    office.run("room", "move", "Medium", "Small", "--reason", "close to the office")
    send(office, rows.format(40, 45))
    send(office, rows.format(students, 20), "--move")
    assert rooms(office, "Art") == [[room]]
