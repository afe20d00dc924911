"""The undo of a correction on a later day."""

from datetime import datetime

import pytest

from projections.rooms.commands import Amendment, Change, CorrectPlacements, TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.moment import Moment
from projections.rooms.queries.undo import MeetingsEnded, inverse_of
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, Registrar


@pytest.fixture
def registrar():
    return Registrar(has_dates=True)


def correct(registrar, day, **fields):
    registrar.now = datetime.fromisoformat(day)
    answer = registrar.driver.do(CorrectPlacements(day, TERM, OPERATOR, "test", since=day, **fields))
    assert isinstance(answer, TermChangeResult), answer
    return registrar.seq


def undo(registrar, seq, time):
    registrar.now = datetime.fromisoformat(time)
    command = inverse_of(registrar.history, seq, f"undo {seq}", OPERATOR, "undo", Moment.of(registrar.now))
    assert isinstance(registrar.driver.do(command), TermChangeResult)


def september(registrar):
    [section] = registrar.sections()
    meetings = sorted((meeting, room) for room, when in section.placements for meeting in when.occurrences())
    return [(day.day, start // 60, room) for (day, start, _), room in meetings if day.month == 9]


def test_two_changes_are_undone_in_turn_although_the_first_undo_was_late(registrar):
    art = registrar.book("Art A", 20, "MO 08:00-10:00")
    first = correct(registrar, "2026-09-01", amendments=(Amendment(1, art, seats=35),))
    later = Amendment(1, art, hours=parse_meeting_times(["TU 12:00-14:00"]))
    undo(registrar, correct(registrar, "2026-09-13", amendments=(later,)), "2026-09-16")
    undo(registrar, first, "2026-09-21 10:00")
    assert september(registrar) == [(7, 8, "plain"), (15, 12, "plain"), (21, 8, "plain"), (28, 8, "computers")]


def test_room_that_is_closed_again_keeps_the_meetings_that_took_place_in_it(registrar):
    art = registrar.book("Art A", 20, "MO 08:00-10:00")
    correct(registrar, "2026-09-01", closes=("computers",), changes=(Change(1, art, "computers", "plain"),))
    seq = correct(registrar, "2026-09-10", reopens=("computers",), changes=(Change(1, art, "plain", "computers"),))
    undo(registrar, seq, "2026-09-22")
    assert [room for _, _, room in september(registrar)] == ["plain", "computers", "computers", "plain"]


def test_undo_that_would_leave_no_meeting_is_refused(registrar):
    exam = registrar.book("Exam A", 20, "MO 08:00-10:00", weeks=parse_week_ranges(["3"]))
    seq = correct(registrar, "2026-09-01", amendments=(Amendment(1, exam, dates=(("2026-09-28", 480, 600),)),))
    with pytest.raises(MeetingsEnded):
        undo(registrar, seq, "2026-09-20")
