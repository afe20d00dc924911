"""Decide an operator's command to set or change the dates of a term."""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from es.machine import Accepted, Decision, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import DetailedReason, ReasonCode, Result, SetTermDates, TermChangeResult
from projections.rooms.decisions.field_validation import cut, term_reason
from projections.rooms.decisions.quotas import lack_for_list
from projections.rooms.decisions.reserve import DecisionSettings, bad_name_result, invalid, opening
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.meeting_times import clock, weeks_in
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import (
    InvalidCalendar,
    InvalidDates,
    TermCalendar,
    is_weekly,
    occupied,
    parse_break,
    parse_date,
)
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.events import event_of
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel


def set_term_dates(state: WriteModel, settings: DecisionSettings, command: SetTermDates) -> Decision:
    """Decide new dates for a term, and open it if necessary. A retry gets the first reply (requirement A10)."""
    transaction_id, name, actor = command[:3]
    term = state.terms.get(name)
    if not is_name(transaction_id):
        return ReadResult(bad_name_result(transaction_id, "transaction_id", transaction_id))
    if term is None and not is_name(name):
        return ReadResult(bad_name_result(transaction_id, "semester", name))
    request_id = request_id_of(transaction_id)
    if (previous_command := state.act(actor, request_id)) is not None:
        return ReadResult(
            TermChangeResult(transaction_id, state.term_numbered(previous_command.term).name), previous_command.seq
        )
    if name in state.closed_terms:
        closed_reason = term_reason("the term (semester)", name, "is closed")
        return ReadResult(invalid(transaction_id, commands.TERM_CLOSED, closed_reason))
    if term is None and settings.terms is not None and name not in settings.terms:
        suffix = "is not listed in the configuration (terms)"
        unknown_reason = term_reason("the term (semester)", name, suffix, sorted(settings.terms))
        return ReadResult(invalid(transaction_id, commands.UNKNOWN_TERM, unknown_reason))
    try:
        calendar = changed_calendar(settings.calendar_of(name) if term is None else term.calendar, command)
    except InvalidDates as error:
        return ReadResult(invalid(transaction_id, commands.BAD_FIELD, cut(str(error))))
    reply, new_events = TermChangeResult(transaction_id, name), []
    if term is None:
        term = Term(name, state.terms_ever + 1, settings.catalog)
        # An operator's TermOpened would mean that the operator supplied the rooms.
        new_events = opening(state, term, events.SYSTEM_ACTOR, request_id)
        refusal = lack_for_list(state, settings.bounds, is_new_term=True, is_new_list=len(new_events) > 1)
        if refusal is not None:
            return Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))
    elif calendar == term.calendar:
        return ReadResult(reply)
    elif (
        reason := _moved_week_one_reason(state, term, calendar) or _conflict_reason(state, term, calendar)
    ) is not None:
        return ReadResult(invalid(transaction_id, commands.NOT_FREE, reason))
    dates_event = event_of(events.TermDated(term.number, *calendar.to_plain()), actor, request_id)
    return Accepted([*new_events, dates_event], reply)


def changed_calendar(before: TermCalendar | None, command: SetTermDates) -> TermCalendar:
    """Apply a command to a calendar. Breaks are removed before others are added. Raises InvalidDates."""
    first = parse_date(command.first) if command.first is not None else before and before.first
    last = parse_date(command.last) if command.last is not None else before and before.last
    if not first or not last:
        raise InvalidDates("the term has no dates yet; give its first day (desde) and its last day (hasta)")
    breaks = {term_break.first: term_break for term_break in before.breaks} if before else {}
    for day in sorted(set(map(parse_date, command.drops))):
        if breaks.pop(day, None) is None:
            raise InvalidCalendar("no_break", day=day)
    return TermCalendar(first, last, (*breaks.values(), *map(parse_break, command.pauses)))


def _moved_week_one_reason(state: WriteModel, term: Term, calendar: TermCalendar) -> str | None:
    """Return a reason if the new dates would shift limited corrections or bookings, which are stored by week number."""
    if (old_calendar := term.calendar) is None or old_calendar.week_one == calendar.week_one:
        return None
    prefix, values = (
        f"week 1 must still begin on {old_calendar.week_one}, because",
        {"week_one": str(old_calendar.week_one)},
    )
    if term.split or term.closures:
        text = f"{prefix} rooms have been closed or moved for some dates; undo those corrections first"
        return DetailedReason.of(text, ReasonCode.WEEK_ONE_FIXED, values)
    for allocation in state.allocations(term):
        if weeks_in(allocation.hours) and (meetings := old_calendar.occurrences(Times.of(allocation.hours))):
            name, day = section_name(state, (allocation.faculty_id, allocation.request_id)), str(meetings[0].day)
            text = f"{prefix} the booking of {name} on {day} would move to another date; release it first"
            return DetailedReason.of(cut(text), ReasonCode.WEEK_ONE_FIXED, values | {"section": cut(name), "date": day})
    return None


def _conflict_reason(state: WriteModel, term: Term, calendar: TermCalendar) -> str | None:
    """Describe a date on which a room would be booked twice or used while closed, or return None."""
    users = defaultdict[int, list[tuple[TransactionKey | None, Times]]](list)
    for room, times in term.closures.items():
        users[room].append((None, occupied(calendar, times)))
    for allocation, position, placed_times in state.occupants(term):
        key = allocation.faculty_id, allocation.request_id
        times = occupied(calendar, placed_times, is_weekly(allocation.hours))
        for room in positions_in(term.catalog.bits[position]):
            for other_key, other_times in users[room]:
                if times.overlaps(other_times):
                    day, start, _ = calendar.occurrences(times & other_times)[0]
                    names = [cut(section_name(state, user)) for user in (key, other_key) if user is not None]
                    values: dict[str, Any] = {"room": term.catalog.ids[room], "date": str(day), "time": clock(start)}
                    text = "room {room} would be used on {date} at {time} by ".format(**values) + " and ".join(names)
                    text += " while it is closed" if other_key is None else ""
                    return DetailedReason.of(cut(text), ReasonCode.DATES_CONFLICT, values | {"sections": names})
            users[room].append((key, times))
    return None
