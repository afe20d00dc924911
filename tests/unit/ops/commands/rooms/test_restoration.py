"""Restore the meetings that were cancelled with all later ones, together or one by one."""

import pytest

from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.bookings.meetings import MeetingChoice
from projections.rooms.commands import TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.commands.rooms.spring_changes import (
    LISTED,
    SERIES,
    TWICE_A_DAY,
    apply_and_undo,
    at,
    base,
    course,
    select,
)
from tests.unit.rooms.spring_campus import TERM, SpringCampus, on


def booked(fields):
    campus = SpringCampus()
    campus.book("course", seats=15, **fields)
    return campus


def apply(campus, command):
    assert isinstance(result := campus.do(command), TermChangeResult), result


def cancel(campus, start, *, later=True):
    apply(campus, select(campus, start, later=later).cancel())


def plan(campus, start, *, later=True):
    history = RequestHistory.of(campus.batches)
    [booking] = history.bookings_with_id("course")
    choice = MeetingChoice(booking.number, *at(start)[:2], includes_later=later)
    return choice.restore_in(history, BookingEditor(course(campus), base(campus)))


def restore(campus, start, *, later=True):
    restoration = plan(campus, start, later=later)
    apply(campus, restoration.command)
    return restoration


def coming(campus):
    return [meeting.replace(" 08:00", "") for meeting in campus.meetings("course") if meeting > "03-10"]


def lengthen_and_drop_break(campus):
    assert isinstance(campus.set_dates(TERM, "2027-02-22", "2027-04-16", (), ("2027-03-22",)), TermChangeResult)


@pytest.fixture
def ended():
    """Return a campus whose Monday class in A1 has lost March 15, March 29 and April 5."""
    campus = booked({})
    cancel(campus, "03-15 08")
    return campus


@pytest.mark.parametrize(
    ("fields", "start"),
    [
        ({}, "03-15 08"),
        ({}, "02-22 08"),
        (SERIES, "03-17 08"),
        (SERIES, "03-15 08"),
        (TWICE_A_DAY, "03-15 14"),
        ({"hours": TWICE_A_DAY["hours"]}, "02-22 14"),
        (LISTED, "03-18 14"),
        (LISTED, "03-15 08"),
        ({"weeks": parse_week_ranges(["2", "4", "6"]), "skips_breaks": True}, "03-15 08"),
    ],
)
def test_restoration_reverses_the_cancellation_and_can_be_undone(fields, start):
    campus = booked(fields)
    before = course(campus)
    cancel(campus, start)
    apply_and_undo(campus, plan(campus, start).command)
    restore(campus, start)
    assert (course(campus).requirements, course(campus).placements) == (before.requirements, before.placements)


@pytest.mark.parametrize("start", ["02-22 08", "03-01 08"])
def test_earlier_moves_and_cancellations_survive(start):
    campus = booked({})
    cancel(campus, "03-15 08", later=False)
    campus.move("course", "A1", "A3", on("2027-04-05"))
    campus.amend("course", on("2027-03-29"), dates=(("2027-03-30", 600, 660),))
    cancel(campus, start)
    assert restore(campus, start).separate == [at("03-15 08", 120)]
    assert coming(campus) == ["03-30 10:00 A1", "04-05 A3"]


def test_earlier_end_stays_until_it_is_restored_too():
    campus = booked({})
    cancel(campus, "04-05 08")
    cancel(campus, "03-15 08")
    restore(campus, "03-15 08")
    lengthen_and_drop_break(campus)
    assert coming(campus) == ["03-15 A1", "03-22 A1", "03-29 A1"]
    restore(campus, "04-05 08")
    assert coming(campus)[3:] == ["04-05 A1", "04-12 A1"]


@pytest.mark.parametrize("is_closed", [False, True])
def test_meeting_without_its_room_stays_cancelled_and_can_get_another(ended, is_closed):
    if is_closed:
        ended.correct(closes=("A1",), **on("2027-03-29"))
    else:
        ended.book("talk", hours=(), dates=(("2027-03-29", 540, 600),))
    assert restore(ended, "03-15 08").blocked == [at("03-29 08", 120)]
    assert coming(ended) == ["03-15 A1", "04-05 A1"]
    restore(ended, "03-29 08", later=False)
    lengthen_and_drop_break(ended)
    assert coming(ended) == ["03-15 A1", "03-22 A1", "03-29 A2", "04-05 A1", "04-12 A1"]


def test_longer_term_revives_nothing_after_one_meeting_was_restored(ended):
    restore(ended, "03-29 08", later=False)
    lengthen_and_drop_break(ended)
    assert coming(ended) == ["03-29 A1"]


def test_other_room_of_one_meeting_does_not_pass_to_the_rest(ended):
    ended.book("talk", hours=(), dates=(("2027-03-15", 540, 600),))
    restore(ended, "03-15 08", later=False)
    restore(ended, "03-29 08")
    assert coming(ended) == ["03-15 A2", "03-29 A1", "04-05 A1"]


def test_undone_restoration_is_no_separate_cancellation(ended):
    restore(ended, "03-29 08", later=False)
    ended.undo()
    restore(ended, "03-15 08")
    assert coming(ended) == ["03-15 A1", "03-29 A1", "04-05 A1"]


def test_only_the_latest_cancellation_groups_a_meeting():
    campus = booked(LISTED)
    cancel(campus, "03-23 08")
    cancel(campus, "03-18 14")
    restore(campus, "03-18 14")
    restore(campus, "03-23 08")
    cancel(campus, "03-18 14")
    assert not plan(campus, "03-18 14").separate


def test_meetings_follow_the_class_to_new_hours_and_another_room(ended):
    ended.amend("course", {}, hours=parse_meeting_times(["TU 08:00-10:00"]), seats=50)
    restore(ended, "03-16 08")
    assert coming(ended) == ["03-16 A3", "03-30 A3", "04-06 A3"]


def test_all_meetings_get_another_room_if_none_can_have_its_own(ended):
    ended.book("successor", first="2027-03-15")
    assert restore(ended, "03-15 08").has_other_rooms
    lengthen_and_drop_break(ended)
    assert [meeting[-2:] for meeting in coming(ended)] == ["A2"] * 5


def test_restoration_is_refused_if_no_room_is_free(ended):
    ended.correct(closes=("A1", "A2", "A3"), first="2027-03-15")
    with pytest.raises(InvalidCorrection, match="no suitable room is free for all 3 meetings"):
        plan(ended, "03-15 08")
