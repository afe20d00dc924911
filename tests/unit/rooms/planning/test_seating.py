"""A class whose times or enrollment change gets a room with enough seats wherever one is free."""

from itertools import count
from pathlib import Path

import pytest

from nodes.rooms import principals
from nodes.rooms.clients.routing import SenderIdentity
from nodes.rooms.clients.sender import Sender
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.services.imports.list_import import ListImport
from ops.services.imports.log_access import LocalImportLog
from ops.services.imports.term_for_import import term_details
from ops.services.plans import Actor
from projections.rooms.planning.import_options import ImportOptions
from tests.laws.calls import Caller
from tests.laws.campus import TERM, run_command
from tests.laws.memory_server import crashing_after
from tests.unit.rooms.planning.office import WEEKS, day, ranged

HEADER = "Faculty,Course,Students,Hours,CRN\n"
ART = "1,Art,{},{},50001\n"
BIOLOGY = "{},Biology,45,{},50002\n"
CIVICS = "1,Civics,80,{},50003\n"
FULL_MONDAYS = BIOLOGY.format(1, "Mo 8-10") + CIVICS.format("Mo 8-10")


def send(office, rows, *options):
    return office.send(rows, *options, header=HEADER)


def rooms_on(office, weekday, course="Art"):
    return {room for week in WEEKS for room in office.rooms(course, day(week, weekday)) or ["none"]}


def change(office, *options, course="Art"):
    office.run("change", office.booking(course, None).transaction_id, *options)


def close(office, room, date, *options):
    office.run("room", "close", room, "--on", date, *options, "--move", "--allow-unplaced", "--reason", "repairs")


def crowd_art(office):
    """Art has 45 students in Small, because the other rooms are taken on Mondays."""
    send(office, FULL_MONDAYS + ART.format(20, "Mo 8-10"))
    send(office, FULL_MONDAYS + ART.format(45, "Mo 8-10"))
    assert rooms_on(office, "Mo") == {"Small"}


@pytest.mark.parametrize("by_hand", [False, True])
def test_added_weekday_gets_a_larger_room_that_is_taken_on_the_other(office, by_hand):
    crowd_art(office)
    if by_hand:
        change(office, "--when", "Mo Th 8-10")
    else:
        send(office, FULL_MONDAYS + ART.format(45, "Mo Th 8-10"))
    assert (rooms_on(office, "Mo"), rooms_on(office, "Th")) == ({"Small"}, {"Medium"})


