"""Plan the reopening of rooms in whichever terms have closed them."""

from dataclasses import replace
from datetime import date, timedelta
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from ops.services.bookings.correct import TermCorrection
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import CorrectionBuilder
from ops.services.bookings.displaced_sections import moves_back_to_reopened_rooms
from ops.services.closures.closed_rooms import ClosedRooms, find_unknown_room
from ops.services.closures.closure_texts import closure_name
from ops.services.closures.existing_closures import find_closures, find_lifted_closures, find_met_closures
from ops.services.closures.lifting import ClosureChoice, with_lifted_closures
from ops.services.closures.steps import CorrectionStep, StepPlan
from ops.services.days import DayRange
from ops.services.plans import Actor
from ops.text.placements import append_date_limits
from ops.text.translations import get_translations
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closures_in_force import records_closure_links
from projections.rooms.queries.other_closures import closures_of_other_terms
from projections.rooms.queries.placements import PlacementQuery, RoomClosure
from projections.rooms.queries.term_order import dated_terms
from projections.rooms.queries.years import open_years


def plan_reopening(
    history: RequestHistory, config: ClusterConfig, actor: Actor, correction: TermCorrection, reason: str, today: date
) -> StepPlan | None:
    """Lift the chosen closures in each term that has them, and then move each term's displaced sections back.

    Returns None if `plan_correction` applies instead, or names the problem. Raises InvalidInput or Forbidden.
    """
    role = actor.operator_role()
    calendars = dated_terms(history, config.current_term) | open_years(history)
    own_term, days = correction.term, correction.days
    if own_term not in calendars or (days.start and days.end and days.end < days.start):
        return None
    rooms = ClosedRooms(history.terms[own_term].catalog, correction.reopens)
    if correction.lifts.seqs:  # the named closures end wherever they lie
        first = days.start or (calendars[own_term].first if days.whole_term else today)
        last = days.end or max(calendar.last for calendar in calendars.values())
    else:
        first, last = _days_of_reopening(history, days, own_term, calendars[own_term], rooms, today)
    begins_now = first == today and not (days.start or days.whole_term)
    builders = []
    met_closures = []
    for name, calendar in calendars.items():
        if not times_within_term(calendar, calendar.days_at(first, last, correction.during)):
            continue
        limits = DayRange(None if begins_now else max(first, calendar.first), min(last, calendar.last))
        base = CorrectPlacements("", name, str(role), reason, read_seq=history.seq)
        builder = CorrectionBuilder(history, base, CorrectionScope.of(limits, correction.during))
        builders.append((calendar, builder))
        met_closures += find_closures(
            history, name, rooms.ids_in(history.terms[name].catalog), builder.date_scope.times
        )
    lifted, kept = correction.lifts.divide(met_closures)

    reopenings = []
    returns = []
    for calendar, builder in builders:
        name = builder.base_command.term
        if own_closures := [closure for closure in lifted if closure.term == name]:
            closed_ids = dict.fromkeys(room for closure in own_closures for room in closure.rooms)
            command = builder.reopen(list(closed_ids))._replace(transaction_id=str(uuid4()))
            command = with_lifted_closures(history, command, lifted, kept)
            reopenings.append(CorrectionStep(calendar, command, lifted_closures=own_closures))
        ids = rooms.ids_in(history.terms[name].catalog)
        if correction.returns and (changes := moves_back_to_reopened_rooms(builder, ids, kept, in_all_terms=True)):
            refills = ids if records_closure_links(history) else ()
            command = builder.base_command._replace(transaction_id=str(uuid4()), changes=changes, refills=refills)
            returns.append(CorrectionStep(calendar, command, moves_back=True))

    steps = [*reopenings, *returns]
    has_other_days = any(day and day not in calendars[own_term] for day in (days.start, days.end))
    if not steps and has_other_days:
        raise InvalidCorrection("not_closed", {})
    if not has_other_days and all(step.command.term == own_term for step in steps):
        return None
    return StepPlan(role, (), steps)


def describe_remaining_closures(
    history: RequestHistory, correction: TermCorrection, command: CorrectPlacements, today: date
) -> list[str]:
    """Return an English phrase for each closure that the reopening `command` of one term would leave on its dates."""
    english = get_translations("en")
    phrases = []
    lifted_seqs = {closure.seq for closure in find_lifted_closures(history, command)}
    for closure in find_met_closures(history, command._replace(reopens=correction.reopens)):
        if closure.term == command.term and closure.seq not in lifted_seqs:
            phrases.append(english("closures.kept", closure=closure_name(closure, english)))
    for name, other in _find_remaining_closures(history, correction, today):
        phrases.append(append_date_limits(f"{other.room} stays closed by term {name}", other.when, english))
    return phrases


