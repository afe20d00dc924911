"""Decide an operator's command to set or change the dates of a term."""

from collections import defaultdict
from collections.abc import Collection
from datetime import date
from typing import Any, Final

from es.machine import Accepted, Decision, Event, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import DetailedReason, ReasonCode, Result, SetTermDates, SetTermRules, TermChangeResult
from projections.rooms.decisions.exchanged_days import exchange_refusal_reason
from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.decisions.named_bookings import describe_bookings
from projections.rooms.decisions.quotas import find_exceeded_term_quota
from projections.rooms.decisions.reserve import DecisionSettings, term_opening_events
from projections.rooms.decisions.results import bad_name_result, invalid_result
from projections.rooms.decisions.room_users import Collision, collisions, collisions_in_rooms
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.decisions.term_admission import find_similar_known_term, similar_term_reason
from projections.rooms.directory.commands import NOT_ACTIVATED
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.break_names import check_break_name
from projections.rooms.domain.meeting_times import format_time_of_day, is_weekly, weeks_in
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import week_numbering_calendar
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import (
    Break,
    InvalidCalendar,
    InvalidDates,
    TermCalendar,
    parse_break,
    parse_date,
    requested_times,
)
from projections.rooms.domain.transaction_ids import decode_lookup_key, request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.state.allocation_index import ScheduleKey, schedule_of
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

_LEVEL_REASON: Final = "moving the classes of a break needs format level 7; run `aulario upgrade finish`"


def set_term_dates(state: WriteModel, settings: DecisionSettings, command: SetTermDates, today: date) -> Decision:
    """Decide new dates for a term, and open it if necessary. A retry gets the first reply (requirement A10)."""
    if (answer := answer_before_term_change(state, settings, command)) is not None:
        return answer
    transaction_id, name, actor = command.transaction_id, command.term, command.actor
    term = state.terms.get(name)
    request_id = request_id_of(transaction_id)
    try:
        calendar = changed_calendar(settings.calendar_of(name) if term is None else term.calendar, command)
    except InvalidDates as error:
        return ReadResult(invalid_result(transaction_id, commands.BAD_FIELD, truncate_reason(str(error))))
    if calendar.exchanges and state.directory.format_level < SEVENTH_LEVEL:
        return ReadResult(invalid_result(transaction_id, NOT_ACTIVATED, _LEVEL_REASON))
    reply = TermChangeResult(transaction_id, name)
    new_events = list[Event]()
    if term is None:
        term, new_events = open_configured_term(state, settings, name, request_id)
    elif calendar == term.calendar:
        return ReadResult(reply)
    elif (reason := _refusal_reason(state, term, calendar, today)) is not None:
        return ReadResult(invalid_result(transaction_id, commands.NOT_FREE, reason))
    dates_event = event_of(events.TermDated.of(term.number, calendar), actor, request_id)
    return Accepted([*new_events, dates_event], reply)


def answer_before_term_change(
    state: WriteModel, settings: DecisionSettings, command: SetTermDates | SetTermRules
) -> Decision | None:
    """Answer a retry, or refuse a command whose term is not open and cannot be opened. Otherwise return None."""
    transaction_id, name, actor = command.transaction_id, command.term, command.actor
    if not is_name(transaction_id):
        return ReadResult(bad_name_result(transaction_id, "transaction_id", transaction_id))
    if name not in state.terms and not is_name(name):
        return ReadResult(bad_name_result(transaction_id, "semester", name))
    if (previous_command := state.find_admin_outcome(actor, request_id_of(transaction_id))) is not None:
        return ReadResult(
            TermChangeResult(transaction_id, state.term_by_number(previous_command.term).name), previous_command.seq
        )
    if name in state.terms:
        return None
    if name in state.closed_terms:
        closed_reason = term_reason("the term (semester)", name, "is closed")
        return ReadResult(invalid_result(transaction_id, commands.TERM_CLOSED, closed_reason))
    if settings.terms is not None and name not in settings.terms:
        suffix = "is not listed in the configuration (terms)"
        unknown_reason = term_reason("the term (semester)", name, suffix, sorted(settings.terms))
        return ReadResult(invalid_result(transaction_id, commands.UNKNOWN_TERM, unknown_reason))
    if settings.terms is None and (similar_term := find_similar_known_term(state, name, settings.calendars or ())):
        reason = similar_term_reason(name, similar_term)
        return ReadResult(Result(transaction_id, commands.INVALID, commands.SIMILAR_NAME, reason, known=similar_term))
    is_new_list = settings.catalog.catalog_id not in state.catalogs
    refusal = find_exceeded_term_quota(state, settings.bounds, is_new_term=True, is_new_list=is_new_list)
    return None if refusal is None else Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))


