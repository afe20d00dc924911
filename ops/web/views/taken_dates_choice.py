"""The booking form's choice for the dates on which a series cannot have its room."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from ops.services.bookings.book import NewBooking
from ops.services.days import DayRange
from projections.rooms.domain.series import dated_span_of
from projections.rooms.domain.term_calendar import Occurrence

SKIP: Final = "omitir"
KEEP: Final = "conservar"


class TakenDatesChoice(NamedTuple):
    """Skip some meetings, or keep them without a room.

    The field's value names the dates, so that it never applies to one that was taken after the user had chosen.
    """

    action: str
    meetings: tuple[Occurrence, ...]

    @classmethod
    def parse(cls, value: str, series: Sequence[Occurrence], actions: Sequence[str]) -> TakenDatesChoice | None:
        """Return None unless the value has one of `actions`, and some but not all dates of the series."""
        action, *days = value.split(",")
        meetings = tuple(meeting for meeting in series if str(meeting.day) in days)
        return cls(action, meetings) if action in actions and 0 < len(meetings) < len(series) else None

    @property
    def value(self) -> str:
        return ",".join([self.action, *(str(meeting.day) for meeting in self.meetings)])

    def apply_to(self, booking: NewBooking, series: Sequence[Occurrence]) -> NewBooking:
        if self.action == KEEP:
            return replace(booking, without_room=[dated_span_of(meeting) for meeting in self.meetings])
        dates = tuple(dated_span_of(meeting) for meeting in series if meeting not in self.meetings)
        return replace(booking, fields=replace(booking.fields, hours=None, dates=dates), days=DayRange())