def widen_to_other_terms(history: RequestHistory, correction: TermCorrection, today: date) -> TermCorrection | None:
    """Return the correction for `plan_reopening`, if its own term may lack a closure that it means to lift."""
    if not _find_remaining_closures(history, correction, today):
        return None
    if correction.lifts.seqs or _is_open_in_own_term(history, correction, today):
        return correction
    if not correction.lifts.is_all:
        return None
    # "All" means the closures that a refusal has listed, not others that follow them beyond the term.
    base = CorrectPlacements("", correction.term, "", "")
    builder = CorrectionBuilder(history, base, CorrectionScope.of(correction.days, correction.during))
    seqs = dict.fromkeys(closure.seq for closure in find_met_closures(history, builder.reopen(correction.reopens)))
    return replace(correction, lifts=ClosureChoice(tuple(seqs)))


def _find_remaining_closures(
    history: RequestHistory, correction: TermCorrection, today: date
) -> list[tuple[str, RoomClosure]]:
    """Return the closures of other terms that a reopening in its own term would leave on its dates."""
    term = history.terms.get(correction.term)
    if term is None or find_unknown_room(term.catalog, correction.reopens):
        return []
    rooms = ClosedRooms(term.catalog, correction.reopens)
    closures = closures_of_other_terms(history, term.name, today)
    return [(name, each) for name, each in closures if each.room in rooms.ids and _is_in_scope(each, correction)]


def _is_open_in_own_term(history: RequestHistory, correction: TermCorrection, today: date) -> bool:
    rooms = ClosedRooms(history.terms[correction.term].catalog, correction.reopens)
    own_closures = PlacementQuery(history, correction.term).closures(today)
    return not any(each.room in rooms.ids and _is_in_scope(each, correction) for each in own_closures)


def _is_in_scope(closure: RoomClosure, correction: TermCorrection) -> bool:
    calendar = closure.when.calendar
    assert calendar is not None, "only terms with dates share rooms"
    scope = calendar.days_at(correction.days.start, correction.days.end, correction.during)
    return closure.when.times.overlaps(scope)


def _closed_times(history: RequestHistory, name: str, rooms: ClosedRooms) -> dict[str, Times]:
    term = history.terms[name]
    mask = rooms.mask_in(term.catalog)
    return {term.catalog.ids[room]: times for room, times in term.closures_at(history.seq).items() if mask >> room & 1}


def _days_of_reopening(
    history: RequestHistory, days: DayRange, term: str, calendar: TermCalendar, rooms: ClosedRooms, today: date
) -> tuple[date, date]:
    """Return the first and last day. By default, those are the rest of the term and the closures that go beyond it.

    If the rooms are closed on none of the term's days, the next closure between terms is meant.
    """
    earliest = days.start or (calendar.first if days.whole_term else today)
    first = days.start or max(earliest, calendar.first)
    last = days.end or calendar.last
    runs = [(start, end) for start, end in _closures_in_years(history, rooms) if earliest <= end]
    chosen_runs = [(start, end) for start, end in runs if first <= end and start <= last]
    own_times = times_within_term(calendar, union(_closed_times(history, term, rooms).values()))
    if not chosen_runs and not own_times.overlaps(calendar.days(first, last)):
        chosen_runs = runs[:1]
    for run_first, run_last in chosen_runs:
        first = days.start or min(first, max(run_first, earliest))
        last = days.end or max(last, run_last)
    return first, last


def _closures_in_years(history: RequestHistory, rooms: ClosedRooms) -> list[tuple[date, date]]:
    """Return the first and last day of each closure in the years. One for weekly hours has gaps of up to a week."""
    closed_days = set[date]()
    for name, calendar in open_years(history).items():
        times = union(_closed_times(history, name, rooms).values())
        closed_days.update(occurrence.day for occurrence in calendar.occurrences(times))
    runs: list[tuple[date, date]] = []
    for day in sorted(closed_days):
        if runs and day - runs[-1][1] <= timedelta(weeks=1):
            runs[-1] = runs[-1][0], day
        else:
            runs.append((day, day))
    return runs
