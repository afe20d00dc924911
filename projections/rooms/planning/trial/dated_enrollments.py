"""Internal: find larger rooms for the dates on which a class has a higher enrollment than its row."""

from __future__ import annotations

from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.periods import union
from projections.rooms.domain.requested_dates import times_by_enrollment
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun


def seat_dated_enrollments(dry_run: DryRun, term: str, key: tuple[int, str]) -> list[CorrectPlacements]:
    """Repeat each enrollment that exceeds its room, so that the primary seeks a larger one. Return the corrections."""
    booking = dry_run.booking(*key)
    calendar = booking.calendar
    if calendar is None or not booking.requirements.earlier_seats:
        return []
    corrections = []
    coming = booking.meetings & date_scope(calendar, dry_run.since).times
    for seats, times in times_by_enrollment(booking.requirements, coming, calendar):
        crowded = union(part for room, part in booking.rooms_during(times).items() if 0 < room.seats < seats)
        if days := [str(meeting.day) for meeting in calendar.occurrences(crowded)]:
            amendment = Amendment(*key, seats=seats)
            correction = NO_CORRECTION._replace(amendments=(amendment,), first=min(days), last=max(days))
            if dry_run.apply(term, correction) is None:
                corrections.append(correction)
    return corrections