def open_configured_term(
    state: WriteModel, settings: DecisionSettings, name: str, request_id: str | bytes
) -> tuple[Term, list[Event]]:
    """Return a new term with the configured rooms, and the events that open it."""
    term = Term(name, state.opened_term_count + 1, settings.catalog)
    # An operator's TermOpened would mean that the operator supplied the rooms.
    return term, term_opening_events(state, term, events.SYSTEM_ACTOR, request_id)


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
    added_breaks = []
    for term_break in map(parse_break, command.pauses):
        if _is_same_break(breaks.get(term_break.first), term_break):
            # Repeating a break must not undo its exchange.
            if term_break.classes_meet_on is None:
                continue
            del breaks[term_break.first]
        # An exchange must remain removable, whatever the name says.
        is_known = before is not None and any(_is_same_break(old, term_break) for old in before.breaks)
        if term_break.classes_meet_on is not None or not is_known:
            check_break_name(term_break)
        added_breaks.append(term_break)
    calendar = TermCalendar(first, last, (*breaks.values(), *added_breaks))
    # A break may cancel a make-up day later. A new make-up day without any class can only be a mistake.
    old_exchanges = before.exchanges if before else ()
    for holiday, _, name, target in calendar.breaks:
        if target and (holiday, target) not in old_exchanges and (other := calendar.break_on(target)):
            raise InvalidCalendar("exchange_break", name=name, day=target, other=other.name)
    return calendar


def _is_same_break(old: Break | None, new: Break) -> bool:
    """Return whether two breaks have the same days and name. Their classes may meet on different dates."""
    return old is not None and (old.first, old.last, old.name) == (new.first, new.last, new.name)


def _refusal_reason(state: WriteModel, term: Term, calendar: TermCalendar, today: date) -> str | None:
    """Return why an open term cannot get this calendar, or None if it can."""
    bookings = _WeekNumberedBookings(state, term)
    return (
        _moved_week_one_reason(state, term, calendar, bookings)
        or exchange_refusal_reason(state, term, calendar, today)
        or _dropped_meetings_reason(state, calendar, bookings)
        or _conflict_reason(state, term, calendar)
    )


class _WeekNumberedBookings:
    """The bookings and holds whose meetings are stored by week number, grouped by their schedules."""

    def __init__(self, state: WriteModel, term: Term) -> None:
        self._term = term
        self._unindexed = {key: schedule_of(outcome.fit) for key, outcome in state.outcomes_without_rooms(term)}
        for hold in state.holds.holds_in_term(term):
            requirements = events.recorded_requirements_of(hold.reserved) or ANY
            self._unindexed[hold.reserved.faculty_id, hold.request_id] = schedule_of(requirements)
        self.calendars: dict[ScheduleKey, TermCalendar] = {}
        """For each schedule, the calendar that gave its weeks their dates."""
        for schedule in (*sorted(term.index.by_schedule), *self._unindexed.values()):
            if weeks_in(schedule.hours):
                calendar = term.calendar or week_numbering_calendar(Requirements(term_start=schedule.term_start), None)
                if calendar is not None:
                    self.calendars[schedule] = calendar

    def with_schedules(self, schedules: Collection[ScheduleKey]) -> dict[TransactionKey, ScheduleKey]:
        """Return the bookings that have one of these schedules, in the order in which they got their rooms."""
        term = self._term
        schedules_by_key = dict[bytes, ScheduleKey]()
        for schedule in schedules:
            schedules_by_key |= dict.fromkeys(term.index.by_schedule.get(schedule, ()), schedule)
        keys = filter(schedules_by_key.__contains__, term.allocation_keys())
        bookings = {decode_lookup_key(key, term.long_ids): schedules_by_key[key] for key in keys}
        return bookings | {key: schedule for key, schedule in self._unindexed.items() if schedule in schedules}


