"""Release a request's rooms, end its series, or cancel some of its meetings."""

from functools import partial
from typing import Annotated

import msgspec
from msgspec import Meta

from es.name_validation import normalize_nfc
from nodes.rooms import principals
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.config.time_zone import today
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correction_effects import applied_effects
from ops.services.bookings.effect_records import SectionEffect, effect_records
from ops.services.bookings.release import AlreadyCancelled, BookingRelease, plan_release
from ops.services.days import DayRange
from ops.services.errors import NotFound
from ops.services.json_types import Receipt, to_api_receipt
from ops.services.server_requests import command_to_request
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden_error
from ops.web.api.writing.fields import validate_name
from ops.web.api.writing.previews import preview_command
from ops.web.api.writing.replies import plain_reason, require_result, wait_until_readable
from ops.web.api.writing.requests import RequestPath, RequestResult, faculty_id_from_path, require_own_booking
from ops.web.api.writing.scope_fields import FirstDay, LastDay, OneDay, WholeTerm
from projections.rooms.commands import RELEASED, UNKNOWN_TRANSACTION, Release
from projections.rooms.domain.effects import BookingState
from projections.rooms.queries.effects import current_booking


class ReleaseParameters(RequestPath):
    reason: Annotated[Name | None, Meta(description="Required unless the token acts for the faculty.")] = None
    first: FirstDay = msgspec.field(default=None, name="from")
    until: LastDay = None
    on: OneDay = None
    whole_term: WholeTerm = False
    dry_run: Annotated[bool, Meta(description="Report the effects without changing anything.")] = False


class ReleaseResult(RequestResult, kw_only=True):
    """`status` remains ACCEPTED if only some meetings were cancelled."""

    sections: Annotated[list[SectionEffect], Meta(description="The meetings that were removed.")]


async def release_rooms(call: Call, parameters: ReleaseParameters) -> ReleaseResult:
    """Release the rooms of an accepted request, or cancel its meetings on some dates.

    Needs an operator, `faculty:F` or the booking's owner. In a running term, meetings before today keep their rooms.
    """
    api = call.api
    faculty_id = faculty_id_from_path(call.api, parameters)
    transaction_id = normalize_nfc(parameters.id)
    actor = call.person.actor
    faculty = principals.faculty(faculty_id)
    if actor.owner:
        require_own_booking(call, faculty_id, transaction_id)
        if parameters.dry_run:
            raise forbidden_error("a requester's token may not preview changes")
    elif faculty in actor.roles:  # even if it is an operator too, because a faculty needs no reason
        actor = actor._replace(roles=(faculty,))
    else:
        actor.role_for([faculty_id])  # a 403 comes first
    key = (faculty_id, transaction_id)
    reason = parameters.reason and validate_name("reason", parameters.reason)
    release = BookingRelease(days=DayRange(parameters.first, parameters.until, parameters.on, parameters.whole_term))
    _, booking = current_booking(api.history, *key) or ("", None)
    try:
        plan = plan_release(lambda: api.history, actor, key, release, Attempt(reason=reason))
    except NotFound:
        raise ApiError(404, "no confirmed allocation with this id is known", code=UNKNOWN_TRANSACTION) from None
    except AlreadyCancelled:  # the call has no id, so this is how a retry is recognized
        return _cancellation_result(booking, None, None, [])
    command = plan.command
    request = command_to_request(plan.command)
    if parameters.dry_run:
        effects = (await preview_command(api, command)).effects
        receipt = None
        note = None
    else:
        record = partial(
            call.record_in_audit_trail, "released rooms", transaction=transaction_id, reason=command.reason
        )
        reply = require_result(await api.commands.send_admin_command(plan.role, request, record, call.person))
        assert isinstance(reply, Res | TermChangeReply), "only a CIE is answered with CER"
        receipt = to_api_receipt(reply.receipt)
        await wait_until_readable(api, receipt.seq if receipt else 0)
        effects = applied_effects(api.history, command, receipt.seq if receipt else 0, today())
        note = plain_reason(reply) if isinstance(reply, Res) else None
    sections = effect_records(effects)
    if isinstance(command, Release):
        return ReleaseResult(transaction_id, "CANCELED", RELEASED, note, [], receipt, None, sections=sections)
    return _cancellation_result(booking, note, receipt, sections)


def _cancellation_result(
    booking: BookingState | None, note: str | None, receipt: Receipt | None, sections: list[SectionEffect]
) -> ReleaseResult:
    assert booking is not None, "meetings are cancelled only in a known booking"
    rooms = [booking.catalog.ids[placement.room] for placement in booking.placements]
    return ReleaseResult(booking.transaction_id, "ACCEPTED", None, note, rooms, receipt, None, sections=sections)
