"""Send a command's request for rooms through its faculty or, if there is none to reach, straight to the primary."""

from __future__ import annotations

import time

from es.errors import EsError
from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.interrupts import interruptible
from nodes.rooms.wire.schema import ProgramRequest, Res
from nodes.transport.curve import CurveSecurity, security_of
from nodes.transport.sockets import Context
from ops.services.sender import can_bypass_faculties, open_operator_sender
from ops.services.submit import ask_faculty
from ops.terminal.exit_codes import UNREACHABLE, CommandExit
from ops.terminal.options import ClusterOptions
from ops.terminal.wrapping import echo
from projections.rooms.commands import INVALID, SIMILAR_NAME
from projections.rooms.domain.name_matching import SimilarNameIndex


class RequestSender:
    """Send one command's requests for a faculty. Raises CommandExit if no key of the faculty is allowed."""

    def __init__(self, cluster: ClusterOptions, config: ClusterConfig, faculty_id: int) -> None:
        self._cluster, self._config, self._faculty_id = cluster, config, faculty_id
        self._was_fallback_noted = False
        has_process = any(faculty.id == faculty_id for faculty in config.faculties)
        self._is_added_faculty = not has_process and faculty_id in config.logged.faculties
        if self._is_added_faculty:
            return
        self._faculty = config.faculty(faculty_id)
        self._security = security = security_of(config, principals.program(faculty_id))
        if isinstance(security, CurveSecurity) and security.allow_list.newest(principals.faculty(faculty_id)) is None:
            no_key = f"no key of faculty:{faculty_id} is allowed in {config.keys}"
            remedy = f"see aulario keys list {cluster.cluster_flag}"
            raise CommandExit(f"{no_key}, so the request was not sent; {remedy}", UNREACHABLE)

    def send(self, request: ProgramRequest, sockets: Context) -> tuple[Res, int]:
        """Send a request, and return its result and the elapsed time in µs."""
        config, faculty_id = self._config, self._faculty_id
        if self._is_added_faculty:
            return self._send_as_operator(request, sockets)
        if needs_operator_key(config, request):
            if (refusal := self._refuse_similar_name(request)) is not None:
                return refusal, 0
            return self._send_as_operator(request, sockets)
        start_s, endpoint = time.monotonic(), self._faculty.endpoint
        response, elapsed_us = ask_faculty(
            request, faculty_id, endpoint, config.timing.answer_ms, self._security, sockets
        )
        # Any other failure came from a running faculty, or may have left the request with one.
        if response.code != NOT_REACHED or not can_bypass_faculties(config):
            return response, elapsed_us
        from ops.services.server_requests import with_attribution

        with open_operator_sender(config) as sender, interruptible():
            assert sender.client is not None
            if not sender.client.wait_for_server():
                return response, elapsed_us
            if not self._was_fallback_noted:
                problem = f"could not connect to faculty {faculty_id} at {endpoint}"
                echo(f"note: {problem}; sending straight to the primary", err=True)
                self._was_fallback_noted = True
            if (refusal := self._refuse_similar_name(request)) is not None:
                return refusal, elapsed_us
            response = sender.client.submit(faculty_id, with_attribution(request, sender.person)).result()
            return response, int((time.monotonic() - start_s) * 1_000_000)

    def _send_as_operator(self, request: ProgramRequest, sockets: Context) -> tuple[Res, int]:
        from ops.services.server_requests import request_rooms_as_operator  # slow, and most requests do not need it

        return request_rooms_as_operator(self._config, self._faculty_id, request, sockets)

    def _refuse_similar_name(self, request: ProgramRequest) -> Res | None:
        """Return the faculty's refusal if a new name resembles a configured one. The primary knows only used names."""
        name, configured_names = request.program, self._faculty.programs.values()
        if not request.checks or name in configured_names:
            return None
        similar_names = SimilarNameIndex(configured_names).similar_names(name)
        if not similar_names or self._is_known_program(name):
            return None
        reason = f"the existing program {similar_names[0]} has a name similar to {name}"
        return Res(request.transaction_id or "", INVALID, SIMILAR_NAME, reason, known=similar_names[0])

    def _is_known_program(self, name: str) -> bool:
        """Return whether a log on this machine shows that the program has asked for rooms before."""
        # These are slow to import, and few requests get here.
        from ops.log.most_recent_log import query_local_log
        from projections.rooms.history.store import RequestHistory

        def has_program(history: RequestHistory) -> bool:
            return history.find_program_id(self._faculty_id, name) is not None

        try:
            return query_local_log(self._cluster, RequestHistory(), has_program)
        except (CommandExit, EsError, OSError):  # without a readable log, a needless question is harmless
            return False


def needs_operator_key(config: ClusterConfig, request: ProgramRequest) -> bool:
    """Return whether an operator must bypass the faculty, because a term's rules bind all that passes through it."""
    return (request.term or config.current_term) in config.logged.terms_with_rules and can_bypass_faculties(config)
