"""Send a request directly to the servers, for commands, pages and the HTTP API alike."""

from __future__ import annotations

from typing import overload

from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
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
from nodes.rooms.wire.older_releases import ignored_fields
from nodes.rooms.wire.schema import UNKNOWN, ProgramRequest, RegistrarAnswer, ReleaseRequest, Res
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context
from projections.rooms.commands import Answer, CorrectPlacements, Proposal, Release, Reserve
from projections.rooms.domain.limits import HOLD_MS_MAX
from projections.rooms.history.store import RequestHistory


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

    A timeout yields status UNKNOWN. Without `allow_list`, all public keys are read from disk.
    """
    servers = {server.name: server.requests for server in config.servers}
    security = security_of(config, principal, allow_list)
    reply = ask_servers(servers, request, config.timing.answer_ms * 1_000, context=sockets, security=security)
    if isinstance(reply, NoReply):
        return Res(request.transaction_id, UNKNOWN, None, f"no primary answered {principal}"), reply.elapsed_us
    return reply.proposal if isinstance(reply, ProposalReply) else reply.answer, reply.elapsed_us


def is_unanswered(answer: ServerAnswer) -> bool:
    return isinstance(answer, Res) and answer.status == UNKNOWN


def known_program_id(history: RequestHistory, faculty_id: int, program: str) -> int | None:
    """Return a program's id, or None if it has never sent a request. Only its faculty can assign an id."""
    requesters = (requester for requester in history.askers.values if requester.faculty_id == faculty_id)
    return next(
        (
            requester.program_id
            for requester in requesters
            if program in (requester.program, history.programs[requester[:2]])
        ),
        None,
    )


def hold_request(config: ClusterConfig, faculty_id: int, program_id: int, request: ProgramRequest) -> Reserve:
    """Return the message with which a faculty has rooms held for a program until a person answers."""
    return Reserve(
        request.transaction_id or "",
        faculty_id,
        config.faculty(faculty_id).name,
        program_id,
        request.program,
        config.term if request.term is None else request.term,
        request.classrooms,
        request.labs,
        request.partial,
        request.fit,
        request.checks,
        HOLD_MS_MAX,
    )


def request_of(command: CorrectPlacements | Release) -> RegistrarRequest:
    """Return the message for a correction or a release."""
    if isinstance(command, Release):
        return ReleaseRequest(**{name: getattr(command, name) for name in ReleaseRequest._fields})
    return correction_request(command)


def ignored_day_note(request: RegistrarRequest, answer: RegistrarAnswer) -> str | None:
    """Return a warning if an older server applied a change to past meetings too."""
    if "since" not in ignored_fields(request, answer):
        return None
    return (
        "the server is too old to apply a change from today, so it applied to the whole term, including past meetings"
    )
