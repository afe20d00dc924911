"""Find the full time slots that explain a plan's unassigned sections."""

from collections.abc import Sequence
from functools import cache, reduce
from operator import and_

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.meeting_times import Hours, restrict_to_weeks, spans_of
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar, requested_times
from projections.rooms.planning.solver.lower_bound import HallSet, hall_sets
from projections.rooms.planning.solver.partial_assignment import Assignment
from projections.rooms.planning.solver.plan_types import FullSlot
from projections.rooms.planning.solver.problem_encoding import PlanningProblem


def full_slots(assignment: Assignment, catalog: Catalog) -> Sequence[FullSlot]:
    """Return, for each unassigned section that competes in a full slot, the one with the fewest rooms."""
    problem = assignment.problem
    hall_sets_of = cache(lambda slot: hall_sets(assignment, slot))
    selected_sets: dict[tuple[int, int], HallSet] = {}
    for section in positions_in(assignment.unassigned):
        containing_sets = [
            hall_set
            for slot in problem.slots[section]
            for hall_set in hall_sets_of(slot)
            if hall_set.sections >> section & 1
        ]
        if containing_sets:
            smallest_set = min(containing_sets, key=lambda hall_set: (hall_set.rooms.bit_count(), -hall_set.shortage))
            selected_sets.setdefault((smallest_set.sections, smallest_set.rooms), smallest_set)
    return sorted(
        (_to_full_slot(problem, catalog, hall_set) for hall_set in selected_sets.values()), key=lambda slot: slot.hours
    )


def _to_full_slot(problem: PlanningProblem, catalog: Catalog, hall_set: HallSet) -> FullSlot:
    """Describe a Hall set, with the whole period during which all its sections meet."""
    members = list(positions_in(hall_set.sections))
    moment = problem.slot_times[hall_set.slot]
    member_requirements = [problem.sections[member].fit for member in members]
    common_needs = {normalize_name(need) for need in member_requirements[0].needs}
    for requirements in member_requirements[1:]:
        common_needs &= {normalize_name(need) for need in requirements.needs}
    new_sections = [member for member in members if member not in problem.homes]
    return FullSlot(
        hours=_common_period(member_requirements, moment, problem.calendar),
        rooms=catalog.names(tuple(sorted(problem.positions[room] for room in positions_in(hall_set.rooms)))),
        sections=new_sections,
        allocated=len(members) - len(new_sections),
        seats=min(requirements.seats for requirements in member_requirements),
        needs=[need for need in member_requirements[0].needs if normalize_name(need) in common_needs],
    )


def _common_period(member_requirements: Sequence[Requirements], moment: int, calendar: TermCalendar | None) -> Hours:
    """Return the period around `moment` in which all these sections meet, with its weeks if any of them names some."""
    member_times = [requested_times(calendar, requirements.times) for requirements in member_requirements]
    common_weeks = reduce(and_, (times.weeks_during(moment, moment + 1) for times in member_times))
    overlapping_meetings = [
        (start, end)
        for requirements in member_requirements
        for start, end, weeks in spans_of(requirements.times)
        if start <= moment < end and weeks & common_weeks
    ]
    is_limited = any(
        requirements.weeks or requirements.first or requirements.last for requirements in member_requirements
    )
    period = max(start for start, _ in overlapping_meetings), min(end for _, end in overlapping_meetings)
    return restrict_to_weeks(period, common_weeks if is_limited else 0)
