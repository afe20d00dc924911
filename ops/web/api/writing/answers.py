"""Answer a hold or a pending request, or several pending requests at once."""

from functools import partial
from itertools import chain
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from es.name_validation import normalize_nfc
from nodes.rooms.wire.messages import Res
from ops.services.bookings.hold import plan_hold_answer
from ops.services.bookings.room_requests import (
    APPROVED_NOT_MOVED,
    REFUSED,
    UNKNOWN,
    AnswerResult,
    InvalidAnswer,
    PlannedAnswer,
    plan_answer,
)
from ops.services.json_types import Input, to_api_receipt
from ops.web.actions.answers import ANSWERS_MAX, answer_requests
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import input_error, invalid_field_error, not_found_error, unavailable_error
from ops.web.api.writing.fields import FacultyId, validate_name
from ops.web.api.writing.replies import plain_reason, refusal_error, require_result, wait_until_readable
from ops.web.api.writing.requests import (
    RequestPath,
    RequestResult,
    build_request_result,
    faculty_id_from_path,
    find_owned_booking,
    require_own_booking,
)
from projections.rooms.commands import ACCEPTED
from projections.rooms.history.booking import Booking

_Outcome = Literal["approved", "approved_not_moved", "rejected", "expired", "refused"]


class HoldAnswer(Input):
    accept: bool
    reason: Annotated[Name | None, Meta(description="Required to reject a pending request. Its owner sees it.")] = None
    room: Annotated[Name | None, Meta(description="Approve a pending request with this room instead.")] = None


class ListedAnswer(HoldAnswer, kw_only=True):
    faculty: FacultyId
    id: Name


class AnswerList(Input):
    answers: Annotated[list[ListedAnswer], Meta(min_length=1, max_length=ANSWERS_MAX)]


class AnswerOutcome(msgspec.Struct):
    faculty: int
    id: str
    outcome: Annotated[_Outcome, Meta(description="What became of the request. The first answer counts.")]
    reason: Annotated[str | None, Meta(description="Why the answer or the move was refused.")]


class AnswerOutcomes(msgspec.Struct):
    answers: list[AnswerOutcome]


async def answer_hold(call: Call, parameters: RequestPath, body: HoldAnswer) -> RequestResult:
    """Accept or reject held rooms, or a pending request.

    Needs `faculty:F`; an operator may also answer a pending request, and its owner may withdraw it by rejecting. The
    first answer counts; later ones return its result.
    """
    api = call.api
    faculty_id = faculty_id_from_path(call.api, parameters)
    transaction_id = normalize_nfc(parameters.id)
    if call.person.is_requester:
        require_own_booking(call, faculty_id, transaction_id)
    elif booking := find_owned_booking(api, faculty_id, transaction_id):
        return await _answer_request(call, booking, body)
    answer = plan_hold_answer(call.person.actor, faculty_id, transaction_id, accept=body.accept).command
    if body.reason or body.room:
        raise invalid_field_error(
            "reason" if body.reason else "room", "applies only to a coordinator's answer to a request"
        )
    record = partial(call.record_in_audit_trail, "answered a proposal", transaction=transaction_id, accept=body.accept)
    response = require_result(await api.commands.decide(faculty_id, answer, record, call.person))
    assert isinstance(response, Res), "an answer ends a proposal"
    return await build_request_result(call, faculty_id, response)


async def answer_requests_in_list(call: Call, body: AnswerList) -> AnswerOutcomes:
    """Answer several pending requests, with a result for each.

    Needs an operator, or `faculty:F` for each. If an entry is invalid, none is sent.
    """
    planned = []
    for index, answer in enumerate(body.answers):
        booking = find_owned_booking(call.api, answer.faculty, normalize_nfc(answer.id))
        if booking is None:
            raise not_found_error("request", answer.id)
        planned.append(_plan(call, booking, answer, f"answers[{index}]."))
    outcomes = []
    for answer, result in zip(body.answers, await _send(call, planned), strict=True):
        reason = plain_reason(result.reply) if isinstance(result.reply, Res) else None
        outcomes.append(AnswerOutcome(answer.faculty, answer.id, cast(_Outcome, result.outcome), reason))
    return AnswerOutcomes(outcomes)


async def _answer_request(call: Call, booking: Booking, body: HoldAnswer) -> RequestResult:
    [answer] = await _send(call, [_plan(call, booking, body)])
    if answer.outcome == REFUSED:
        assert isinstance(answer.reply, Res)
        raise refusal_error(answer.reply)
    response = answer.reply
    if answer.outcome == APPROVED_NOT_MOVED or not isinstance(response, Res):  # the last reply is that of the move
        response = Res(booking.transaction_id, ACCEPTED)
    result = await build_request_result(call, booking.faculty_id, response)
    result.owner = booking.owner
    result.receipt = to_api_receipt(answer.reply.receipt)
    if result.status == ACCEPTED:
        result.rooms = list(booking.term.catalog.names(tuple(chain(*booking.at(call.api.history.seq).rooms))))
    if answer.outcome == APPROVED_NOT_MOVED and isinstance(answer.reply, Res):
        result.reason = f"approved, but not moved to {body.room}: {answer.reply.reason}"
    return result


def _plan(call: Call, booking: Booking, answer: HoldAnswer, field_prefix: str = "") -> PlannedAnswer:
    call.person.actor.role_for([booking.faculty_id])  # a 403 comes first
    if answer.reason if answer.accept else answer.room:
        raise invalid_field_error(field_prefix + "accept", "an approval takes no reason, and a rejection no room")
    reason = validate_name(f"{field_prefix}reason", answer.reason) if answer.reason else ""
    try:
        return plan_answer(
            call.api.history, booking, call.person.actor, approve=answer.accept, reason=reason, room=answer.room or ""
        )
    except InvalidAnswer as error:
        raise input_error(error, field_prefix) from None


async def _send(call: Call, planned: list[PlannedAnswer]) -> list[AnswerResult]:
    api = call.api
    call.record_in_audit_trail("answered requests", transactions=[each.answer.transaction_id for each in planned])
    results = await answer_requests(api.config, api.follower, call.person, planned)
    if any(result.outcome == UNKNOWN for result in results):
        raise unavailable_error("the outcome is not known yet")
    await wait_until_readable(api, max(result.reply.receipt.seq if result.reply.receipt else 0 for result in results))
    return results
