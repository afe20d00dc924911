"""Compare the planner with an exhaustive search on small random terms, using independently written rules."""

import random
from collections import Counter
from datetime import date
from itertools import combinations
from typing import NamedTuple

import pytest

from projections.rooms.commands import (
    Change,
    Correct,
    CorrectPlacements,
    OpenTerm,
    Proposal,
    SetTermDates,
    TermChangeResult,
)
from projections.rooms.domain.catalog import CLASSROOM, LAB, OwningFaculty, Room
from projections.rooms.domain.catalog import default_catalog as sample_rooms
from projections.rooms.domain.meeting_times import meetings, parse_meeting_times, restrict_to_weeks, weeks_in
from projections.rooms.domain.periods import WHOLE_DAYS, Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.solver.plan_types import Cause, Section
from projections.rooms.planning.solver.planner import plan_rooms
from projections.rooms.queries.placements import PlacementQuery
from tests.unit.rooms.driver import Driver

TERM = "2025-2"
SEEDS = range(60)
DEPARTMENT_ROOMS = {1: 0, 2: 0b110, 3: 0b101}
BREAK = "2026-09-07", "2026-09-08", "Holidays"
"""Monday and Tuesday of week 2. A term with dates begins on the Tuesday of week 1."""


class Case(NamedTuple):
    driver: Driver
    rooms: dict[str, Room]
    closed: set[str]
    existing: dict[str, tuple[Section, str]]
    sections: list[Section]
    is_dated: bool
    blocked: set


def random_rooms(rng):
    rooms = [
        Room(
            f"R{number}",
            LAB if number > 1 and rng.random() < 0.25 else CLASSROOM,
            "AB"[number > 1],
            rng.choice((30, 40)),
            tuple(label for label in ("pc", "sink") if rng.random() < 0.5),
            kept_for=(OwningFaculty(2, "Artes"),) if number > 1 and rng.random() < 0.2 else (),
        )
        for number in range(rng.randint(3, 4))
    ]
    return [*rooms, Room("R0+1", CLASSROOM, "A", 60, (), ("R0", "R1"))] if rng.random() < 0.3 else rooms


def random_section(rng):
    days = rng.sample(("MO", "TU"), rng.randint(1, 2))
    starts = [rng.randint(8, 10) for _ in days]
    hours = parse_meeting_times(
        f"{day} {start:02}:00-{start + rng.randint(1, 2):02}:00" for day, start in zip(days, starts, strict=True)
    )
    requirements = Requirements(
        seats=rng.choice((10, 10, 20, 20, 30, 30, 30, 40, 40, 50)),
        needs=rng.choice(((), (), (), ("pc",), ("sink",))),
        wishes=rng.choice(((), (), ("R0",), ("R1",))),
        hours=hours,
        weeks=rng.choice((0, 0, 0, 0b001, 0b011, 0b110)),
    )
    section = Section(rng.choice((1, 1, 2)), rng.randint(1, 3), requirements, rng.random() < 0.2)
    return section._replace(department_rooms=DEPARTMENT_ROOMS[section.program_id])


def ask(driver, transaction_id, section):
    """Send a section to the real state machine, and return its room or None."""
    faculty_id, program_id, requirements, is_lab, _ = section
    names = {"faculty": f"F{faculty_id}", "program_id": program_id, "program": f"P{program_id}"}
    answer = driver.reserve(
        transaction_id, int(not is_lab), int(is_lab), faculty_id=faculty_id, fit=requirements, **names
    )
    if not isinstance(answer, Proposal):
        return None
    result = driver.accept(transaction_id, faculty_id)
    return (*result.classrooms, *result.labs, *result.mobile)[0]


