"""Transfer instructors between a list's rows and bookings, whose meetings may be at other times."""

from collections.abc import Sequence
from contextlib import suppress

from projections.rooms.commands import Amendment
from projections.rooms.decisions.amendments import apply_amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.instructors import (
    carry_instructors,
    combined_times,
    instructor_times,
    reassigned_meetings,
    taught_meetings,
    with_instructors,
)
from projections.rooms.domain.meeting_times import ALL_WEEKS
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requested_dates import resolve_dates, week_numbering_calendar
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times


class RowInstructors:
    """Compare and transfer the instructors of the meetings from `since` on."""

    def __init__(self, calendar: TermCalendar | None, since: str) -> None:
        self._calendar = calendar
        self._since = since

    def remaining(self, booking: Requirements) -> tuple[str, ...]:
        """Return the accounts that still have a meeting."""
        meetings = self._remaining_meetings(booking)
        return tuple(account for account in booking.instructors if taught_meetings(booking, account) & meetings)

    def substitutes(self, booking: Requirements, origin: Origin) -> set[str]:
        """Return the accounts that were given some coming dates by hand, or none if others were changed too."""
        weeks = dict.fromkeys(booking.instructors, 0)
        for account, _, assigned_weeks in booking.assignments:
            weeks[account] |= assigned_weeks or ALL_WEEKS
        # An assignment without a last day includes the last possible week.
        temporary = [account for account in booking.accounts if 0 < weeks[account] <= ALL_WEEKS >> 1]
        temporary.sort(key=lambda account: weeks[account].bit_count())
        # A list can limit an instructor to some weeks too, and the origin has only a digest of the list's accounts.
        for count in range(1, len(temporary) + 1):
            if origin.has_accounts(tuple(account for account in booking.accounts if account not in temporary[:count])):
                return set(temporary[:count]).intersection(self.remaining(booking))
        return set()

    def with_substitutes(self, row: Requirements, booking: Requirements, origin: Origin) -> Requirements:
        """Return a row in which a booking's substitutes keep their meetings."""
        if not (substitutes := self.substitutes(booking, origin)):
            return row
        old_times = instructor_times(carry_instructors(booking, self.resolve(row), self._calendar))
        kept = {account: old_times.pop(account, NEVER) for account in substitutes}
        substituted = union(kept.values())
        times = instructor_times(row)
        # Only those who teach beside a substitute keep such a date, and pass it on to their successors.
        vacated = union(own_times for account, own_times in old_times.items() if account not in times)
        times = {account: times[account] - (substituted - old_times.get(account, vacated)) for account in times}
        times |= {account: own_times | times.get(account, NEVER) for account, own_times in kept.items()}
        return with_instructors(row, times, times)

    def differ(self, row: Requirements, booking: Requirements) -> bool:
        """Return whether a row gives one of a booking's remaining meetings other instructors."""
        if not (row.assignments or booking.assignments):
            return row.accounts != booking.accounts
        wanted = carry_instructors(self.resolve(row), booking, self._calendar)
        return reassigned_meetings(booking, wanted).overlaps(self._remaining_meetings(booking))

    def add_to_amendment(self, amendment: Amendment, row: Requirements, booking: Requirements) -> Amendment:
        """Make an amendment also give a booking the instructors of its row."""
        if not (row.assignments or booking.assignments):
            return amendment._replace(accounts=row.accounts)
        with suppress(InvalidDates):  # the primary then refuses the amendment
            scope = date_scope(self._calendar, self._since).for_request(booking, self._calendar)
            booking = apply_amendment(booking, amendment, scope, self._calendar)
        wanted = carry_instructors(self.resolve(row), booking, self._calendar)
        return amendment._replace(accounts=wanted.accounts, assignments=wanted.assignments)

    def copy_from_row(self, row: Requirements, request: Requirements) -> Requirements:
        """Return a new request with the instructors of its row."""
        wanted = carry_instructors(self.resolve(row), self.resolve(request), self._calendar)
        return request._replace(accounts=wanted.accounts, assignments=wanted.assignments)

    def inherit(self, request: Requirements, bookings: Sequence[Requirements]) -> Requirements:
        """Add to a request's instructors those of the bookings that it replaces."""
        sources = [request]
        accounts = set(request.accounts)
        for booking in bookings:
            sources.append(carry_instructors(booking, self.resolve(request), self._calendar))
            accounts.update(booking.accounts)
        # The replaced bookings keep the past meetings, and with them the instructors who have no others.
        kept = accounts.union(*map(self.remaining, bookings))
        times = {account: times for account, times in combined_times(sources).items() if account in kept}
        return with_instructors(request, times, accounts)

    def _remaining_meetings(self, booking: Requirements) -> Times:
        return requested_times(self._calendar, booking.times) & date_scope(self._calendar, self._since).times

    def resolve(self, row: Requirements) -> Requirements:
        """Return a row with the meetings that its dates mean."""
        with suppress(InvalidDates):
            return resolve_dates(row, week_numbering_calendar(row, self._calendar))
        return row
