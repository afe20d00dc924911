"""Undo an import: preview the undo, stop the import if it may still be sending, and send the steps."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from itertools import batched
from typing import Final, NamedTuple
from uuid import uuid4

from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal, principal
from nodes.rooms.wire.messages import UNKNOWN, DirectoryRequest, Receipt, RegistrarAnswer, Res
from ops.cluster.grants.model import GrantRefused
from ops.config.time_zone import current_moment
from ops.errors import REFUSED, UNREACHABLE
from ops.services.errors import Forbidden
from ops.services.imports.errors import ImportInterrupted, ImportNotFound, ImportRefused
from ops.services.imports.import_undo import UndoPlan, plan_undo
from ops.services.imports.log_access import ImportLog
from ops.services.imports.permissions import may_change_faculty
from ops.services.plans import Actor
from ops.text.formatting import printable_text
from ops.text.reasons import ROW_NOT_APPLIED
from ops.text.translations import get_translations
from projections.rooms.commands import TERM_CLOSED, UNAVAILABLE, Amendment, CorrectPlacements, Result
from projections.rooms.directory.commands import INVALID_GRANT
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.trial.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.queries.import_changes import (
    ImportChange,
    ImportChanges,
    Obstacle,
    import_changes,
    import_of_event,
    last_import,
)
from projections.rooms.queries.import_questions import question_reversals
from projections.rooms.queries.undo import UndoRefused

_QUESTIONS_PER_MESSAGE: Final = 10
"""An origin has up to 4 kB."""


class UndoPreview(NamedTuple):
    """An import's changes as of event `seq`, and the plan that undoes them."""

    imported: ImportChanges
    seq: int
    plan: UndoPlan
    whole_term: bool


class UndoResult(NamedTuple):
    """The outcome of every change, and the changes that the servers refused.

    `had_continued` is True if the import logged further changes after the preview, which were undone too.
    """

    changes: list[ImportChange]
    refused: list[ImportChange]
    had_continued: bool
    receipt: Receipt | None


def preview_undo(log: ImportLog, actor: Actor, which: str | int | None, *, whole_term: bool) -> UndoPreview:
    """Plan the undo of the import with an id or an event, or else of the latest one.

    Raises ImportNotFound, ImportRefused if its term is closed, Forbidden, or OperationError if there is no log.
    """
    imported, seq = log.query_in_child(partial(_find_import, which, whole_term))
    if not may_undo_import(actor, imported):
        raise Forbidden(f"{actor.name} may not change all bookings of this import; undo it as an operator")
    roles = {faculty_id: str(actor.role_for([faculty_id])) for faculty_id in imported.faculty_ids}
    [plan] = log.query_state(lambda state: iter([plan_undo(state, imported, roles)]))
    return UndoPreview(imported, seq, plan, whole_term)


def may_undo_import(actor: Actor, imported: ImportChanges) -> bool:
    return all(may_change_faculty(actor, faculty_id) for faculty_id in imported.faculty_ids)


def send_undo(
    log: ImportLog, sender: Sender, actor: Actor, preview: UndoPreview, on_progress: Callable[[int, int], None]
) -> UndoResult:
    """Stop an import and undo it. Raises ImportInterrupted, GrantRefused, or like `preview_undo`.

    `on_progress` gets the numbers of finished and of all steps.
    """
    import_id = preview.imported.import_id
    undo_sender = UndoSender(sender)
    # The log is read again, so as not to stop another import that began while the user was reading the preview.
    if stop := log.query(partial(_build_stop_request, actor=actor, imported=preview.imported, plan=preview.plan)):
        undo_sender.stop_import(*stop)
    has_continued = partial(_has_import_continued, preview, undo_sender.receipt)
    if had_continued := log.query_after(has_continued, undo_sender.receipt):
        preview = preview_undo(log, actor, import_id, whole_term=preview.whole_term)
    refused = undo_sender.send_steps(preview.plan, import_id, preview.seq, on_progress)
    if preview.plan.reopened:
        refused += log.query_after(partial(_still_dismissed, preview.plan.reopened), undo_sender.receipt)
    if preview.plan.restores_questions:
        # The steps have restored some, so the log is read again.
        read = partial(_read_question_reversals, import_id)
        amendments, read_seq = log.query_after(read, undo_sender.receipt)
        undo_sender.restore_questions(preview.imported._replace(questions=amendments), actor, read_seq)
    return UndoResult(preview.plan.all_changes(refused), refused, had_continued, undo_sender.receipt)


def _find_import(which: str | int | None, whole_term: bool, history: RequestHistory) -> tuple[ImportChanges, int]:
    """Return an import's changes, and the history's last event."""
    import_id = import_of_event(history, which) if isinstance(which, int) else which or last_import(history)
    advice = get_translations("en")("import_undo.older")
    if import_id is None:
        problem = "the log has no import with an id" if which is None else f"event {which} has no import id"
        raise ImportNotFound(f"{problem}. {advice}", REFUSED)
    now = current_moment()  # only loading the history sets the logged time zone
    try:
        return import_changes(history, import_id, now, whole_term=whole_term), history.seq
    except UndoRefused as refusal:
        if refusal.conflict is not None:
            raise ImportRefused(printable_text(str(refusal)), TERM_CLOSED) from None
        raise ImportNotFound(printable_text(f"{refusal}. {advice}"), REFUSED) from None


