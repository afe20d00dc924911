"""A list takes no seats from the dates on which a class has a higher enrollment."""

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


def sizes_and_rooms(office, weekday="Mo"):
    meetings = [office.meetings("Art", day(week, weekday))[0] for week in (3, 4, 5)]
    return [f"{meeting.size} {' '.join(meeting.rooms)}" for meeting in meetings]


def change(office, *options):
    office.run("change", office.booking("Art", day(1)).transaction_id, *options)


@pytest.mark.parametrize("faculty", [None, 1, 2], ids=["by hand", "amended", "replaced"])
def test_enrollment_of_one_date_follows_its_meeting_to_another_weekday(office, faculty):
    book_with_guests(office)
    if faculty is None:
        change(office, "--when", "Tu 8-10")
    else:
        send(office, faculty, "Tu 8-10", "--replace")
    assert sizes_and_rooms(office, "Tu") == ["20 Small", "80 Large", "20 Small"]


@pytest.mark.parametrize("faculty", [1, 2])
def test_enrollment_follows_a_rescheduled_meeting(office, faculty):
    book_with_guests(office)
    office.reschedule("Art", day(4), f"{day(4, 'Fr')} 14-16")
    send(office, faculty, "Tu 8-10", "--replace")
    [meeting] = office.meetings("Art", day(4, "Fr"))
    assert (meeting.size, meeting.rooms) == (80, ("Large",))


def test_meeting_is_rescheduled_and_resized_in_one_change(office):
    send(office, 1, "Mo 8-10")
    change(office, "--on", day(4), "--when", f"{day(4, 'Fr')} 14-16", "--seats", 80)
    assert [(each.day, each.rooms) for each in office.meetings("Art") if each.size > 20] == [(day(4, "Fr"), ("Large",))]


@pytest.mark.parametrize(("week", "new_week", "size"), [(3, 4, 80), (4, 3, 20)])
def test_meeting_that_moves_to_the_day_of_another_leaves_its_enrollment_alone(office, week, new_week, size):
    book_with_guests(office)
    office.reschedule("Art", day(week), f"{day(new_week)} 14-16")
    assert [meeting.size for meeting in office.meetings("Art", day(new_week))] == [size, size]


@pytest.mark.parametrize(("faculty", "weekday"), [(1, "Tu"), (2, "Mo"), (2, "Tu")])
def test_only_the_larger_meetings_have_the_large_room(office, faculty, weekday):
    send(office, 1, "Mo 8-10")
    change(office, "--seats", 80, "--from", day(5))
    send(office, faculty, f"{weekday} 10-12", "--replace")
    assert sizes_and_rooms(office, weekday) == ["20 Small", "20 Small", "80 Large"]


def test_new_faculty_needs_no_second_room_for_the_larger_meetings(office):
    send(office, 1, "Mo 8-10")
    change(office, "--seats", 80, "--from", day(5))
    assert send(office, 2, "Mo 8-10", "--replace") == ["changed"]
    assert sizes_and_rooms(office, "Mo") == ["20 Small", "20 Small", "80 Large"]


def test_smaller_meetings_take_no_large_room_if_their_former_one_is_taken(office):
    send(office, 1, "Mo 8-10")
    change(office, "--seats", 80, "--from", day(5))
    office.run("request", "Talks", 1, 0, "--faculty", 1, "--need", "Small", "--when", "Mo 10-12")
    send(office, 2, "Mo 10-12", "--replace")
    assert sizes_and_rooms(office, "Mo") == ["20 Medium", "20 Medium", "80 Large"]


def test_added_weekday_prefers_the_room_that_most_meetings_have(office):
    send(office, 1, "Mo 8-10")
    change(office, "--seats", 80, "--from", day(9))
    send(office, 1, "Mo Th 8-10")
    assert sizes_and_rooms(office, "Th") == ["20 Small"] * 3
    assert office.rooms("Art", day(9, "Th")) == ["Large"]


@pytest.mark.parametrize("faculty", [1, 2])
@pytest.mark.parametrize("dates", ["--on", "--from"])
def test_row_that_agrees_with_some_dates_applies_to_all_coming_meetings(office, faculty, dates):
    send(office, 1, "Mo 8-10")
    change(office, "--seats", 45, dates, day(5))
    office.advance(2, "We")
    rows = f"1,Biology,20,Fr 8-10,,50002\n{faculty},Art,45,Mo 8-10,,50001\n"
    assert office.send(rows, header=HEADER) == ["new", "changed"]
    assert [meeting.size for meeting in office.meetings("Art")] == [20] * 2 + [45] * 8
    assert all(meeting.seats >= meeting.size for meeting in office.meetings("Art"))


def test_row_conflicts_with_an_enrollment_that_no_list_states(office):
    book_with_guests(office)
    assert send(office, 1, "Mo 8-10", students=85) == ["conflicting"]
    assert sizes_and_rooms(office) == ["20 Small", "80 Large", "20 Small"]
