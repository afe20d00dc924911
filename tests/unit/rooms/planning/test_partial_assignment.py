"""The shortcuts of an assignment leave it as if it had been built from its rooms."""

from random import Random

import pytest

from projections.rooms.domain.catalog import CLASSROOM, Catalog, Room, positions_in
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.solver.partial_assignment import Assignment
from projections.rooms.planning.solver.plan_types import Section
from projections.rooms.planning.solver.problem_encoding import PlanningProblem
from projections.rooms.planning.solver.search import greedy_assignment
from projections.rooms.planning.solver.term_rooms import TermRooms
from projections.rooms.state.term import Term

HOURS = "MO 08:00-09:00", "MO 09:00-10:00", "MO 08:00-10:00", "MO 09:00-11:00", "MO 10:00-11:00"


@pytest.fixture
def assignment():
    """Three rooms, two of which can be joined, and more sections than they can hold."""
    rooms = [Room(name, CLASSROOM, "Main", 30) for name in "ABC"]
    rooms.append(Room("A+B", CLASSROOM, "Main", 60, (), ("A", "B")))
    sections = [
        Section(1, 1, Requirements(seats=seats, hours=parse_meeting_times([hours])))
        for hours in HOURS
        for seats in (20, 20, 20, 50)
    ]
    term = Term("2026-1", 0, Catalog.in_given_order(rooms))
    return greedy_assignment(PlanningProblem(TermRooms(term), sections, ()))


def observable_state(assignment):
    free_rooms = [assignment.free_rooms(section) for section in range(len(assignment.rooms))]
    return list(assignment.rooms), assignment.unassigned, list(assignment.users), free_rooms


def random_step(assignment, random):
    """Give an unassigned section a room, and return the name of the method that did it."""
    section = random.choice(list(positions_in(assignment.unassigned)))
    room = random.choice(list(positions_in(assignment.problem.candidates[section])))
    blockers = list(positions_in(assignment.blockers(section, room)))
    if len(blockers) == 1 and assignment.rooms[blockers[0]] == room:
        assignment.replace(blockers[0], section)
        method = "replace"
    else:
        assignment.displace(section, room)
        method = "displace"
    assert assignment.rooms[section] == room
    return method


def test_steps_keep_the_bitmasks_consistent_with_the_rooms(assignment):
    random, methods = Random(0), set()
    for _ in range(200):
        methods.add(random_step(assignment, random))
        rebuilt = Assignment(assignment.problem, enumerate(assignment.rooms))
        assert observable_state(assignment) == observable_state(rebuilt)
    assert methods == {"replace", "displace"}


def test_rollback_restores_each_savepoint_after_sections_moved_many_times(assignment):
    random, saved = Random(0), []
    for _ in range(5):
        saved.append((assignment.savepoint(), observable_state(assignment)))
        for _ in range(40):
            random_step(assignment, random)
    for savepoint, state in reversed(saved):
        assignment.rollback(savepoint)
        assert observable_state(assignment) == state