def test_grown_class_gets_a_larger_room_on_the_weekday_that_has_one(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10"))
    send(office, FULL_MONDAYS + ART.format(45, "Mo Th 8-10"))
    assert (rooms_on(office, "Mo"), rooms_on(office, "Th")) == ({"Small"}, {"Medium"})


def test_grown_class_is_not_divided_if_a_plan_can_free_one_room_for_it(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10"))
    send(office, "1,Biology,20,Mo 8-10,50002\n" + CIVICS.format("Mo 8-10") + ART.format(45, "Mo Th 8-10"), "--move")
    assert (rooms_on(office, "Mo"), rooms_on(office, "Th")) == ({"Medium"}, {"Medium"})


def test_grown_class_does_not_move_for_the_one_date_on_which_a_room_is_free(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo 8-10"))
    office.cancel("Biology", day(4))
    send(office, FULL_MONDAYS + ART.format(45, "Mo 8-10"))
    assert rooms_on(office, "Mo") == {"Small"}


@pytest.mark.parametrize("by_hand", [False, True])
@pytest.mark.parametrize("weekday", ["Mo", "Tu"])
def test_new_hours_seat_each_meeting_that_a_closure_left_without_a_room(office, weekday, by_hand):
    send(office, ART.format(80, "Mo 8-10"))
    close(office, "Large", day(3), "--during", "Mo 8-12")
    close(office, "Large", day(5))
    close(office, "Large", day(5, "Tu"))
    if by_hand:
        change(office, "--when", f"{weekday} 14-16")
    else:
        send(office, ART.format(80, f"{weekday} 14-16"))
    assert [meeting.day for meeting in office.meetings("Art") if not meeting.rooms] == [day(5, weekday)]


def test_smaller_class_gets_a_room_on_each_date_that_has_one(office):
    send(office, ART.format(80, "Mo 8-10"))
    for room, week in ("Large", 3), ("Large", 5), ("Medium", 5):
        close(office, room, day(week))
    send(office, ART.format(45, "Mo 8-10"))
    assert [office.rooms("Art", day(week)) for week in (3, 4, 5)] == [["Medium"], ["Large"], []]


def test_seating_leaves_past_meetings_alone(office):
    send(office, ART.format(80, "Mo 8-10"))
    for week in 2, 5:
        close(office, "Large", day(week))
    office.advance(3, "We")
    send(office, ART.format(45, "Mo 8-10"))
    assert [office.rooms("Art", day(week)) for week in (2, 5)] == [[], ["Medium"]]


def test_room_that_a_seated_class_leaves_goes_to_a_change_that_waited_for_it(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10") + "1,Drama,20,Fr 8-10,50004\n")
    others = FULL_MONDAYS + "1,Ethics,80,Th 10-12,50005\n1,French,45,Th 10-12,50006\n"
    send(office, others + ART.format(20, "Mo Th 8-10") + "1,Drama,20,Fr 8-10,50004\n")
    send(office, others + ART.format(45, "Mo Th 8-10") + "1,Drama,20,Th 9-11,50004\n")
    assert (rooms_on(office, "Th"), rooms_on(office, "Th", "Drama")) == ({"Medium"}, {"Small"})


def test_spread_exam_gets_the_room_that_a_replacement_frees(office):
    header = "Faculty,Course,Students,Date,Hours,CRN\n"
    rows = f"1,Art,{{}},{day(4)},8:00-10:00,50001\n{{}},Biology,80,{day(4)},{{}},50002\n"
    office.send(rows.format(70, 1, "8:00-10:00"), "--spread", header=header)
    office.send(rows.format(150, 2, "14:00-16:00"), "--spread", "--replace", header=header)
    assert office.meetings("Art")[0].seats >= 150


def release(office, course, *options):
    office.run("release", office.booking(course, None).transaction_id, "--faculty", 1, *options, "--reason", "test")


def test_grown_class_gets_a_larger_room_once_one_is_free(office):
    crowd_art(office)
    release(office, "Biology")
    assert send(office, FULL_MONDAYS + ART.format(45, "Mo 8-10"))[-1] == "changed"
    assert rooms_on(office, "Mo") == {"Medium"}


def test_class_stays_in_a_small_room_to_which_it_was_moved(office):
    send(office, ART.format(45, "Mo 8-10"))
    office.run("room", "move", "Medium", "Small", "--reason", "ramp")
    office.send("1,Art,45,Mo 8-10,50001,Drawing\n", header="Faculty,Course,Students,Hours,CRN,Title\n")
    assert office.booking("Art", None).requirements.title == "Drawing"
    assert rooms_on(office, "Mo") == {"Small"}


@pytest.mark.parametrize("room", ["Large", ""])
def test_meeting_gets_the_room_of_its_class_once_that_is_free(office, room):
    when = "--when", f"{day(4)} 8-17", "--transaction-id"
    office.run("request", "Open day", 1, 0, "--faculty", 2, "--need", "Large", *when, "open-day")
    office.run("request", "Fair", 1, 0, "--faculty", 2, "--need", "Medium", *when, "fair")
    rows = ranged("Art", "Mo 8-10", students=45 if room else 80, room=room)
    office.send(rows, "--keep-rooms")
    assert rooms_on(office, "Mo") == {"Large", "none"}
    for booking_id in ("open-day", "fair"):
        office.run("release", booking_id, "--faculty", 2, "--reason", "cancelled")
    assert office.send(rows, "--keep-rooms") == ["changed"]
    assert rooms_on(office, "Mo") == {"Large"}


@pytest.mark.parametrize("values", [{}, {"students": 21}, {"students": 45}, {"room": "Large"}])
def test_room_that_was_released_by_hand_stays_released(office, values):
    office.send(ranged("Art", "Mo 8-10", room="Small"), "--keep-rooms")
    release(office, "Art", "--room", "Small", "--on", day(4))
    for room in ("Medium", "Large", "Small"):
        close(office, room, day(6))
    office.run("room", "reopen", "Small", "Medium", "Large", "--on", day(6), "--all", "--no-return", "--reason", "done")
    office.send(ranged("Art", "Mo 8-10", **{"room": "Small"} | values), "--keep-rooms")
    assert [meeting.day for meeting in office.meetings("Art") if not meeting.rooms] == [day(4)]


@pytest.mark.parametrize("options", [(), ("--keep-rooms",)])
def test_released_room_stays_released_in_a_replacement(office, options):
    header, row = "Faculty,Course,Students,Hours,CRN,Room\n", "{},Art,{},Mo 8-10,50001,Small\n"
    office.send(row.format(1, 20), *options, header=header)
    release(office, "Art", "--room", "Small", "--on", day(4))
    for students in (20, 21):
        assert office.send(row.format(2, students), *options, "--replace", header=header) == ["changed"]
        assert [meeting.day for meeting in office.meetings("Art") if meeting.rooms != ("Small",)] == [day(4)]
        assert office.rooms("Art", day(4)) == []


def interrupted_imports(office, rows, *options):
    """Yield once for each command of an import, on a copy of the term in which the import stopped before it."""
    Path("list.csv").write_text(HEADER + rows)
    campus = office.campus
    for call_count in count():
        office.campus = campus.copy().connect()
        with crashing_after(call_count):
            run_command("import", "list.csv", "--yes", *options)
            return
        yield call_count


@pytest.mark.parametrize("faculty", [1, 2])
def test_import_seats_the_classes_that_it_changed_before_an_interruption(office, faculty):
    """Art grows, or passes to another faculty, and then gets the room that Biology leaves."""
    send(office, FULL_MONDAYS + ART.format(20, "Mo 8-10"))
    if faculty == 2:
        change(office, "--seats", 45, "--on", day(4))
        art = "2,Art,20,Mo 8-10,50001\n"
    else:
        art = ART.format(45, "Mo 8-10")
    rows = art + BIOLOGY.format(2, "Tu 8-10") + CIVICS.format("Mo 8-10")
    for call_count in interrupted_imports(office, rows, "--replace"):
        send(office, rows, "--replace")
        assert [each for each in office.meetings("Art") if each.seats < each.size] == [], call_count
        assert office.meetings("Art", day(4))[0].size == 45
    assert call_count >= 4


def test_raised_enrollment_keeps_its_room_wherever_a_change_of_faculty_stops(office):
    send(office, ART.format(20, "Mo 8-10"))
    change(office, "--seats", 80, "--from", day(5))
    rows = "2,Art,20,Mo 8-10,50001\n"
    for call_count in interrupted_imports(office, rows, "--replace"):
        send(office, rows, "--replace")
        assert [each.size for each in office.meetings("Art")] == [20] * 4 + [80] * 6, call_count
        assert [each for each in office.meetings("Art") if each.seats < each.size] == [], call_count
    assert call_count >= 4


def stop_before_seating(office, rows):
    for _ in interrupted_imports(office, rows):
        if office.meetings("Art")[0].size == 45:
            break
    assert rooms_on(office, "Th") == {"Small"}


GROWN = FULL_MONDAYS + ART.format(45, "Mo Th 8-10")


def test_continued_import_reports_its_seating_and_is_undone_as_one(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10"))
    before = office.meetings("Art")
    stop_before_seating(office, GROWN)
    office.cancel("Biology", day(4))
    assert send(office, GROWN) == ["unchanged", "unchanged", "changed"]
    assert set(office.results[-1]["rooms"]) == {"Small", "Medium"}
    assert rooms_on(office, "Th") == {"Medium"}
    office.run("undo-import", "--yes")
    assert office.meetings("Art") == before


def import_as_faculty(rows, **fields):
    caller = Caller("")
    options = ListOptions(TERM, caller.config.faculty_names(), details=term_details(caller.history, None, TERM))
    listed = read_list((HEADER + rows).encode(), options)
    actor = Actor.with_key(principals.faculty(1))
    job = ListImport(
        LocalImportLog(caller.log), caller.config, actor, TERM, listed, ImportOptions(replaces=None), **fields
    )
    assert job.plan().options.is_past_locked
    sender = Sender(caller.config, SenderIdentity(principals.faculty(1)))
    job.send(job.prepare_submission(sender), is_unattended=True)


def test_faculty_continues_an_import_while_the_past_is_locked(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10"))
    office.run("term", "rules", TERM, "--lock-past")
    office.advance(2, "We")
    with crashing_after(2):
        import_as_faculty(GROWN)
    [meeting] = office.meetings("Art", day(3, "Th"))
    assert (meeting.size, meeting.rooms) == (45, ("Small",))
    import_as_faculty(GROWN, has_faculty_key=lambda _: False)
    assert rooms_on(office, "Th") == {"Small"}
    import_as_faculty(GROWN)
    assert [office.rooms("Art", day(week, "Th")) for week in (1, 3)] == [["Small"], ["Medium"]]


def test_later_version_of_the_list_seats_the_classes_of_an_interrupted_import(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10"))
    stop_before_seating(office, GROWN)
    office.cancel("Art", day(4))
    office.campus.connect("2035-08-27 09:00")
    send(office, "2,Drama,20,Fr 8-10,50004\n", "--list", "workshops")
    assert rooms_on(office, "Th") == {"Small"}
    send(office, GROWN + "1,Ethics,20,Fr 10-12,50005\n")
    assert rooms_on(office, "Th") == {"Medium"}


def test_class_that_was_moved_back_to_its_small_room_stays(office):
    send(office, FULL_MONDAYS + ART.format(20, "Mo Th 8-10"))
    send(office, GROWN)
    office.run("room", "move", "Medium", "Small", "--during", "Th 8-10", "--reason", "ramp")
    send(office, GROWN)
    assert rooms_on(office, "Th") == {"Small"}
