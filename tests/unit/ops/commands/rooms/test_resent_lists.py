"""Lists that divide and combine their sections. The classrooms are Small (30 seats), Medium (50) and Large (90)."""

from contextlib import contextmanager
from datetime import date
from pathlib import Path
from unittest.mock import patch

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.laws.campus import TERM, Campus, opened_campus, run_command
from tests.laws.memory_server import MemoryConnection, crashing_after
from tests.laws.timetable import read_timetable

pytestmark = pytest.mark.slow

KEEP, COMPLETE, COMBINE = "--keep-rooms", "--release-missing", "--cross-listed"
WHOLE = "1,Art,01,20,Mo 8-10,Small", "1,Art,01,20,Th 8-10,Small"
DIVIDED = "1,Art,01,20,Mo 8-10,Small", "1,Art,01,20,Th 8-10,Medium"
SHARED = "1,Art,01,20,Mo 8-10,Large", "2,Bio,01,25,Mo 8-10,Large"
OTHERS = "1,Law,01,20,Fr 8-10,Small", "2,Zoo,01,20,Fr 8-10,Medium"
BIG = "1,Art,01,80,Mo 8-10,Large", "1,Art,01,80,Th 8-10,Large"
BIG_DIVIDED = "1,Art,01,80,Mo 8-10,Large", "1,Art,01,80,Th 8-11,"


@pytest.fixture(autouse=True)
def campus():
    with opened_campus() as campus:
        yield campus
        assert check_rooms(campus.driver.batches) == []


def send(rows, *options):
    Path("list.csv").write_text("\n".join(("Faculty,Course,Section,Students,Hours,Room,Instructor", *rows)))
    return run_command("import", "list.csv", "--yes", *options, "-o", "json")


def changes(rows, *options):
    return [row["change"] for row in send(rows, *options).rows]


def meetings():
    return read_timetable(Campus.current.history)


def week():
    """Return the meetings from Monday to Thursday of the second week."""
    own = (each for each in meetings() if date(2035, 9, 10) <= each.day <= date(2035, 9, 13))
    return [f"{each.section[:3]} {each.day:%a} {' '.join(each.rooms) or 'none'}" for each in own]


def without_room():
    return [row["section"] for row in run_command("today", "-o", "json").rows if row["kind"] == "no_room"]


