"""Build a requester's request for a room, and answer pending requests, for commands, pages and the API alike."""

from collections.abc import Sequence
from typing import Final, NamedTuple
from uuid import NAMESPACE_OID, uuid5

from es.name_validation import find_name_error
from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import UNKNOWN as UNKNOWN_STATUS
from nodes.rooms.wire.messages import PlacementsRequest, RegistrarAnswer, Res
from ops.errors import ErrorKind
from ops.services.errors import InvalidInput
from ops.services.plans import Actor
from projections.rooms import commands
from projections.rooms.commands import Answer, Change, Reserve
from projections.rooms.domain.catalog import LAB, Room
from projections.rooms.domain.requirements import NO_SUCH_ROOM, Requirements
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.domain.term_rules import OTHER_ROOM, find_break
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.queries.availability import Availability

APPROVED: Final = "approved"
APPROVED_NOT_MOVED: Final = "approved_not_moved"
REJECTED: Final = "rejected"
EXPIRED: Final = "expired"
REFUSED: Final = "refused"
UNKNOWN: Final = "unknown"

_OUTCOME_BY_CODE: Final = {commands.REJECTED: REJECTED, commands.ACK_TIMEOUT: EXPIRED}


class InvalidAnswer(InvalidInput):
    """An answer that must not be sent. `code` is the result code that the primary uses for the same problem."""

    def __init__(self, code: str, problem: str) -> None:
        field = "reason" if code == commands.BAD_FIELD else "room"
        super().__init__(field, "invalid_input.value", {"problem": problem}, ErrorKind.REFUSED)
        self.code = code


class PlannedAnswer(NamedTuple):
    """The messages that answer the request with this number. `move` follows an approval with another room."""

    number: int
    role: Principal
    answer: Answer
    move: PlacementsRequest | None = None


class AnswerResult(NamedTuple):
    """The outcome of a request, which an earlier answer may have decided, and the last reply."""

    planned: PlannedAnswer
    outcome: str
    reply: RegistrarAnswer

    @property
    def is_as_asked(self) -> bool:
        return self.outcome == (APPROVED if self.planned.answer.accept else REJECTED)


def build_room_request(
    config: ClusterConfig,
    faculty_id: int,
    term: str,
    room: Room,
    title: str,
    requirements: Requirements,
    transaction_id: str,
) -> Reserve:
    """Return the message with which a requester asks for a room."""
    faculty = config.faculty_names()[faculty_id]
    labs = int(room.kind == LAB)
    return Reserve(
        transaction_id=transaction_id,
        faculty_id=faculty_id,
        faculty=faculty,
        program_id=0,
        program=title,
        term=term,
        classrooms=1 - labs,
        labs=labs,
        fit=requirements,
        planned=room.id,
        by_name=True,
    )


def requested_break_name(booking: Booking) -> str | None:
    """Return the name of the first break in which a requester's booking meets, or None."""
    term_break = find_break(booking.requirements, booking.calendar) if booking.owner else None
    return None if term_break is None else term_break.name


def plan_answer(
    history: RequestHistory, booking: Booking, actor: Actor, *, approve: bool, reason: str = "", room: str = ""
) -> PlannedAnswer:
    """Plan the answer to a pending request, optionally with another room. Raises InvalidAnswer or Forbidden."""
    role = actor.role_for([booking.faculty_id])
    if not approve and (problem := find_name_error(reason)):
        raise InvalidAnswer(commands.BAD_FIELD, f"the reason for a rejection {problem}")
    answer = Answer(booking.transaction_id, booking.faculty_id, approve, reason="" if approve else reason)
    rooms = booking.term.catalog.names(tuple(placement.room for placement in booking.placements))
    if not approve or not room or room in rooms or booking.ended_seq or booking.revision_seqs:
        return PlannedAnswer(booking.number, role, answer)
    _check_other_room(history, booking, role, room)
    # A repeated answer gets the same id, so the primary recognizes the move as a retry.
    move_id = str(uuid5(NAMESPACE_OID, f"{booking.number} {room}"))
    move = PlacementsRequest(move_id, booking.term.name, OTHER_ROOM, changes=(Change(*booking.key, rooms[0], room),))
    return PlannedAnswer(booking.number, role, answer, move)


def _check_other_room(history: RequestHistory, booking: Booking, role: Principal, room: str) -> None:
    catalog = booking.term.catalog
    if room not in (current_room.id for current_room in catalog.current_rooms):
        raise InvalidAnswer(NO_SUCH_ROOM, f"the term has no room {room}; see `aulario room list`")
    position = catalog.ids.index(room)
    is_wrong_kind = catalog.rooms[position].kind == LAB and not booking.parameters.labs
    if is_wrong_kind or not rooms_suitable_for(catalog, booking.requirements) >> position & 1:
        problem = "is a lab, not a classroom" if is_wrong_kind else f"does not have {booking.requirements}"
        raise InvalidAnswer(commands.NOT_ENOUGH_ROOMS, f"room {room} {problem}; choose another room")
    if role.kind != "operator" and catalog.bits[position] & ~catalog.rooms_open_to(booking.faculty_id):
        raise InvalidAnswer(commands.FORBIDDEN, f"room {room} is kept for other faculties; choose another room")
    free_rooms = Availability.of(history, booking.term.name).free_during(
        requested_times(booking.calendar, booking.hours)
    )
    if catalog.bits[position] & ~free_rooms:
        raise InvalidAnswer(commands.NOT_FREE, f"room {room} is not free at these times; choose another room")


def send_answers(sender: Sender, planned: Sequence[PlannedAnswer]) -> list[AnswerResult]:
    """Send answers one by one, and return a result for each. Raises KeysError."""
    results: list[AnswerResult] = []
    for each in planned:
        # Without a primary, every further answer would wait for its own timeout.
        if results and results[-1].outcome == UNKNOWN:
            reply = Res(each.answer.transaction_id, UNKNOWN_STATUS, reason="not sent, because an earlier answer failed")
            results.append(AnswerResult(each, UNKNOWN, reply))
        else:
            results.append(_send_answer(sender, each))
    return results


def _send_answer(sender: Sender, planned: PlannedAnswer) -> AnswerResult:
    reply = sender.send(planned.answer, planned.role)
    if reply.status in (UNKNOWN_STATUS, commands.UNAVAILABLE):
        return AnswerResult(planned, UNKNOWN, reply)
    if reply.status != commands.ACCEPTED:
        return AnswerResult(planned, _OUTCOME_BY_CODE.get(reply.code or "", REFUSED), reply)
    if planned.move is None:
        return AnswerResult(planned, APPROVED, reply)
    move_reply = sender.send(planned.move, planned.role)
    return AnswerResult(planned, APPROVED_NOT_MOVED if isinstance(move_reply, Res) else APPROVED, move_reply)
