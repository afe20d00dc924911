"""Choose the key, the path and the attribution of a message. This module does no I/O."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.rooms.principals import OPERATOR, Principal
from nodes.rooms.wire.messages import ProgramRequest, ServerRequest
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.attribution import Attribution


class SenderIdentity(NamedTuple):
    """Who sends.

    key        a key that acts in every role: a web interface's or an operator's. Otherwise each role uses its own
    person     the person whom the log names, if the key may vouch for one
    operator   the operator as whom the person may request rooms, exempt from a term's rules
    """

    key: Principal | None = None
    person: Attribution = Attribution()
    operator: Principal | None = None


def key_for_primary(
    config: ClusterConfig, caller: SenderIdentity, faculty_id: int, term: str | None
) -> Principal | None:
    """Return the key with which a request for rooms goes straight to the primary, or None to use its faculty."""
    if caller.key is not None:
        return caller.key
    if faculty_id in config.logged.faculties and all(faculty.id != faculty_id for faculty in config.faculties):
        return caller.operator or OPERATOR  # an added faculty has no process
    # A term's rules bind everything that passes through a faculty.
    return caller.operator if (term or config.current_term) in config.logged.terms_with_rules else None


def address[Message: ServerRequest | ProgramRequest](
    caller: SenderIdentity, role: Principal, message: Message
) -> tuple[Principal, Message]:
    """Return the key for a message in this role, and the message with the attribution that the key may claim."""
    key = caller.key or role
    attribution = caller.person if caller.key or key.kind == "operator" else Attribution()
    if key.kind == "web" and role != key:
        if isinstance(message, Reserve | Answer) or role.kind == "program":
            role = caller.operator or role
        attribution = attribution._replace(role=str(role))
    if message.attribution is not None:
        attribution = Attribution(*(own or added for own, added in zip(message.attribution, attribution, strict=True)))
    # The servers accept an operator's request only by the program's name, and its answer only with an attribution.
    is_operator = "operator" in (key.kind, role.kind)
    addressed: Any = message
    if is_operator and isinstance(message, Reserve):
        addressed = addressed._replace(by_name=True)
    # Even an empty attribution distinguishes an answer from a faculty process's, which the faculty times itself.
    if any(attribution) or isinstance(message, Answer):
        addressed = addressed._replace(attribution=attribution)
    return key, addressed


def build_reserve(config: ClusterConfig, faculty_id: int, program_id: int, request: ProgramRequest) -> Reserve:
    """Return the message that a faculty would send to the primary for a program's request."""
    fields = request._asdict()
    fields["term"] = config.current_term if request.term is None else request.term
    return Reserve(faculty_id=faculty_id, faculty=config.faculty_names()[faculty_id], program_id=program_id, **fields)


def build_booking(
    config: ClusterConfig, program_ids: Mapping[tuple[int, str], int], faculty_id: int, request: ProgramRequest
) -> Reserve:
    """Return the message that requests rooms and accepts them in advance, given the `configured_program_ids`."""
    program_id = program_ids.get((faculty_id, request.program), 0)  # the primary finds the id of any other program
    reserve = build_reserve(config, faculty_id, program_id, request)
    return reserve._replace(accept=True, by_name=True, default_term=request.term is None)


def build_acceptance(booking: Reserve | Answer) -> Answer:
    """Return the answer that a booking still needs if its id was already on hold."""
    return Answer(booking.transaction_id, booking.faculty_id, True, attribution=booking.attribution or Attribution())


def configured_program_ids(config: ClusterConfig) -> dict[tuple[int, str], int]:
    """Return the ids that the configuration gives to programs, by faculty id and name."""
    ids: dict[tuple[int, str], int] = {}
    for faculty in config.faculties:
        for program_id, name in faculty.programs.items():
            if isinstance(program_id, int):
                ids.setdefault((faculty.id, name), program_id)
    return ids