def by_hand(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome


def assert_settled(rows, *options):
    seq = Campus.current.history.seq
    assert set(changes(rows, *options)) == {"unchanged"}
    assert Campus.current.history.seq == seq


@contextmanager
def competing_request(hours, *, before_request):
    """Let another class take Large just before the import's request with this number."""
    requests = []

    def compete(request):
        if isinstance(request, Reserve):
            requests.append(request)
            if len(requests) == before_request:
                fit = Requirements(80, hours=parse_meeting_times([hours]), group="01")
                Campus.current.driver.do(
                    Reserve("rival", 2, "Faculty 2", 99, "Rival", TERM, 1, 0, fit=fit, accept=True)
                )

    with patch.object(MemoryConnection, "before_call", staticmethod(compete)):
        yield


# -- Dividing and joining


@pytest.mark.parametrize("options", [(KEEP,), (KEEP, COMPLETE)])
def test_section_is_divided_joined_and_undone(options):
    send(WHOLE, *options)
    monday, thursday = send(DIVIDED, *options).rows
    assert week() == ["Art Mon Small", "Art Thu Medium"]
    assert monday["meetings"] == [] and len(thursday["meetings"]) == 1
    assert_settled(DIVIDED, *options)
    assert_settled(DIVIDED)
    assert changes(WHOLE, *options) == ["changed"]
    assert week() == ["Art Mon Small", "Art Thu Small"]
    by_hand("undo-import", "--yes")
    assert week() == ["Art Mon Small", "Art Thu Medium"]


@pytest.mark.parametrize("calls", range(2, 8))
def test_cancelled_date_passes_to_its_own_part_even_after_a_crash(calls):
    booking_id = send(WHOLE, KEEP).rows[0]["transaction_id"]
    by_hand("release", booking_id, "--faculty", 1, "--on", "2035-09-10", "--reason", "ill")
    with crashing_after(calls):
        send(DIVIDED, KEEP)
    send(DIVIDED, KEEP)
    assert (week(), len(meetings())) == (["Art Thu Medium"], 11)


def test_room_changed_for_one_date_passes_to_its_part():
    send(WHOLE, KEEP)
    by_hand("room", "move", "Small", "Large", "--on", "2035-09-10", "--reason", "guest")
    assert changes(DIVIDED, KEEP, COMPLETE) == ["changed"] * 2
    assert week() == ["Art Mon Large", "Art Thu Medium"]


def test_refused_part_leaves_the_old_booking_alone(campus):
    send(WHOLE, KEEP)
    before = meetings()
    assert changes((WHOLE[0], "1,Art,01,200,Th 8-10,Large"), KEEP, COMPLETE) == ["unplaced"] * 2
    assert (meetings(), len(campus.driver.events("Reserved"))) == (before, 1)


def test_denied_section_stays_under_today_until_its_new_class_has_a_room():
    rows = "1,Law,01,80,Mo 8-10,Large", "1,Art,01,60,Mo 8-10,Small", "1,Bio,01,20,Mo 8-10,Small"
    send(rows)
    send(rows, COMBINE, COMPLETE)
    assert without_room() == ["Art 01"]
    send(rows[1:], COMBINE, COMPLETE)
    assert (week(), without_room()) == (["Art Mon Large", "Bio Mon Large"], [])


def test_parallel_class_stays_with_its_instructor():
    first, _ = send(("1,Art,01,20,Mo 8-10,Small,Gil", "1,Art,01,20,Mo 8-10,Medium,Sol"), KEEP).rows
    by_hand("release", first["transaction_id"], "--faculty", 1, "--reason", "too few students")
    send(["1,Art,01,20,Mo 8-10,Small,Sol"], KEEP, COMPLETE)
    assert week() == ["Art Mon Small"]


def test_exam_in_the_first_week_leaves_its_class_alone():
    send(WHOLE[:1])
    Path("exams.csv").write_text("Faculty,Course,Section,Date,Hours\n1,Art,01,2035-09-03,8:00-10:00")
    by_hand("import", "exams.csv", "--list", "exams", "--yes")
    assert len(meetings()) == 7


# -- Releasing first


def test_only_a_complete_list_releases_first():
    send(BIG, KEEP)
    assert changes(BIG_DIVIDED, KEEP) == ["unplaced"] * 2
    assert changes(BIG_DIVIDED, KEEP, COMPLETE) == ["changed"] * 2
    assert (week(), without_room()) == (["Art Mon Large", "Art Thu Large"], [])
    assert_settled(BIG_DIVIDED, KEEP, COMPLETE)
    by_hand("undo-import", "--yes")
    assert ({each.hours for each in meetings()}, len(meetings()), without_room()) == ({"08:00-10:00"}, 12, [])


def test_booking_with_a_cancelled_date_is_not_released_first():
    booking_id = send(BIG, KEEP).rows[0]["transaction_id"]
    by_hand("release", booking_id, "--faculty", 1, "--on", "2035-09-10", "--reason", "ill")
    assert changes(BIG_DIVIDED, KEEP, COMPLETE) == ["unplaced"] * 2


def test_competing_request_reinstates_the_old_booking():
    send(BIG, KEEP)
    before = meetings()
    with competing_request("TH 10:00-11:00", before_request=4):
        assert send(BIG_DIVIDED, KEEP, COMPLETE).status == 1
    assert Campus.current.driver.events("Reinstated")
    assert ([each for each in meetings() if each.section == "Art 01"], without_room()) == (before, [])


def test_booking_that_cannot_return_is_named_and_under_today():
    send(BIG, KEEP)
    with competing_request("TH 08:00-10:00", before_request=4):
        outcome = send(BIG_DIVIDED, KEEP, COMPLETE)
    assert outcome.status == 1 and "Art 01 could not return to its former room" in outcome.stderr
    assert (week(), without_room()) == (["Art Mon Large", "Art Thu none", "Riv Thu Large"], ["Art 01"])


@pytest.mark.parametrize("next_list", [BIG, BIG_DIVIDED, BIG_DIVIDED[:1], None])
@pytest.mark.parametrize(("calls", "roomless_count"), [(2, 0), (3, 0), (4, 2), (5, 1)])
def test_crash_leaves_each_part_with_a_room_or_under_today(calls, roomless_count, next_list):
    send(BIG, KEEP)
    with crashing_after(calls):
        send(BIG_DIVIDED, KEEP, COMPLETE)
    assert (len(week()), len(without_room())) == (2, roomless_count)
    if next_list is None:
        by_hand("undo-import", "--yes")
    else:
        assert send(next_list, KEEP, COMPLETE).status == 0
    assert (week(), without_room()) == (["Art Mon Large", "Art Thu Large"][: len(next_list or BIG)], [])


# -- Members that leave


@pytest.mark.parametrize(
    ("rows", "leaving", "staying"),
    [
        ((SHARED[0], *OTHERS), "Bio", ("Art", 20)),
        ((SHARED[1], *OTHERS), "Art", ("Bio", 25)),
        (OTHERS[:1], "Art", ("Bio", 25)),
        (OTHERS[1:], "Bio", ("Art", 20)),
    ],
)
def test_member_leaves_its_class_alone(rows, leaving, staying):
    send((*SHARED, *OTHERS), KEEP, COMBINE)
    report = send(rows, KEEP, COMBINE).stderr
    assert "1 missing" in report and f"{leaving} 01:" in report
    assert len(week()) == 2
    assert send(rows, KEEP, COMBINE, COMPLETE).status == 0
    assert (week(), meetings()[0].size) == ([f"{staying[0]} Mon Large"], staying[1])
    assert_settled([row for row in (*SHARED, *OTHERS) if leaving not in row], KEEP, COMBINE, COMPLETE)


@pytest.mark.parametrize("rows", [SHARED[:1], (SHARED[0], "2,Bio,01,25,Mo 25-26,Large")])
def test_member_stays_if_its_faculty_is_absent_or_its_row_is_unclear(rows):
    send(SHARED, KEEP, COMBINE)
    seq = Campus.current.history.seq
    assert set(changes(rows, KEEP, COMBINE, COMPLETE)) == {"unchanged"}
    history = Campus.current.history
    assert list(map(history.event_type, range(seq + 1, history.seq + 1))) == ["RowsLeftOut"] * (len(rows) - 1)


def test_member_s_former_faculty_cannot_remove_it():
    send((SHARED[0], "1" + SHARED[1][1:]), KEEP, COMBINE)
    send(SHARED, KEEP, COMBINE)
    assert_settled(SHARED[:1], KEEP, COMBINE, COMPLETE)


# -- Named rooms


def test_class_moves_to_a_room_that_is_named_later_unless_it_was_moved_by_hand():
    rows = "1,Art,01,20,Mo 8-10,", "1,Bio,01,20,Tu 8-10,"
    send(rows, KEEP)
    by_hand("room", "move", "Small", "Medium", "--on", "2035-09-11", "--reason", "guest")
    assert changes([row + "Large" for row in rows], KEEP) == ["changed", "conflicting"]
    assert week() == ["Art Mon Large", "Bio Tue Medium"]


def test_class_moves_only_if_both_imports_keep_rooms():
    rows = ["1,Art,01,20,Mo 8-10,Large"]
    send(rows, "--no-keep-rooms")
    assert changes(rows, KEEP) == ["unchanged"]
    assert_settled(rows, KEEP)
    assert week() == ["Art Mon Small"]
    send(["1,Art,01,20,Mo 8-10,Medium"], KEEP)
    assert week() == ["Art Mon Medium"]


def test_one_import_makes_every_change_that_another_makes_possible():
    send(("1,Law,01,20,Mo 8-10,Medium", "1,Art,01,45,Mo 8-10,Medium", "1,Bio,01,80,Tu 8-10,Large"), KEEP)
    assert week() == ["Art Mon Large", "Bio Tue Large", "Law Mon Medium"]
    rows = "1,Law,01,20,Mo 8-10,Small", "1,Art,01,45,Mo 8-10,Medium", "1,Bio,01,80,Mo 8-10,Large"
    assert changes(rows, KEEP) == ["changed"] * 3
    assert week() == ["Art Mon Medium", "Bio Mon Large", "Law Mon Small"]
    assert_settled(rows, KEEP)
