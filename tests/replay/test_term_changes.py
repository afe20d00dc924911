"""New dates, a new room list or the end of a term keep whatever else occupies its rooms.

Random histories seldom have every kind of occupant at the moment of such a change, so these tests arrange it.
"""

from datetime import date
from random import Random

import pytest

from projections.rooms.commands import (
    NOT_FREE,
    Amendment,
    Answer,
    Change,
    CloseTerm,
    Correct,
    CorrectPlacements,
    OpenTerm,
    RaiseAlert,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from tests.property.bookings.campus import OPERATOR, Campus
from tests.replay.copies import Copy, assert_agree
from tests.replay.probes import Probe, probes_for

MONDAY = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]))
USED_ROOMS = ["held", "held all week", "taken", "some weeks", "moved from", "moved to", "amended", "other term"]
REMOVABLE_ROOMS = ["released", "closed", "closed later"]


def room_list(names):
    return tuple(Room(name, "classroom", "A", 40) for name in names)


def request(room, requirements=MONDAY, term="main", *, accept=True):
    return Reserve(room, 1, "F", 1, "P", term, 1, 0, fit=requirements, hold_ms=1_000, planned=room, accept=accept)


def correction(name, **fields):
    return CorrectPlacements(name, "main", OPERATOR, "test", **fields)


ALL_ROOMS = room_list([*USED_ROOMS, *REMOVABLE_ROOMS, "free"])
OCCUPY_EVERY_ROOM = [
    OpenTerm("open main", "main", ALL_ROOMS, OPERATOR),
    OpenTerm("open other", "other", ALL_ROOMS[::-1], OPERATOR),
    SetTermDates("date main", "main", OPERATOR, "2026-09-07", "2026-10-02", (("2026-09-14", "2026-09-14", "Break"),)),
    SetTermDates("date other", "other", OPERATOR, "2026-09-14", "2026-10-09"),
    request("held", accept=False),
    request("held all week", None, accept=False),
    request("taken", None),
    request("some weeks", MONDAY._replace(weeks=parse_week_ranges(["3"]))),
    request("other term", term="other"),
    request("other term", Requirements(hours=parse_meeting_times(["WE 08:00-10:00"])), "other", accept=False)._replace(
        transaction_id="held in other term"
    ),
    request("moved from"),
    correction("move", changes=(Change(1, "moved from", "moved from", "moved to"),), first="2026-09-21"),
    request("amended"),
    correction("amend", amendments=(Amendment(1, "amended", seats=20),)),
    correction("amend again", amendments=(Amendment(1, "amended", hours=parse_meeting_times(["WE 08:00-10:00"])),)),
    request("released"),
    Release("released", 1, OPERATOR, "test", since="2026-09-23"),
    Correct("close", "main", OPERATOR, "test", closes=("closed",)),
    correction("close later", closes=("closed later",), first="2026-09-21"),
    RaiseAlert("NOT_ENOUGH_ROOMS", "main"),
]
FREE_EVERY_ROOM = [
    Answer("held", 1, accept=False),
    Answer("held all week", 1, accept=True),
    *(Release(name, 1, OPERATOR, "test") for name in ("held all week", "taken", "some weeks", "moved from", "amended")),
]
RENAMED = {room.id: f"Hall {number}" for number, room in enumerate(ALL_ROOMS)}
CHANGES = {
    "later end": [SetTermDates("change", "main", OPERATOR, last="2026-10-16")],
    "other break": [
        SetTermDates("change", "main", OPERATOR, pauses=(("2026-09-28", "2026-09-28", "Break"),), drops=("2026-09-14",))
    ],
    "overlap ends and returns": [
        SetTermDates("away", "other", OPERATOR, "2026-11-02", "2026-11-27"),
        SetTermDates("back", "other", OPERATOR, "2026-09-14", "2026-10-09"),
    ],
    "rooms removed": [OpenTerm("change", "main", room_list(USED_ROOMS), OPERATOR)],
    "closed rooms removed and added again": [
        OpenTerm("remove", "main", room_list([*USED_ROOMS, "released"]), OPERATOR),
        OpenTerm("add", "main", ALL_ROOMS, OPERATOR),
    ],
    "rooms renamed": [OpenTerm("change", "main", room_list(RENAMED.values()), OPERATOR, tuple(RENAMED.items()))],
    "rooms reopened": [Correct("change", "main", OPERATOR, "test", reopens=("closed", "closed later"))],
    "other term closed": [CloseTerm("other", OPERATOR, drops_meetings=True)],
}


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_copies_agree_after_a_change_to_a_term_with_every_kind_of_occupant(change):
    campus, random = Campus(date(2026, 9, 23)), Random(0)
    for command in OCCUPY_EVERY_ROOM:
        answer, seq = campus.send(command)
        assert seq and getattr(answer, "code", None) in (None, "RELEASED"), answer
    replay = Copy(campus.replay.state, campus.history)
    restored_before = replay.restored()

    for command in (*change, *FREE_EVERY_ROOM, CloseTerm("main", OPERATOR, drops_meetings=True)):
        answer, seq = campus.send(command)
        assert seq, answer
        restored_before.catch_up_with(campus)
        copies = {"a replay": replay, "a new snapshot": replay.restored(), "an older snapshot": restored_before}
        for _ in range(4 if command in change else 1):  # the probes are a random sample
            assert_agree(copies, probes_for(campus.history, campus.exchanges, random))


