"""A row that another row's booking serves is reported with the rooms of its own meetings."""

from tests.unit.rooms.planning.office import KEEP, WEEKLY, book_and_reschedule, dated, day, ranged, rooms_written_back

MAKE_UP = dated("Art", "We 14-16", [4])


def reported_rooms(office):
    return [result["rooms"] for result in office.results]


def test_rescheduled_meeting_has_its_own_room(office):
    book_and_reschedule(office)
    office.run("room", "move", "Small", "Large", "--reason", "noise", "--on", day(4, "We"))
    office.send(WEEKLY + MAKE_UP, *KEEP)
    assert reported_rooms(office) == [["Small", "Large"], ["Large"]]
    assert rooms_written_back() == ["Small", "Large"]


def test_cancelled_make_up_has_no_room(office):
    book_and_reschedule(office)
    office.cancel("Art", day(4, "We"))
    assert office.send(WEEKLY + MAKE_UP, *KEEP) == ["unchanged", "unchanged"]
    assert [result["status"] for result in office.results] == ["ACCEPTED", "CANCELED"]
    assert reported_rooms(office) == [["Small"], []]
    assert rooms_written_back() == ["Small", ""]


def test_finished_part_of_a_released_booking_has_only_the_room_in_which_it_met(office):
    office.send(WEEKLY, *KEEP)
    office.advance(5)
    office.run("room", "move", "Small", "Large", "--reason", "noise")
    office.advance(7)
    office.send(ranged("Law", "Tu 8-10"), *KEEP)
    office.send(ranged("Art", "Mo 8-10", (1, 4), room="Small"), *KEEP)
    assert reported_rooms(office) == [["Small"]]
    assert rooms_written_back() == ["Small"]
