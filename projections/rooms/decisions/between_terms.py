"""Let faculties and requesters gain rooms in a year only between terms.

A year overlaps every term, so a booking in it could otherwise take a draft's rooms before the timetable does. The
decided events are judged, so that no kind of command can bypass the rule, and retries keep their first answer.
"""

from collections.abc import Callable, Sequence
from datetime import date
from typing import Any

from es.machine import Accepted, Decision, Event, ReadResult
from projections.rooms import events
from projections.rooms.decisions.booking_states import changed_bookings, reinstated_times
from projections.rooms.decisions.results import violation_result
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.years import check_within_gaps, describes_year, find_gaps
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel
from projections.rooms.upcast import record_of


def is_year(state: WriteModel, term: Term) -> bool:
    return describes_year(term.name, term.calendar, state.directory.current_term)


def decide_within_gaps(
    state: WriteModel, year: Term, today: date, decide: Callable[[Any, int], Decision], command: Any, now_us: int
) -> Decision:
    """Decide a faculty's or a requester's command in a year. `decide` ignores the gaps."""
    decision = decide(command, now_us)
    if not isinstance(decision, Accepted):
        return decision
    calendars = [term.calendar for term in state.terms.values() if term.calendar and not is_year(state, term)]
    times = _claimed_times(state, year, decision.events)
    violation = check_within_gaps(times, year.calendar, find_gaps(calendars, today))
    return decision if violation is None else ReadResult(violation_result(command.transaction_id, violation))


def _claimed_times(state: WriteModel, year: Term, decided_events: Sequence[Event]) -> Times:
    """Return the times at which the events give a booking a room, or a new meeting that waits for one."""
    for event in decided_events:
        record = record_of(event)
        if isinstance(record, events.Reserved | events.Denied):
            return _requested_times(record, decided_events)
        if isinstance(record, events.Confirmed):
            hold = state.holds.find(record.faculty_id, event.request_id)
            assert hold is not None
            return _requested_times(hold.reserved, ())
        if isinstance(record, events.Reinstated):
            return reinstated_times(state, year, record, event.request_id)
        if isinstance(record, events.Corrected):
            return union(_gained_times(before, after) for _, (before, after) in changed_bookings(state, event))
    return NEVER


def _requested_times(request: events.Reserved | events.Denied, decided_events: Sequence[Event]) -> Times:
    requirements = events.recorded_requirements_of(request) or ANY
    # A booking around taken dates reserves only some meetings at first, and a correction adds the others.
    for record in map(record_of, decided_events):
        if isinstance(record, events.Corrected):
            [amendment] = record.amendments
            requirements = amendment.applied_to(requirements)
    return Times.of(requirements.times)


def _gained_times(before: BookingState, after: BookingState) -> Times:
    gained_times = after.meetings - before.meetings
    old_rooms = before.rooms_during(before.meetings)
    for room, times in after.rooms_during(after.meetings).items():
        gained_times |= times - old_rooms.get(room, NEVER)
    return gained_times
