"""The reasons why a booking did not get a room."""

import pytest

from ops.text.translations import get_translations
from ops.text.why_not import explain_why_not
from projections.rooms.commands import Change, Correct, CorrectPlacements, Release, SetTermDates
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

TERM, OPERATOR, OLGA = "2025-2", "operator:ana", Attribution("Olga", COMMAND)
ROOMS = [
    Room("A1", "classroom", "A", 30),
    Room("A2", "classroom", "A", 30),
    Room("A3", "classroom", "A", 50, ("piano",)),
    Room("A1+2", "classroom", "A", 60, parts=("A1", "A2")),
    Room("B1", "classroom", "B", 30),
    Room("Lab", "lab", "B", 30),
    Room("Court", "classroom", "B", 30, kept_for=(OwningFaculty(2, "Law"),)),
]


class Campus(Driver):
    def __init__(self):
        super().__init__(RoomsMachine(Catalog.in_given_order(ROOMS)))
        self.begin_epoch()
        self.do(SetTermDates("dates", TERM, OPERATOR, "2035-08-06", "2035-11-30"))
        self.do(ChangeDirectory("import", ImportStarted("list", TERM, (1,)), OPERATOR))

    def book(self, name, counts=(1, 0), day="MO", planned=None, listed=None, seats=20, **fields):
        """Book a section. `listed` makes it a row of an import, which names that room or, if empty, none."""
        fit, by = Requirements(seats, hours=parse_meeting_times([f"{day} 08:00-10:00"]), group=name, **fields), OLGA
        if listed is not None:
            fit = fit._replace(origin=Origin.of(fit)._replace(room=listed, list_name="fall").to_stored())
            by = OLGA._replace(import_id="list")
        self.reserve(name, *counts, fit=fit, planned=planned, accept=True, attribution=by)

    def why_not(self, name, room):
        history = RequestHistory.of(self.batches)
        [booking] = history.bookings_with_id(name)
        reasons = explain_why_not(history, booking.number, room, get_translations("en"))
        return {reason.code: sentence for reason, sentence in reasons}


@pytest.mark.parametrize(
    ("fields", "room", "codes", "phrase"),
    [
        ({}, "A1", "given", "did get A1"),
        ({}, "Z9", "not_listed", "Z9"),
        ({}, "A2", "list_order", "after A1"),
        ({}, "A3", "larger", "50 seats"),
        ({}, "A1+2", "joined", "single rooms"),
        ({}, "Lab", "is_lab", "for classrooms"),
        ({}, "Court", "reserved", "for Law"),
        ({"seats": 31, "needs": ("Piano",)}, "A1", "too_small missing_feature", "30 seats, and 31"),
        ({"seats": 30, "wishes": ("piano",)}, "A1", "preferences", "than A3. Not met: piano"),
        ({"counts": (0, 1)}, "A1", "labs_first", "labs come before"),
        ({"counts": (3, 0)}, "B1", "one_building", "A ranked first"),
        ({"counts": (2, 0)}, "A1+2", "overlaps", "shares space"),
        ({"counts": (5, 0)}, "A1", "not_enough", "got no room"),
        ({"planned": "A3"}, "A1", "named_by_person", "A3 was chosen by Olga"),
        ({"planned": "A3", "listed": "A3", "seats": 40}, "A1", "too_small named_by_list", "“fall”, imported by Olga"),
        ({"planned": "A2", "listed": ""}, "A1", "plan", "chose A2"),
    ],
)
def test_reason_in_an_empty_term(fields, room, codes, phrase):
    campus = Campus()
    campus.book("01", **fields)
    reasons = campus.why_not("01", room)
    assert list(reasons) == codes.split()
    assert phrase in " ".join(reasons.values())


def test_reason_is_that_of_the_decision_whatever_happens_later():
    campus = Campus()
    campus.book("01")
    campus.book("tuesday", day="TU")
    campus.do(CorrectPlacements("close", TERM, OPERATOR, "paint", ("A2",), first="2035-09-03", last="2035-09-03"))
    campus.do(CorrectPlacements("later", TERM, OPERATOR, "fair", ("A2",), first="2035-09-05", last="2035-09-05"))
    campus.book("02")
    campus.do(Release("01", 1, OPERATOR, "over"))
    campus.do(Correct("move", TERM, OPERATOR, "closer", (), ("A2",), (Change(1, "02", "B1", "A1"),)))
    reasons = campus.why_not("02", "A1+2")
    assert reasons["closed"].endswith(": paint.")
    assert "Sistemas 01" in reasons["taken"] and "tuesday" not in reasons["taken"]
    assert list(campus.why_not("02", "A1")) == ["taken", "moved_in"]
    assert list(campus.why_not("02", "B1")) == ["given", "moved_out"]


def test_closure_of_an_overlapping_term_is_named():
    campus = Campus()
    campus.do(SetTermDates("summer", "summer", OPERATOR, "2035-07-02", "2035-08-31"))
    campus.do(CorrectPlacements("close", "summer", OPERATOR, "paint", ("A1",)))
    campus.book("01")
    assert campus.why_not("01", "A1") == {"closed_in_term": "A1 was closed at those times in term summer."}


def test_plan_is_explained_with_the_later_rows_of_its_import():
    campus = Campus()
    campus.book("01", planned="A3", listed="")
    campus.book("02", planned="A1", listed="")
    campus.book("by hand", planned="B1")
    assert "Sistemas 02" in campus.why_not("01", "A1")["planned_for"]
    assert list(campus.why_not("01", "B1")) == ["course_building"]