def random_case(seed, is_dated):
    rng = random.Random(seed)
    rooms, driver = random_rooms(rng), Driver(RoomsMachine(sample_rooms()))
    assert isinstance(driver.do(OpenTerm("open", TERM, tuple(rooms), "operator:ana")), TermChangeResult)
    closed = {rng.choice(rooms[:2]).id} if rng.random() < 0.15 else set()
    assert isinstance(driver.do(Correct("close", TERM, "operator:ana", "leak", closes=tuple(closed))), TermChangeResult)
    if is_dated:
        dates = SetTermDates("dates", TERM, "operator:ana", "2026-09-01", "2026-09-18", (BREAK,))
        assert isinstance(driver.do(dates), TermChangeResult)
    existing = {}
    for number in range(rng.randint(0, 3)):
        section = random_section(rng)
        if room := ask(driver, f"old{number}", section):
            existing[f"old{number}"] = section, room
    sections = [random_section(rng) for _ in range(rng.randint(7, 9))]
    case = Case(driver, {room.id: room for room in rooms}, closed, existing, sections, is_dated, set())
    if is_dated:
        close_for_one_week(case, rng.choice(rooms[:3]).id, rng.randrange(3))
    return case._replace(sections=[section for section in sections if moments(section.fit.times, is_dated)])


