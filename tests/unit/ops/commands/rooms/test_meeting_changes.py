"""Cancel, move and reschedule meetings as a meeting's panel does: preview, apply and undo."""

import pytest

from projections.rooms.domain.meeting_times import parse_week_ranges
from tests.unit.ops.commands.rooms.spring_changes import LISTED, SERIES, TWICE_A_DAY, apply_and_undo, at, select
from tests.unit.rooms.spring_campus import SpringCampus, on

ONCE = {"weeks": parse_week_ranges(["4"])}


def booked(fields):
    campus = SpringCampus()
    campus.book("course", seats=15, **fields)
    return campus


@pytest.mark.parametrize(
    ("fields", "start", "later", "remaining"),
    [
        (SERIES, "03-17 08", False, ["03-15 08", "03-29 08", "03-31 08"]),
        (SERIES, "03-17 08", True, ["03-15 08"]),
        (SERIES, "03-15 08", True, []),
        ({}, "02-22 08", True, []),
        (ONCE, "03-15 08", False, []),
        (LISTED, "03-18 14", False, ["03-15 08", "03-23 08"]),
        (LISTED, "03-15 08", True, []),
        (TWICE_A_DAY, "03-15 14", False, ["03-15 08", "03-29 08", "03-29 14"]),
        (TWICE_A_DAY, "03-15 14", True, ["03-15 08"]),
    ],
)
def test_cancel_removes_the_selected_meetings(fields, start, later, remaining):
    campus = booked(fields)
    command = select(campus, start, later=later).cancel()
    assert apply_and_undo(campus, command) == [f"{meeting} A1" for meeting in remaining]


def test_cancelling_every_meeting_frees_the_room_and_undo_restores_exceptions():
    campus = booked(SERIES)
    campus.move("course", "A1", "A3", on("2027-03-17"))
    campus.amend("course", on("2027-03-29"), dates=(("2027-03-30", 600, 660),))
    assert apply_and_undo(campus, select(campus, "03-15 08", later=True).cancel()) == []
    campus.do(select(campus, "03-15 08", later=True).cancel())
    campus.book("other", seats=15, **ONCE)
    assert campus.meetings("other") == ["03-15 08:00 A1"]


@pytest.mark.parametrize(
    ("fields", "start", "later", "rooms"),
    [
        (SERIES, "03-17 08", False, "A1 A2 A1 A1"),
        (SERIES, "03-17 08", True, "A1 A2 A2 A2"),
        (ONCE, "03-15 08", False, "A2"),
        (TWICE_A_DAY, "03-15 08", False, "A2 A1 A1 A1"),
        (TWICE_A_DAY, "03-15 14", True, "A1 A2 A2 A2"),
    ],
)
def test_move_changes_the_room_of_the_selected_meetings(fields, start, later, rooms):
    campus = booked(fields)
    meetings = apply_and_undo(campus, select(campus, start, later=later).move("A2"))
    assert [meeting.split()[-1] for meeting in meetings] == rooms.split()


def test_move_gives_a_room_to_a_meeting_without_one():
    campus = booked(SERIES)
    campus.move("course", "A1", "", on("2027-03-17"))
    assert "03-17 08 A2" in apply_and_undo(campus, select(campus, "03-17 08").move("A2"))


NEW_TIMES = [
    (SERIES, "03-17 08", False, "03-18 11", (), ["03-15 08", "03-18 11", "03-29 08", "03-31 08"]),
    (SERIES, "03-17 08", True, "03-17 11", (0, 2), ["03-15 08", "03-17 11", "03-29 11", "03-31 11"]),
    (SERIES, "03-17 08", True, "03-17 11", (1,), ["03-15 08", "03-30 11"]),
    (ONCE, "03-15 08", False, "03-16 11", (), ["03-16 11"]),
    (LISTED, "03-15 08", True, "03-15 11", (), ["03-15 11", "03-18 14", "03-23 11"]),
    (TWICE_A_DAY, "03-15 14", False, "03-15 11", (), ["03-15 08", "03-15 11", "03-29 08", "03-29 14"]),
    (TWICE_A_DAY, "03-15 14", True, "03-15 11", (0,), ["03-15 08", "03-15 11", "03-29 08", "03-29 11"]),
]


@pytest.mark.parametrize(("fields", "start", "later", "new", "weekdays", "expected"), NEW_TIMES)
@pytest.mark.parametrize("room", ["A1", "A3"])
def test_new_time_applies_to_the_selected_meetings_in_the_chosen_room(
    fields, start, later, new, weekdays, expected, room
):
    campus = booked(fields)
    selection = select(campus, start, later=later)
    command = selection.reschedule(at(new), weekdays)
    if room != "A1":
        command = selection.editor.with_destination_room(command, room)
    rooms = [room if meeting.endswith(" 11") else "A1" for meeting in expected]
    assert apply_and_undo(campus, command) == [" ".join(pair) for pair in zip(expected, rooms, strict=True)]