def _moved_week_one_reason(
    state: WriteModel, term: Term, calendar: TermCalendar, bookings: _WeekNumberedBookings
) -> str | None:
    """Return a reason if the new dates would shift limited corrections or bookings, which are stored by week number."""
    old_calendar = term.calendar
    if (
        old_calendar
        and old_calendar.week_one_start != calendar.week_one_start
        and (term.split or term.closures or term.past)
    ):
        week_one = str(old_calendar.week_one_start)
        text = (
            f"week 1 must still begin on {week_one}, because rooms have been closed, moved or released for some dates"
        )
        return DetailedReason.of(text, ReasonCode.WEEK_ONE_FIXED, {"week_one": week_one})
    first_days = {}
    for schedule, own_calendar in bookings.calendars.items():
        if own_calendar.week_one_start == calendar.week_one_start:
            continue
        if meetings := own_calendar.occurrences(Times.of(schedule.hours)):
            first_days[schedule] = meetings[0].day
    if not first_days:
        return None
    shifted = bookings.with_schedules(first_days)
    week_one = str(bookings.calendars[next(iter(shifted.values()))].week_one_start)
    values, names = describe_bookings(state, {key: first_days[schedule] for key, schedule in shifted.items()})
    text = f"week 1 must begin on {week_one}, because these bookings would move to other dates: {names}"
    return DetailedReason.of(truncate_reason(text), ReasonCode.WEEK_ONE_FIXED, values | {"week_one": week_one})


def _dropped_meetings_reason(state: WriteModel, calendar: TermCalendar, bookings: _WeekNumberedBookings) -> str | None:
    """Return a reason if bookings for specific dates would lose meetings that fall outside the new dates.

    A series, like a request for all week, follows the term's first and last day unless it has its own.
    """
    dropped = {}
    for schedule, own_calendar in bookings.calendars.items():
        hours = schedule.hours
        lost_times = requested_times(own_calendar, hours) - calendar.days(calendar.first, calendar.last)
        if lost_times and (is_weekly(hours) or schedule.is_all_day) and requested_times(calendar, hours):
            lost_times &= calendar.days(
                None if schedule.has_own_start else calendar.first, None if schedule.has_own_end else calendar.last
            )
        days = [occurrence.day for occurrence in own_calendar.occurrences(lost_times)]
        # Meetings of a series that were moved to another time are on specific dates too.
        days += [day for day in map(parse_date, schedule.dates) if day not in calendar]
        if days:
            dropped[schedule] = min(days)
    if not dropped:
        return None
    losers = bookings.with_schedules(dropped)
    values, names = describe_bookings(state, {key: dropped[schedule] for key, schedule in losers.items()})
    text = f"these bookings would lose meetings outside the new dates; cancel or move them first: {names}"
    return DetailedReason.of(truncate_reason(text), ReasonCode.DATES_DROPPED, values)


def _conflict_reason(state: WriteModel, term: Term, calendar: TermCalendar) -> str | None:
    """Describe a date on which a room would be booked twice or used while closed, or return None.

    A collision with another term that already exists, as older logs may have, does not count.
    """

    def key(collision: Collision) -> tuple[object, ...]:
        return collision.room, collision.user.transaction, collision.other.term.name, collision.other.transaction

    existing = defaultdict[object, Times](Times)
    room = None
    for collision in collisions(state, term, calendar):
        if collision.room != room and term.neighbors and term.calendar is not None:
            room = collision.room
            for old in collisions_in_rooms(state, term, term.calendar, 1 << room):
                existing[key(old)] |= term.calendar.convert_to_calendar(old.times, calendar)
        if new_times := collision.times - existing[key(collision)]:
            day, start, _ = calendar.occurrences(new_times)[0]
            transactions = [user.transaction for user in (collision.user, collision.other) if user.transaction]
            names = [truncate_reason(section_name(state, transaction)) for transaction in transactions]
            values: dict[str, Any] = {
                "room": term.catalog.ids[collision.room],
                "date": str(day),
                "time": format_time_of_day(start),
            }
            text = "room {room} would be used on {date} at {time} by ".format(**values) + " and ".join(names)
            text += " while it is closed" if len(transactions) == 1 else ""
            if collision.other.term is not term:
                values["term"] = collision.other.term.name
                text += f" (term {collision.other.term.name})"
            return DetailedReason.of(truncate_reason(text), ReasonCode.DATES_CONFLICT, values | {"sections": names})
    return None
