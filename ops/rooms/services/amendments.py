"""Build the commands that amend a booking, cancel meetings or release it, for commands, pages and the API alike."""

from __future__ import annotations

from collections.abc import Sequence

from ops.rooms.services.correction_scope import CorrectionScope, InvalidCorrection
from ops.rooms.services.corrections import SectionKey, nearest_day
from projections.rooms.commands import Amendment, Change, CorrectPlacements, Release
from projections.rooms.domain.effects import Booking
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requested_dates import dated_spans, has_several_meetings, weekly_summary
from projections.rooms.domain.requirements import DatedSpan, Requirements, section_name


def amendment_command(
    base: CorrectPlacements, booking: Booking, amendment: Amendment, scope: CorrectionScope
) -> CorrectPlacements:
    """Return the correction that applies an amendment on the dates of `scope`. Raises InvalidCorrection.

    `base` supplies the id, term, actor and reason.
    """
    command = scope.limit(base, booking.calendar, amends=True)
    if amendment.values.keys() == {"details"} and not amendment.cancels and (scope.first or scope.last):
        raise InvalidCorrection("dated_details", {})
    if amendment.cancels or scope.last is not None:
        _require_meeting(booking, scope)
    return command._replace(amendments=(mark_series(amendment, booking.requirements.hours),))


def mark_series(amendment: Amendment, hours: Hours) -> Amendment:
    """Make new weeks with several meetings a series, which skips breaks. `hours` is the booking's own."""
    is_series = has_several_meetings(Requirements(hours=amendment.hours or hours, weeks=amendment.weeks or 0))
    return amendment._replace(skips_breaks=True) if is_series else amendment


def move_to_dates(
    booking: Booking, amendment: Amendment, dates: tuple[DatedSpan, ...], scope: CorrectionScope
) -> Amendment:
    """Make an amendment replace the meetings in `scope` with those on `dates`, which are sorted and within the term."""
    requirements, calendar = booking.requirements, booking.calendar
    assert calendar is not None, "a date was found in the term's calendar"
    is_whole = not (scope.first or scope.last) and _scope_times(booking, scope) == ALWAYS
    if is_whole and not requirements.is_extended and dates[0][0] == dates[-1][0]:
        hours, weeks = weekly_summary(dated_spans(dates, calendar))  # the form that older servers understand too
        return amendment._replace(hours=hours, weeks=weeks)
    return amendment._replace(dates=dates)


def series_bounds_command(base: CorrectPlacements, booking: Booking, scope: CorrectionScope) -> CorrectPlacements:
    """Return the correction that makes the days in `scope` a series' own first and last day.

    A day that is over was stated by the user, so it changes past meetings too. Raises InvalidCorrection.
    """
    scope._replace(today=None).check(base.term, booking.calendar)
    first, last = (str(day) if day else None for day in (scope.first, scope.last))
    is_past = any(day and scope.today and day < scope.today for day in (scope.first, scope.last))
    amendment = Amendment(booking.faculty_id, booking.transaction_id, first=first, last=last)
    return amendment_command(base, booking, amendment, CorrectionScope(today=None if is_past else scope.today))


def needs_calendar(scope: CorrectionScope) -> bool:
    """Return whether a release names anything but a first day that has come, and so needs the booking's state."""
    is_future = scope.first is not None and (scope.today is None or scope.first > scope.today)
    return bool(is_future or scope.last or scope.hours)


def release_command(
    base: CorrectPlacements, key: SectionKey, booking: Booking | None, scope: CorrectionScope, rooms: Sequence[str] = ()
) -> Release | CorrectPlacements:
    """Return the command that releases a booking, or only some of its `rooms`, within `scope`.

    If later meetings or others from today on remain, the booking stays and those in `scope` are cancelled. `booking`
    may be None unless `needs_calendar`; the servers then check the dates. Raises InvalidCorrection.
    """
    faculty_id, transaction_id = key
    since_date, first = str(scope.today or ""), str(scope.first or "")
    if rooms:
        command = (
            base._replace(since=since_date, first=first) if booking is None else scope.limit(base, booking.calendar)
        )
        return command._replace(changes=tuple(Change(faculty_id, transaction_id, room, "") for room in rooms))
    release = Release(transaction_id, faculty_id, base.actor, base.reason)
    if booking is None:
        assert not needs_calendar(scope)
        return release._replace(since=since_date, first=first)
    scope.check(base.term, booking.calendar)
    if not needs_calendar(scope):
        return release._replace(since=scope.limit(base, booking.calendar).since, first=first)
    if not booking.meetings - _require_meeting(booking, scope):
        return release
    if not booking.requirements.times:
        raise InvalidCorrection("all_week", {"section": _name(booking)})
    return amendment_command(base, booking, Amendment(faculty_id, transaction_id, cancels=True), scope)


def _scope_times(booking: Booking, scope: CorrectionScope) -> Times:
    return scope.resolve(booking.calendar).for_request(booking.requirements, booking.calendar).times


def _require_meeting(booking: Booking, scope: CorrectionScope) -> Times:
    """Return a booking's meetings in `scope`. Raises InvalidCorrection if there are none."""
    if times := booking.meetings & whole_meetings(booking.requirements.times, _scope_times(booking, scope)):
        return times
    days = (occurrence.day for occurrence in booking.dated(booking.meetings & Times.of(scope.hours)).occurrences())
    raise InvalidCorrection("no_meeting", {"section": _name(booking)}, scope.first and nearest_day(days, scope.first))


def _name(booking: Booking) -> str:
    return section_name(booking.program, booking.requirements.group)
