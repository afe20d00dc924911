"""List and answer the questions of imports, in the worker process."""

from typing import Annotated, Any, Literal

import msgspec

from aulario._library.errors import Error, Refused
from aulario._library.writing import Writer
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.wire.messages import Res
from ops.config.time_zone import current_moment
from ops.errors import UNREACHABLE
from ops.services.client_calls.arguments import require_faculty
from ops.services.client_calls.changes import CallFailed
from ops.services.client_calls.sections import check_term
from ops.services.imports.question_records import build_settlement, list_question_records
from ops.services.imports.questions import StaleAnswer, attempt_to_answer, plan_answer
from ops.services.json_types import to_api_receipt
from projections.rooms.commands import OVERTAKEN


class QuestionsCall(msgspec.Struct):
    term: str
    faculty: int | None


class SettleCall(msgspec.Struct):
    id: str
    faculty: int
    seq: Annotated[int, msgspec.Meta(ge=1)]
    answer: Literal["mine", "list"]


def questions(writer: Writer, call: QuestionsCall) -> Any:
    config = writer.load_settings().config
    history = writer.log.current()
    check_term(config, call.term, history)
    if call.faculty is not None:
        require_faculty(config, call.faculty)
    return msgspec.to_builtins(list_question_records(history, call.term, call.faculty))


def settle(writer: Writer, call: SettleCall) -> Any:
    sender = writer.load_settings()
    key = call.faculty, call.id
    actor = writer.actor_for(call.faculty)
    attempt = attempt_to_answer(key, call.answer, call.seq)
    try:
        plan = plan_answer(writer.log.current(), actor, key, call.answer, attempt, current_moment())
        reply = sender.send(correction_request(plan.command), plan.role)
        if isinstance(reply, Res) and (plan.problem is None or CallFailed(reply).kind == UNREACHABLE):
            raise CallFailed(reply)
        plan.raise_unless_applied(reply.receipt)
    except StaleAnswer as error:
        raise Refused(str(error), OVERTAKEN) from None
    receipt = to_api_receipt(reply.receipt)
    history = writer.log.after(reply.receipt)
    if receipt is None or history is None:
        raise Error("the log on this machine does not have the answer yet")
    return msgspec.to_builtins(build_settlement(history, key, receipt))
