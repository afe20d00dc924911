"""The values of a booking that users state, for a new booking and for a change."""

from collections.abc import Mapping
from dataclasses import InitVar, dataclass
from typing import Any

from ops.services.bookings.new_requests import validate_details
from ops.services.errors import InvalidInput, parsing, require_name
from projections.rooms.domain.instructor_accounts import parse_accounts
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.meeting_times import Hours, Weeks
from projections.rooms.domain.requirements import CLASS_BOOKING, Assignments, DatedSpan, NamedTexts


@dataclass(kw_only=True)
class BookingFields:
    """Values with the names and types of `Requirements` and `Amendment`, or None. Raises InvalidInput.

    `when` is free text instead of `hours` or `dates`. The use cases parse it, because it may need the term's dates.
    `class_booking`, the number of the class that an exam or a make-up class is for, becomes a detail.
    """

    seats: int | None = None
    needs: tuple[str, ...] | None = None
    wishes: tuple[str, ...] | None = None
    group: str | None = None
    also: tuple[str, ...] | None = None
    name: str | None = None
    details: NamedTexts | None = None
    accounts: tuple[str, ...] | None = None
    assignments: Assignments | None = None
    hours: Hours | None = None
    weeks: Weeks | None = None
    dates: tuple[DatedSpan, ...] | None = None
    when: str | None = None
    class_booking: InitVar[int | None] = None

    def __post_init__(self, class_booking: int | None) -> None:
        if class_booking is not None:
            self.details = (*(self.details or ()), (CLASS_BOOKING, str(class_booking)))
        for field, labels in (("needs", self.needs or ()), ("wishes", self.wishes or ())):
            if len(labels) > LABELS_ASKED_MAX:
                raise InvalidInput(field, "invalid_input.too_many_labels", {"most": LABELS_ASKED_MAX})
            for label in labels:
                require_name(field, label)
        require_name("group", self.group)
        require_name("name", self.name or None)  # an empty name restores the program's
        if self.details is not None:
            with parsing("details"):
                self.details = validate_details(self.details)
        if self.accounts is not None:
            with parsing("accounts"):
                self.accounts = parse_accounts(*self.accounts)

    @staticmethod
    def from_mapping(values: Mapping[str, Any]) -> BookingFields:
        """Take the fields from a front end's arguments, and ignore the other arguments."""
        names = BookingFields.__dataclass_fields__.keys() & values.keys()
        return BookingFields(**{name: values[name] for name in names})

    @property
    def values(self) -> dict[str, Any]:
        """The fields that are set."""
        return {name: value for name, value in vars(self).items() if value is not None}
