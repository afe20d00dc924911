"""Undo an import."""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from ops.services.effect_records import PastMeetings, meeting_texts
from ops.text.translations import get_translations
from ops.web.actions.import_undo import UndoJob, may_undo_import, preview_undo, read_import_changes
from ops.web.api.endpoints import Input, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden_error, unavailable_error
from projections.rooms.commands import TERM_CLOSED
from projections.rooms.queries.import_changes import ImportChange, Obstacle, UndoAction
from projections.rooms.queries.undo import UndoRefused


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
    warning: Annotated[str | None, Meta(description="Why ended meetings change although `whole_term` is not set.")]


async def undo_import(call: Call, parameters: ImportPath) -> ImportUndoResult:
    """Withdraw an import's new bookings, reverse its changes and reinstate the bookings that it released.

    A booking that was changed since, or whose former room is not free, is left alone. Meetings that have ended since
    the import stay as they were. After a 503, repeat the call.
    """
    api, import_id = call.api, parameters.id
    job = UndoJob(api.config, api.follower, api.workers, call.person, api.history.seq, parameters.whole_term)
    try:
        imported = await read_import_changes(api.workers, api.history, import_id, whole_term=parameters.whole_term)
    except UndoRefused as refusal:
        if refusal.conflict is not None:
            raise ApiError(409, str(refusal), code=TERM_CLOSED) from None
        raise ApiError(404, f"{refusal}. {get_translations('en')('import_undo.older')}", field="id") from None
    if not may_undo_import(call.person, imported):
        raise forbidden_error(f"the token {call.token.name} does not act for every faculty of this import")
    if (plan := await preview_undo(api.config, api.history, imported, call.person)) is None:
        raise unavailable_error("no log on this machine can be read")
    outcome: list[ImportChange] | None = plan.all_changes()
    if plan.steps and not parameters.dry_run:
        call.record_in_audit_trail("undid an import", term=imported.term, id=import_id)
        outcome = await job.run(imported, plan)
    if outcome is None:
        raise unavailable_error("the undo is incomplete, because the servers did not answer; repeat the call")
    warning = get_translations("en")("import_undo.not_activated") if imported.needs_upgrade else None
    return ImportUndoResult(imported.term, list(map(_to_undone_change, outcome)), warning)


def _to_undone_change(change: ImportChange) -> UndoneChange:
    past = () if change.obstacle else meeting_texts(change.past)
    return UndoneChange(change.faculty_id, change.transaction_id, change.name, change.action, change.obstacle, past)