def assert_copies_decide(commands, probes):
    """Log the commands, then check the probes against a replay and a snapshot."""
    campus = Campus(date(2026, 9, 23))
    for command in commands:
        answer, seq = campus.send(command)
        assert seq, answer
    replay = Copy(campus.replay.state, campus.history)
    assert_agree({"a replay": replay, "a snapshot": replay.restored()}, probes)


OCCUPANTS = {
    "none": [],
    "hold": [request("A", accept=False)],
    "hold of the whole term": [request("A", None, accept=False)],
    "weekly booking": [request("A")],
    "booking of the whole term": [request("A", None)],
    "closure of the whole term": [Correct("close", "main", OPERATOR, "test", closes=("A",))],
    "closure without an end": [correction("close", closes=("A",), first="2026-09-28")],
}


@pytest.mark.parametrize("occupant", OCCUPANTS.values(), ids=OCCUPANTS)
def test_no_kind_of_occupant_may_grow_over_another_terms_booking(occupant):
    commands = [
        OpenTerm("open main", "main", room_list("AB"), OPERATOR),
        OpenTerm("open other", "other", room_list("BA"), OPERATOR),
        SetTermDates("date main", "main", OPERATOR, "2026-09-07", "2026-10-02"),
        SetTermDates("date other", "other", OPERATOR, "2026-10-05", "2026-10-30"),
        request("A", term="other")._replace(transaction_id="other"),
        *occupant,
    ]
    extension = SetTermDates("extend", "main", OPERATOR, last="2026-10-16")
    assert_copies_decide(commands, [Probe(extension, {"code": NOT_FREE if occupant else None})])


def test_releasing_some_weeks_of_a_room_keeps_its_other_weeks_taken():
    early, late = (MONDAY._replace(weeks=parse_week_ranges([weeks])) for weeks in ("1-7", "8-14"))
    commands = [
        OpenTerm("open", "main", room_list(["A"]), OPERATOR),
        request("A", early)._replace(transaction_id="early"),
        request("A", late)._replace(transaction_id="late"),
        Release("early", 1, OPERATOR, "test"),
    ]
    probes = [
        Probe(request("A", early), {"classrooms": ("A",)}),
        Probe(request("A", late), {"classrooms": ()}),
        Probe(request("A", MONDAY), {"classrooms": ()}),
    ]
    assert_copies_decide(commands, probes)


def test_room_of_two_faculties_stays_open_to_both_and_to_no_other():
    room = Room("A", "classroom", "A", 40)._replace(kept_for=(OwningFaculty(1, "F"), OwningFaculty(2, "G")))
    probes = [
        Probe(request("A")._replace(faculty_id=faculty_id), {"classrooms": rooms})
        for faculty_id, rooms in ((1, ("A",)), (2, ("A",)), (3, ()))
    ]
    assert_copies_decide([OpenTerm("open", "main", (room,), OPERATOR)], probes)
