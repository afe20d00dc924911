"""Plan and carry out the undo of an import, for the page and the API."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import cache, partial
from itertools import groupby, islice
from typing import Final

from starlette.concurrency import run_in_threadpool

from nodes.config.cluster import ClusterConfig
from nodes.rooms.principals import principal
from nodes.rooms.wire.schema import Res
from ops.services.imports.import_undo import UndoPlan, UndoStep, plan_undo
from ops.terminal.time_zone import current_moment
from ops.web.actions.commands import CommandSender
from ops.web.actions.dry_runs import call_with_state_in_child
from ops.web.actions.permissions import principal_for_faculty
from ops.web.authentication import SignedInUser
from ops.web.forked_workers import ForkedWorkerPool
from projections.rooms.commands import UNAVAILABLE, CorrectPlacements
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import ImportChange, ImportChanges, import_changes
from projections.rooms.queries.undo import UndoRefused

STEPS_AT_ONCE: Final = 8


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


async def send_undo(
    sender: CommandSender, plan: UndoPlan, import_id: str, on_start: Callable[[], None], person: SignedInUser | None
) -> list[ImportChange] | None:
    """Send a plan's steps, and return the outcome of every change. Return None if the servers stopped answering."""
    record_once, refused = cache(on_start), list[ImportChange]()

    async def send_step(step: UndoStep) -> bool:
        answer = await sender.send_admin_command(
            principal(step.command.actor), step.request(import_id), record_once, person
        )
        refused.extend(step.refused_changes(answer))
        return answer is not None and not (isinstance(answer, Res) and answer.status == UNAVAILABLE)

    for command_type, steps in groupby(plan.steps, key=lambda step: type(step.command)):
        # Only a correction both frees and takes rooms, so only corrections depend on each other.
        while batch := list(islice(steps, 1 if command_type is CorrectPlacements else STEPS_AT_ONCE)):
            if not all(await asyncio.gather(*map(send_step, batch))):
                return None
    return plan.all_changes(refused)
