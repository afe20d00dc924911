"""Cancel meetings of a class that was denied a room, and keep them cancelled once it gets one.

Such a class still takes place, so its meetings can be cancelled and restored like those of a booking. Nothing else of a
denial can be amended. Each new attempt to place the class is a new request, which names the denial in its origin.
"""

from typing import Final

from projections.rooms.commands import CorrectPlacements, Reserve
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.meeting_times import is_weekly, spans_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import listed_dates
from projections.rooms.domain.requirements import DatedSpan, Requirements
from projections.rooms.domain.series import Series
from projections.rooms.domain.series_requirements import with_series
from projections.rooms.domain.taken_dates import times_of_meetings
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel

_FIXED_FIELDS: Final = ("seats", "needs", "wishes", "group", "also", "name", "details", "origin", "accounts")


def may_amend_denial(state: WriteModel, command: CorrectPlacements) -> bool:
    """Return whether a correction has the form that can cancel or restore meetings of a denied request."""
    has_other_parts = command.changes or command.concerns_closures or command.dismisses or command.amendments[1:]
    return state.directory.format_level >= SEVENTH_LEVEL and not has_other_parts


def only_cancels_or_restores(old: Requirements, new: Requirements, calendar: TermCalendar | None) -> bool:
    """Return whether new requirements differ only in which meetings are cancelled. At least one must remain."""
    if calendar is None or not (old.hours and new.hours) or new.is_cancelled:
        return False
    if any(getattr(old, name) != getattr(new, name) for name in _FIXED_FIELDS):
        return False
    return _planned_meetings(old, calendar) == _planned_meetings(new, calendar)


def is_misplaced_by_exchange(requirements: Requirements, calendar: TermCalendar | None) -> bool:
    """Return whether a denial's stored times no longer mean its listed dates, because days were exchanged since."""
    if calendar is None or not requirements.dates or is_weekly(requirements.times):
        return False
    return listed_dates(calendar, spans_of(requirements.times), is_series=False) != requirements.dates


def without_cancelled_dates(command: Reserve, term: Term) -> Reserve:
    """Leave the cancelled meetings out of a request that lists its dates. A retry then has the same dates."""
    requirements = command.fit
    if requirements is None or not requirements.dates:
        return command
    dates = tuple(each for each in requirements.dates if not _is_cancelled(each, requirements, term))
    if not dates or dates == requirements.dates:
        return command
    return _without_cancelled_substitutes(command._replace(fit=requirements._replace(dates=dates)), term)


def with_cancelled_meetings(command: Reserve, term: Term | None) -> Reserve:
    """Cancel the meetings of a weekly request, whose dates are resolved, that its denials had cancelled."""
    requirements = command.fit
    if requirements is None or term is None or term.calendar is None:
        return command
    cancelled = term.cancellations_inherited_by(requirements)
    if not (cancelled and is_weekly(requirements.times) and cancelled.overlaps(Times.of(requirements.times))):
        return command
    series = Series.of(requirements, term.calendar).cancel(cancelled)
    if not series.meetings:
        return command
    return _without_cancelled_substitutes(command._replace(fit=with_series(requirements, series)), term)


def _planned_meetings(requirements: Requirements, calendar: TermCalendar) -> set[Occurrence]:
    series = Series.of(requirements, calendar)
    return {*series.meetings, *series.cancelled_meetings}


def _without_cancelled_substitutes(command: Reserve, term: Term) -> Reserve:
    """The sender planned a room for every meeting, because it does not know which are cancelled."""
    requirements = command.fit
    assert requirements is not None
    elsewhere = tuple(each for each in command.elsewhere if not _is_cancelled(each[0], requirements, term))
    return command._replace(elsewhere=elsewhere)


def _is_cancelled(meeting: DatedSpan, requirements: Requirements, term: Term) -> bool:
    cancelled = term.cancellations_inherited_by(requirements)
    if not cancelled or term.calendar is None:
        return False
    # A date outside the term is refused later, and has no week number.
    is_in_term = str(term.calendar.first) <= meeting[0] <= str(term.calendar.last)
    return is_in_term and cancelled.overlaps(times_of_meetings([meeting], term.calendar))