def close_for_one_week(case, room, week):
    """Close a room for one week and move its sections.

    Like the closure itself, sections that this splits across rooms become fixed for the planner.
    """
    used = [
        name
        for name, (section, section_room) in case.existing.items()
        if room in (section_room, *case.rooms[section_room].parts) and (section.fit.weeks or 0b111) >> week & 1
    ]
    changes = tuple(Change(case.existing[name][0].faculty_id, name, case.existing[name][1], None) for name in used)
    at = (Period(weeks=1 << week),)
    closure = CorrectPlacements("week", TERM, "operator:ana", "paint", (room,), (), changes, at, allow_unplaced=True)
    assert isinstance(case.driver.do(closure), TermChangeResult)
    case.blocked.update((room, moment) for moment in moments(restrict_to_weeks(WHOLE_DAYS, 1 << week), True))
    for section in PlacementQuery(RequestHistory.of(case.driver.batches), TERM).sections:
        if section.revisions or not moments(section.fit.times, True):
            del case.existing[section.transaction_id]
            case.blocked.update(
                (part, ((day - date(2026, 8, 31)).days // 7, day.weekday() * 288 + minute // 5))
                for section_room, when in section.placements
                for part in case.rooms[section_room].parts or (section_room,)
                for day, start, end in when.occurrences()
                for minute in range(start, end, 60)
            )


def moments(hours, is_dated=False):
    weeks = [week for week in range(3) if (weeks_in(hours) or 0b111) >> week & 1]
    all_moments = {(week, time) for week in weeks for start, end in meetings(hours) for time in range(start, end, 12)}
    days_off = ({(0, 0)} if weeks_in(hours) else {(0, 0), (1, 0), (1, 1)}) if is_dated else ()
    return {(week, time) for week, time in all_moments if (week, time // 288) not in days_off}


def space(case, section, room):
    times = moments(section.fit.times, case.is_dated)
    return {(part, moment) for part in case.rooms[room].parts or (room,) for moment in times}


def suits(section, room):
    return (
        room.seats >= section.fit.seats
        and set(section.fit.needs) <= set(room.labels)
        and (section.is_lab or room.kind != LAB)
        and (not room.kept_for or section.faculty_id == 2)
    )


def usable(case, section):
    rooms = [
        room.id for room in case.rooms.values() if suits(section, room) and not case.closed & {room.id, *room.parts}
    ]
    return [room for room in rooms if not space(case, section, room) & case.blocked]


def all_fit(choices, used=frozenset()):
    """Return whether all sections fit without overlap. `choices` lists the room-time slots that each could occupy."""
    return not choices or any(not used & cells and all_fit(choices[1:], used | cells) for cells in choices[0])


def most_assignable(case, required, move):
    existing_choices = [
        [space(case, section, candidate) for candidate in (usable(case, section) if move else [room])]
        for section, room in case.existing.values()
    ]
    new_choices = [[space(case, section, room) for room in usable(case, section)] for section in case.sections]
    optional = [index for index, choices in enumerate(new_choices) if choices and index not in required]
    return next(
        len(required) + count
        for count in range(len(optional), -1, -1)
        for added in combinations(optional, count)
        if all_fit(sorted([*existing_choices, *(new_choices[index] for index in (*required, *added))], key=len))
    )


def occupied_after(case, plan):
    """Return the room-time slots occupied under the plan, checking that each room is suitable and not double-booked."""
    moved = {move.transaction_id: move.to for move in plan.moves}
    placed = [(section, moved.get(name, room)) for name, (section, room) in case.existing.items()]
    placed += [(section, room) for section, room in zip(case.sections, plan.rooms, strict=True) if room]
    assert all(room in usable(case, section) for section, room in placed)
    used = Counter(cell for section, room in placed for cell in space(case, section, room))
    assert set(used.values()) <= {1}
    return set(used)


def check_explanations(case, plan, used, move):
    assert set(plan.unassigned) == {index for index, room in enumerate(plan.rooms) if room is None}
    fixed = (
        set()
        if move
        else {cell for existing_choices in case.existing.values() for cell in space(case, *existing_choices)}
    )
    for slot in plan.full_slots:
        assert sum(plan.rooms[index] is None for index in slot.sections) >= slot.shortage > 0
        for section in (case.sections[index] for index in slot.sections):
            assert moments(slot.hours) <= moments(section.fit.times)
            assert section.fit.seats >= slot.seats
            assert set(slot.needs) <= set(section.fit.needs)
            possible = [cells for room in usable(case, section) if not (cells := space(case, section, room)) & fixed]
            assert {part for cells in possible for part, _ in cells} <= set(slot.rooms)
    for index, (cause, other_times) in plan.unassigned.items():
        section = case.sections[index]
        assert all(space(case, section, room) & used for room in usable(case, section))
        assert (cause == Cause.NO_SUITABLE_ROOM) == (not any(suits(section, room) for room in case.rooms.values()))
        assert case.is_dated or bool(other_times) == bool(usable(case, section))
        for hours, room in other_times:
            shifted = section._replace(fit=section.fit._replace(hours=hours[: len(section.fit.hours)]))
            assert len(moments(hours)) == len(moments(section.fit.times))
            assert room in usable(case, shifted) and space(case, shifted, room)
            assert not space(case, shifted, room) & used


@pytest.mark.slow
@pytest.mark.parametrize("move", [False, True])
@pytest.mark.parametrize("is_dated", [False, True])
def test_plans_agree_with_exhaustive_search(move, is_dated):
    stats = Counter()
    for seed in SEEDS:
        case = random_case(seed, is_dated)
        state = case.driver.machine.inventory
        default, unordered = (
            plan_rooms(state, state.terms[TERM], case.sections, ignore_order=ignores, move=move)
            for ignores in (False, True)
        )
        replayed = random_case(seed, is_dated).driver
        served = [index for index, section in enumerate(case.sections) if ask(replayed, f"new{index}", section)]
        assert all(default.rooms[index] for index in served), seed
        for plan, required in ((default, served), (unordered, [])):
            optimum = most_assignable(case, required, move)
            assert plan.assigned_count <= optimum <= plan.upper_bound, seed
            assert move or (plan.assigned_count == optimum and not plan.moves), seed
            assert (plan.assigned_in_order, plan.assigned_ignoring_order) == (len(served), unordered.assigned_count), (
                seed
            )
            check_explanations(case, plan, occupied_after(case, plan), move)
            stats.update(proven=plan.is_optimal, full=bool(plan.full_slots), moves=bool(plan.moves))
        changes = tuple(Change(*planned_move[:4]) for planned_move in default.moves)
        correction = Correct("move", TERM, "operator:ana", "plan", changes=changes)
        assert isinstance(case.driver.do(correction), TermChangeResult), seed
        stats.update(
            gain=default.assigned_count > len(served), order_costs=unordered.assigned_count > default.assigned_count
        )
    assert stats["proven"] > 0.75 * 2 * len(SEEDS), stats
    assert all(stats[kind] >= 5 for kind in ("full", "gain", "moves" if move else "order_costs")), stats
