"""Which rooms a plan chooses. tests/property/test_rooms_planner.py checks how many sections it assigns."""

import random
from unittest.mock import patch

import pytest

from projections.rooms.domain.catalog import CLASSROOM, LAB, Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment
from projections.rooms.planning.solver.plan_types import Cause, FullSlot, Phase, Section
from projections.rooms.planning.solver.planner import plan_rooms
from projections.rooms.planning.solver.problem_encoding import PlanningProblem
from projections.rooms.planning.solver.search import Search
from projections.rooms.planning.solver.term_rooms import TermRooms
from projections.rooms.state.term import Term
from tests.unit.rooms.driver import Driver

EARLY, LATE = "MO 08:00-10:00", "MO 10:00-12:00"


def room(name, seats, *labels, kind=CLASSROOM):
    return Room(name, kind, name[0], seats, labels)


def section(seats, *times, course=1, is_lab=False, **fields):
    return Section(1, course, Requirements(seats, hours=parse_meeting_times(times), **fields), is_lab)


def plan_for(rooms, sections, existing=(), **options):
    driver = Driver(RoomsMachine(Catalog.in_given_order(rooms)))
    for number, existing_section in enumerate(existing):
        driver.allocate(
            f"old{number}",
            1,
            0,
            program_id=existing_section.program_id,
            program=f"P{existing_section.program_id}",
            fit=existing_section.fit,
        )
    state = driver.machine.inventory
    term = state.terms.get("2025-2") or Term("2025-2", 0, driver.machine.settings.catalog)
    return plan_rooms(state, term, sections, **options)


def test_a_scarce_feature_goes_to_the_section_that_needs_it():
    plan = plan_for([room("A1", 30, "pc"), room("A2", 40)], [section(30, EARLY), section(30, EARLY, needs=("pc",))])
    assert (plan.rooms, plan.assigned_in_order, plan.is_optimal) == (["A2", "A1"], 1, True)


def test_row_order_is_kept_unless_it_is_ignored():
    rooms, sections = [room("A1", 30)], [section(30, EARLY, LATE), section(30, EARLY), section(30, LATE)]
    plan = plan_for(rooms, sections)
    assert (plan.rooms, plan.is_optimal, plan.assigned_ignoring_order) == (["A1", None, None], True, 2)
    assert plan_for(rooms, sections, ignore_order=True).rooms == [None, "A1", "A1"]


@pytest.mark.parametrize(("ignore_order", "left_out"), [(False, 2), (True, 1)])
def test_contested_room_goes_to_the_earlier_row_or_the_larger_section(ignore_order, left_out):
    sections = [section(30, EARLY), section(10, EARLY, needs=("pc",)), section(20, EARLY, needs=("pc",))]
    plan = plan_for([room("A1", 30, "pc"), room("A2", 40)], sections, ignore_order=ignore_order)
    assert plan.full_slots == [FullSlot(parse_meeting_times([EARLY]), ("A1",), [1, 2], 0, 10, ["pc"])]
    assert list(plan.unassigned) == [left_out]
    cause, other_times = plan.unassigned[left_out]
    assert (cause, other_times[0]) == (Cause.FULL_SLOT, (parse_meeting_times(["TU 08:00-10:00"]), "A1"))


def test_planner_ranks_by_preferences_then_same_building_then_fewest_empty_seats():
    rooms = [room("A1", 20), room("B1", 90), room("B2", 200), room("C1", 50, "window")]
    assert plan_for(rooms, [section(20, EARLY), section(90, LATE, course=2)]).rooms == ["A1", "B1"]
    assert plan_for(rooms, [section(20, EARLY), section(90, LATE)]).rooms == ["B1", "B1"]
    assert plan_for(rooms, [section(20, EARLY, wishes=("window",)), section(90, LATE)]).rooms == ["C1", "B1"]
    assert plan_for(rooms, [section(20, EARLY)], existing=[section(90, LATE)]).rooms == ["B1"]


def test_planner_picks_one_building_that_suits_all_sections_of_a_course():
    rooms = [room("A1", 20, "pc"), room("B1", 20, "sink"), room("C1", 30, "pc", "sink")]
    sections = [section(20, EARLY, needs=("pc",)), section(20, LATE, needs=("sink",))]
    assert plan_for(rooms, sections).rooms == ["C1", "C1"]


def test_a_lab_is_preferred_to_a_mobile_lab():
    assert plan_for([room("A1", 20), room("A2", 90, kind=LAB)], [section(20, EARLY, is_lab=True)]).rooms == ["A2"]


