"""The work of a chain grows with the number of rooms, not with the number of paths through them."""

from unittest.mock import patch

import pytest

from projections.rooms.domain.catalog import CLASSROOM, Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.solver.ejection_chains import assign_by_ejection_chains
from projections.rooms.planning.solver.partial_assignment import Assignment
from projections.rooms.planning.solver.plan_types import Section
from projections.rooms.planning.solver.problem_encoding import PlanningProblem
from projections.rooms.planning.solver.term_rooms import TermRooms
from projections.rooms.state.term import Term

MONDAY = parse_meeting_times(["MO 08:00-10:00"])


def assignment_with_one_chain(hall_count):
    """Return an assignment whose last section needs a hall, for which four others must each take a smaller room."""
    seats = [10, 20, 30, 40, *[50] * hall_count]
    sizes = [10, 20, 30, *[50] * (hall_count - 1), 40, 50]
    rooms = [Room(f"R{number}", CLASSROOM, "Main", count) for number, count in enumerate(seats)]
    sections = [Section(1, 1, Requirements(seats=size, hours=MONDAY)) for size in sizes]
    term = Term("2026-1", 0, Catalog.in_given_order(rooms))
    problem = PlanningProblem(TermRooms(term), sections, ())
    return Assignment(problem, enumerate(range(1, len(rooms))))


@pytest.mark.parametrize("hall_count", [6, 100])
def test_chain_tries_each_room_once_for_each_depth(hall_count):
    assignment = assignment_with_one_chain(hall_count)
    room_count = len(assignment.problem.seats)
    with patch.object(assignment, "displace", wraps=assignment.displace) as attempts:
        assign_by_ejection_chains(assignment, range(len(assignment.rooms)), lambda _: True)
    assert sorted(assignment.rooms) == list(range(room_count))
    assert attempts.call_count <= 4 * room_count
