"""Undo an import."""

from typing import Annotated

import msgspec
from msgspec import Meta

from ops.errors import OperationError
from ops.services.bookings.effect_records import PastMeetings, meeting_texts
from ops.services.json_types import Input
from ops.web.actions.import_undo import UndoJob
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import unavailable_error
from ops.web.api.writing.section_import_job import import_error
from projections.rooms.queries.import_changes import ImportChange, Obstacle, UndoAction


class ImportPath(Input):
    id: Annotated[Name, Meta(description="The `import_id` of the import's result or events.")]
    dry_run: Annotated[bool, Meta(description="Report the effects without changing anything.")] = False
    whole_term: Annotated[bool, Meta(description="Also undo it for the meetings that have ended since.")] = False


class UndoneChange(msgspec.Struct):
    faculty_id: int
    transaction_id: str
    name: str
    action: UndoAction
    obstacle: Annotated[Obstacle | None, Meta(description="Why the booking is left alone, or null if it is not.")]
    past_meetings: PastMeetings


class ImportUndoResult(msgspec.Struct):
    term: str
    changes: Annotated[list[UndoneChange], Meta(description="What no earlier call has undone.")]


async def undo_import(call: Call, parameters: ImportPath) -> ImportUndoResult:
    """Withdraw an import's new bookings, reverse its changes and reinstate the bookings that it released.

    A booking that was changed since, or whose former room is not free, is left alone. Meetings that have ended since
    the import stay as they were. After a 503, repeat the call.
    """
    job = UndoJob(call.api.config, call.api.follower, call.api.workers, call.person)
    try:
        preview = await job.preview(parameters.id, whole_term=parameters.whole_term)
    except OperationError as error:
        raise import_error(error) from None
    imported = preview.imported
    outcome = preview.plan.all_changes()
    if preview.plan.has_changes and not parameters.dry_run:
        call.record_in_audit_trail("undid an import", term=imported.term, id=parameters.id)
        try:
            outcome = await job.send(preview)
        except OperationError as error:  # only a 503 allows that something was changed
            raise unavailable_error(f"the undo is incomplete: {error}") from None
    return ImportUndoResult(imported.term, list(map(_to_undone_change, outcome)))


def _to_undone_change(change: ImportChange) -> UndoneChange:
    past = () if change.obstacle else meeting_texts(change.past)
    return UndoneChange(change.faculty_id, change.transaction_id, change.name, change.action, change.obstacle, past)
