"""Internal: stop an import that may still be sending, and send the steps of its undo."""

from __future__ import annotations

from collections.abc import Callable
from uuid import uuid4

from nodes.rooms.client.sender import Sender
from nodes.rooms.principals import Principal, principal
from nodes.rooms.wire.messages import DirectoryRequest, Receipt, RegistrarAnswer, Res
from nodes.rooms.wire.schema import UNKNOWN
from ops.cluster.grants.model import GrantRefused
from ops.services.imports.import_undo import UndoPlan
from projections.rooms.commands import UNAVAILABLE
from projections.rooms.directory.commands import INVALID_GRANT
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.attribution import Attribution
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import ImportChange, ImportChanges


class UndoIncomplete(Exception):
    """The servers stopped answering. Repeating the undo continues it."""


def build_stop_request(
    history: RequestHistory, imported: ImportChanges, plan: UndoPlan
) -> tuple[DirectoryRequest, Principal] | None:
    """Return the request that stops an import and the role that sends it, or None if the import is superseded.

    The log does not record an import's end. Starting an empty import for any of its faculties supersedes all of it.
    """
    if imported.import_id in history.directory.superseded_imports:
        return None
    for step in plan.steps:
        faculty_id = step.changes[0].faculty_id
        if history.directory.latest_imports.get((imported.term, faculty_id)) == imported.import_id:
            start = ImportStarted(str(uuid4()), imported.term, (faculty_id,))
            attribution = Attribution(undone_import_id=imported.import_id)
            return DirectoryRequest(str(uuid4()), start, attribution=attribution), principal(step.command.actor)
    return None


def has_import_continued(history: RequestHistory, import_id: str, after_seq: int) -> bool:
    attributions = map(history.attribution, range(after_seq + 1, history.seq + 1))
    return any(attribution is not None and attribution.import_id == import_id for attribution in attributions)


class UndoSender:
    """Send an undo with retries. The methods raise UndoIncomplete or GrantRefused."""

    def __init__(self, sender: Sender) -> None:
        self._sender = sender
        self.receipt: Receipt | None = None
        """The receipt with the highest sequence number so far."""

    def stop_import(self, request: DirectoryRequest, role: Principal) -> None:
        self._check_answer(self._sender.send(request, role))

    def send_steps(
        self, plan: UndoPlan, import_id: str, read_seq: int, on_progress: Callable[[int, int], None]
    ) -> list[ImportChange]:
        """Return the changes that the servers refused. `on_progress` gets the numbers of finished and of all steps."""
        refused = []
        messages = ((step.request(import_id, read_seq), principal(step.command.actor)) for step in plan.steps)
        for number, answer in enumerate(self._sender.send_all(messages)):
            self._check_answer(answer)
            refused += plan.steps[number].refused_changes(answer)
            on_progress(number + 1, len(plan.steps))
        return refused

    def _check_answer(self, answer: RegistrarAnswer) -> None:
        if isinstance(answer, Res) and answer.status in (UNKNOWN, UNAVAILABLE):
            raise UndoIncomplete(answer.reason)
        if isinstance(answer, Res) and answer.code == INVALID_GRANT:
            raise GrantRefused
        if answer.receipt is not None and (self.receipt is None or answer.receipt.seq > self.receipt.seq):
            self.receipt = answer.receipt
