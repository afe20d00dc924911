"""`aulario request --review`: show the proposed rooms and ask whether to accept them."""

from __future__ import annotations

import click

from nodes.keys.secret_keys import has_secret
from nodes.rooms import principals
from nodes.rooms.client.routing import key_for_primary
from nodes.rooms.client.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.schema import ProgramRequest, Res
from ops.log.most_recent_log import query_current_log
from ops.rooms.bookings.request_prompts import ask_yes_no
from ops.services.server_requests import build_hold_request
from ops.services.submit import FOR_WHOLE_WEEK, were_hours_ignored
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import ClusterOptions
from ops.terminal.output import printable_text
from ops.text.room_ranges import room_list
from projections.rooms.commands import Answer, Proposal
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


def review_proposal(sender: Sender, faculty_id: int, program_id: int, request: ProgramRequest) -> Res:
    """Hold rooms for a few minutes, ask the user whether to accept them, and return the result."""
    config = sender.config
    role = key_for_primary(config, sender.caller, faculty_id, request.term) or principals.faculty(faculty_id)
    if not has_secret(config.keys, role) and has_secret(config.keys, OPERATOR):  # the faculty is on another machine
        role = OPERATOR
    proposal = sender.send(build_hold_request(config, faculty_id, program_id, request), role)
    if not isinstance(proposal, Proposal):
        return proposal
    for title, rooms in zip(("classrooms", "labs", "mobile labs"), proposal[1:4], strict=True):
        if rooms:
            click.echo(f"{title:<12} {len(rooms)}: {room_list(rooms, err=True)}", err=True)
    if were_hours_ignored(request.fit, proposal.fit):
        click.echo(FOR_WHOLE_WEEK, err=True)
    minutes = HOLD_MS_MAX // 60_000
    try:
        accept = ask_yes_no(f"They are held for {minutes} minutes. Take them?")
    except click.Abort:
        click.echo(
            f"\nNothing was booked. The proposal expires within {minutes} minutes, which frees its rooms.", err=True
        )
        raise
    return sender.send(Answer(proposal.transaction_id, faculty_id, accept), role)
