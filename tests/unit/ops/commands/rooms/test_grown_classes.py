"""`import --move` seats classes that are over capacity. The classrooms are Small (30), Medium (50) and Large (90)."""

import re
from datetime import date
from pathlib import Path
from random import Random
from unittest.mock import patch
from uuid import uuid4

import pytest

from ops.text.reasons import MOVED_FOR_LIST
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.laws.campus import SEATS, TERM, Campus, opened_campus, run_command
from tests.laws.memory_server import MemoryConnection
from tests.laws.timetable import read_timetable

pytestmark = pytest.mark.slow

MOVE, KEEP = "--move", "--keep-rooms"
BEFORE_TERM, IN_TERM = "2035-08-22 07:00", "2035-09-12 07:00"
FIRST_MONDAY, LAST_MONDAY = date(2035, 9, 3), date(2035, 10, 8)
ESTIMATED = "Art,25,Mo 8-10,Small", "Bio,80,Mo 8-10,Large"
ENROLLED = "Art,70,Mo 8-10,Small", "Bio,20,Mo 8-10,Large"


@pytest.fixture(autouse=True)
def campus():
    with opened_campus() as campus:
        yield campus
        assert check_rooms(campus.driver.batches) == []


def send(rows, *options):
    Path("list.csv").write_text("\n".join(("Course,Students,Hours,Room", *rows)))
    return " ".join(run_command("import", "list.csv", "--faculty", 1, "--yes", *options).stdout.split())


def rooms(day=LAST_MONDAY):
    meetings = read_timetable(Campus.current.history)
    return {each.section.split()[0]: each.rooms[0] for each in meetings if each.day == day and each.rooms}


def book(name, seats, room, details=(), **fields):
    fit, booking_id = Requirements(seats, hours=parse_meeting_times(["MO 08:00-10:00"]), details=details), str(uuid4())
    request = Reserve(booking_id, 2, "Faculty 2", 99, name, TERM, 1, 0, fit=fit, accept=True)
    Campus.current.driver.do(request._replace(planned=room, planned_only=True, **fields))
    return booking_id


@pytest.mark.parametrize("now", [BEFORE_TERM, IN_TERM])
@pytest.mark.parametrize("only_moves", [False, True])
def test_grown_class_is_seated_once_and_undone(campus, now, only_moves):
    send(ESTIMATED, KEEP)
    before = rooms()
    campus.connect(now)
    if only_moves:
        assert "--move may seat" in send(ENROLLED, KEEP)
        assert rooms() == before
    assert "over capacity" not in send(ENROLLED, KEEP, MOVE)
    assert rooms() == {"Art": "Large", "Bio": "Small"}
    assert rooms(FIRST_MONDAY) == (before if now == IN_TERM else rooms())
    seq = campus.history.seq
    send(ENROLLED, KEEP, MOVE)
    assert campus.history.seq == seq
    assert run_command("undo-import", "--yes").status == 0
    assert rooms() == before


def test_moves_need_confirmation_even_if_no_row_changed():
    send(ESTIMATED)
    send(ENROLLED)
    assert run_command("import", "list.csv", "--faculty", 1, MOVE).status != 0
    assert rooms()["Art"] == "Small"


def test_refused_moves_are_planned_again():
    rows = "Art,70,Mo 10-12,", "Bio,20,Mo 9-11,"
    send(("Art,25,Mo 10-12,", "Bio,80,Mo 9-11,"))
    send(rows)

    def take_room(request):
        if getattr(request, "reason", "") == MOVED_FOR_LIST and "Zoo" not in rooms():
            book("Zoo", 20, "Small")

    with patch.object(MemoryConnection, "before_call", staticmethod(take_room)):
        send(rows, MOVE)
    assert rooms() == {"Art": "Large", "Bio": "Medium", "Zoo": "Small"}


def test_time_limit_is_reported_if_classes_stay_crowded():
    send(ESTIMATED)
    with patch("ops.services.imports.import_preview.PLANNING_LIMIT_S", -1):
        assert "remains over capacity. The search stopped at its time limit." in send(ENROLLED, MOVE)


def test_class_that_lacks_most_seats_goes_first():
    send(("Law,45,Mo 8-10,Medium", *ESTIMATED))
    assert "One section of the term remains over capacity." in send(("Law,75,Mo 8-10,Medium", *ENROLLED), MOVE)
    assert rooms() == {"Art": "Large", "Bio": "Small", "Law": "Medium"}


def test_class_booked_over_capacity_is_neither_seated_nor_displaced():
    book("Zoo", 60, "Medium", over_capacity=True)
    send(("Art,25,Mo 9-11,", "Bio,80,Mo 10-12,"))
    assert "2 sections of the term remain" in send(("Art,45,Mo 9-11,", "Bio,80,Mo 10-12,"), MOVE)
    assert rooms() == {"Art": "Small", "Bio": "Large", "Zoo": "Medium"}


@pytest.mark.parametrize(("details", "room"), [((), "Large"), ((("headcount", "70"),), "Small")])
def test_unlisted_booking_is_seated_unless_it_has_a_headcount(details, room):
    booking_id = book("Zoo", 25, "Small", details)
    send(ESTIMATED[1:])
    outcome = run_command("change", booking_id, "--faculty", 2, "--seats", 70, "--reason", "grown")
    assert outcome.status == 0, outcome
    send(ENROLLED[1:], MOVE)
    assert rooms()["Zoo"] == room


@pytest.mark.parametrize("is_new", [False, True])
def test_vacated_room_goes_to_the_class_that_names_it(is_new):
    waiting = "Law,20,Mo 8-9,Medium"
    send(("Art,45,Mo 8-10,Medium", "Bio,80,Mo 9-10,Large", *([] if is_new else [waiting])), KEEP)
    send(("Art,70,Mo 8-10,Medium", "Bio,20,Mo 9-10,Large", waiting), KEEP, MOVE)
    assert rooms() == {"Art": "Large", "Bio": "Small", "Law": "Medium"}


@pytest.mark.parametrize("seed", range(20))
def test_random_enrollments_harm_nobody_and_are_counted(campus, seed):
    random, options = Random(seed), [KEEP] * (seed % 2)
    cells = {}
    for letter in "ABCDEFGHIJKLMN":
        start = random.randrange(8, 16)
        cells[letter * 3] = f"Mo {start}-{start + random.randint(1, 2)},{random.choice(list(SEATS)[:3])}"
    send([f"{name},{random.choice((20, 20, 40, 70))},{rest}" for name, rest in cells.items()], *options)
    students = {name: random.choice((20, 20, 40, 70)) for name in cells}
    rows, before = [f"{name},{students[name]},{rest}" for name, rest in cells.items()], rooms()
    campus.connect(random.choice((BEFORE_TERM, IN_TERM)))

    shown = re.search(r"(\w+) sections? of the term remain", send(rows, MOVE, *options))
    after = rooms()
    crowded = {name: room for name, room in after.items() if SEATS[room] < students[name]}
    assert (int(shown[1].replace("One", "1")) if shown else 0) == len(crowded)
    assert before.keys() <= after.keys() and crowded.items() <= before.items()
    send(rows, MOVE, *options)
    assert rooms() == after
    run_command("undo-import", "--yes")
    assert rooms() == before
