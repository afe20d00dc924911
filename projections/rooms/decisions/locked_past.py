"""Protect meetings that have begun, and the earlier days of bookings without meeting times."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from projections.rooms.commands import CorrectPlacements, Release
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.moment import Moment, elapsed_times
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requirements import WHOLE_TERM
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.domain.term_rules import MEETING_BEGUN, PAST_LOCKED, RuleViolation, has_begun


def check_earlier_days(times: Times, calendar: TermCalendar | None, now: Moment) -> RuleViolation | None:
    """Return a violation if `times` includes a day of the term before today."""
    if calendar is not None and (earlier := calendar.occurrences(times - calendar.days(now.day))):
        return RuleViolation(PAST_LOCKED, {"date": str(earlier[0].day)})
    return None


def check_locked_times(effects: Sequence[BookingEffect], now: Moment) -> RuleViolation | None:
    for effect in effects:
        if _is_all_week(effect):
            changed_times = union(group.when.times for group in (*effect.removed, *effect.added))
            changed_times |= union(move.when.times for move in effect.moved)
            if violation := check_earlier_days(changed_times, effect.calendar, now):
                return violation
        if erased := _erased_meetings(effect, now):
            return RuleViolation(MEETING_BEGUN, {"date": str(erased[0].day)})
    return None


def without_locked_times(command: Any, effects: Sequence[BookingEffect], now: Moment) -> Any | None:
    """Return the command with a later start that leaves the locked times alone, or None if its sender chose days."""
    if not isinstance(command, Release | CorrectPlacements) or command.first or command.at is not None:
        return None
    is_from_today = command.since not in ("", WHOLE_TERM)
    if all(map(_is_all_week, effects)):
        # Programs that know nothing of dates must still be able to release their rooms.
        is_plain_release = isinstance(command, Release) and not command.is_undo
        return command._replace(first=str(now.day)) if is_from_today or is_plain_release else None
    if command.since != str(now.day):
        return None
    minute = max(now.minute, command.since_minute)
    # A command has one start, so waiting for one booking's meeting to end could skip another's that has not begun.
    if len(effects) == 1:
        minute = max([minute, *(meeting.end for meeting in _erased_meetings(effects[0], now))])
    if minute == 24 * 60:
        return command._replace(since=str(now.day + timedelta(days=1)), since_minute=0)
    return command._replace(since_minute=minute)


def erases_running_meeting(effect: BookingEffect, now: Moment) -> bool:
    return any(Moment(meeting.day, meeting.end) > now for meeting in _erased_meetings(effect, now))


def _is_all_week(effect: BookingEffect) -> bool:
    return not (effect.old_requirements.hours and effect.requirements.hours)


def _erased_meetings(effect: BookingEffect, now: Moment) -> list[Occurrence]:
    """Return the meetings that have begun and that a change removes or leaves without a room.

    A meeting that only gets another room or another end stays on record.
    """
    if effect.calendar is None or not effect.old_requirements.hours:
        return []
    lost_times = union(when.times for _, when in effect.removed)
    lost_times -= union(when.times for room, when in effect.added if room)
    lost_times |= union(move.when.times for move in effect.moved if move.to is None)
    if not lost_times.overlaps(elapsed_times(now, effect.calendar)):
        return []
    hours = effect.old_requirements.times
    meetings = DatedTimes(whole_meetings(hours, lost_times), hours, effect.calendar).occurrences()
    return [meeting for meeting in meetings if has_begun(meeting, now)]
