"""Send a request directly to the servers, for commands, pages and the HTTP API alike."""

from __future__ import annotations

from typing import TypeVar, cast, overload
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.operator_client import (
    NoReply,
    ProposalReply,
    RegistrarRequest,
    Request,
    ServerAnswer,
    ask_servers,
    correction_request,
)
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import FAILED, DirectoryRequest
from nodes.rooms.wire.older_releases import ignored_fields
from nodes.rooms.wire.schema import (
    NOT_ACTIVE,
    UNKNOWN,
    ProgramRequest,
    RegistrarAnswer,
    ReleaseRequest,
    Res,
    TermRequest,
)
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context, context
from ops.services.sender import OPERATOR as OPERATOR
from ops.terminal.account import invoking_user_name
from ops.terminal.exit_codes import REFUSED, UNREACHABLE, CommandExit
from projections.rooms.commands import ACCEPTED, UNAVAILABLE, Answer, CorrectPlacements, Proposal, Release, Reserve
from projections.rooms.directory.events import DirectoryChange
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.limits import HOLD_MS_MAX

_Message = TypeVar("_Message", bound=Request | ProgramRequest)


@overload
def ask_primary(
    config: ClusterConfig,
    request: RegistrarRequest,
    principal: Principal,
    sockets: Context,
    allow_list: AllowListWatcher | None = None,
) -> tuple[RegistrarAnswer, int]: ...


@overload
def ask_primary(
    config: ClusterConfig,
    request: Reserve | Answer,
    principal: Principal,
    sockets: Context,
    allow_list: AllowListWatcher | None = None,
) -> tuple[Proposal | Res, int]: ...


def ask_primary(
    config: ClusterConfig,
    request: Request,
    principal: Principal,
    sockets: Context,
    allow_list: AllowListWatcher | None = None,
) -> tuple[ServerAnswer, int]:
    """Send a request with the key of `principal`; return the reply and the elapsed time in µs. Raises KeysError.

    An operator's request names the user's account. A timeout yields status UNKNOWN. Without `allow_list`, all public
    keys are read from disk.
    """
    if principal.kind == "operator":
        request = with_attribution(request, invoking_user_name())
    servers = {server.name: server.requests for server in config.servers}
    security = security_of(config, principal, allow_list)
    reply = ask_servers(servers, request, config.timing.answer_ms * 1_000, context=sockets, security=security)
    if isinstance(reply, NoReply):
        return Res(request.transaction_id, UNKNOWN, None, f"no primary answered {principal}"), reply.elapsed_us
    return reply.proposal if isinstance(reply, ProposalReply) else reply.answer, reply.elapsed_us


def send_directory_change(config: ClusterConfig, change: DirectoryChange, operator: Principal, purpose: str) -> None:
    """Send a command's change of the directory. Raises KeysError, or CommandExit("could not `purpose`")."""
    with context() as sockets:
        answer, _ = ask_primary(config, DirectoryRequest(str(uuid4()), change), operator, sockets)
    if isinstance(answer, Res) and answer.status != ACCEPTED:
        raise refusal_error(purpose, answer)


def refusal_error(purpose: str, refusal: Res) -> CommandExit:
    """Return the error "could not `purpose`", with the next command if a process is missing."""
    message = f"could not {purpose}: {refusal.reason or refusal.status}"
    if refusal.code in (NOT_REACHED, NOT_ACTIVE):
        message += ". Start the cluster with aulario up, or see which process is missing with aulario status"
    return CommandExit(message, exit_status_of(refusal))


def with_attribution(request: _Message, attribution: Attribution) -> _Message:
    """Return the request with the fields of `attribution` that it does not have yet."""
    pairs = zip(request.attribution or Attribution(), attribution, strict=True)
    merged = Attribution(*(own or added for own, added in pairs))
    return cast(_Message, request._replace(attribution=merged)) if any(merged) else request


def is_unanswered(answer: ServerAnswer) -> bool:
    return isinstance(answer, Res) and answer.status == UNKNOWN


def exit_status_of(refusal: Res) -> int:
    return UNREACHABLE if refusal.status in (UNAVAILABLE, UNKNOWN) and refusal.code != FAILED else REFUSED


def build_hold_request(config: ClusterConfig, faculty_id: int, program_id: int, request: ProgramRequest) -> Reserve:
    """Return the message with which a faculty has rooms held for a program until a person answers."""
    return Reserve(
        request.transaction_id or "",
        faculty_id,
        config.faculty_names()[faculty_id],
        program_id,
        request.program,
        config.current_term if request.term is None else request.term,
        request.classrooms,
        request.labs,
        request.partial,
        request.fit,
        request.checks,
        HOLD_MS_MAX,
    )


def request_rooms_as_operator(
    config: ClusterConfig, faculty_id: int, request: ProgramRequest, sockets: Context
) -> tuple[Res, int]:
    """Request rooms for a faculty, without its process. Return and raise like `ask_primary`."""
    reserve = build_hold_request(config, faculty_id, 0, request)._replace(hold_ms=None, accept=True, by_name=True)
    reserve = reserve._replace(planned=request.planned, planned_only=request.planned_only)
    response, elapsed_us = ask_primary(config, reserve, OPERATOR, sockets)
    assert not isinstance(response, Proposal), "the proposal was accepted in advance"
    return response, elapsed_us


def command_to_request(command: CorrectPlacements | Release) -> ReleaseRequest | TermRequest:
    """Return the message for a correction or a release."""
    if isinstance(command, Release):
        return ReleaseRequest(**{name: getattr(command, name) for name in ReleaseRequest._fields})
    return correction_request(command)


def ignored_start_date_warning(request: RegistrarRequest, answer: RegistrarAnswer) -> str | None:
    """Return a warning if an older server applied a change to past meetings too."""
    if "since" not in ignored_fields(request, answer):
        return None
    return (
        "the server is too old to apply a change from today, so it applied to the whole term, including past meetings"
    )
