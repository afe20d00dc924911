"""Plan the rooms of a whole list of sections. The planner changes no state and reads no clock."""

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cache, cached_property, partial

from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import is_single_date, week_numbering_calendar
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.planning.solver.crowded_classes import move_to_named_rooms, seat_crowded_classes
from projections.rooms.planning.solver.ejection_chains import MOVES_MAX, assign_by_ejection_chains
from projections.rooms.planning.solver.lower_bound import unassignable_sections, unassigned_lower_bound
from projections.rooms.planning.solver.nearly_free import assign_remaining_sections, problem_with_nearly_free_rooms
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment
from projections.rooms.planning.solver.plan_types import (
    Cause,
    FullSlot,
    Move,
    Phase,
    Plan,
    Progress,
    Section,
    Unassigned,
)
from projections.rooms.planning.solver.problem_encoding import PlanningProblem
from projections.rooms.planning.solver.room_upgrades import improve_assignment
from projections.rooms.planning.solver.search import Search, greedy_assignment
from projections.rooms.planning.solver.shortages import full_slots
from projections.rooms.planning.solver.term_rooms import MovableAllocation, TermRooms, movable_allocations
from projections.rooms.policies.other_times import OtherTime, TeachingHours
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel

_NamedRooms = Mapping[int | tuple[int, str], str]


def plan_rooms(
    state: WriteModel,
    term: Term,
    sections: Sequence[Section],
    *,
    ignore_order: bool = False,
    move: bool = False,
    since: str = "",
    out_of_time: Callable[[], bool] = lambda: False,
    progress: Progress = lambda _phase, _assigned_count: None,
    chosen_rooms: Collection[tuple[int, str, str]] = (),
    named_rooms: _NamedRooms | None = None,
    uses_nearly_free_rooms: bool = False,
) -> Plan:
    """Assign rooms to as many of the sections as possible.

    `term` is a term of `state`, or `Term(name, 0, catalog)` if it is not open yet. Every section must have
    resolved dates (`resolve_dates`) and a meeting within the term.
    Apply the plan's moves first; the sections with a room can then be sent in any order.

    - By default, every section that would get a room if the list were decided in order on this state gets one, and
      earlier sections are added first. `ignore_order` lifts that constraint.
    - With `move`, existing allocations may change rooms so that more sections fit. None of them loses its room.
      In a running term, only their meetings from the day `since` on move. Those in `chosen_rooms` (faculty id,
      transaction id, room) stay.
    - `move` also finds larger rooms for classes that lack seats, except for bookings with a headcount. If moves free
      one of the `named_rooms`, it goes to its section (by index) or allocation (by faculty id and transaction id).
    - With `uses_nearly_free_rooms`, a section's room may be taken on a few of its dates if more sections then fit.
      Send such a section with `Reserve.elsewhere`.
    - Once `out_of_time` returns true, the best plan so far is returned. Otherwise the result is deterministic.
    """
    allocations = movable_allocations(state, term, since, chosen_rooms)
    reporter = _ProgressReporter(out_of_time, progress)
    planner = _Planner(term, sections, allocations if move else (), ignore_order, reporter)
    assignment, alternative = planner.search()
    is_crowded = any(0 < term.catalog.rooms[each.room].seats < each.section.fit.seats for each in allocations)
    is_moving = bool(assignment.problem.homes) or (move and is_crowded)
    moved_allocations = allocations
    if is_moving:
        assignment = planner.finish_moves(assignment, named_rooms or {})
        destinations = [assignment.problem.positions[room] for room in assignment.rooms[len(sections) :]]
        moved_allocations = [each._replace(room=room) for each, room in zip(allocations, destinations, strict=True)]
    moves = []
    for (section, transaction_id, room, *_), moved in zip(allocations, moved_allocations, strict=True):
        if moved.room != room:
            old_id, new_id = term.catalog.names((room, moved.room))
            moves.append(Move(section.faculty_id, transaction_id, old_id, new_id, section.program_id, section.fit))

    rooms = wider_problem = None
    if NO_ROOM in assignment.rooms:
        rooms = _rooms_after_moves(term, allocations, moved_allocations if is_moving else ())
        wider_problem = problem_with_nearly_free_rooms(rooms, sections, since) if uses_nearly_free_rooms else None
    has_gained = False
    if wider_problem is not None:
        assigned_before = _assigned_count(assignment)
        assignment, alternative = planner.add_nearly_free_rooms(wider_problem, assignment, alternative)
        has_gained = _assigned_count(assignment) > assigned_before
    if has_gained or not is_moving:
        has_time = partial(reporter.report_and_check_time, Phase.IMPROVE, _assigned_count(assignment))
        improve_assignment(assignment, moved_allocations, has_time)
    if has_gained and is_moving:
        move_to_named_rooms(assignment, planner.named_rooms_of_sections(named_rooms or {}))

    problem = assignment.problem
    assigned_count = _assigned_count(assignment)
    # The bound takes a nearly free room for free or for fixed, but a move could also free it for another section.
    has_bound = not (move and wider_problem)
    slots = full_slots(assignment, term.catalog)
    ids = [None if room == NO_ROOM else term.catalog.ids[problem.positions[room]] for room in assignment.rooms]
    return Plan(
        rooms=ids[: len(sections)],
        moves=moves,
        upper_bound=planner.upper_bound(assignment) if has_bound else len(sections),
        assigned_in_order=planner.served_in_order.bit_count(),
        assigned_ignoring_order=max(_assigned_count(alternative), assigned_count) if has_bound else assigned_count,
        full_slots=slots,
        unassigned={} if rooms is None else _explain_unassigned(term, rooms, allocations, assignment, slots),
        timed_out=reporter.timed_out,
        has_bound=has_bound,
    )


