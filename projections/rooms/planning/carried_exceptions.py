"""Give a booking that replaces another the cancelled and moved meetings of its predecessor. Internal."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import date

from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.decisions.amendments import apply_amendment_or_cancel
from projections.rooms.domain.date_scope import WHOLE
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.periods import ALWAYS, Period, Times
from projections.rooms.domain.requested_dates import merged_spans, span_on_date
from projections.rooms.domain.requirements import display_name
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.planning.dry_run import NO_CORRECTION


def corrections_for_exceptions(
    old: BookingState,
    new: BookingState,
    first_day: date | None,
    section_times: Times,
    shared: Times,
    *,
    keeps_name: bool,
) -> Iterator[CorrectPlacements]:
    """Yield a correction for the name, one for the cancellations, and one for each move, which may find no room.

    `section_times` are the weekly hours of all new bookings of the section. `shared` are the meetings that `new` takes
    over from other bookings, which stay as they are.
    """
    amendment = Amendment(new.faculty_id, new.transaction_id)
    name = display_name(old.program, old.requirements)
    if keeps_name and old.requirements.name and name != display_name(new.program, new.requirements):
        yield NO_CORRECTION._replace(amendments=(amendment._replace(name=name),))
    if (calendar := new.calendar) is None:
        return
    series, booked = Series.of(old.requirements, calendar), Series.of(new.requirements, calendar)
    if not (series.pattern and booked.pattern):  # a request for single dates already lists the remaining ones
        return
    if (other_parts := section_times - Times.of(new.requirements.hours)) and series.exceptions:
        # An exception would otherwise follow its meeting into every part of a divided class.
        own = {key: value for key, value in series.exceptions.items() if not _is_during(key, other_parts, calendar)}
        series = replace(series, exceptions=own)
    if new.requirements.hours != old.requirements.hours:
        series = series.with_hours(new.requirements.hours, ALWAYS)
    series = series.without_days(series.days - booked.days).with_days_added(booked.days)
    wanted, actual = (
        {meeting for meeting in version.meetings if first_day is None or meeting.day >= first_day}
        for version in (series, booked)
    )
    originals = {meeting: series.moved_meetings.get(meeting) for meeting in sorted(wanted - actual)}
    cancelled = sorted(actual - wanted - set(originals.values()))
    cancelled = [meeting for meeting in cancelled if not _is_during(meeting, shared, calendar)]
    if cancelled == booked.meetings and not originals:  # only an exact correction can cancel every meeting
        empty = apply_amendment_or_cancel(new.requirements, amendment._replace(cancels=True), WHOLE, calendar)
        values = {name: value for name, value in empty._asdict().items() if value != getattr(new.requirements, name)}
        yield NO_CORRECTION._replace(amendments=(amendment._replace(**values),), exact=True)
    elif cancelled:
        yield NO_CORRECTION._replace(
            amendments=(amendment._replace(cancels=True),), at=_meeting_periods(cancelled, calendar)
        )
    for meeting, original in originals.items():
        if shared and (original is None or _is_during(original, shared, calendar)):
            continue
        replaced = original if original is not None and original in actual - wanted else meeting
        move = amendment._replace(dates=(dated_span_of(meeting),))
        yield NO_CORRECTION._replace(amendments=(move,), at=_meeting_periods([replaced], calendar))


def _is_during(meeting: Occurrence, times: Times, calendar: TermCalendar) -> bool:
    return Times.of_spans([span_on_date(*meeting, calendar)]).overlaps(times)


def _meeting_periods(meetings: Iterable[Occurrence], calendar: TermCalendar) -> tuple[Period, ...]:
    return Times.of_spans(merged_spans(span_on_date(*meeting, calendar) for meeting in meetings)).periods()
