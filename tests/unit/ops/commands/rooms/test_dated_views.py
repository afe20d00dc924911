"""Commands and pages show the dates of room assignments, closures, amendments and one-off meetings."""

from collections import Counter
from datetime import date
from types import SimpleNamespace

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.text.translations import get_translations
from ops.web.chat.program_schedule import ProgramScheduleCache
from ops.web.chat.room_announcer import RoomAnnouncer
from ops.web.views.week_grid import build_grid_blocks, mark_closed_periods
from projections.rooms.commands import Amendment
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.request_schedules import limited_closures
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.timetable import weekly_timetable
from tests.unit.ops.command import aulario, json_lines
from tests.unit.rooms.fall_campus import FALL, MO_WE, TERM, TWO_WEEKS, FallCampus

pytestmark = pytest.mark.slow

ALGEBRA = "A-1, August 31 to October 7 and October 26 to December 16; A-2, October 12 and October 19"
UNPLACED = "no room, October 14 and October 21"


@pytest.fixture(scope="module")
def campus():
    """Build a term in which the course Algebra must leave room A-1 for two weeks, and gets another only on Mondays."""
    campus = FallCampus(40, 50)
    campus.begin_epoch()
    campus.book("Algebra", *MO_WE, also=("Logic B",))
    campus.book("Botany", "WE 08:00-10:00")
    campus.book("Exam", "MO 09:00-11:00", weeks=["2"])
    campus.close("A-1", TWO_WEEKS, allow_unplaced=True)
    campus.closed_seq = campus.history.seq
    campus.correct(amendments=(Amendment(1, "Botany", seats=45),))
    campus.correct(
        closes=("A-2",), at=FALL.periods(date(2026, 11, 3), date(2026, 11, 3), parse_meeting_times(["TU 09:00-09:30"]))
    )
    return campus


@pytest.fixture(scope="module")
def run(campus, tmp_path_factory):
    directory = tmp_path_factory.mktemp("campus")
    assert aulario("init", "--dir", directory).returncode == 0
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(campus.batches, commit_seq=campus.batches[-1].last_seq))
    log.close()

    def run(*words, code=0):
        dir_option = () if words[0] == "log" else ("--dir", directory)
        process = aulario(*words, *dir_option, cwd=directory, environ={"AULARIO_NOW": str(FALL.first)})
        assert process.returncode == code, process.stderr
        return process

    return run


def test_the_table_of_terms_counts_a_shared_room_once(run):
    assert json_lines(run("term", "list", "-o", "json").stdout)[0]["allocations"] == 3
    assert " 2 of 2 " in run("term", "list").stdout


def test_term_dates_are_shown_and_listed(run):
    assert run("term", "dates", TERM).stdout.splitlines()[1:] == [
        "dates        2026-08-31 to 2026-12-18 (16 weeks)",
        "break        2026-09-07 Labor Day",
    ]
    assert run("term", "list", "-o", "csv").stdout.endswith(",2026-08-31,2026-12-18,2026-09-07 Labor Day\n")


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["2026-08-31"], "give both FIRST and LAST"),
        (["2026-08-31", "18.12.2026"], "is not a date"),
        (["--pause", "2026-09-07"], 'must be "DATE NAME"'),
    ],
)
def test_invalid_term_dates_are_not_sent(run, words, problem):
    assert problem in run("term", "dates", TERM, *words, code=2).stderr


def test_allocations_name_each_room_with_its_dates(run, campus):
    algebra, botany, exam = json_lines(run("allocations", "-o", "json").stdout)
    assert (algebra["dates"], algebra["also"]) == (f"{ALGEBRA}; {UNPLACED}", ["Logic B"])
    assert exam["dates"] == "September 7" and not botany.keys() & {"dates", "placements", "also"}
    days = {placement["room"]: placement["days"] for placement in algebra["placements"]}
    assert days == {room: list(map(str, campus.days_in("Algebra", room))) for room in ("A-1", "A-2", None)}
    assert ALGEBRA in run("allocations", "--program", "logic").stdout
    [period] = json_lines(run("allocations", "--all", "--room", "A-2", "--program", "Algebra", "-o", "json").stdout)
    assert period["dates"] == "A-2, October 12 and October 19"


def test_replay_shows_dated_moves_and_amendments(run, campus):
    moved, amended = json_lines(run("replay", "--since", campus.closed_seq - 1, "-o", "json").stdout)
    assert (moved["change"], moved["dates_after"]) == ("moved", f"{ALGEBRA}; {UNPLACED}")
    assert (amended["change"], amended["amended"]) == ("amended", "enrollment changed from 30 to 45")