def test_existing_allocations_move_only_on_request_and_as_few_as_possible():
    rooms = [room("A1", 30, "pc"), room("A2", 35, "pc"), room("A3", 40), room("A4", 40)]
    existing = [section(30, EARLY), section(30, LATE), section(35, "MO 08:00-12:00")]
    new_sections = [section(20, "MO 09:00-11:00", needs=("pc",), course=2)]
    plan = plan_for(rooms, new_sections, existing)
    assert (plan.moves, plan.unassigned[0].cause, plan.is_optimal) == ([], Cause.ROOMS_TAKEN, True)
    plan = plan_for(rooms, new_sections, existing, move=True)
    assert (plan.rooms, [move[1:4] for move in plan.moves]) == (["A2"], [("old2", "A2", "A3")])


def tight_list():
    """Return rooms, and shuffled sections that were made to fill them completely."""
    rng = random.Random(1)
    rooms = [room(f"A{number}", 20 + 5 * (number % 4), *rng.sample(("pc", "sink", "tv"), 1)) for number in range(12)]
    sections = []
    for filled_room in rooms:
        start = 8
        while start < 18:
            end = min(18, start + rng.randint(1, 3))
            needs = filled_room.labels if rng.random() < 0.4 else ()
            sections.append(
                section(filled_room.seats - rng.choice((0, 5)), f"MO {start:02}:00-{end:02}:00", needs=needs)
            )
            start = end
    rng.shuffle(sections)
    return rooms, sections


def test_all_sections_are_assigned_if_they_only_just_fit():
    rooms, sections = tight_list()
    reports = []
    plan = plan_for(rooms, sections, progress=lambda *report: reports.append(report))
    assert plan.assigned_in_order < plan.assigned_count == len(sections)
    assert reports[-1] == (Phase.IMPROVE, len(sections))
    assert (plan, plan.timed_out) == (plan_for(rooms, sections), False)


@pytest.mark.parametrize("ignore_order", [False, True])
def test_a_plan_that_runs_out_of_time_is_no_worse_than_row_order(ignore_order):
    rooms, sections = tight_list()
    plan = plan_for(rooms, sections, ignore_order=ignore_order, out_of_time=lambda: True)
    assert plan.timed_out
    assert plan.assigned_in_order <= plan.assigned_count < plan.upper_bound == len(sections)


@pytest.mark.parametrize("seed", range(4))
def test_all_sections_are_assigned_if_most_have_the_same_times(seed):
    """Most exchanges in such a list gain nothing, and must not use up the search's steps."""
    rng = random.Random(seed)
    usual_times = "MO 08:00-09:00", "MO 09:00-10:00", "MO 10:00-11:00"
    rare_times = "MO 08:00-09:30", "MO 09:30-11:00"
    rooms, sections = [room(f"A{number}", 20 + number) for number in range(60)], []
    for filled_room in rooms:
        for times in rare_times if rng.random() < 0.2 else usual_times:
            sections.append(section(filled_room.seats - rng.randrange(8), times))
    rng.shuffle(sections)
    assert plan_for(rooms, sections).assigned_count == len(sections)


def test_a_section_replaces_an_identical_one_of_lower_priority():
    """Every other room has two blockers, so the search would not reach this exchange as a last resort."""
    catalog = Catalog.in_given_order(room(f"A{number}", 30) for number in range(10))
    sections, rooms = [section(30, EARLY, LATE)] * 2, [NO_ROOM, 0]
    for number in range(1, 10):
        sections += section(30, EARLY), section(30, LATE)
        rooms += number, number
    assignment = Assignment(PlanningProblem(TermRooms(Term("2025-2", 0, catalog)), sections, ()), enumerate(rooms))
    Search(assignment, 0, lambda _: True).assign_by_priority(range(len(sections)))
    assert assignment.rooms == [0, NO_ROOM, *rooms[2:]]


def test_work_for_a_full_slot_grows_with_its_size():
    def count_searched_sections(room_count):
        rooms = [room(f"A{number}", 30) for number in range(room_count)]
        sections = [section(30, EARLY, course=number) for number in range(2 * room_count)]
        single_rooms = PlanningProblem.single_rooms
        with patch.object(PlanningProblem, "single_rooms", autospec=True, side_effect=single_rooms) as search_step:
            plan = plan_for(rooms, sections)
        assert (plan.assigned_count, plan.is_optimal) == (room_count, True)
        assert [slot.shortage for slot in plan.full_slots] == [room_count]
        return search_step.call_count

    assert count_searched_sections(50) <= 12 * count_searched_sections(5)