def _rooms_after_moves(
    term: Term, allocations: Sequence[MovableAllocation], moved: Sequence[MovableAllocation]
) -> TermRooms:
    """Return the term's occupancy, given all its `allocations` with their new rooms, or none if nothing may move."""
    rooms = TermRooms(term, allocations if moved else ())
    for allocation in moved:
        rooms.take(allocation.section, allocation.room)
    return rooms


class _ProgressReporter:
    """Reports progress, and remembers whether the time has run out."""

    def __init__(self, out_of_time: Callable[[], bool], progress: Progress) -> None:
        self._is_out_of_time = out_of_time
        self._on_progress = progress
        self._assigned_count = 0
        self.timed_out = False

    def report(self, phase: Phase, assigned: int) -> None:
        """Report the most sections that have had a room so far."""
        self._assigned_count = max(self._assigned_count, assigned)
        self._on_progress(phase, self._assigned_count)

    def report_and_check_time(self, phase: Phase, assigned: int) -> bool:
        """Report progress, and return whether there is time left."""
        self.report(phase, assigned)
        self.timed_out = self.timed_out or self._is_out_of_time()
        return not self.timed_out


class _Planner:
    """Runs the searches with and without the constraint of list order."""

    def __init__(
        self,
        term: Term,
        sections: Sequence[Section],
        movable: Sequence[MovableAllocation],
        ignore_order: bool,
        reporter: _ProgressReporter,
    ) -> None:
        self._term = term
        self._sections = sections
        self._movable_allocations = movable
        self._ignore_order = ignore_order
        self._reporter = reporter
        self._problem = PlanningProblem(TermRooms(term), sections, ())
        self._rooms_without_plan = self._assign_in_list_order()
        self.served_in_order = sum(1 << section for section in self._rooms_without_plan)
        self._list_order = range(len(sections))
        self._largest_first_order = sorted(
            self._list_order, key=lambda section: (-sections[section].fit.seats, -self._problem.duration[section])
        )

    def search(self) -> tuple[Assignment, Assignment]:
        """Return the best assignment, and that of the other mode: with the order ignored, or else respected.

        Either search can be the luckier one, so both run in both modes unless the result is already certain. Each mode
        starts with its own, in case the time runs out.
        """
        unordered = greedy_assignment(self._problem)
        unassigned_bound = unassigned_lower_bound(unordered, 0, 0)
        ordered_assignment = self._search_in_order() if unassigned_bound and not self._ignore_order else None
        search = Search(unordered, 0, self._progress_callback(Phase.SEARCH, ignores_order=True))
        search.maximize_assigned(unassigned_bound)
        search.assign_by_priority(self._largest_first_order)
        is_optimal = unordered.unassigned.bit_count() == unassigned_bound and not self._movable_allocations
        if self._ignore_order and is_optimal:
            return unordered, unordered
        if ordered_assignment is None:
            ordered_assignment = self._search_in_order() if unordered.unassigned else unordered
        # The search that ignores the order may happen to serve every section that list order serves.
        respects_order = not unordered.unassigned & self.served_in_order
        if respects_order and _assigned_count(unordered) > _assigned_count(ordered_assignment):
            ordered_assignment = Assignment(self._problem, enumerate(unordered.rooms))
            self._create_ordered_search(ordered_assignment).assign_by_priority(self._list_order)
        ordered_assignment = self._improve_by_moving(ordered_assignment, ignores_order=False)
        best_assignment = max(
            self._improve_by_moving(unordered, ignores_order=True), ordered_assignment, key=_assigned_count
        )
        return (best_assignment, ordered_assignment) if self._ignore_order else (ordered_assignment, best_assignment)

    def add_nearly_free_rooms(
        self, problem: PlanningProblem, assignment: Assignment, alternative: Assignment
    ) -> tuple[Assignment, Assignment]:
        """Continue both results of `search` in a problem that has nearly free rooms too."""

        def extend(earlier: Assignment, *, ignores_order: bool) -> Assignment:
            rooms = earlier.rooms[: len(self._sections)]
            order = self._largest_first_order if ignores_order else self._list_order
            goes_on = self._progress_callback(Phase.SEARCH, ignores_order=ignores_order)
            extended = assign_remaining_sections(problem, rooms, order, goes_on)
            # No section should lose a date for nothing.
            is_better = _assigned_count(extended) > _assigned_count(earlier)
            return extended if is_better else Assignment(problem, enumerate(rooms))

        is_same = alternative is assignment
        assignment = extend(assignment, ignores_order=self._ignore_order)
        is_optimal = assignment.unassigned.bit_count() == unassigned_lower_bound(assignment, 0, 0)
        # The alternative's rooms may depend on other moves.
        if is_same or is_optimal or self._movable_allocations:
            return assignment, assignment
        alternative = extend(alternative, ignores_order=not self._ignore_order)
        return (max(assignment, alternative, key=_assigned_count) if self._ignore_order else assignment), alternative

    def upper_bound(self, assignment: Assignment) -> int:
        """Return the most sections that a plan with these options could assign."""
        required_sections = sum(1 << section for section in assignment.problem.homes)
        if not self._ignore_order:
            required_sections |= self.served_in_order
        excluded_sections = unassignable_sections(assignment, required_sections)
        unassigned_bound = unassigned_lower_bound(assignment, required_sections, excluded_sections)
        return _assigned_count(assignment) + assignment.unassigned.bit_count() - unassigned_bound

    def named_rooms_of_sections(self, named_rooms: _NamedRooms) -> dict[int, int]:
        """Return the numbers of the new sections' named rooms."""
        return self._room_numbers({index: named_rooms.get(index) for index in self._list_order})

    def _room_numbers(self, names: Mapping[int, str | None]) -> dict[int, int]:
        ids = self._term.catalog.ids
        return {index: self._problem.numbers[ids.index(name)] for index, name in names.items() if name and name in ids}

    def finish_moves(self, assignment: Assignment, named_rooms: _NamedRooms) -> Assignment:
        """Improve the rooms and seat crowded classes, until planning again would move nothing. See `plan_rooms`."""
        problem = self._build_problem_with_moves
        assignment = Assignment(problem, (problem.homes | dict(enumerate(assignment.rooms))).items())
        pinned = 0
        names = {}
        for index, (section, transaction_id, *_) in enumerate(self._movable_allocations, len(self._sections)):
            names[index] = named_rooms.get((section.faculty_id, transaction_id))
            if section.fit.headcount:
                pinned |= 1 << index
        targets = self.named_rooms_of_sections(named_rooms) | self._room_numbers(names)
        order = self._largest_first_order if self._ignore_order else self._list_order
        has_time = partial(self._reporter.report_and_check_time, Phase.IMPROVE, _assigned_count(assignment))
        # A long chain that fails is slow, so every class first gets its chance at a short one.
        has_gained = sum(seat_crowded_classes(assignment, pinned, moves, has_time) for moves in range(1, MOVES_MAX)) > 0
        while True:
            if has_gained:  # new sections may fit the vacated rooms
                assign_by_ejection_chains(assignment, order, lambda _: has_time())
            improve_assignment(assignment, (), has_time)
            move_to_named_rooms(assignment, targets)
            if not (has_gained := seat_crowded_classes(assignment, pinned, MOVES_MAX, has_time)):
                return assignment

    def _progress_callback(self, phase: Phase, *, ignores_order: bool) -> Callable[[int], bool]:
        """Return the callback for a search. What the other mode's search assigns is not reported as progress."""
        is_selected_mode = ignores_order == self._ignore_order
        return lambda assigned_count: self._reporter.report_and_check_time(
            phase, assigned_count if is_selected_mode else 0
        )

    def _assign_in_list_order(self) -> Mapping[int, int]:
        """Return the room of each section that gets one without a plan. The time limit does not cut this short."""
        rooms = TermRooms(self._term)
        rooms_by_section = {}
        for index, section in enumerate(self._sections):
            if (position := rooms.best_fit(section)) is not None:
                rooms.take(section, position)
                rooms_by_section[index] = self._problem.numbers[position]
                self._reporter.report(Phase.SEARCH, len(rooms_by_section))
        return rooms_by_section

    def _search_in_order(self) -> Assignment:
        """Add as many sections as possible to those that list order serves, preferring earlier ones."""
        assignment = Assignment(self._problem, self._rooms_without_plan.items())
        excluded_sections = unassignable_sections(assignment, self.served_in_order)
        search = self._create_ordered_search(assignment)
        search.maximize_assigned(
            unassigned_lower_bound(assignment, self.served_in_order, excluded_sections), excluded_sections
        )
        search.assign_by_priority(self._list_order)
        return assignment

    def _create_ordered_search(self, assignment: Assignment) -> Search:
        return Search(assignment, self.served_in_order, self._progress_callback(Phase.SEARCH, ignores_order=False))

    def _improve_by_moving(self, assignment: Assignment, *, ignores_order: bool) -> Assignment:
        """Add further sections by moving existing allocations, if that is allowed and needed."""
        if not self._movable_allocations or NO_ROOM not in assignment.rooms:
            return assignment
        problem = self._build_problem_with_moves
        extended_assignment = Assignment(problem, (*enumerate(assignment.rooms), *problem.homes.items()))
        order = self._largest_first_order if ignores_order else self._list_order
        assign_by_ejection_chains(
            extended_assignment, order, self._progress_callback(Phase.MOVE, ignores_order=ignores_order)
        )
        return extended_assignment

    @cached_property
    def _build_problem_with_moves(self) -> PlanningProblem:
        return PlanningProblem(
            TermRooms(self._term, self._movable_allocations), self._sections, self._movable_allocations
        )


