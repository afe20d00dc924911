"""Plan and carry out the undo of an import, for the page and the API."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from starlette.concurrency import run_in_threadpool

from nodes.config.cluster import ClusterConfig
from ops.services.imports.import_undo import UndoPlan, plan_undo
from ops.services.imports.undo_sending import UndoIncomplete, UndoSender, build_stop_request, has_import_continued
from ops.terminal.time_zone import current_moment
from ops.web.actions.commands import sender_for_user, start_thread
from ops.web.actions.dry_runs import call_with_state_in_child
from ops.web.actions.permissions import principal_for_faculty
from ops.web.authentication import SignedInUser
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.live.log_follower import LogFollower
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import ImportChange, ImportChanges, import_changes
from projections.rooms.queries.undo import UndoRefused


async def read_import_changes(
    workers: ForkedWorkerPool, history: RequestHistory, import_id: str, *, whole_term: bool
) -> ImportChanges:
    """Call `import_changes` in a child, because it takes seconds for a large list. Raises UndoRefused."""
    now = current_moment()

    def read() -> ImportChanges | UndoRefused:
        try:
            return import_changes(history, import_id, now, whole_term=whole_term)
        except UndoRefused as refusal:
            return refusal

    result = await workers.call(read)
    if isinstance(result, UndoRefused):
        raise result
    return result


def may_undo_import(person: SignedInUser | None, imported: ImportChanges) -> bool:
    return all(principal_for_faculty(person, faculty_id) is not None for faculty_id in imported.faculty_ids)


async def preview_undo(
    config: ClusterConfig, history: RequestHistory, imported: ImportChanges, person: SignedInUser | None
) -> UndoPlan | None:
    """Plan an undo for a user who `may_undo_import`. Return None if no local log is readable."""
    actors = {faculty_id: str(principal_for_faculty(person, faculty_id)) for faculty_id in imported.faculty_ids}
    planner = partial(plan_undo, imported=imported, actors=actors)
    return await run_in_threadpool(call_with_state_in_child, config, history.head, planner)


@dataclass
class UndoJob:
    """An undo that a user has confirmed. `planned_seq` is the history's last event before the undo was planned."""

    config: ClusterConfig
    follower: LogFollower
    workers: ForkedWorkerPool
    person: SignedInUser | None
    planned_seq: int
    whole_term: bool
    sent_steps: int = 0
    total_steps: int = 0

    async def run(self, imported: ImportChanges, plan: UndoPlan) -> list[ImportChange] | None:
        """Stop the import and undo it. Return the outcome of every change, or None if the undo is incomplete."""
        sender = UndoSender(sender_for_user(self.config, self.follower, self.person))
        try:
            if stop := build_stop_request(self.follower.history, imported, plan):
                await start_thread(partial(sender.stop_import, *stop))
                if not await self._wait_for_events(sender):
                    return None
            if has_import_continued(self.follower.history, imported.import_id, self.planned_seq):
                plan = await self._plan_again(imported.import_id)
            send = partial(sender.send_steps, plan, imported.import_id, self.planned_seq, self._set_progress)
            refused = await start_thread(send)
        except (UndoIncomplete, UndoRefused):
            return None
        await self._wait_for_events(sender)
        return plan.all_changes(refused)

    async def _plan_again(self, import_id: str) -> UndoPlan:
        history = self.follower.history
        self.planned_seq = history.seq
        imported = await read_import_changes(self.workers, history, import_id, whole_term=self.whole_term)
        is_allowed = may_undo_import(self.person, imported)
        plan = await preview_undo(self.config, history, imported, self.person) if is_allowed else None
        if plan is None:  # the next attempt reports the cause
            raise UndoIncomplete
        return plan

    async def _wait_for_events(self, sender: UndoSender) -> bool:
        """Wait until the history has the events that were sent. Return False after a timeout."""
        if sender.receipt is None:
            return True
        self.follower.record_receipt(sender.receipt)
        await self.follower.wait_for_seq(sender.receipt.seq)
        return self.follower.history.seq >= sender.receipt.seq

    def _set_progress(self, sent_steps: int, total_steps: int) -> None:
        self.sent_steps, self.total_steps = sent_steps, total_steps
