"""Change the values or the days of one booking."""

import re
from dataclasses import dataclass, field
from typing import Final

from ops.errors import REFUSED
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.class_links import check_class_link
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.restoration import restore_in_former_room
from ops.services.bookings.times import describe_dates, describe_hours, parse_dates, parse_hours
from ops.services.days import DayRange
from ops.services.errors import InvalidInput, NotFound
from ops.services.plans import Actor, CommandPlan, Note
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.instructors import taught_meetings, with_successors
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory

_CLOCK: Final = r"\s*\d\d?([:.h]\d\d)?\s*([ap]m)?\s*"
_TIMES_ONLY: Final = re.compile(rf"{_CLOCK}(-|\N{{EN DASH}}|to){_CLOCK}", re.IGNORECASE)
"""Times without a day, such as `10-12`. In a change of one day, they mean that day."""

_REASON_OF_FIELD: Final = {
    "seats": "new enrollment",
    "needs": "new features",
    **dict.fromkeys(("when", "hours", "weeks", "dates"), "new meeting times"),
}


@dataclass(kw_only=True)
class BookingChange:
    """New values for the meetings on `days` that overlap `during`. Raises InvalidInput.

    Without values, `days` are the series' new first and last day. `restore` restores the meeting of one day.
    With `instead_of`, the accounts replace only that instructor. `instructor_name` is the name to display afterwards.
    """

    fields: BookingFields
    days: DayRange = field(default_factory=DayRange)
    during: Hours = ()
    restore: bool = False
    instead_of: str = ""
    instructor_name: str | None = None

    def __post_init__(self) -> None:
        self.days.require_order()
        if self.instead_of and self.fields.values.keys() - {"assignments", "details"} != {"accounts"}:
            raise InvalidInput("instead_of", "invalid_input.instead_of")
        if self.instructor_name is not None and (self.days.end is not None or self.during):
            raise InvalidInput("instructor_name", "invalid_input.name_of_substitute")
        if self.restore and (self.fields.values or not self.is_for_one_day):
            raise InvalidInput("restore", "invalid_input.restore")
        if not (self.restore or self.fields.values) and (self.days.start == self.days.end or self.during):
            raise InvalidInput("fields", "invalid_input.nothing_to_change")

    @property
    def is_for_one_day(self) -> bool:
        return self.days.start is not None and self.days.start == self.days.end

    @property
    def default_reason(self) -> str:
        reasons = {_REASON_OF_FIELD.get(name, "new details") for name in self.fields.values}
        if not reasons:
            return "meeting restored" if self.restore else "new dates"
        return reasons.pop() if len(reasons) == 1 else "request amended"


def plan_change(
    history: RequestHistory, actor: Actor, key: tuple[int, str], change: BookingChange, attempt: Attempt
) -> CommandPlan[CorrectPlacements]:
    """Plan a change of the booking with this faculty and id. Raises InvalidInput or Forbidden."""
    role = actor.role_for([key[0]])
    booking = find_booking(history, key)
    check_class_link(history, actor, booking.term.name, change.fields.details)
    notes = list[Note]()
    if change.fields.seats and booking.headcount and booking.room_count:
        notes.append(Note("amend.seats_for_each_room", {"seats": str(change.fields.seats)}))
    empty = attempt.empty_correction(booking.term.name, role, history.seq)
    empty = empty._replace(reason=attempt.reason or change.default_reason)

    def build() -> CorrectPlacements:
        editor = BookingEditor(confirmed_state(booking), empty)
        if change.restore and (day := change.days.start) is not None:
            restoration = restore_in_former_room(history, editor, day, during=change.during)
            notes.extend(restoration.notes)
            return restoration.command
        return _build_amendment(editor, change, notes)

    command, problem = attempt.build(empty, change.days, build, "id" if change.fields.when is None else "when")
    return CommandPlan(command, role, tuple(notes), problem)


def find_booking(history: RequestHistory, key: tuple[int, str]) -> Booking:
    """Return the newest booking with this faculty and id. Raises NotFound."""
    faculty_id, booking_id = key
    if bookings := history.bookings_with_id(booking_id, faculty_id):
        return max(bookings, key=lambda booking: booking.number)
    raise NotFound("id", "invalid_input.no_booking", {"faculty": str(faculty_id), "id": booking_id}, REFUSED)


def confirmed_state(booking: Booking) -> BookingState:
    """Return the state of a booking that is in force. Raises NotFound."""
    if booking.state != CONFIRMED:
        raise NotFound("id", "invalid_input.not_confirmed", {"id": booking.transaction_id}, REFUSED)
    return booking.to_state()


def _build_amendment(editor: BookingEditor, change: BookingChange, notes: list[Note]) -> CorrectPlacements:
    booking, values, day = editor.booking, change.fields.values, change.days.start
    scope = CorrectionScope.of(change.days, change.during)
    if not values:
        calendar = booking.calendar
        if calendar is not None and scope.last is not None and scope.last > calendar.last:
            raise InvalidCorrection("beyond_term", {"day": scope.last, "first": calendar.first, "last": calendar.last})
        return editor.change_date_range(scope)
    scope.check(editor.base_command.term, booking.calendar)
    if (when := values.pop("when", None)) is not None:
        if change.is_for_one_day and _TIMES_ONLY.fullmatch(when):
            when = f"{day} {when}"
        if dates := parse_dates(when, change.fields.weeks or 0, lambda: booking.calendar):
            values["dates"] = dates
            notes.append(describe_dates(dates))
        else:
            values["hours"] = parse_hours("when", when)
            if not change.is_for_one_day:
                notes.append(describe_hours(values["hours"], change.fields.weeks or booking.requirements.weeks))
    if change.during and "dates" not in values and values.keys() - {"assignments"} != {"accounts"}:
        raise InvalidInput("during", "invalid_input.during_without_date")
    command = editor.build_amendment(scope, **values)
    [amendment] = command.amendments
    if former := change.instead_of.strip().lower():
        if not taught_meetings(booking.requirements, former).overlaps(editor.require_meetings(scope)):
            raise InvalidInput("instead_of", "invalid_input.not_instructor", {"account": former})
        new = with_successors(booking.requirements, former, values["accounts"])
        amendment = amendment._replace(accounts=new.accounts, assignments=new.assignments)
    # An edited list replaces an outgoing instructor only if it keeps none of its accounts.
    kept_accounts = set(booking.requirements.accounts).intersection(amendment.accounts or ())
    if kept_accounts and amendment.assignments is None:
        for account in editor.outgoing_instructors(scope):
            notes.append(Note("amend.instructor_stays", {"account": account}))
    if change.instructor_name is not None:
        amendment = amendment._replace(details=BookingFields(details=(("instructor", change.instructor_name),)).details)
    return command._replace(amendments=(amendment,))
