"""Build messages for the servers and interpret their answers, for commands, pages and the HTTP API alike."""

from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.call import ServerAnswer
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.clients.routing import build_reserve
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import (
    FAILED,
    NOT_ACTIVE,
    UNKNOWN,
    DirectoryRequest,
    ProgramRequest,
    ReinstateRequest,
    ReleaseRequest,
    Res,
    TermRequest,
)
from ops.errors import REFUSED, UNREACHABLE, ErrorKind, OperationError, PrimaryUnreachable
from projections.rooms.commands import ACCEPTED, BAD_FIELD, UNAVAILABLE, CorrectPlacements, Reinstate, Release, Reserve
from projections.rooms.directory.events import DirectoryChange
from projections.rooms.domain.limits import HOLD_MS_MAX


def send_directory_change(config: ClusterConfig, change: DirectoryChange, operator: Principal, purpose: str) -> int:
    """Send a command's change of the directory, and return the event in its receipt.

    Raises KeysError, or OperationError("could not `purpose`").
    """
    answer = Sender(config).send(DirectoryRequest(str(uuid4()), change), operator)
    if isinstance(answer, Res) and answer.status != ACCEPTED:
        raise refusal_error(purpose, answer)
    return answer.receipt.seq if answer.receipt else 0


def refusal_error(purpose: str, refusal: Res) -> OperationError:
    """Return the error "could not `purpose`", with the reason for the refusal."""
    message = f"could not {purpose}: {refusal.reason or refusal.status}"
    if refusal.code in (NOT_REACHED, NOT_ACTIVE) or is_unanswered(refusal):
        return PrimaryUnreachable(message, exit_status_of(refusal))
    return OperationError(message, exit_status_of(refusal))


def is_unanswered(answer: ServerAnswer) -> bool:
    return isinstance(answer, Res) and answer.status == UNKNOWN


def is_refused_by_earlier_release(answer: object) -> bool:
    """Return whether a server did not know a request's type, as during a rolling upgrade."""
    return isinstance(answer, Res) and answer.code == BAD_FIELD and (answer.reason or "").startswith("tipo:")


def exit_status_of(refusal: Res) -> ErrorKind:
    return UNREACHABLE if refusal.status in (UNAVAILABLE, UNKNOWN) and refusal.code != FAILED else REFUSED


def build_hold_request(config: ClusterConfig, faculty_id: int, program_id: int, request: ProgramRequest) -> Reserve:
    """Return the message with which a faculty has rooms held for a program until a person answers."""
    return build_reserve(config, faculty_id, program_id, request)._replace(hold_ms=HOLD_MS_MAX)


def command_to_request(
    command: CorrectPlacements | Release | Reinstate,
) -> ReleaseRequest | ReinstateRequest | TermRequest:
    """Return the message for a correction, a release or a reinstatement."""
    if isinstance(command, Reinstate):
        return ReinstateRequest(**{name: getattr(command, name) for name in ReinstateRequest._fields})
    if isinstance(command, Release):
        return ReleaseRequest(**{name: getattr(command, name) for name in ReleaseRequest._fields})
    return correction_request(command)
