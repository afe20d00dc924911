"""`aulario request --review`: show the proposed rooms and ask whether to accept them."""

from dataclasses import replace

import click

from nodes.keys.secret_keys import has_secret
from nodes.rooms import principals
from nodes.rooms.clients.routing import key_for_primary
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import ProgramRequest, Res
from ops.commands.log.command_log import local_log
from ops.commands.rooms.bookings.request_prompts import ask_yes_no
from ops.commands.terminal.abbreviations import room_list
from ops.config.cluster_options import ClusterOptions
from ops.services.bookings.book import NewBooking
from ops.services.bookings.hold import plan_hold, plan_hold_answer
from ops.services.plans import Actor
from projections.rooms.commands import Proposal
from projections.rooms.domain.limits import HOLD_MS_MAX


def review_proposal(cluster: ClusterOptions, sender: Sender, booking: NewBooking, request: ProgramRequest) -> Res:
    """Hold rooms for a few minutes, ask the user whether to accept them, and return the result.

    `request` has the id and the names that the user chose after a warning.
    """
    config, faculty_id = sender.config, booking.faculty
    role = key_for_primary(config, sender.caller, faculty_id, request.term) or principals.faculty(faculty_id)
    if not has_secret(config.keys, role) and has_secret(config.keys, OPERATOR):  # the faculty is on another machine
        role = OPERATOR
    actor = Actor.with_key(role)
    booking = replace(booking, id=request.transaction_id or booking.id, program=request.program, term=request.term)
    reserve = plan_hold(local_log(cluster).current, config, actor, booking).command
    proposal = sender.send(reserve._replace(checks=request.checks), role)
    if not isinstance(proposal, Proposal):
        return proposal
    rooms_by_title = {"classrooms": proposal.classrooms, "labs": proposal.labs, "mobile labs": proposal.mobile}
    for title, rooms in rooms_by_title.items():
        if rooms:
            click.echo(f"{title:<12} {len(rooms)}: {room_list(rooms, err=True)}", err=True)
    minutes = HOLD_MS_MAX // 60_000
    try:
        accept = ask_yes_no(f"They are held for {minutes} minutes. Take them?")
    except click.Abort:
        click.echo(
            f"\nNothing was booked. The proposal expires within {minutes} minutes, which frees its rooms.", err=True
        )
        raise
    return sender.send(plan_hold_answer(actor, faculty_id, booking.id, accept=accept).command, role)
