"""Translate an amendment to edits of a booking's `Series`. Meetings outside its dates stay as they are."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from functools import lru_cache
from typing import Any, Final

from projections.rooms.commands import Amendment
from projections.rooms.decisions.field_validation import format_field_name, name_on_wire
from projections.rooms.domain.date_scope import WHOLE, DateScope
from projections.rooms.domain.enrollments import carry_enrollments, meeting_days, with_enrollment
from projections.rooms.domain.instructors import (
    amend_instructors,
    carry_instructors,
    with_instructors_for_added_meetings,
)
from projections.rooms.domain.limits import DATES_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import Hours, is_weekly, spans_of, week_mask
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.predecessors import UNTIMED_FIELDS, only_times
from projections.rooms.domain.requested_dates import (
    all_day_times,
    day_in_term,
    resolve_dates,
    series_days,
    skips_breaks,
    spans_outside,
    stated_range,
    week_numbering_calendar,
    weekly_spans,
    without_meetings,
)
from projections.rooms.domain.requirements import DatedSpan, Requirements
from projections.rooms.domain.series import Series, dated_span_of, occurrence_of, whole_days_within
from projections.rooms.domain.series_requirements import with_series, without_dates
from projections.rooms.domain.term_calendar import (
    InvalidDates,
    Occurrence,
    OtherWeekdays,
    TermCalendar,
    parse_date,
    requested_times,
    times_within_term,
)

_SERIES_FIELDS: Final = ("hours", "weeks", "first", "last")
_EXACT_FIELDS: Final = frozenset(("schedule", "since", "term_start", "cancelled", "earlier_seats", "series"))


def apply_amendment(
    old: Requirements, amendment: Amendment, scope: DateScope, calendar: TermCalendar | None
) -> Requirements:
    """Apply an amendment whose values are valid to the meetings in `scope`. Raises InvalidDates."""
    new = apply_amendment_or_cancel(old, amendment, scope, calendar)
    if amendment.cancels and new.is_cancelled:
        raise InvalidDates("this would cancel every meeting; release the allocation instead")
    return new


def apply_amendment_or_cancel(
    old: Requirements, amendment: Amendment, scope: DateScope, calendar: TermCalendar | None
) -> Requirements:
    """Apply an amendment like `apply_amendment`, but allow it to cancel every meeting."""
    values = amendment.values
    if forbidden := sorted(_EXACT_FIELDS & values.keys()):
        raise InvalidDates(f"{format_field_name(name_on_wire(forbidden[0]))} can be set only by an exact correction")
    edits = (amendment.cancels, amendment.dates, amendment.restores, any(name in values for name in _SERIES_FIELDS))
    if sum(map(bool, edits)) > 1:
        raise InvalidDates("an amendment can change the series, give new dates, cancel or restore, but only one")
    if amendment.assignments is not None and amendment.accounts is None:
        raise InvalidDates("assignments (docencia) need accounts (cuentas)")
    if amendment.accounts is not None and amendment.dates and not amendment.assignments:
        # The meetings may leave the scope, and must take their new instructors with them.
        old = amend_instructors(old, amendment.accounts, amendment.assignments, scope, calendar)
    seats_scope = WHOLE if amendment.seats is None or _covers_all_dates(scope, old, calendar) else scope
    if amendment.seats is not None and amendment.dates:  # likewise their new enrollment
        old = _with_seats(old, amendment.seats, seats_scope, calendar)
    new = old
    if any(edits) or "skips_breaks" in values:
        untimed_values: dict[str, Any] = dict.fromkeys(name for name in values if name in UNTIMED_FIELDS)
        edit = amendment._replace(faculty_id=0, transaction_id="", **untimed_values)
        new = _with_changed_meetings(only_times(old), edit, scope, calendar)
        new = new._replace(**{name: getattr(old, name) for name in UNTIMED_FIELDS})
        if old.assignments:
            new = carry_instructors(old, new, calendar)
            if amendment.hours and amendment.accounts is None:
                new = with_instructors_for_added_meetings(old, new, calendar)
        if old.earlier_seats and calendar is not None:
            new = _merge_dated_enrollments(old, carry_enrollments(old, new, calendar), calendar)
    if amendment.accounts is not None:
        new = amend_instructors(new, amendment.accounts, amendment.assignments, scope, calendar)
    if amendment.seats is not None:
        new = _with_seats(new, amendment.seats, seats_scope, calendar)
    if amendment.details is not None:
        details = dict(old.details) | dict(amendment.details)
        new = new._replace(details=tuple(sorted((name, text) for name, text in details.items() if text)))
    # These values apply to the whole booking. A field that is handled neither here nor above is ignored.
    return new._replace(**{name: values[name] for name in ("origin", "needs", "name") if name in values})


@lru_cache(maxsize=512)  # an import or its undo amends thousands of bookings, which have few distinct times
def _with_changed_meetings(
    old: Requirements, amendment: Amendment, scope: DateScope, calendar: TermCalendar | None
) -> Requirements:
    if amendment.restores:
        return _with_restored_meetings(old, amendment.restores, calendar)
    if amendment.cancels or amendment.dates:
        return _with_replaced_meetings(old, amendment.dates or (), scope, calendar)
    return _with_changed_series(old, amendment, scope, calendar)


def _dated_meetings(requirements: Requirements, calendar: TermCalendar | None) -> Times:
    """Return the meetings of a booking for single dates, or NEVER for any other booking."""
    if calendar is None or not requirements.hours or is_weekly(requirements.times):
        return NEVER
    return requested_times(calendar, requirements.times)


def _covers_all_dates(scope: DateScope, requirements: Requirements, calendar: TermCalendar | None) -> bool:
    """Return whether a scope has every meeting of a booking for single dates, and so means the booking itself."""
    meetings = _dated_meetings(requirements, calendar)
    return bool(meetings) and not meetings - scope.times


def _merge_dated_enrollments(old: Requirements, new: Requirements, calendar: TermCalendar) -> Requirements:
    """Give a booking for single dates one enrollment, if it has moved and all its meetings have the same."""
    enrollments = set(map(new.seats_on, meeting_days(new, calendar)))
    if new.earlier_seats != old.earlier_seats and not is_weekly(new.times) and len(enrollments) == 1:
        return new._replace(seats=max(enrollments), earlier_seats=())
    return new


def _with_seats(
    requirements: Requirements, seats: int, scope: DateScope, calendar: TermCalendar | None
) -> Requirements:
    """Set the enrollment on the days of `scope`."""
    first = scope.first
    now = scope.now
    if calendar and now and scope.first == now.day != scope.last:
        # Enrollments are stored by day. A meeting that has ended keeps its own, unless a later one today needs seats.
        today = calendar.days(now.day, now.day)
        meets_later_today = requested_times(calendar, requirements.times).overlaps(today & scope.times)
        if today - scope.times and not meets_later_today:
            first = now.day + timedelta(days=1)
    return with_enrollment(requirements, seats, first, scope.last)


def _series_of(requirements: Requirements, term_calendar: TermCalendar | None) -> Series:
    calendar = week_numbering_calendar(requirements, term_calendar)
    if calendar is None:
        raise InvalidDates("the term has no dates yet; set them first")
    return Series.of(requirements, calendar)


def _with_restored_meetings(
    old: Requirements, meetings: Sequence[DatedSpan], calendar: TermCalendar | None
) -> Requirements:
    series = _series_of(old, calendar)
    for day, start, end in meetings:
        series = series.restore(Occurrence(day_in_term(day, series.calendar), start, end))
    return with_series(old, series)


def _with_replaced_meetings(
    old: Requirements, dates: Sequence[DatedSpan], scope: DateScope, term_calendar: TermCalendar | None
) -> Requirements:
    """Replace the meetings in `scope` with meetings on these dates, or cancel them if there are no dates."""
    series = _series_of(old, term_calendar)
    calendar = series.calendar
    removed = series.meetings_during(scope.times)
    if len(removed) == len(series.meetings):
        if dates:
            return resolve_dates(without_dates(old)._replace(dates=tuple(dates)), term_calendar)
        if not old.hours:
            raise InvalidDates("this would cancel every meeting; release the allocation instead")
        return without_meetings(old, calendar)._replace(series=series.pause(scope.times).to_stored())
    if not removed and (scope.last is not None or not dates):
        raise InvalidDates("there is no meeting on these dates")
    for day, _, _ in dates:
        term_break = calendar.break_on(day_in_term(day, calendar))
        if term_break and series.skips_breaks:
            raise InvalidDates(f"{day} is in the break {term_break.name}; request that date as a separate event")
    if not series.skips_breaks and len(series.meetings) <= DATES_MAX:
        series = series.as_dates()
    moved = series.moved_meetings
    originals = {meeting: moved.get(meeting, meeting) for meeting in removed}
    stated, series = _without_meetings_in(old, series, scope)
    return with_series(stated, series.with_replacement_meetings(originals, map(occurrence_of, dates)))


def _without_meetings_in(stated: Requirements, series: Series, scope: DateScope) -> tuple[Requirements, Series]:
    """Remove the meetings in `scope`: by exceptions for one date, by a pause for a range, or by ending the series."""
    calendar, first = series.calendar, scope.first
    if not series.pattern or (first is not None and first == scope.last):
        return stated, series.cancel(scope.times)
    if not any(weeks & week_mask([WEEKS_MAX]) for _, _, weeks in scope.times.spans) or scope.last is not None:
        return stated, series.pause(scope.times)
    if first is None or calendar.days(first + timedelta(days=1)) - scope.times:  # only some of the weekly hours end
        series = series.with_pattern(spans_outside(series.pattern, scope.times))
        return stated, series.cancel(scope.times)
    keeps_first_day = bool(calendar.days(first) - scope.times)
    last = str(first if keeps_first_day else first - timedelta(days=1))
    stated = _without_spanning_weeks(stated, calendar)._replace(last=min(stated.last or last, last))
    return stated, series.without_days(scope.times)


def _without_spanning_weeks(stated: Requirements, calendar: TermCalendar) -> Requirements:
    """Drop weeks that merely span the first and last day, as imports send them. They would limit a new range."""
    if not (stated.first or stated.last) or not is_weekly(stated.times):
        return stated
    first = max(calendar.first, parse_date(stated.first)) if stated.first else calendar.first
    last = min(calendar.last, parse_date(stated.last)) if stated.last else calendar.last
    spanned = week_mask(range(calendar.week_of(first), calendar.week_of(last) + 1))
    if spanned & ~stated.weeks:
        return stated
    return stated._replace(weeks=0, schedule=spans_of(stated.times), skips_breaks=True)


def _with_changed_series(
    old: Requirements, amendment: Amendment, scope: DateScope, term_calendar: TermCalendar | None
) -> Requirements:
    """Change the weekly hours, the weeks, or the first or last day."""
    values = amendment.values
    range_fields: dict[str, Any] = {name: value for name, value in values.items() if name in ("weeks", "first", "last")}
    range_fields = {name: value for name, value in range_fields.items() if value != getattr(old, name)}
    calendar = week_numbering_calendar(old, term_calendar)
    if calendar is None or not old.hours or amendment.hours == ():
        return _with_replaced_times(old, amendment, range_fields, scope, term_calendar)
    series = Series.of(old, calendar)
    if scope.last is not None and range_fields:
        raise InvalidDates("weeks and a first or last day can be changed from a day on, but not for a range of dates")
    if scope.last is not None or not (series.pattern or range_fields):
        return _with_hours_on_some_dates(old, series, amendment.hours, scope)
    if scope.first is not None and calendar.days(scope.first + timedelta(days=1)) - scope.times:
        raise InvalidDates("a series can be changed from a day on, but not for some hours only")
    if not series.pattern and (amendment.hours or "weeks" in range_fields):  # single dates become weekly meetings
        series = series.without_days(scope.times).with_pattern(spans_of(old.hours))
        range_fields["weeks"] = values.get("weeks", old.weeks)
    if range_fields and amendment.weeks is None and "weeks" not in range_fields:
        old = _without_spanning_weeks(old, calendar)
    target = _stated_series_values(old, amendment, range_fields)
    stated_range(target.first, target.last, calendar)
    if amendment.hours:
        # An exception also follows its meeting to a weekday that only the new range includes.
        widened = replace(series, days=series.days | series_days(target, calendar)) if range_fields else series
        series = replace(widened.with_hours(amendment.hours, scope.times), days=series.days)
    if range_fields:
        old_days = series.days
        series = _with_date_range(series, old, target, range_fields, scope)
        # Days that are added before the scope never had the old hours.
        if amendment.hours and (added_past_days := series.days - old_days - scope.times):
            series = series.with_hours(amendment.hours, added_past_days)
    was_series = series.skips_breaks
    series = _with_rule_for_breaks(series, target, scope)
    if not (was_series and series.skips_breaks):
        series = series.with_hours_on_exchanged_days(target.hours, scope.times)
    return with_series(target, series)


def _with_replaced_times(
    old: Requirements,
    amendment: Amendment,
    range_fields: dict[str, Any],
    scope: DateScope,
    term_calendar: TermCalendar | None,
) -> Requirements:
    """Replace all times of a request that has no series to edit: it has no calendar, or is or will be for all week."""
    if scope.times != ALWAYS:
        raise InvalidDates("a request for all week can get meeting times, or lose them, only for the whole term")
    target = _stated_series_values(old, amendment, range_fields)
    target = without_dates(target)._replace(skips_breaks=target.skips_breaks)
    return resolve_dates(target._replace(first=amendment.first or "", last=amendment.last or ""), term_calendar)


def _stated_series_values(old: Requirements, amendment: Amendment, range_fields: dict[str, Any]) -> Requirements:
    """Return the values that an amendment states. New weeks replace an earlier first and last day."""
    target = old
    is_series = is_weekly(old.times)
    if "weeks" in range_fields:
        target = target._replace(first=amendment.first or "", last=amendment.last or "")
        is_series = not range_fields["weeks"]  # what weeks mean unless the sender says otherwise
    if range_fields.get("weeks") or range_fields.get("first"):
        target = target._replace(since="")
    if amendment.skips_breaks is not None:
        is_series = amendment.skips_breaks
    hours = old.hours if amendment.hours is None else amendment.hours
    return target._replace(**range_fields, hours=hours, skips_breaks=is_series, cancelled=())


def _with_date_range(
    series: Series, old: Requirements, target: Requirements, range_fields: dict[str, Any], scope: DateScope
) -> Series:
    """Apply new weeks, or a new first or last day."""
    calendar = series.calendar
    new_days = series_days(target, calendar)
    if "weeks" in range_fields:
        kept_days, added_days = new_days, new_days - series.days
    else:  # a new last day does not affect the series' beginning, nor the reverse
        kept_days = series_days(Requirements(**range_fields), calendar)
        added_days = new_days - series_days(old._replace(cancelled=()), calendar)
    # A start that the user states is booked as given, even if it is over.
    if not (scope.is_default and (range_fields.get("weeks") or range_fields.get("first"))):
        added_days &= whole_days_within(scope.times)
    return series.with_shorter_range(scope.times - kept_days).with_days_added(added_days)


def _with_rule_for_breaks(series: Series, stated: Requirements, scope: DateScope) -> Series:
    """Decide again whether a series skips breaks. Meetings outside `scope` must not start or stop meeting in them."""
    calendar = series.calendar
    is_series = bool(series.pattern) and skips_breaks(stated, calendar)
    if is_series == series.skips_breaks:
        return series
    breaks = times_within_term(calendar, ALWAYS) - times_within_term(calendar, ALWAYS, class_days_only=True)
    if not is_series:
        series = series.without_days(breaks - (scope.times & series.days))
    elif series.meetings_during(breaks - scope.times):
        return series.without_days(breaks & scope.times)
    return replace(series, skips_breaks=is_series)


def _with_hours_on_some_dates(old: Requirements, series: Series, hours: Hours | None, scope: DateScope) -> Requirements:
    """Give other hours to the meetings of a range of dates, of one date, or of a booking for single dates."""
    if hours is None or (hours == old.hours and scope.last is None):
        return old
    old_days = {meeting.day for meeting in series.meetings_during(scope.times)}
    days = scope.times
    if series.pattern and scope.first != scope.last:
        days &= series.days
    elif scope.last is None:
        days &= all_day_times(sorted(old_days), series.calendar)
    spans = spans_outside(weekly_spans(hours, days, series.calendar, series.skips_breaks), ALWAYS - days)
    meetings = [meeting for meeting in series.occurrences(spans) if series.meets_on(meeting.day)]
    if not meetings or (scope.last is None and old_days - {meeting.day for meeting in meetings}):
        raise OtherWeekdays("the new hours fall on other weekdays than these dates; give the new dates instead")
    if series.pattern and scope.first != scope.last:
        return with_series(old, series.with_hours(hours, scope.times).with_hours_on_exchanged_days(hours, scope.times))
    return _with_replaced_meetings(old, list(map(dated_span_of, meetings)), scope, series.calendar)