def test_the_room_list_has_the_hours_and_dates_of_each_placement(run):
    rows = json_lines(run("room", "list", "--term", TERM, "-o", "json").stdout)
    assert [(row["id"], row["program"], len(row["hours"]), row.get("dates")) for row in rows] == [
        ("A-1", "Algebra", 2, "except October 12 to 21"),
        ("A-1", "Exam", 1, "September 7"),
        ("A-2", "Algebra", 1, "October 12 to 19"),
        ("A-2", "Botany", 1, None),
    ]
    assert rows[0]["closed"] == "October 12 to 23 (painting)"


@pytest.mark.parametrize(
    ("when", "expected"),
    [
        ("Oct 12 9-10", [("closed", None), ("taken", "Algebra")]),
        ("Sep 7 9-10", [("taken", "Exam"), ("free", None)]),
        ("Oct 26 9-10", [("taken", "Algebra"), ("free", None)]),
    ],
)
def test_the_room_list_shows_one_date(run, when, expected):
    rows = json_lines(run("room", "list", "--term", TERM, "--when", when, "-o", "json").stdout)
    assert [(row["state"], row["program"]) for row in rows] == expected


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["Dec 24 10-12"], "2026-12-24 is not within the term"),
        (["Oct 14 10-12", "--weeks", "3"], "--weeks cannot"),
    ],
)
def test_a_date_that_cannot_be_booked_is_not_sent(run, words, problem):
    assert problem in run("request", "Talk", 1, 0, "--faculty", 1, "--term", TERM, "--when", *words, code=2).stderr


def test_room_week_command_shows_dates_closures_and_meetings_without_a_room(run):
    room = run("room", "week", "A-1", "--term", TERM, "-o", "json")
    dates = [row["dates"] for row in json_lines(room.stdout)]
    assert dates == ["except October 12 to 19", "September 7", "except October 14 to 21"]
    assert "No weekly meetings: September 7 (Labor Day)\nA-1 is closed: October 12 to 23 (painting)" in room.stderr
    assert run("room", "week", "--program", "logic", "--term", TERM).stdout.endswith(f"Algebra: {UNPLACED}\n")


def test_explain_and_the_log_give_dates_and_earlier_values(run, campus):
    algebra, botany = (run("explain", name).stdout for name in ("Algebra", "Botany"))
    assert "A-2 instead of A-1, October 12 and October 19: painting" in algebra
    assert "No longer has A-1, October 14 and October 21: painting" in algebra
    assert "45 seats" not in botany and "Enrollment changed from 30 to 45" in botany
    assert "A-2 is closed: November 3, 9:00–9:30" in run("explain", "A-2").stdout
    assert UNPLACED in run("program", "list", "--term", TERM).stdout
    events = run("log", "show", "server-a", 1, campus.history.seq, "-o", "table").stdout
    assert "only October 12 to 23" in events and "weeks 2 (September 7, 9:00–11:00)" in events


def test_the_chat_announces_a_move_with_its_dates(campus, tmp_path):
    history = campus.history
    follower = SimpleNamespace(history=history, requests=RequestQuery(history))
    announcer = RoomAnnouncer(follower, SimpleNamespace(default_term=TERM), SimpleNamespace(rooms_directory=tmp_path))
    messages = announcer._announcements_by_group(
        EventLogReader(history).event(campus.closed_seq), get_translations("en")
    )
    moved, unplaced = messages["Algebra"].splitlines()
    assert "instead of" in moved and moved.endswith("October 12 and October 19")
    assert unplaced.endswith("October 14 and October 21")


def test_week_grid_marks_the_hours_in_which_a_room_is_closed(campus):
    closure = limited_closures(campus.history, TERM)["A-2"]
    blocks = mark_closed_periods(build_grid_blocks((), 480, 720), closure, 1, get_translations("en"))
    assert [(block.start, block.end, block.closure_dates) for block in blocks] == [
        (480, 540, ""),
        (540, 570, "November 3"),
        (570, 720, ""),
    ]


@pytest.mark.parametrize(
    ("today", "rooms"),
    [
        (date(2026, 9, 7), {"A-1": 1}),
        (date(2026, 10, 5), {"A-1": 2}),
        (date(2026, 10, 12), {"A-2": 1}),
    ],
)
def test_the_chat_schedule_has_the_rooms_of_the_next_seven_days(campus, today, rooms):
    cache = ProgramScheduleCache(SimpleNamespace(history=campus.history), SimpleNamespace(default_term=TERM), ())
    cache._current_date_and_minute, cache._terms_by_day = (today, 0), [[TERM]] * 8
    timetable = weekly_timetable(campus.history, TERM, program="Algebra")
    meetings = [meeting for weekly in timetable for _, meeting in cache._upcoming_meetings(TERM, weekly)]
    assert Counter(meeting.room.id for meeting in meetings) == rooms
