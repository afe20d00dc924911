"""Give a meeting that was moved by hand the instructors of the rows that state it."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.planning.matching.moved_meetings import MeetingInstructors
from projections.rooms.planning.matching.row_changes import ACCOUNTS, FieldChange
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.state.term import Term


class Reassignment(NamedTuple):
    """An applied correction, with the rows that asked for it."""

    correction: CorrectPlacements
    change: FieldChange
    listed: Sequence[MeetingInstructors]


def reassign_meetings(dry_run: DryRun, term: Term, instructors: Sequence[MeetingInstructors]) -> Iterator[Reassignment]:
    """Call this after the bookings' own rows have been applied, because those set the instructors of all meetings."""
    by_meeting = defaultdict[tuple[TermBooking, Occurrence], list[MeetingInstructors]](list)
    for each in instructors:
        by_meeting[each.booking, each.meeting].append(each)
    for (booking, meeting), listed in by_meeting.items():
        assert term.calendar is not None
        current = instructors_of(dry_run.booking(*booking.request.key).requirements, meeting, term.calendar)
        accounts = {account for each in listed for account in each.accounts}
        if len({name for each in listed for name in each.row.names}) < len(booking.names):
            accounts.update(current)  # the other members of a cross-listed class keep theirs
        if accounts == set(current):
            continue
        amendment = Amendment(*booking.request.key, accounts=tuple(sorted(accounts)), assignments=())
        periods = Times.of_spans([span_on_date(*meeting, term.calendar)]).periods()
        correction = NO_CORRECTION._replace(amendments=(amendment,), at=periods)
        if dry_run.apply(term.name, correction) is None:
            yield Reassignment(correction, FieldChange(ACCOUNTS, current, amendment.accounts), listed)
