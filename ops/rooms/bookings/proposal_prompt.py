"""`aulario request --review`: show the proposed rooms and ask whether to accept them."""

from __future__ import annotations

import click

from nodes.config.cluster import ClusterConfig
from nodes.keys.secret_keys import has_secret
from nodes.rooms import principals
from nodes.rooms.wire.schema import ProgramRequest, Res
from nodes.transport.sockets import Context
from ops.log.most_recent_log import query_current_log
from ops.rooms.bookings.request_prompts import ask_yes_no
from ops.rooms.bookings.request_sending import needs_operator_key
from ops.services.server_requests import OPERATOR, ask_primary, build_hold_request
from ops.services.submit import FOR_WHOLE_WEEK, were_hours_ignored
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import ClusterOptions
from ops.terminal.output import printable_text
from ops.text.room_ranges import room_list
from projections.rooms.commands import Answer, Proposal
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.limits import HOLD_MS_MAX
from projections.rooms.history.store import RequestHistory


def look_up_program_id(cluster: ClusterOptions, faculty_id: int, program: str) -> int:
    """Look up a program's id in the newest log on this machine.

    Raise CommandExit if the program is unknown, because only its faculty can assign an id.
    """
    program_id = query_current_log(
        cluster, RequestHistory(), lambda history: history.find_program_id(faculty_id, program)
    )
    if program_id is None:
        problem = f"{printable_text(program)} of faculty {faculty_id} has never asked for rooms"
        raise CommandExit(f"{problem}: send its first request without --review", REFUSED)
    return program_id


def review_proposal(
    config: ClusterConfig, faculty_id: int, program_id: int, request: ProgramRequest, sockets: Context
) -> tuple[Res, int]:
    """Hold rooms for a few minutes and ask the user whether to accept them.

    Use the faculty's key or, if that is on another machine or the term has rules, the operator's.
    Return the result and the time spent waiting for the servers, in µs.
    """
    reserve, principal = build_hold_request(config, faculty_id, program_id, request), principals.faculty(faculty_id)
    attribution = None
    lacks_faculty_key = not has_secret(config.keys, principal) and has_secret(config.keys, OPERATOR)
    if lacks_faculty_key or needs_operator_key(config, request):
        # The servers accept an operator's request only by the program's name, and its answer only with an attribution.
        reserve, principal, attribution = reserve._replace(by_name=True), OPERATOR, Attribution()
    proposal, elapsed_us = ask_primary(config, reserve, principal, sockets)
    if not isinstance(proposal, Proposal):
        return proposal, elapsed_us
    for title, rooms in zip(("classrooms", "labs", "mobile labs"), proposal[1:4], strict=True):
        if rooms:
            click.echo(f"{title:<12} {len(rooms)}: {room_list(rooms, err=True)}", err=True)
    if were_hours_ignored(request.fit, proposal.fit):
        click.echo(FOR_WHOLE_WEEK, err=True)
    accept = ask_yes_no(f"They are held for {HOLD_MS_MAX // 60_000} minutes. Take them?")
    answer = Answer(reserve.transaction_id, faculty_id, accept, attribution)
    result, answer_us = ask_primary(config, answer, principal, sockets)
    assert not isinstance(result, Proposal), "an answer ends a proposal"
    return result, elapsed_us + answer_us
