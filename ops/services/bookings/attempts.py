"""Identify a change of bookings, so that it takes effect once however often it is sent."""

from collections.abc import Callable
from dataclasses import dataclass, field
from uuid import uuid4

from nodes.rooms.principals import Principal
from ops.errors import REFUSED
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.days import DayRange
from ops.services.errors import InvalidInput, NotFound, require_name
from projections.rooms.commands import CorrectPlacements


@dataclass(kw_only=True)
class Attempt:
    """One attempt to send a change. Raises InvalidInput.

    - `id`: the primary answers every use of an id with its first result
    - `read_seq`: the event after which the bookings must not have changed; by default, the last one that was read
    - `may_be_retry`: an earlier attempt with this id may have taken effect
    """

    reason: str | None = None
    id: str = field(default_factory=lambda: str(uuid4()))
    read_seq: int | None = None
    may_be_retry: bool = False

    def __post_init__(self) -> None:
        require_name("reason", self.reason)

    def empty_correction(self, term: str, role: Principal | str, log_seq: int) -> CorrectPlacements:
        """Return the correction without changes. `log_seq` is the last event that was read, or 0 without a log."""
        if self.read_seq and 0 < log_seq < self.read_seq:
            values = {"seq": str(self.read_seq), "last": str(log_seq)}
            raise InvalidInput("read_seq", "invalid_input.beyond_log", values, REFUSED)
        return CorrectPlacements(self.id, term, str(role), self.reason or "", read_seq=self.read_seq or log_seq)

    def build[Command](
        self,
        empty: CorrectPlacements,
        days: DayRange,
        build_command: Callable[[], Command],
        default_field: str = "first",
    ) -> tuple[Command | CorrectPlacements, InvalidInput | None]:
        """Return the command or, if a possible retry no longer fits the log, `empty` and the plan's problem."""
        try:
            return build_command(), None
        except (InvalidCorrection, NotFound) as error:
            if not error.field:
                error.field = days.field_at_fault(error.values.get("day")) if days.start or days.end else default_field
            if not self.may_be_retry:
                raise
            return empty, error
