"""Answer the question about a row that an import could not apply."""

from functools import partial
from typing import Annotated, Literal

from msgspec import Meta

from es.name_validation import normalize_nfc
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.wire.messages import TermChangeReply
from ops.config.time_zone import current_moment
from ops.services.imports.question_records import Settlement, build_settlement
from ops.services.imports.questions import StaleAnswer, attempt_to_answer, plan_answer
from ops.services.json_types import INTEGER_MAX, Input, to_api_receipt
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError
from ops.web.api.reading.common_parameters import require_seq_in_log
from ops.web.api.writing.replies import require_result, wait_until_readable
from ops.web.api.writing.requests import RequestPath, faculty_id_from_path
from projections.rooms.commands import OVERTAKEN


class QuestionAnswer(Input):
    answer: Annotated[Literal["mine", "list"], Meta(description="Keep the booking's values, or use the list's.")]
    seq: Annotated[int, Meta(ge=1, le=INTEGER_MAX, description="The `seq` of the question, from `GET /questions`.")]


async def answer_question(call: Call, parameters: RequestPath, body: QuestionAnswer) -> Settlement:
    """Decide about a row that an import did not apply.

    Needs an operator or `faculty:F`. Repeating the call repeats its result. If the question has changed or has another
    answer, the code is OVERTAKEN.
    """
    api = call.api
    key = faculty_id_from_path(api, parameters), normalize_nfc(parameters.id)
    actor = call.person.actor
    actor.role_for([key[0]])  # a 403 comes first
    await require_seq_in_log(api, "seq", body.seq)
    attempt = attempt_to_answer(key, body.answer, body.seq)
    record = partial(call.record_in_audit_trail, "answered a question", transaction=key[1], answer=body.answer)
    try:
        plan = plan_answer(api.history, actor, key, body.answer, attempt, current_moment())
        reply = await api.commands.send_admin_command(plan.role, correction_request(plan.command), record, call.person)
        if reply is not None:
            plan.raise_unless_applied(reply.receipt)
    except StaleAnswer as error:
        raise ApiError(409, str(error), code=OVERTAKEN, field=error.field) from None
    result = require_result(reply)
    assert isinstance(result, TermChangeReply), "a correction is either applied or refused"
    receipt = to_api_receipt(result.receipt)
    assert receipt is not None, "an answer always changes its booking's origin"
    await wait_until_readable(api, receipt.seq)
    return build_settlement(api.history, key, receipt)
