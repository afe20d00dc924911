"""Release a request's rooms, end its series, or cancel some of its meetings."""

from __future__ import annotations

from functools import partial
from typing import Annotated
from uuid import uuid4

import msgspec
from msgspec import Meta

from es.name_validation import normalize_nfc
from nodes.keys.principals import Principal
from nodes.rooms import principals
from nodes.rooms.wire.schema import Res, TermChangeReply
from ops.services.booking_editor import build_release_command, release_needs_calendar
from ops.services.correction_effects import applied_effects
from ops.services.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.effect_records import SectionEffect, effect_records
from ops.services.server_requests import command_to_request, ignored_start_date_warning
from ops.terminal.time_zone import today
from ops.web.actions.commands import operator_principal
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden_error, invalid_field_error
from ops.web.api.writing.fields import validate_name
from ops.web.api.writing.previews import preview_command
from ops.web.api.writing.replies import Receipt, plain_reason, require_result, to_api_receipt, wait_until_readable
from ops.web.api.writing.requests import RequestPath, RequestResult, faculty_id_from_path, require_own_booking
from ops.web.api.writing.scope_fields import FirstDay, LastDay, OneDay, WholeTerm, parse_scope, scope_error
from projections.rooms.commands import RELEASED, UNKNOWN_TRANSACTION, CorrectPlacements, Release
from projections.rooms.domain.effects import BookingState
from projections.rooms.history import store
from projections.rooms.history.store import RequestHistory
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
    api, faculty_id, transaction_id = call.api, faculty_id_from_path(call.api, parameters), normalize_nfc(parameters.id)
    if call.person.is_requester:
        require_own_booking(call, faculty_id, transaction_id)
        if parameters.dry_run:
            raise forbidden_error("a requester's token may not preview changes")
        principal, actor = principals.REQUESTER, principals.faculty(faculty_id)
    else:
        principal = actor = _authorize_release(call, faculty_id, parameters.reason)
    reason = "" if parameters.reason is None else validate_name("reason", parameters.reason)
    scope = parse_scope(parameters.first, parameters.until, parameters.on, parameters.whole_term)
    term, booking = current_booking(api.history, faculty_id, transaction_id) or ("", None)
    # Only a cancellation depends on the booking: without further meetings, it becomes a release.
    read_seq = api.history.seq if release_needs_calendar(scope) else 0
    if booking is None and release_needs_calendar(scope):
        if not _is_released(api.history, faculty_id, transaction_id):
            raise ApiError(404, "no confirmed allocation with this id is known", code=UNKNOWN_TRANSACTION)
        scope = CorrectionScope()  # the servers repeat the reply to the first release
    base = CorrectPlacements(str(uuid4()), term, str(actor), reason, read_seq=read_seq)
    try:
        command = build_release_command(base, (faculty_id, transaction_id), booking, scope)
    except InvalidCorrection as error:
        if error.code != "no_meeting" or booking is None or not _had_meetings(api.history, booking, scope):
            raise scope_error(error, scope, is_one_day=parameters.on is not None) from None
        return _cancellation_result(booking, None, None, [])  # a retry: the meetings have been cancelled already
    if parameters.dry_run:
        effects, receipt, note = (await preview_command(api, command)).effects, None, None
    else:
        record = partial(call.record_in_audit_trail, "released rooms", transaction=transaction_id, reason=reason)
        reply = require_result(
            await api.commands.send_admin_command(
                principal, request := command_to_request(command), record, call.person
            )
        )
        assert isinstance(reply, Res | TermChangeReply), "only a CIE is answered with CER"
        receipt, note = to_api_receipt(reply.receipt), ignored_start_date_warning(request, reply)
        await wait_until_readable(api, receipt.seq if receipt else 0)
        effects = applied_effects(api.history, command, receipt.seq if receipt else 0, today())
        note = note or (plain_reason(reply) if isinstance(reply, Res) else None)
    sections = effect_records(effects)
    if isinstance(command, Release):
        return ReleaseResult(transaction_id, "CANCELED", RELEASED, note, [], receipt, None, sections=sections)
    assert booking is not None, "meetings are cancelled only in a known booking"
    return _cancellation_result(booking, note, receipt, sections)


def _authorize_release(call: Call, faculty_id: int, reason: str | None) -> Principal:
    """Return the faculty if the token acts for it, or else the token's operator. Raises a 403 or 422."""
    faculty = principals.faculty(faculty_id)
    principal = faculty if call.person.may_act_as(faculty) else operator_principal(call.person) or faculty
    call.require_principal(principal)
    if reason is None and principal != faculty:
        raise invalid_field_error("reason", "an operator must give a reason")
    return principal


def _cancellation_result(
    booking: BookingState, note: str | None, receipt: Receipt | None, sections: list[SectionEffect]
) -> ReleaseResult:
    rooms = [booking.catalog.ids[placement.room] for placement in booking.placements]
    return ReleaseResult(booking.transaction_id, "ACCEPTED", None, note, rooms, receipt, None, sections=sections)


def _is_released(history: RequestHistory, faculty_id: int, transaction_id: str) -> bool:
    return any(booking.state == store.RELEASED for booking in history.bookings_with_id(transaction_id, faculty_id))


def _had_meetings(history: RequestHistory, booking: BookingState, scope: CorrectionScope) -> bool:
    """Return whether any earlier version of a booking met within `scope`."""
    times = scope.resolve_times(booking.calendar).times
    return any(
        step.after.to_state().meetings.overlaps(times)
        for each in history.bookings_with_id(booking.transaction_id, booking.faculty_id)
        for step in (each.timeline() if each.revision_seqs else ())
    )
