"""PUT /client/{function}: the calls of `aulario.connect(URL)`, answered as its worker answers them for a directory."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import Annotated, Any, Final, Literal, NoReturn

import msgspec
from msgspec import Meta
from starlette.responses import Response

from nodes.rooms import principals
from ops.config.time_zone import zone_name
from ops.errors import UNREACHABLE, USAGE, OperationError
from ops.services.bookings.book import plan_booking
from ops.services.bookings.change import find_booking
from ops.services.bookings.hold import plan_hold, plan_hold_answer
from ops.services.client_calls import changes, listing
from ops.services.client_calls.arguments import (
    BookingsCall,
    EventsCall,
    MeetingsCall,
    WriteCall,
    argument_of_field,
    invalid_argument,
    parse_arguments,
    require_faculty,
)
from ops.services.client_calls.sections import ImportCall, check_term, import_fields
from ops.services.errors import InvalidInput
from ops.services.json_types import Input
from ops.services.server_requests import command_to_request
from ops.web.api.dispatcher import json_response
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, unavailable_error
from ops.web.api.writing.replies import wait_until_readable
from ops.web.api.writing.requests import awaits_answer
from ops.web.api.writing.section_import_endpoint import run_import
from projections.rooms.commands import BAD_FIELD, OVERTAKEN, Release

_Arguments = dict[str, Any]


class FunctionPath(Input):
    function: Name


class FunctionCall(Input):
    arguments: Annotated[_Arguments, Meta(description="The arguments of the Python method, by name.")]


class FunctionResult(msgspec.Struct):
    result: Any


class _ChangePlan(Input):
    """The values with which a client repeats a change. They omit the command, which a client could alter."""

    planner: Literal["plan_change", "plan_release"]
    arguments: _Arguments
    read_seq: Annotated[int, Meta(ge=0)]
    releases_booking: bool


class _SendChangeCall(msgspec.Struct):
    plan: _ChangePlan


async def call_function(call: Call, parameters: FunctionPath, body: FunctionCall) -> FunctionResult | Response:
    """Answer a call of the Python client. Other programs should use the other routes.

    A function needs the same principals as the route that does the same.
    """
    if parameters.function not in _FUNCTIONS:
        raise ApiError(404, f"there is no function {parameters.function}", field="function")
    try:
        result = await _FUNCTIONS[parameters.function](call, body.arguments)
    except InvalidInput as error:
        field = argument_of_field(error.field)
        raise ApiError(422, error.describe(argument_of_field), code=BAD_FIELD, field=field) from None
    except changes.CallFailed as error:
        if error.kind == UNREACHABLE:
            raise unavailable_error(str(error)) from None
        raise ApiError(409, str(error), code=error.code) from None
    except OperationError as error:
        if error.kind != USAGE:
            raise
        raise ApiError(422, str(error), code=BAD_FIELD) from None
    return result if isinstance(result, Response) else FunctionResult(result)


async def _open(_call: Call, _arguments: _Arguments) -> object:
    return {"time_zone": zone_name()}


async def _check_events(_call: Call, arguments: _Arguments) -> None:
    parse_arguments(EventsCall, arguments)


async def _bookings(call: Call, arguments: _Arguments) -> Response:
    history = call.api.history
    filters = parse_arguments(BookingsCall, arguments)
    if filters.at is not None:
        raise invalid_argument("at", "past states need a log on this machine; use open_log with a backup")
    listing.check_filters(history, filters)
    return await call.api.workers.render_in_worker(
        lambda: json_response(FunctionResult(listing.list_bookings(history, filters, reader=call.person.reader)))
    )


async def _meetings(call: Call, arguments: _Arguments) -> object:
    return listing.list_meetings(parse_arguments(MeetingsCall, arguments), call.api.history)


async def _book(call: Call, arguments: _Arguments) -> object:
    api = call.api
    write = _parse_write(call, arguments)
    request = plan_booking(lambda: api.history, api.config, call.person.actor, write.to_booking()).command
    if awaits_answer(api, write.faculty, write.id):  # booking it accepts the hold
        call.require_principal(principals.faculty(write.faculty))
    record = _recorder(call, write, "asked for rooms")
    answer = await api.commands.send_room_request(write.faculty, request, record, call.person)
    return changes.result_fields(write, answer or _raise_unanswered())


async def _hold(call: Call, arguments: _Arguments) -> object:
    api = call.api
    write = _parse_write(call, arguments)
    reserve = plan_hold(lambda: api.history, api.config, call.person.actor, write.to_booking()).command
    answer = await api.commands.decide(write.faculty, reserve, _recorder(call, write, "had rooms held"), call.person)
    return changes.result_fields(write, answer or _raise_unanswered())


async def _answer_hold(call: Call, arguments: _Arguments, *, accept: bool) -> object:
    write = _parse_write(call, arguments)
    plan = plan_hold_answer(call.person.actor, write.faculty, write.id, accept=accept, reason=write.reason or "")
    record = _recorder(call, write, "answered a proposal", accept=accept)
    answer = await call.api.commands.decide(write.faculty, plan.command, record, call.person)
    return changes.result_fields(write, answer or _raise_unanswered())


async def _plan(call: Call, arguments: _Arguments, *, planner: Literal["plan_change", "plan_release"]) -> object:
    write = _parse_write(call, arguments)
    command = _PLANNERS[planner](lambda: call.api.history, call.person.actor, write).command
    return _ChangePlan(planner, arguments, command.read_seq, isinstance(command, Release))


async def _send_change(call: Call, arguments: _Arguments) -> object:
    """Plan a change again and send it with its first position, so that it cannot apply to a newer booking."""
    api = call.api
    first_plan = parse_arguments(_SendChangeCall, arguments).plan
    write = _parse_write(call, first_plan.arguments | {"is_retry": True})
    plan = _PLANNERS[first_plan.planner](lambda: api.history, call.person.actor, write, first_plan.read_seq)
    is_overtaken = isinstance(plan.command, Release) and not first_plan.releases_booking
    if is_overtaken:  # only the change's own id can tell whether an earlier attempt took effect
        term = find_booking(api.history, (write.faculty, write.id)).term.name
        plan = replace(plan, command=write.to_attempt().empty_correction(term, plan.role, api.history.seq))
    act = "released rooms" if first_plan.planner == "plan_release" else "corrected a term"
    record = _recorder(call, write, act, reason=plan.command.reason)
    request = command_to_request(plan.command)
    reply = await api.commands.send_admin_command(plan.role, request, record, call.person)
    answer = reply or _raise_unanswered()
    fields = changes.result_fields(write, answer)
    plan.raise_unless_applied(answer.receipt)
    if is_overtaken and answer.receipt is None:
        raise ApiError(409, "the booking has changed since this change was planned", code=OVERTAKEN)
    if fields["status"] == changes.CHANGED:
        seq = answer.receipt.seq if answer.receipt else 0
        await wait_until_readable(api, seq)
        fields |= changes.effect_fields(write, plan.command, seq, api.history)
    return fields


async def _import_sections(call: Call, arguments: _Arguments) -> object:
    request = parse_arguments(ImportCall, arguments)
    check_term(call.api.config, request.term, call.api.history)
    try:
        return import_fields(await run_import(call, request.to_sections(), is_preview=request.plan))
    except ApiError as error:
        if error.follows_changes and error.problem.status != 503:  # a refusal would say that nothing was changed
            raise ApiError(500, error.problem.detail, code=error.problem.code) from None
        raise


def _parse_write(call: Call, arguments: _Arguments) -> WriteCall:
    write = parse_arguments(WriteCall, arguments)
    require_faculty(call.api.config, write.faculty)
    return write


def _recorder(call: Call, write: WriteCall, act: str, **details: object) -> Callable[[], None]:
    return partial(call.record_in_audit_trail, act, faculty=write.faculty, transaction=write.id, **details)


def _raise_unanswered() -> NoReturn:
    raise unavailable_error("the outcome is not known yet")


_PLANNERS: Final = {"plan_change": changes.plan_change, "plan_release": changes.plan_release}
_FUNCTIONS: Final[dict[str, Callable[[Call, _Arguments], Awaitable[object]]]] = {
    "open": _open,
    "check_events": _check_events,
    "bookings": _bookings,
    "meetings": _meetings,
    "book": _book,
    "hold": _hold,
    "confirm": partial(_answer_hold, accept=True),
    "reject": partial(_answer_hold, accept=False),
    "plan_change": partial(_plan, planner="plan_change"),
    "plan_release": partial(_plan, planner="plan_release"),
    "send_change": _send_change,
    "import_sections": _import_sections,
}

ENDPOINTS: Final = (Endpoint("PUT", "/client/{function}", call_function, errors=(403, 404, 409)),)
