"""Give a booking that replaces another the cancelled and moved meetings of its predecessor. Internal."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from datetime import date

from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.decisions.amendments import apply_amendment_or_cancel
from projections.rooms.domain.date_scope import WHOLE
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import ALWAYS, Period, Times
from projections.rooms.domain.requested_dates import merged_spans, span_on_date
from projections.rooms.domain.requirements import Requirements, display_name
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.planning.matching.meeting_edits import MeetingEdits, Meetings, is_booked_by_date
from projections.rooms.planning.trial.dry_run import NO_CORRECTION


def corrections_for_exceptions(
    old: BookingState,
    new: BookingState,
    first_day: date | None,
    section_times: Times,
    shared: Times,
    *,
    keeps_name: bool,
    handed_over: Collection[Occurrence] = (),
) -> Iterator[CorrectPlacements]:
    """Yield corrections for the name, the enrollments, the cancellations and each move, which may find no room.

    `section_times` are the weekly hours of all new bookings of the section. `shared` are the meetings that `new` takes
    over from other bookings, which stay as they are. `handed_over` are moved meetings that other rows book.
    """
    amendment = Amendment(new.faculty_id, new.transaction_id)
    name = display_name(old.program, old.requirements)
    if keeps_name and old.requirements.name and name != display_name(new.program, new.requirements):
        yield NO_CORRECTION._replace(amendments=(amendment._replace(name=name),))
    calendar = new.calendar
    if calendar is None or not (old.requirements.hours and new.requirements.hours):
        return
    booked = Series.of(new.requirements, calendar)
    other_parts = section_times - Times.of(new.requirements.hours)
    since = str(first_day or "")
    enrollments = tuple((end, seats) for end, seats in old.requirements.earlier_seats if end > since)
    if enrollments and old.requirements.seats == new.requirements.seats:  # it was changed from a coming date on
        yield exact_correction(amendment, new.requirements, new.requirements._replace(earlier_seats=enrollments))
    actual = frozenset(meeting for meeting in booked.meetings if str(meeting.day) >= since)
    if is_booked_by_date(old.requirements) or not booked.pattern:
        edited = _edited_dates(old.requirements, actual, other_parts, calendar, since)
    else:
        edited = _edited_series(old.requirements, new.requirements, other_parts, calendar)
    wanted = {meeting for meeting in edited if str(meeting.day) >= since} - (set(handed_over) - actual)
    originals = {meeting: edited[meeting] for meeting in sorted(wanted - actual)}
    cancelled = sorted(actual - wanted - set(originals.values()))
    cancelled = [meeting for meeting in cancelled if not _is_during(meeting, shared, calendar)]
    if (
        cancelled and cancelled == booked.meetings and not originals
    ):  # only an exact correction can cancel every meeting
        empty = apply_amendment_or_cancel(new.requirements, amendment._replace(cancels=True), WHOLE, calendar)
        yield exact_correction(amendment, new.requirements, empty)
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


def exact_correction(amendment: Amendment, old: Requirements, new: Requirements) -> CorrectPlacements:
    """Return the correction that stores `new` in the booking that an empty amendment names."""
    values = {name: value for name, value in new._asdict().items() if value != getattr(old, name)}
    return NO_CORRECTION._replace(amendments=(amendment._replace(**values),), exact=True)


def _edited_series(
    old: Requirements, new: Requirements, other_parts: Times, calendar: TermCalendar
) -> dict[Occurrence, Occurrence | None]:
    """Return the meetings of `new` with the exceptions of `old`, each with its original time if it was moved."""
    series = Series.of(old, calendar)
    if other_parts and series.exceptions:
        # An exception would otherwise follow its meeting into every part of a divided class.
        own = {key: value for key, value in series.exceptions.items() if not _is_during(key, other_parts, calendar)}
        series = replace(series, exceptions=own)
    days = Series.of(new, calendar).days
    if new.hours != old.hours:  # the new weekday may be outside the old range
        series = replace(series, days=series.days | days).with_hours(new.hours, ALWAYS)
    series = series.without_days(series.days - days).with_days_added(days)
    originals = series.moved_meetings
    return {meeting: originals.get(meeting) for meeting in series.meetings}


def _edited_dates(
    old: Requirements, listed: Meetings, other_parts: Times, calendar: TermCalendar, since: str
) -> dict[Occurrence, Occurrence | None]:
    """Like `_edited_series`, if either booking lists its dates."""
    origin = Origin.from_stored(old.origin)
    edits = MeetingEdits.between(origin.times, old, calendar, since) if origin else None
    if origin is None or edits is None or edits.are_new_times(origin.times, old, listed):
        return dict.fromkeys(listed)
    foreign = {meeting for meeting in edits.imported - listed if _is_during(meeting, other_parts, calendar)}
    foreign |= {meeting for meeting, original in edits.originals.items() if original in foreign}
    edits = replace(edits, imported=edits.imported - foreign, booked=edits.booked - foreign)
    successors = edits.successors(listed)
    originals = {meeting: successors.get(original) for meeting, original in edits.originals.items()}
    return {meeting: originals.get(meeting) for meeting in edits.merge(listed)}


def _is_during(meeting: Occurrence, times: Times, calendar: TermCalendar) -> bool:
    return Times.of_spans([span_on_date(*meeting, calendar)]).overlaps(times)


def _meeting_periods(meetings: Iterable[Occurrence], calendar: TermCalendar) -> tuple[Period, ...]:
    return Times.of_spans(merged_spans(span_on_date(*meeting, calendar) for meeting in meetings)).periods()
