"""The days to which a user limits a booking or a change."""

from dataclasses import dataclass
from datetime import date

from ops.services.errors import InvalidInput


@dataclass(frozen=True)
class DayRange:
    """A range of days, or the one day `on`. Raises InvalidInput if the fields conflict.

    Without a first day, a running term's days begin today, unless `whole_term` is set.
    """

    first: date | None = None
    last: date | None = None
    on: date | None = None
    whole_term: bool = False

    def __post_init__(self) -> None:
        if self.on and (self.first or self.last):
            raise InvalidInput("on", "invalid_input.on_with_range")
        if self.whole_term and self.start:
            raise InvalidInput("whole_term", "invalid_input.whole_term_with_start")

    @property
    def start(self) -> date | None:
        return self.on or self.first

    @property
    def end(self) -> date | None:
        return self.on or self.last

    def require_order(self) -> None:
        """Raise InvalidInput if the range is reversed. A term's calendar detects that too, and suggests a date."""
        if self.first and self.last and self.last < self.first:
            raise InvalidInput("first", "invalid_input.reversed", {"first": self.first, "last": self.last})

    def field_at_fault(self, day: object) -> str:
        """Return the field to name in an error about `day`, which is None if the error is about no single day."""
        if self.on:
            return "on"
        return "last" if self.last and (self.first is None or day == self.last != self.first) else "first"
