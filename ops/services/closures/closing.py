"""Plan a closure whose dates go beyond its term, or whose rooms other terms use."""

from collections.abc import Mapping
from datetime import date
from typing import Final
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from ops.services.bookings.correct import TermCorrection
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.closures.closed_rooms import ClosedRooms
from ops.services.closures.existing_closures import find_closures, find_covering_closures
from ops.services.closures.steps import CorrectionStep, OpeningStep, StepPlan
from ops.services.days import DayRange
from ops.services.plans import Actor
from ops.services.terms.years import Year, plan_year_opening, years_for
from projections.rooms.commands import Change, CorrectPlacements
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closures_in_force import records_closure_links
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.room_uses import occupants
from projections.rooms.queries.term_order import dated_terms
from projections.rooms.queries.years import open_years

_NAMED_MAX: Final = 10


def plan_closure(
    history: RequestHistory, config: ClusterConfig, actor: Actor, correction: TermCorrection, reason: str, now: Moment
) -> StepPlan | None:
    """Open the years that are missing, move each term's meetings, and then close the rooms.

    Returns None if `plan_correction` applies instead, or names the problem. Raises InvalidInput or Forbidden.
    """
    role = actor.operator_role()
    terms = dated_terms(history, config.current_term)
    calendars = terms | open_years(history)
    own_term = correction.term
    if own_term not in calendars:
        return None
    first, last = _days_of_closure(correction.days, calendars[own_term], terms, now.day)
    if last < first:
        return None
    rooms = ClosedRooms(history.terms[own_term].catalog, correction.closes)
    years: list[Year] = []
    holders = _find_term_for_closure(history, {own_term: calendars[own_term]} | terms, rooms, first, last)
    if not holders:
        years = years_for(history, config, first, last, now.day)
        holders = {year.name: year.calendar for year in years}
    affected = {name: calendar for name, calendar in calendars.items() if name not in holders} | holders
    affected = {name: each for name, each in affected.items() if each.first <= last and first <= each.last}

    # Meetings that have ended today stay where they were, so the closure must begin after the last of them.
    begins_now = first == now.day and not (correction.days.start or correction.days.whole_term)
    ends = {name: _end_of_past_meetings(history, name, rooms, now) for name in affected if begins_now}
    start_minute = max(ends.values(), default=0)
    steps = []
    covering_closures = []
    has_times = False
    for name, calendar in affected.items():
        times = calendar.days_at(first, last, correction.during)
        if start_minute and now.day in calendar:
            times -= Times((span_on_date(now.day, 0, start_minute, calendar),))
        if not times_within_term(calendar, times):
            continue
        has_times = True
        command = CorrectPlacements(
            transaction_id=str(uuid4()),
            term=name,
            actor=str(role),
            reason=reason,
            closes=rooms.ids if name in holders else (),
            changes=_moves_out_of_rooms(history, name, rooms, times) if name in calendars else (),
            at=times.periods(),
            allow_unplaced=correction.allow_unplaced,
            read_seq=history.seq,
        )
        if command.changes and not command.closes and records_closure_links(history):
            command = command._replace(vacates=rooms.ids_in(history.terms[name].catalog))
        covering_closures += find_covering_closures(history, command)
        if command.changes or (command.closes and not _is_recorded(history, command, times)):
            steps.append(CorrectionStep(calendar, command))

    concerned_terms = {*holders, *(step.command.term for step in steps), *(name for name in ends if ends[name])}
    if not holders or concerned_terms == {own_term}:
        return None
    if not has_times:
        raise InvalidCorrection("other_weekday", {})
    if not correction.move:
        _require_unused(history, steps)
    openings = []
    for year in years:
        if plans := plan_year_opening(history, config, actor, year):
            openings.append(OpeningStep(year.calendar, [plan.command for plan in plans]))
    return StepPlan(role, openings, steps, covering_closures)


def _days_of_closure(
    days: DayRange, calendar: TermCalendar, terms: Mapping[str, TermCalendar], today: date
) -> tuple[date, date]:
    """Return the first and last day. Without a last day, a closure ends with the term in which it begins."""
    first = days.start or calendar.first
    # The term's first day is the default while it lies ahead or the whole closure is past, as in any correction.
    stated_last = days.end or calendar.last
    is_before_term = stated_last < calendar.first
    has_begun = calendar.first < today and (today <= calendar.last or calendar.last < stated_last)
    if not (days.start or days.whole_term) and (is_before_term or has_begun):
        first = today
    if days.end:
        return first, days.end
    for candidate in (calendar, *terms.values()):
        if first in candidate:
            return first, candidate.last
    raise InvalidCorrection("needs_last_day", {"day": first})


def _find_term_for_closure(
    history: RequestHistory, calendars: Mapping[str, TermCalendar], rooms: ClosedRooms, first: date, last: date
) -> dict[str, TermCalendar]:
    """Return the first term that has all the days and rooms, or nothing."""
    for name, calendar in calendars.items():
        current_ids = {room.id for room in history.terms[name].catalog.current_rooms}
        if first in calendar and last in calendar and current_ids.issuperset(rooms.ids):
            return {name: calendar}
    return {}


def _end_of_past_meetings(history: RequestHistory, name: str, rooms: ClosedRooms, now: Moment) -> int:
    """Return the minute at which a term's last meeting in these rooms ended today, or 0."""
    term = history.terms.get(name)
    calendar = None if term is None else term.calendar_at(history.seq)
    if term is None or calendar is None or now.day not in calendar:
        return 0
    today = calendar.days(now.day, now.day)
    ends = [0]
    for _, when in occupants(history, term, history.seq, rooms.ids_in(term.catalog), with_past=True):
        meetings = when._replace(stored=when.stored & today).occurrences()
        ends += [meeting.end for meeting in meetings if meeting.end <= now.minute]
    return max(ends)


def _moves_out_of_rooms(history: RequestHistory, name: str, rooms: ClosedRooms, times: Times) -> tuple[Change, ...]:
    ids = rooms.ids_in(history.terms[name].catalog)
    changes = PlacementQuery(history, name).changes_to_vacate(ids, times.periods())
    return tuple(Change(change.faculty_id, change.transaction_id, change.room, None) for change in changes)


def _is_recorded(history: RequestHistory, command: CorrectPlacements, times: Times) -> bool:
    """Return whether an earlier attempt has recorded this very closure, and not merely one that covers it."""
    if command.term not in history.terms:
        return False
    recorded_rooms = set[str]()
    for closure in find_closures(history, command.term, command.closes, times):
        if closure.reason == command.reason and closure.when.stored == times:
            recorded_rooms.update(closure.rooms)
    return recorded_rooms.issuperset(command.closes)


def _require_unused(history: RequestHistory, steps: list[CorrectionStep]) -> None:
    names: dict[str, None] = {}
    for step in steps:
        for change in step.command.changes:
            names[history.bookings_with_id(change.transaction_id, change.faculty_id)[-1].name] = None
    if names:
        shown_names = ", ".join(list(names)[:_NAMED_MAX]) + (", …" if len(names) > _NAMED_MAX else "")
        raise InvalidCorrection("in_use", {"sections": shown_names})
