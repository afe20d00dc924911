"""Undo the release of a request."""

from functools import partial
from typing import Annotated

import msgspec
from msgspec import Meta

from es.name_validation import normalize_nfc
from ops.config.time_zone import current_moment, today
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correction_effects import applied_effects
from ops.services.bookings.effect_records import SectionEffect, effect_records
from ops.services.bookings.undo import plan_release_undo
from ops.services.json_types import Receipt, to_api_receipt
from ops.services.server_requests import command_to_request
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError
from ops.web.api.writing.fields import validate_name
from ops.web.api.writing.previews import preview_command
from ops.web.api.writing.replies import require_result, wait_until_readable
from ops.web.api.writing.requests import RequestPath, faculty_id_from_path
from projections.rooms.commands import OVERTAKEN, TERM_CLOSED, UNKNOWN_TRANSACTION
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.queries.undo import MeetingsEnded, UndoRefused


class ReleaseUndoParameters(RequestPath):
    reason: Annotated[Name, Meta(description="The reason, which is recorded in the log.")]
    whole_term: Annotated[bool, Meta(description="Also restore the meetings that have ended since.")] = False
    dry_run: Annotated[bool, Meta(description="Report the effects without changing anything.")] = False


class ReleaseUndoResult(msgspec.Struct):
    term: str
    sections: Annotated[list[SectionEffect], Meta(description="The meetings that returned.")]
    receipt: Annotated[Receipt | None, Meta(description="Null for a dry run, or if the booking was in force.")] = None


async def undo_release(call: Call, parameters: ReleaseUndoParameters) -> ReleaseUndoResult:
    """Give a released booking its rooms, meetings and changes back, if the rooms are still free.

    Needs an operator or `faculty:F`. A booking that is in force stays as it is, so the call can be repeated.
    """
    api = call.api
    faculty_id = faculty_id_from_path(api, parameters)
    call.person.actor.role_for([faculty_id])  # a 403 comes first
    attempt = Attempt(reason=validate_name("reason", parameters.reason))
    bookings = api.history.bookings_with_id(normalize_nfc(parameters.id), faculty_id)
    if not bookings or not bookings[-1].confirmed_seq:
        raise ApiError(404, "no confirmed allocation with this id is known", code=UNKNOWN_TRANSACTION)
    booking = bookings[-1]
    term = booking.term
    if term.closed_seq is not None:
        raise ApiError(409, f"term {term.name} is closed", code=TERM_CLOSED)
    if booking.state == CONFIRMED:
        return ReleaseUndoResult(term.name, [])
    now = None if parameters.whole_term else current_moment()
    try:
        plan = plan_release_undo(api.history, call.person.actor, booking.step_at(booking.ended_seq), attempt, now)
    except UndoRefused as refusal:
        remedy = "; pass whole_term to restore past meetings" if isinstance(refusal, MeetingsEnded) else ""
        raise ApiError(409, f"{refusal}{remedy}", code=OVERTAKEN) from None
    command = plan.command
    if parameters.dry_run:
        return ReleaseUndoResult(term.name, effect_records((await preview_command(api, command)).effects))
    record = partial(
        call.record_in_audit_trail, "undid a release", transaction=command.transaction_id, reason=command.reason
    )
    request = command_to_request(command)
    reply = require_result(await api.commands.send_admin_command(plan.role, request, record, call.person))
    receipt = to_api_receipt(reply.receipt)
    seq = receipt.seq if receipt else 0
    await wait_until_readable(api, seq)
    return ReleaseUndoResult(term.name, effect_records(applied_effects(api.history, command, seq, today())), receipt)
