"""Plan the change or release of a booking, and turn the cluster's answers into results."""

from typing import Any, Final

from nodes.rooms.wire.messages import NOT_RETRIED, UNKNOWN, RegistrarAnswer, Res
from ops.config.time_zone import local_datetime, today
from ops.errors import REFUSED, UNREACHABLE, OperationError
from ops.services.bookings import change, release
from ops.services.bookings.correction_effects import applied_effects
from ops.services.bookings.times import parse_hours
from ops.services.client_calls.arguments import WriteCall
from ops.services.errors import require_name
from ops.services.plans import Actor, CommandPlan, ReadHistory
from projections.rooms import commands
from projections.rooms.commands import CorrectPlacements, Proposal, Release
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.request_schedules import schedule_of_booking

CHANGED: Final = "CHANGED"

_STATUS_OF_CODE: Final[dict[str | None, str]] = {
    commands.REJECTED: "REJECTED",
    commands.ACK_TIMEOUT: "EXPIRED",
    commands.RELEASED: "RELEASED",
    commands.NOT_FREE: "DENIED",
}


class CallFailed(OperationError):
    """The cluster refused a call or, if the kind is UNREACHABLE, did not decide it."""

    def __init__(self, answer: Res) -> None:
        self.is_unknown = answer.status == UNKNOWN
        self.code = answer.code or answer.status
        is_temporary = self.is_unknown or (answer.status == commands.UNAVAILABLE and answer.code not in NOT_RETRIED)
        super().__init__(str(answer.reason or ""), UNREACHABLE if is_temporary else REFUSED)


def plan_change(
    read_history: ReadHistory, actor: Actor, call: WriteCall, read_seq: int | None = None
) -> CommandPlan[Release | CorrectPlacements]:
    during = parse_hours("during", call.during)
    values = change.BookingChange(fields=call.to_fields(), days=call.to_days(), during=during)
    attempt = call.to_attempt(read_seq)  # an invalid argument is reported even without a log
    return change.plan_change(read_history(), actor, (call.faculty, call.id), values, attempt)


def plan_release(
    read_history: ReadHistory, actor: Actor, call: WriteCall, read_seq: int | None = None
) -> CommandPlan[Release | CorrectPlacements]:
    require_name("reason", call.reason or "")
    part = release.BookingRelease(days=call.to_days())
    key = (call.faculty, call.id)
    attempt = call.to_attempt(read_seq)
    return release.plan_release(read_history, actor, key, part, attempt, checks_first_day=False)


def result_fields(call: WriteCall, answer: RegistrarAnswer | Proposal) -> dict[str, Any]:
    """Return the fields of a `Result`. Raises CallFailed."""
    if isinstance(answer, Proposal):
        rooms = (*answer.classrooms, *answer.mobile, *answer.labs)
        return {"id": call.id, "status": "HELD", "rooms": rooms, "expires_at": local_datetime(answer.deadline_us)}
    fields = {"id": call.id, "status": CHANGED, "receipt": {} if answer.receipt is None else answer.receipt._asdict()}
    if not isinstance(answer, Res):
        return fields
    status = _STATUS_OF_CODE.get(answer.code, answer.status)
    if status not in (commands.ACCEPTED, *_STATUS_OF_CODE.values()):
        raise CallFailed(answer)
    rooms = (*answer.classrooms, *answer.mobile, *answer.labs) if answer.now is None else answer.now
    reason = str(answer.reason or "")  # not its subclass, which the caller would have to import
    return {**fields, "status": status, "rooms": rooms, "code": answer.code, "reason": reason or None}


def effect_fields(
    call: WriteCall, command: Release | CorrectPlacements, seq: int, history: RequestHistory
) -> dict[str, Any]:
    """Return the fields of a CHANGED result that only the log has. `seq` is 0 if nothing had to change."""
    placements = schedule_of_booking(change.find_booking(history, (call.faculty, call.id)), today()).placements
    effects = applied_effects(history, command, seq, today())
    return {
        "rooms": tuple(dict.fromkeys(each.room for each in placements)),
        "over_capacity": tuple(room for effect in effects for room in effect.over_capacity),
    }
