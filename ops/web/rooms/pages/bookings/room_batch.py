"""/hoy/reservar: preview and book rooms for all the classes that lack one while one is free."""

import asyncio
from collections.abc import Sequence
from typing import Any, Final
from uuid import UUID, uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.errors import OperationError
from ops.services.bookings.room_batch import batch_id_of, belongs_in_batch
from ops.services.bookings.room_batch_sending import BatchOutcome, find_logged_batch
from ops.text.dates import booked_times_in_words
from ops.web.actions.page_action import PageAction
from ops.web.actions.room_batch import BatchJob
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.links import url_with_query
from ops.web.views.localization import refusal_in_words
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_summaries import summarize_import
from projections.rooms.queries.overview import Overview

PATH: Final = "/hoy/reservar"


def build_routes(config: ClusterConfig, follower: LogFollower) -> Sequence[PageRoute]:
    """Return the routes of the preview. It keeps no plan, so a form also works after a failover."""
    history = follower.history
    running: dict[str, asyncio.Task[BatchOutcome]] = {}

    def job_and_term(request: Request) -> tuple[BatchJob, str]:
        term = request.query_params.get("periodo", "")
        if term not in history.terms:
            raise HTTPException(404)
        return BatchJob(config, follower, get_site_context(request).download_workers, signed_in_user(request)), term

    async def show_preview(request: Request) -> Response:
        job, term = job_and_term(request)
        translate = translations_for(request)
        form_id = uuid4()
        try:
            batch = await job.plan(term, batch_id_of(form_id))
        except OperationError:
            raise HTTPException(503, translate("import_undo.no_log")) from None
        return render_template(
            request,
            "rooms/room_batch.html",
            term=term,
            fields={"id": form_id, "plan": batch.digest},
            placed=[row for row in batch.rows if row.placements],
            left_out=[row for row in batch.rows if not row.placements],
            refusal=refusal_in_words(batch.refusal, translate) if batch.refusal else "",
            times_in_words=lambda times: booked_times_in_words(times, translate),
        )

    async def book(request: Request) -> Response:
        job, term = job_and_term(request)
        form = await read_form(request)
        if (batch_id := _parse_batch_id(str(form.get("id", "")))) is None:
            raise HTTPException(400)
        logged = find_logged_batch(history, batch_id)
        if batch_id not in running and logged is None:
            PageAction(request, "booked all free rooms", term=term, id=batch_id).record()
            task = asyncio.create_task(job.send_if_unchanged(term, batch_id, str(form.get("plan", ""))))
            task.add_done_callback(lambda _: running.pop(batch_id))
            running[batch_id] = task
        # A form that is sent again gets the outcome of its first submission.
        outcome = BatchOutcome.NOT_BOOKED if logged and logged.undo_seqs else BatchOutcome.BOOKED
        if batch_id in running:
            try:
                outcome = await asyncio.shield(running[batch_id])
            except OperationError:
                raise HTTPException(503, translations_for(request)("import_undo.no_log")) from None
        if outcome == BatchOutcome.NOT_BOOKED:
            return RedirectResponse(url_with_query(PATH, {"periodo": term, "cambio": "1"}), 303)
        query = {"periodo": term, "lote": str(form["id"]), "parcial": "" if outcome == BatchOutcome.BOOKED else "1"}
        return RedirectResponse(url_with_query("/hoy", query), 303)

    return [
        PageRoute(PATH, show_preview, Access.FACULTIES),
        PageRoute(PATH, book, Access.FACULTIES, methods=["POST"]),
    ]


def room_batch_context(request: Request, history: RequestHistory, overviews: Sequence[Overview]) -> dict[str, Any]:
    """Return the start page's link to the preview, and the outcome of the batch that its URL names."""
    context: dict[str, Any] = {"batch_url": "", "batch_count": 0, "batch_undo_url": ""}
    person = current_user(request)
    if person is None:
        return context
    actor = person.actor
    for overview in overviews:  # a batch is for one term, and the one on the page comes first
        if any(belongs_in_batch(actor, section) for section in overview.pending.sections):
            context["batch_url"] = url_with_query(PATH, {"periodo": overview.term})
            break
    batch_id = _parse_batch_id(request.query_params.get("lote", ""))
    logged = find_logged_batch(history, batch_id) if batch_id else None
    if logged is not None and (not logged.undo_seqs or "parcial" in request.query_params):
        context["batch_count"] = summarize_import(history, logged).counts.total()
        context["batch_undo_url"] = f"/importaciones/{batch_id}/deshacer"
    return context


def _parse_batch_id(text: str) -> str | None:
    try:
        return batch_id_of(UUID(text))
    except ValueError:
        return None
