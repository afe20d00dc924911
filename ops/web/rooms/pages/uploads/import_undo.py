"""/importaciones/ID/deshacer: preview and confirm the undo of an import."""

import asyncio
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.errors import OperationError
from ops.services.errors import Forbidden
from ops.services.imports.errors import ImportNotFound, ImportRefused
from ops.services.imports.undo_sending import UndoPreview, may_undo_import
from ops.text.actors import person_in_words
from ops.text.import_undo import action_key, import_change_in_words, kept_meetings_in_words
from ops.web.actions.commands import SETTLE_PATIENCE_S
from ops.web.actions.import_undo import UndoJob
from ops.web.actions.page_action import PageAction
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.default_scope import WHOLE_TERM_FIELD
from ops.web.views.links import url_with_query
from projections.rooms.domain.attribution import is_room_batch
from projections.rooms.queries.import_changes import ImportChanges


class _RunningUndo(NamedTuple):
    imported: ImportChanges
    job: UndoJob
    task: asyncio.Task[object]


async def _send_undo(job: UndoJob, preview: UndoPreview) -> None:
    with suppress(OperationError):  # the next preview shows what is left, or the cause
        await job.send(preview)


def build_routes(config: ClusterConfig, follower: LogFollower) -> Sequence[PageRoute]:
    """Return the route of the page."""
    running: dict[str, _RunningUndo] = {}

    async def preview_or_undo_import(request: Request) -> Response:
        person = signed_in_user(request)
        translate = translations_for(request)
        history = follower.history
        import_id = request.path_params["import_id"]
        is_batch = is_room_batch(import_id)
        whole_term = "1" if request.query_params.get(WHOLE_TERM_FIELD) else ""
        workers = get_site_context(request).download_workers
        result_url = url_with_query(request.url.path, {"enviado": "1", WHOLE_TERM_FIELD: whole_term})
        if (undo := running.get(import_id)) and may_undo_import(person.actor, undo.imported):
            if request.method == "POST":
                return RedirectResponse(result_url, 303)
            return render_template(request, "rooms/import_undo.html", stage="sending", job=undo.job, is_batch=is_batch)
        job = UndoJob(config, follower, workers, person)
        try:
            preview = await job.preview(import_id, whole_term=bool(whole_term))
        except ImportRefused:
            raise HTTPException(409, translate("import_undo.closed")) from None
        except ImportNotFound:
            raise HTTPException(404, f"{translate('import_undo.unknown')} {translate('import_undo.older')}") from None
        except Forbidden:
            raise HTTPException(403) from None
        except OperationError:
            raise HTTPException(503, translate("import_undo.no_log")) from None
        imported, plan = preview.imported, preview.plan
        if request.method == "POST":
            if plan.has_changes and import_id not in running:
                PageAction(request, "undid an import", term=imported.term, id=import_id).record()
                task = asyncio.create_task(_send_undo(job, preview))
                running[import_id] = _RunningUndo(imported, job, task)
                task.add_done_callback(lambda _: running.pop(import_id))
                with suppress(TimeoutError):  # a large undo continues, and the page shows its progress
                    await asyncio.wait_for(asyncio.shield(task), SETTLE_PATIENCE_S)
            return RedirectResponse(result_url, 303)
        # After sending, the new plan has what is left: nothing but obstacles, unless the undo was interrupted.
        changes = plan.all_changes()
        stage = "preview" if plan.has_changes else "nothing"
        if "enviado" in request.query_params:
            stage = "incomplete" if plan.has_changes else "done"
        return render_template(
            request,
            "rooms/import_undo.html",
            stage=stage,
            is_batch=is_batch,
            term=imported.term,
            imported_us=history.ts_us(imported.first_seq),
            importer=person_in_words(history, imported.first_seq, translate),
            counts=Counter(action_key(change) if change.obstacle is None else "left_alone" for change in changes),
            changes=[(change, import_change_in_words(change, translate)) for change in changes],
            restores_questions=plan.restores_questions,
            kept=kept_meetings_in_words(changes, translate),
            whole_term_url=url_with_query(request.url.path, {WHOLE_TERM_FIELD: "1"}),
            faculties=history.faculties,
        )

    return [
        PageRoute("/importaciones/{import_id}/deshacer", preview_or_undo_import, Access.STAFF, methods=["GET", "POST"])
    ]
