"""The part of the stored sample log that has a department's room, and a class's numbers of enrolled students."""

from es.machine import Accepted
from projections.rooms.commands import Amendment, CorrectPlacements, OpenTerm, Reserve
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements

TERM, ANA = "2045-1", "operator:ana"
DEPARTMENT_ROOM = Room("M1", "classroom", "Maths", 40, labels=("projector",), departments=("MATH", "Física"))


def add_department_history(driver):
    def accept(command):
        assert isinstance(driver.decide(command), Accepted), command

    accept(OpenTerm("open departments", TERM, (DEPARTMENT_ROOM,), ANA))
    requirements = Requirements(30, hours=parse_meeting_times(["MO 08:00-10:00"]), group="A", also=("STAT 1 A",))
    origin = Origin.of(requirements)._replace(enrolled=(12, 0))
    requirements = requirements._replace(origin=origin.to_stored())
    accept(Reserve("enrolled", 1, "F1", 1, "P1", TERM, 1, 0, fit=requirements, accept=True))
    amendment = Amendment(1, "enrolled", origin=origin._replace(enrolled=(14, None)).to_stored())
    accept(CorrectPlacements("new counts", TERM, ANA, "nightly", amendments=(amendment,)))
