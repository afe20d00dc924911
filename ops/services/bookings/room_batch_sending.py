"""Send a batch of rooms, and take it back if the primary refuses a part of it."""

from collections.abc import Iterator
from enum import StrEnum

from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import principal
from nodes.rooms.wire.messages import UNKNOWN, RegistrarAnswer, Res
from ops.cluster.grants.model import GrantRefused
from ops.errors import OperationError
from ops.services.bookings.room_batch import RoomBatch
from ops.services.imports.log_access import ImportLog
from ops.services.imports.undo_sending import preview_undo, send_undo
from ops.services.plans import Actor
from projections.rooms.commands import ACCEPTED, UNAVAILABLE
from projections.rooms.directory.commands import INVALID_GRANT
from projections.rooms.domain.attribution import Attribution
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_summaries import LoggedImport, list_imports


class BatchOutcome(StrEnum):
    BOOKED = "booked"
    NOT_BOOKED = "not_booked"
    INTERRUPTED = "interrupted"
    """Some of the rooms may be booked, because the primary stopped answering."""


def send_room_batch(log: ImportLog, sender: Sender, actor: Actor, batch: RoomBatch) -> BatchOutcome:
    """Send a batch, and wait until the history has its outcome. Raises GrantRefused or KeysError."""
    receipt = None
    outcome = BatchOutcome.BOOKED
    for answer, is_as_planned in _send_commands(sender, batch):
        receipt = answer.receipt or receipt
        if isinstance(answer, Res) and answer.code == INVALID_GRANT:
            raise GrantRefused
        if not is_as_planned:
            is_unanswered = isinstance(answer, Res) and answer.status in (UNKNOWN, UNAVAILABLE)
            outcome = BatchOutcome.INTERRUPTED if is_unanswered else BatchOutcome.NOT_BOOKED
            break
    logged = log.query_after(lambda history: find_logged_batch(history, batch.id), receipt)
    if outcome == BatchOutcome.NOT_BOOKED and logged is not None:
        return _take_back(log, sender, actor, batch.import_id)
    return outcome


def find_logged_batch(history: RequestHistory, batch_id: str) -> LoggedImport | None:
    return next((logged for logged in list_imports(history) if logged.id.startswith(batch_id)), None)


def _send_commands(sender: Sender, batch: RoomBatch) -> Iterator[tuple[RegistrarAnswer, bool]]:
    """Send one command at a time, and yield its answer and whether that is the planned one."""
    attribution = Attribution(import_id=batch.import_id)
    for correction in batch.corrections:
        message = correction_request(correction._replace(attribution=attribution))
        answer = sender.send(message, principal(correction.actor))
        yield answer, not isinstance(answer, Res)
    for faculty_id, request, rooms in batch.requests:
        result = sender.request_rooms(faculty_id, request._replace(attribution=attribution))
        yield result, result.status == ACCEPTED and {*result.classrooms, *result.labs, *result.mobile} == set(rooms)


def _take_back(log: ImportLog, sender: Sender, actor: Actor, batch_id: str) -> BatchOutcome:
    try:
        preview = preview_undo(log, actor, batch_id, whole_term=False)
        result = send_undo(log, sender, actor, preview, lambda _sent, _total: None)
    except OperationError:
        return BatchOutcome.INTERRUPTED
    log.query_after(lambda _history: None, result.receipt)
    is_complete = all(change.obstacle is None for change in result.changes)
    return BatchOutcome.NOT_BOOKED if is_complete else BatchOutcome.INTERRUPTED
