"""Send a command's request for rooms through its faculty or, if there is none to reach, straight to the primary."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.interrupts import interruptible
from nodes.rooms.wire.schema import ProgramRequest, Res
from nodes.transport.curve import CurveSecurity, security_of
from nodes.transport.sockets import Context, SocketSecurity
from ops.services.sender import can_bypass_faculties, open_operator_sender
from ops.services.server_requests import request_rooms_as_operator, with_attribution
from ops.services.submit import ask_faculty
from ops.terminal.exit_codes import UNREACHABLE, CommandExit
from ops.terminal.wrapping import echo


def choose_request_sender(
    config: ClusterConfig, faculty_id: int, cluster_flags: str
) -> Callable[[ProgramRequest, Context], tuple[Res, int]]:
    """Return a function that sends a request, and returns its result and the elapsed time in µs."""
    has_process = any(faculty.id == faculty_id for faculty in config.faculties)
    if not has_process and faculty_id in config.logged.faculties:
        return partial(request_rooms_as_operator, config, faculty_id)
    endpoint = config.faculty(faculty_id).endpoint
    security = security_of(config, principals.program(faculty_id))
    if isinstance(security, CurveSecurity) and security.allow_list.newest(principals.faculty(faculty_id)) is None:
        no_key = f"no key of faculty:{faculty_id} is allowed in {config.keys}"
        raise CommandExit(f"{no_key}, so the request was not sent; see aulario keys list {cluster_flags}", UNREACHABLE)
    return partial(_ask_faculty_or_primary, config, faculty_id, endpoint, security)


def needs_operator_key(config: ClusterConfig, request: ProgramRequest) -> bool:
    """Return whether an operator must bypass the faculty, because a term's rules bind all that passes through it."""
    return (request.term or config.current_term) in config.logged.terms_with_rules and can_bypass_faculties(config)


def _ask_faculty_or_primary(
    config: ClusterConfig,
    faculty_id: int,
    endpoint: str,
    security: SocketSecurity,
    request: ProgramRequest,
    sockets: Context,
) -> tuple[Res, int]:
    if needs_operator_key(config, request):
        return request_rooms_as_operator(config, faculty_id, request, sockets)
    start_s = time.monotonic()
    response, elapsed_us = ask_faculty(request, faculty_id, endpoint, config.timing.answer_ms, security, sockets)
    # Any other failure came from a running faculty, or may have left the request with one.
    if response.code != NOT_REACHED or not can_bypass_faculties(config):
        return response, elapsed_us
    with open_operator_sender(config) as sender, interruptible():
        assert sender.client is not None
        if not sender.client.wait_for_server():
            return response, elapsed_us
        echo(
            f"note: could not connect to faculty {faculty_id} at {endpoint}; sending straight to the primary", err=True
        )
        response = sender.client.submit(faculty_id, with_attribution(request, sender.person)).result()
        return response, int((time.monotonic() - start_s) * 1_000_000)
