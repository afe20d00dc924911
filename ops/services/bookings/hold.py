"""Hold rooms until a person answers, and accept or reject them."""

from contextlib import suppress

from es.errors import LogError
from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.routing import configured_program_ids
from nodes.rooms.principals import Principal
from ops.errors import OperationError
from ops.log.log_source import LogOutdated
from ops.services.bookings.book import NewBooking, build_request
from ops.services.bookings.room_requests import build_room_request
from ops.services.errors import Forbidden
from ops.services.plans import Actor, CommandPlan, ReadHistory
from ops.services.server_requests import build_hold_request
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.requirements import ANY


def plan_hold(
    read_history: ReadHistory, config: ClusterConfig, actor: Actor, booking: NewBooking, *, finds_program: bool = False
) -> CommandPlan[Reserve]:
    """Plan a hold or, for a requester, a request for one room. Raises InvalidInput or Forbidden.

    `finds_program` looks the program up in the history even if the primary could.
    """
    faculty_id, program = booking.faculty, booking.program
    role = _role_for(actor, faculty_id)
    request, notes = build_request(read_history, config, actor, booking)
    if actor.owner:
        assert len(booking.rooms) == 1 and booking.term is not None, "a requester chooses a room of a term"
        reserve = build_room_request(
            config, faculty_id, booking.term, booking.rooms[0], program, request.fit or ANY, booking.id
        )
        return CommandPlan(reserve, role, notes)
    # The primary finds a program by its name, but only by the registered name.
    program_id = None
    if finds_program:
        with suppress(OperationError, LogError, LogOutdated, PermissionError):  # a hold needs no log
            program_id = read_history().find_program_id(faculty_id, program)
    if program_id is not None:
        return CommandPlan(build_hold_request(config, faculty_id, program_id, request), role, notes)
    reserve = build_hold_request(
        config, faculty_id, configured_program_ids(config).get((faculty_id, program), 0), request
    )
    return CommandPlan(reserve._replace(by_name=True, default_term=request.term is None), role, notes)


def plan_hold_answer(
    actor: Actor, faculty_id: int, booking_id: str, *, accept: bool, reason: str = ""
) -> CommandPlan[Answer]:
    """Plan the answer to a hold, or a requester's withdrawal. The first answer counts. Raises Forbidden."""
    if actor.owner and accept:
        raise Forbidden("a requester may withdraw a request, but not approve it")
    return CommandPlan(Answer(booking_id, faculty_id, accept, reason=reason), _role_for(actor, faculty_id))


def _role_for(actor: Actor, faculty_id: int) -> Principal:
    return principals.REQUESTER if actor.owner else actor.require_role(principals.faculty(faculty_id))