def _assigned_count(assignment: Assignment) -> int:
    """Count the new sections that have a room."""
    return len(assignment.rooms) - assignment.rooms.count(NO_ROOM) - len(assignment.problem.homes)


def _explain_unassigned(
    term: Term,
    rooms: TermRooms,
    allocations: Sequence[MovableAllocation],
    assignment: Assignment,
    slots: Sequence[FullSlot],
) -> Mapping[int, Unassigned]:
    """Return the cause and other possible times for each section without a room. The new sections take `rooms`."""
    if NO_ROOM not in assignment.rooms:
        return {}
    problem = assignment.problem
    for index, room in enumerate(assignment.rooms):
        if room != NO_ROOM and index not in problem.homes:
            take = rooms.take_nearly_free if problem.taken_date_count(index, room) else rooms.take
            take(problem.sections[index], problem.positions[room])
    bookings = [section.fit for section in problem.sections]
    bookings += [allocation.section.fit for allocation in allocations]
    class_hours = TeachingHours.usual(bookings, for_series=True)
    event_hours = TeachingHours.usual(bookings, for_series=False)
    competing_sections = {index for slot in slots for index in slot.sections}

    def free_room(section: Section, requirements: Requirements) -> str | None:
        if len(requested_times(term.calendar, requirements.times).spans) < len(Times.of(requirements.times).spans):
            return None  # a meeting would never take place
        shifted_section = section._replace(fit=requirements)
        position = rooms.best_fit(shifted_section) if rooms.available_rooms(shifted_section) else None
        return None if position is None else term.catalog.ids[position]

    @cache
    def other_times(section: Section) -> Sequence[OtherTime]:
        calendar = week_numbering_calendar(section.fit, term.calendar)
        teaching_hours = event_hours if is_single_date(section.fit) else class_hours
        return teaching_hours.other_times(section.fit, partial(free_room, section), calendar, term.rules)

    unassigned = {}
    for index, section in enumerate(problem.sections):
        if assignment.rooms[index] != NO_ROOM:
            continue
        if not rooms.suitable_rooms(section):
            unassigned[index] = Unassigned(Cause.NO_SUITABLE_ROOM, ())
            continue
        cause = Cause.FULL_SLOT if index in competing_sections else Cause.NO_SINGLE_ROOM
        anonymous_section = section._replace(program_id=0, department_rooms=0, fit=section.fit._replace(group=""))
        unassigned[index] = Unassigned(
            cause if problem.candidates[index] else Cause.ROOMS_TAKEN, other_times(anonymous_section)
        )
    return unassigned
