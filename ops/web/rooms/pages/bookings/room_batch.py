"""/hoy/reservar: preview and book rooms for all the classes that lack one while one is free."""

import asyncio
from collections.abc import Sequence
from typing import Final, NamedTuple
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
from ops.web.authentication import SignedInUser
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.links import url_with_query
from ops.web.views.localization import refusal_in_words
from projections.rooms.domain.attribution import planned_count_of
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_index import ImportIndex, IndexedImport
from projections.rooms.queries.overview import Overview

PATH: Final = "/hoy/reservar"


class BatchNote(NamedTuple):
    """What the start page shows about batches. `finish_url` is the preview for the term of an interrupted one."""

    preview_url: str = ""
    booked_count: int = 0
    undo_url: str = ""
    is_interrupted: bool = False
    finish_url: str = ""


class RoomBatches:
    """The batches in the log, and those that this process is sending. Use it only on the event loop."""

    def __init__(self, history: RequestHistory) -> None:
        self._history = history
        self._index = ImportIndex(history)
        self.running: dict[str, asyncio.Task[BatchOutcome]] = {}

    def describe(self, request: Request, overviews: Sequence[Overview]) -> BatchNote:
        """Describe the batch that the start page's URL names, or else one that is still unfinished."""
        person = current_user(request)
        if person is None:
            return BatchNote()
        # A batch is for one term, and the one on the page comes first.
        terms = [overview.term for overview in overviews if self._has_classes_to_book(person, overview)]
        urls = {term: url_with_query(PATH, {"periodo": term}) for term in terms}
        note = BatchNote(preview_url=next(iter(urls.values()), ""))
        if batch_id := _parse_batch_id(request.query_params.get("lote", "")):
            is_unanswered = "parcial" in request.query_params
            logged = next((each for each in self._index.imports() if each.id.startswith(batch_id)), None)
            if logged is None or (logged.undone_seq and not is_unanswered):
                return note._replace(is_interrupted=is_unanswered, finish_url=note.preview_url)
            return note._replace(
                booked_count=self._booked_count(logged),
                undo_url=f"/importaciones/{logged.id}/deshacer",
                is_interrupted=self._is_unfinished(logged),
                finish_url=urls.get(logged.term, ""),
            )
        for term, url in urls.items():
            latest = next((each for each in self._index.imports() if each.term == term), None)
            if latest and not latest.undone_seq and not self.running and self._is_unfinished(latest):
                return note._replace(is_interrupted=True, finish_url=url)
        return note

    def _has_classes_to_book(self, person: SignedInUser, overview: Overview) -> bool:
        rules = self._history.rules(overview.term) or TermRules()
        actor = person.actor
        sections = overview.pending.sections
        return rules.is_open_to(person.role) and any(belongs_in_batch(actor, section) for section in sections)

    def _is_unfinished(self, logged: IndexedImport) -> bool:
        planned_count = planned_count_of(logged.id)
        return planned_count > 0 and self._booked_count(logged) < planned_count

    def _booked_count(self, logged: IndexedImport) -> int:
        counts = self._index.summary(logged).counts
        return counts.total() - counts["Denied"]


def build_routes(config: ClusterConfig, follower: LogFollower, batches: RoomBatches) -> Sequence[PageRoute]:
    """Return the routes of the preview. It keeps no plan, so a form also works after a failover."""
    history = follower.history
    running = batches.running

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
            left_out=[row for row in batch.rows if not row.placements and not row.refusal],
            refused=[(row, refusal_in_words(row.refusal, translate)) for row in batch.rows if row.refusal],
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
        # A form that is sent again gets the outcome of its first submission. The start page checks how far it got.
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


def _parse_batch_id(text: str) -> str | None:
    try:
        return batch_id_of(UUID(text))
    except ValueError:
        return None
