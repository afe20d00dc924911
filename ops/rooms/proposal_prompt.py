"""`aulario request --review`: show the proposed rooms and ask whether to accept them."""

from __future__ import annotations

import click

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.operator_client import NoReply, ProposalReply, ask_servers
from nodes.rooms.wire.schema import UNKNOWN, ProgramRequest, Res
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context
from ops.log.most_recent_log import from_longest_log
from ops.rooms.request_prompts import is_yes
from ops.rooms.services.submit import FOR_WHOLE_WEEK, lacks_hours
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import ClusterOptions
from ops.terminal.output import in_a_row, printable
from projections.rooms.commands import Answer, Proposal, Reserve
from projections.rooms.domain.limits import HOLD_MS_MAX
from projections.rooms.history.store import RequestHistory


def program_number(cluster: ClusterOptions, faculty_id: int, program: str) -> int:
    """Look up a program's id in the newest log on this machine.

    Raise CommandExit if the program is unknown, because only its faculty can assign an id.
    """

    def number(history: RequestHistory) -> int | None:
        found = (of for of in history.askers.values if of.faculty_id == faculty_id)
        return next((of.program_id for of in found if program in (of.program, history.programs[of[:2]])), None)

    found = from_longest_log(cluster, RequestHistory(), number)
    if found is None:
        known = f"{printable(program)} of faculty {faculty_id} has never asked for rooms"
        raise CommandExit(f"{known}: send its first request without --review", REFUSED)
    return found


def reviewed(
    config: ClusterConfig, faculty_id: int, program_id: int, asked: ProgramRequest, sockets: Context
) -> tuple[Res, int]:
    """Hold rooms for a few minutes and ask the user whether to accept them. This needs the faculty's own key.

    Return the result and the time spent waiting for the servers, in µs.
    """
    term = config.term if asked.term is None else asked.term
    transaction_id = asked.transaction_id or ""
    reserve = Reserve(
        transaction_id, faculty_id, config.faculty(faculty_id).name, program_id, asked.program, term,
        asked.classrooms, asked.labs, asked.partial, asked.fit, asked.checks, HOLD_MS_MAX,
    )  # fmt: skip
    proposal, elapsed_us = _send(config, faculty_id, reserve, sockets)
    if not isinstance(proposal, Proposal):
        return proposal, elapsed_us
    for title, rooms in zip(("classrooms", "labs", "mobile labs"), proposal[1:4], strict=True):
        if rooms:
            click.echo(f"{title:<12} {len(rooms)}: {in_a_row(rooms)}", err=True)
    if lacks_hours(asked.fit, proposal.fit):
        click.echo(FOR_WHOLE_WEEK, err=True)
    accept = is_yes(f"They are held for {HOLD_MS_MAX // 60_000} minutes. Take them?")
    result, answered_us = _send(config, faculty_id, Answer(transaction_id, faculty_id, accept), sockets)
    assert not isinstance(result, Proposal), "an answer ends a proposal"
    return result, elapsed_us + answered_us


def _send(
    config: ClusterConfig, faculty_id: int, request: Reserve | Answer, sockets: Context
) -> tuple[Proposal | Res, int]:
    security = security_of(config, principals.faculty(faculty_id))
    servers = {server.name: server.requests for server in config.servers}
    reply = ask_servers(servers, request, config.timing.answer_ms * 1_000, context=sockets, security=security)
    if isinstance(reply, NoReply):
        return Res(request.transaction_id, UNKNOWN, None, "no primary answered"), reply.elapsed_us
    if isinstance(reply, ProposalReply):
        return reply.proposal, reply.elapsed_us
    assert isinstance(reply.answer, Res), "a reservation must be answered with a result"
    return reply.answer, reply.elapsed_us
