"""Compute the requirements that result from an amendment. Meetings outside its dates stay as they are."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta
from itertools import pairwise
from typing import Any, Final

from projections.rooms.commands import Amendment
from projections.rooms.decisions.field_validation import name_on_wire, spoken
from projections.rooms.domain.date_scope import DateScope
from projections.rooms.domain.limits import DATES_MAX
from projections.rooms.domain.meeting_times import Span, spans_of
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requested_dates import (
    counting_calendar,
    dated_spans,
    listed_dates,
    outside,
    regular_meetings,
    resolve_dates,
    series_days,
    skips_breaks,
    span_on,
    weekly_summary,
    whole_days,
    with_schedule,
    within,
)
from projections.rooms.domain.requirements import DatedSpan, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, is_weekly, occupied, parse_date

_SERIES_FIELDS: Final = ("hours", "weeks", "first", "last")
_EXACT_FIELDS: Final = frozenset(("schedule", "since", "term_start", "cancelled", "earlier_seats"))
_NEVER_ENDS: Final = "9999-12-31"


def amended(old: Requirements, amendment: Amendment, scope: DateScope, calendar: TermCalendar | None) -> Requirements:
    """Apply an amendment whose values are valid to the meetings in `scope`. Raises InvalidDates."""
    values = amendment.values
    if forbidden := sorted(_EXACT_FIELDS & values.keys()):
        raise InvalidDates(f"{spoken(name_on_wire(forbidden[0]))} can be set only by an exact correction")
    new = old
    if amendment.cancels or amendment.dates:
        if (amendment.cancels and amendment.dates) or any(name in values for name in _SERIES_FIELDS):
            raise InvalidDates("an amendment can change the series, give new dates or cancel meetings, but only one")
        new = _with_replaced_meetings(old, amendment.dates or (), scope, calendar)
    elif any(name in values for name in (*_SERIES_FIELDS, "skips_breaks")):
        new = _with_changed_series(old, amendment, scope, calendar)
    new = new._replace(earlier_seats=old.earlier_seats)  # `resolve_dates` clears it, as a new request needs
    if amendment.seats is not None:
        new = _with_seats(new, amendment.seats, scope)
    if amendment.details is not None:
        details = dict(old.details) | dict(amendment.details)
        new = new._replace(details=tuple(sorted((name, text) for name, text in details.items() if text)))
    return new if amendment.origin is None else new._replace(origin=amendment.origin)


def _with_seats(requirements: Requirements, seats: int, scope: DateScope) -> Requirements:
    """Set the enrollment on the days of `scope`."""
    first = str(scope.first) if scope.first else ""
    end = str(scope.last + timedelta(days=1)) if scope.last else _NEVER_ENDS
    old_steps = [*requirements.earlier_seats, (_NEVER_ENDS, requirements.seats)]
    steps = [(end_date, count) for end_date, count in old_steps if end_date < first]
    if first:
        steps.append((first, next(count for end_date, count in old_steps if end_date >= first)))
    steps.append((end, seats))
    steps += [(end_date, count) for end_date, count in old_steps if end_date > end]
    changes = tuple(step for step, next_step in pairwise(steps) if step[1] != next_step[1])
    return requirements._replace(seats=steps[-1][1], earlier_seats=changes)


def _without_dates(requirements: Requirements) -> Requirements:
    return requirements._replace(skips_breaks=False, schedule=(), since="", first="", last="", dates=(), cancelled=())


def _with_replaced_meetings(
    old: Requirements, dates: Sequence[DatedSpan], scope: DateScope, term_calendar: TermCalendar | None
) -> Requirements:
    """Replace the meetings in `scope` with meetings on these dates, or cancel them if there are no dates."""
    calendar = counting_calendar(old, term_calendar)
    if calendar is None:
        raise InvalidDates("the term has no dates yet; set them first")
    is_series, old_spans = is_weekly(old.times), spans_of(old.times)
    remaining_spans = outside(old_spans, scope.times)
    if not occupied(calendar, Times.of_spans(remaining_spans), is_series):
        if not dates:
            raise InvalidDates("this would cancel every meeting; release the allocation instead")
        return resolve_dates(_without_dates(old)._replace(dates=tuple(dates)), term_calendar)
    removed = listed_dates(calendar, within(old_spans, scope.times), is_series)
    if not removed and (scope.last is not None or not dates):
        raise InvalidDates("there is no meeting on these dates")
    spans = (*remaining_spans, *dated_spans(dates, calendar))
    if len(set(listed_dates(calendar, spans, False))) < len(listed_dates(calendar, spans, False)):
        raise InvalidDates("the request already meets at one of the new times")
    if not is_series:
        return _as_listed_dates(old, spans, calendar)
    for day in (parse_date(day) for day, _, _ in dates):
        if term_break := calendar.break_on(day):
            raise InvalidDates(f"{day} is in the break {term_break.name}; request that date as a separate event")
    new = old._replace(dates=tuple(sorted({*(meeting for meeting in old.dates if meeting not in removed), *dates})))
    if scope.first is not None and scope.times == calendar.days(scope.first):
        last = str(scope.first - timedelta(days=1))
        new = new._replace(last=min(old.last or last, last))
    else:
        regular_days = {day for day, *_ in set(listed_dates(calendar, remaining_spans, True)) - set(old.dates)}
        new = new._replace(cancelled=tuple(sorted({*old.cancelled, *(day for day, _, _ in removed)} - regular_days)))
    return with_schedule(new, spans, True)


def _as_listed_dates(old: Requirements, spans: Sequence[Span], calendar: TermCalendar) -> Requirements:
    """Return a booking for specific dates with these meetings."""
    dates = listed_dates(calendar, spans, False)
    if len(dates) > DATES_MAX:  # an older series that names weeks, and so meets in breaks
        return with_schedule(old, spans, False)
    hours, weeks = weekly_summary(spans)
    return with_schedule(_without_dates(old)._replace(hours=hours, weeks=weeks, dates=dates), spans, False)


def _with_changed_series(
    old: Requirements, amendment: Amendment, scope: DateScope, term_calendar: TermCalendar | None
) -> Requirements:
    """Change the weekly hours, the weeks, or the first or last day."""
    changed_fields = {
        name: value
        for name, value in amendment.values.items()
        if name in _SERIES_FIELDS and value != getattr(old, name)
    }
    calendar = counting_calendar(old, term_calendar)
    target = _target_series(old, changed_fields, amendment)
    if calendar is None or not old.hours or not target.hours:
        if scope.times != ALWAYS:
            raise InvalidDates("a request for all week can get meeting times, or lose them, only for the whole term")
        undated_requirements = _without_dates(target)._replace(skips_breaks=target.skips_breaks)
        return resolve_dates(
            undated_requirements._replace(first=amendment.first or "", last=amendment.last or ""), term_calendar
        )
    if scope.last is not None or (old.dates and not is_weekly(old.times) and changed_fields.keys() <= {"hours"}):
        return _with_hours_on_some_dates(old, amendment, scope, calendar)
    if scope.first is not None and scope.times != calendar.days(scope.first):
        raise InvalidDates("a series can be changed from a day on, but not for some hours only")
    states_start = bool(changed_fields.get("weeks") or changed_fields.get("first"))
    return _rescheduled(
        old, target, scope, calendar, has_new_hours=amendment.hours is not None, states_start=states_start
    )


def _target_series(old: Requirements, changed_fields: Mapping[str, Any], amendment: Amendment) -> Requirements:
    """Return the series that the amendment describes. New weeks replace an earlier first and last day."""
    target, is_series = old, is_weekly(old.times)
    if "weeks" in changed_fields:
        target = target._replace(first=amendment.first or "", last=amendment.last or "")
        is_series = not changed_fields["weeks"]  # what weeks mean unless the sender says otherwise
    if changed_fields.get("weeks") or changed_fields.get("first"):
        target = target._replace(since="")
    if amendment.skips_breaks is not None:
        is_series = amendment.skips_breaks
    return target._replace(**changed_fields, skips_breaks=is_series, dates=old.dates if is_weekly(old.times) else ())


def _with_hours_on_some_dates(
    old: Requirements, amendment: Amendment, scope: DateScope, calendar: TermCalendar
) -> Requirements:
    """Give the meetings in a limited scope, or those of a list of dates, other hours. They become exceptions."""
    if any(getattr(amendment, name) not in (None, getattr(old, name)) for name in ("weeks", "first", "last")):
        raise InvalidDates("weeks and a first or last day can be changed from a day on, but not for a range of dates")
    if amendment.hours is None or (amendment.hours == old.hours and scope.last is None):
        return old
    is_series = is_weekly(old.times)
    if is_series or scope.last is not None:
        days = scope.times & series_days(old._replace(cancelled=()), calendar)
    else:
        days = scope.times & whole_days((parse_date(day) for day, _, _ in old.dates), calendar)
    dates = listed_dates(calendar, within(spans_of(amendment.hours), days), is_series)
    old_days = {day for day, _, _ in listed_dates(calendar, within(spans_of(old.times), scope.times), is_series)}
    if not dates or (scope.last is None and old_days - {day for day, _, _ in dates}):
        raise InvalidDates("the new hours fall on other weekdays than these dates; give the new dates instead")
    return _with_replaced_meetings(old, dates, scope, calendar)


def _rescheduled(
    old: Requirements,
    target: Requirements,
    scope: DateScope,
    calendar: TermCalendar,
    *,
    has_new_hours: bool,
    states_start: bool,
) -> Requirements:
    """Replace the regular meetings in `scope` with those of `target`. Meetings that were moved stay."""
    old_spans, was_series = spans_of(old.times), is_weekly(old.times)
    regular = regular_meetings(target, calendar)
    is_series = skips_breaks(target, regular, calendar)
    new_days = series_days(target, calendar)
    added_days = new_days - series_days(old, calendar)
    # A start that the user states is booked as given, even if it is over.
    booked = scope.times | added_days if scope.is_default and states_start else scope.times
    if has_new_hours or (old.dates and not was_series):
        changed = added = within(regular, booked)
    else:  # the series may already have other hours from a later day on
        added = within(regular, booked & added_days)
        changed = (*within(old_spans, scope.times & new_days), *added)
    unchanged_spans = outside(old_spans, scope.times)
    moved_spans = {meeting: span_on(parse_date(meeting[0]), *meeting[1:], calendar) for meeting in target.dates}
    regular_times = Times.of_spans(added)
    moved = {meeting: span for meeting, span in moved_spans.items() if not regular_times.overlaps(Times((span,)))}
    class_days = occupied(calendar, ALWAYS, class_days_only=True)
    breaks = occupied(calendar, ALWAYS) - class_days
    # One flag covers all meetings, so those that stay must not start or stop meeting in breaks.
    if was_series and not is_series:
        unchanged_spans = outside(unchanged_spans, breaks)
        # A break may have been added over a moved meeting. It resumes only where a regular meeting would.
        skipped_days = breaks - (scope.times & series_days(target._replace(cancelled=()), calendar))
        moved = {meeting: span for meeting, span in moved.items() if not skipped_days.overlaps(Times((span,)))}
    elif is_series and not was_series and within(unchanged_spans, breaks):
        changed, is_series = outside(changed, breaks), False
    spans = (*unchanged_spans, *changed, *moved.values())
    if not spans:
        raise InvalidDates(f"there would be no meeting{target.when}")
    if not is_series and moved:
        return _as_listed_dates(target, spans, calendar)
    return with_schedule(target._replace(dates=tuple(moved)), spans, is_series)