def _build_stop_request(
    history: RequestHistory, actor: Actor, imported: ImportChanges, plan: UndoPlan
) -> tuple[DirectoryRequest, Principal] | None:
    """Return the request that stops an import and the role that sends it, or None if none is needed.

    The log does not record an import's end. Starting an empty import for any of its faculties supersedes all of it.
    """
    is_superseded = imported.import_id in history.directory.superseded_imports
    changes = [step.changes[0] for step in plan.steps] or plan.reopened
    for faculty_id in [change.faculty_id for change in changes] or sorted(imported.faculty_ids):
        is_latest = history.directory.latest_imports.get((imported.term, faculty_id)) == imported.import_id
        # Without steps, this is the only event of the undo, and so the one that reopens the denials.
        if (is_latest and not is_superseded) or not plan.steps:
            start = ImportStarted(str(uuid4()), imported.term, (faculty_id,))
            attribution = Attribution(undone_import_id=imported.import_id)
            return DirectoryRequest(str(uuid4()), start, attribution=attribution), actor.role_for([faculty_id])
    return None


def _read_question_reversals(import_id: str, history: RequestHistory) -> tuple[list[Amendment], int]:
    return question_reversals(history, import_id), history.seq


def _still_dismissed(reopened: Sequence[ImportChange], history: RequestHistory) -> list[ImportChange]:
    """Return the denials that did not return."""
    dismissed = (change for change in reopened if history.booking_by_number(change.request).dismissed_seq)
    return [change._replace(obstacle=Obstacle.REFUSED) for change in dismissed]


def _has_import_continued(preview: UndoPreview, stop: Receipt | None, history: RequestHistory) -> bool:
    if stop is not None and history.seq < stop.seq:
        raise ImportInterrupted("the log on this machine is behind the primary's", UNREACHABLE)
    attributions = filter(None, map(history.attribution, range(preview.seq + 1, history.seq + 1)))
    return any(attribution.import_id == preview.imported.import_id for attribution in attributions)


class UndoSender:
    """Send an undo with retries. The methods raise ImportInterrupted or GrantRefused."""

    def __init__(self, sender: Sender) -> None:
        self._sender = sender
        self.receipt: Receipt | None = None
        """The receipt with the highest sequence number so far."""

    def stop_import(self, request: DirectoryRequest, role: Principal) -> None:
        self._check_answer(self._sender.send(request, role))

    def send_steps(
        self, plan: UndoPlan, import_id: str, read_seq: int, on_progress: Callable[[int, int], None]
    ) -> list[ImportChange]:
        """Return the changes that the servers refused."""
        refused = []
        messages = ((step.request(import_id, read_seq), principal(step.command.actor)) for step in plan.steps)
        for number, answer in enumerate(self._sender.send_all(messages)):
            self._check_answer(answer)
            refused += plan.steps[number].refused_changes(answer)
            on_progress(number + 1, len(plan.steps))
        return refused

    def restore_questions(self, imported: ImportChanges, actor: Actor, read_seq: int) -> None:
        """Skip the bookings that have changed since event `read_seq`. Repeating the undo tries them again."""
        attribution = Attribution(undone_import_id=imported.import_id)

        def send(role: Principal, amendments: Sequence[Amendment]) -> Result | None:
            command = CorrectPlacements(
                str(uuid4()), imported.term, str(role), ROW_NOT_APPLIED, amendments=tuple(amendments), exact=True
            )
            command = command._replace(attribution=attribution, read_seq=read_seq)
            answer = self._sender.send(correction_request(command), role)
            self._check_answer(answer)
            return Result(command.transaction_id, answer.status) if isinstance(answer, Res) else None

        rows_by_role = defaultdict[Principal, list[RowAmendment]](list)
        for amendment in imported.questions:
            rows_by_role[actor.role_for([amendment.faculty_id])].append(RowAmendment(amendment, "", ANY))
        for role, rows in rows_by_role.items():
            for batch in batched(rows, _QUESTIONS_PER_MESSAGE):
                amend_in_batches(batch, partial(send, role))

    def _check_answer(self, answer: RegistrarAnswer) -> None:
        if isinstance(answer, Res) and answer.status in (UNKNOWN, UNAVAILABLE):
            raise ImportInterrupted(answer.reason or answer.status, UNREACHABLE)
        if isinstance(answer, Res) and answer.code == INVALID_GRANT:
            raise GrantRefused
        if answer.receipt is not None and (self.receipt is None or answer.receipt.seq > self.receipt.seq):
            self.receipt = answer.receipt
