"""/pedir/lista: upload a file of requests, preview the results, send the requests and show their progress."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Sequence
from datetime import date
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import UploadFile
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.errors import EsError
from nodes.config.cluster import ClusterConfig
from nodes.imports.files.diagnostics import InvalidImportFile
from nodes.imports.requests import read_wishes
from nodes.rooms import principals
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import BulkSubmission, ImportTarget, former_of, give_back, rooms_now
from ops.terminal.exits import CommandExit
from ops.terminal.options import ClusterOptions
from ops.text.requests import HOURS_CHANGED, ROW_CHANGED, asked_in_words
from ops.text.room_ranges import TO, shortened
from ops.text.translations import Translations
from ops.web.forms import form_of
from ops.web.people import SignedInUser, UserSessions
from ops.web.rooms.actions.commands import operator_of
from ops.web.rooms.actions.imports import ImportJob, own_faculties, trials_of
from ops.web.rooms.actions.uploads import Uploads
from ops.web.rooms.list_words import held, refused, sheets_in, told, why_halted
from ops.web.rooms.live.follower import LogFollower
from ops.web.rooms.section_page import section_page
from ops.web.rooms.views import messages
from ops.web.rooms.views.room_map import RoomMaps
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import ACCEPTED, NO_SUCH_ROOM, Result
from projections.rooms.planning.preview import ImportedRequest, PreviewRow

PATH: Final = "/pedir/lista"


class ImportRow(NamedTuple):
    """A table row for one imported request.

    `gets` lists its rooms, or `why` explains its refusal. If `is_known`, it was already sent as number `request`.
    """

    wish: ImportedRequest
    faculty: str
    asked: str
    has: int | None
    gets: str | None
    why: str | None
    is_known: bool
    request: int | None


def routes(
    config: ClusterConfig, directory: Path, follower: LogFollower, plans: RoomMaps, uploads: Uploads[ImportJob]
) -> Sequence[BaseRoute]:
    """Return the routes of the import pages."""
    faculties = {faculty.id: faculty.name for faculty in config.faculties}

    async def form(request: Request, status: int = 200, **more: object) -> Response:
        shown = {
            "error": None, "columns": None, "sheets": (), "first_day": None, "term": plans.usual, "faculty_id": None,
            "apart": False,
        } | more  # fmt: skip
        own = own_faculties(config, person_of(request))
        return page(request, "rooms/wishes.html", status, faculties=own, terms=plans.terms(), **shown)

    async def look(request: Request) -> Response:
        """Parse an uploaded file, dry-run its requests and redirect to the preview."""
        fields, say = await form_of(request), texts_in(request)
        file, term, faculty = fields.get("archivo"), str(fields.get("periodo", "")), str(fields.get("facultad", ""))
        term = term if term in plans.terms() else plans.usual
        if not isinstance(file, UploadFile) or not file.filename:
            return await form(request, 400, error=say("lists.no_file"))
        columns, own = str(fields.get("columnas", "")) or None, int(faculty) if faculty in map(str, faculties) else None
        sheets, first_day = sheets_in(fields), _day(str(fields.get("desde", "")))
        read = partial(
            read_wishes, await file.read(), term, faculties, faculty_id=own, columns=columns, sheets=sheets,
            apart="aparte" in fields, first_day=first_day,
        )  # fmt: skip
        try:
            found = await run_in_threadpool(read)
        except InvalidImportFile as invalid:
            return await form(
                request, 400, error=f"{file.filename}: {refused(invalid, say)}", columns=invalid.columns,
                sheets=sheets, first_day=first_day, term=term, faculty_id=own, apart="aparte" in fields,
            )  # fmt: skip
        trials = None
        if found.wishes and not found.problems:
            trials = await run_in_threadpool(trials_of, config, found.wishes, term)
        return RedirectResponse(f"{PATH}/{uploads.keep(ImportJob(file.filename, term, found, trials))}", 303)

    async def preview(request: Request) -> Response:
        listed, say = uploads.get(request.path_params["key"]), texts_in(request)
        if listed is None:
            raise HTTPException(404, say("lists.gone"))
        if listed.found.has_hours:
            return section_page(request, listed, config, follower, plans)
        rows = _rows(listed, faculties, follower, say)
        own, asked = own_faculties(config, person_of(request)), {wish.faculty_id for wish in listed.wishes}
        alike = {trial.wish.program: ", ".join(trial.alike) for trial in listed.trials or () if trial.alike}
        return page(
            request, "rooms/wish_list.html", listed=listed, rows=rows, columns=held(listed.found.columns, say),
            notes=told(listed.found.notes, say), problems=told(listed.found.problems, say), alike=alike,
            without=sum(row.why is not None for row in rows), new=sum(not row.is_known for row in rows),
            no_keys=", ".join(faculties[faculty_id] for faculty_id in asked - own.keys()),
            done=len(listed.sending.results) if listed.sending else 0,
            halted=why_halted(listed.sending, say) if listed.sending and listed.sending.is_halted else (),
        )  # fmt: skip

    async def send(request: Request) -> Response:
        """Start sending the requests, unless already started. Sending continues even if the user leaves the page."""
        listed, person = uploads.get(request.path_params["key"]), person_of(request)
        if listed is None or listed.found.problems:
            raise HTTPException(404, texts_in(request)("lists.gone"))
        if person is None or {wish.faculty_id for wish in listed.wishes} - own_faculties(config, person).keys():
            raise HTTPException(403)
        is_halted = listed.sending is not None and listed.sending.is_halted
        if chosen := (await form_of(request)).get("cambios"):
            listed.replaces = chosen == "reemplazar"
        if chosen or is_halted:
            listed.trials = await run_in_threadpool(
                trials_of, config, listed.found.wishes, listed.term, replaces=bool(listed.replaces),
                changed=listed.changed,
            )  # fmt: skip
            listed.sending = None if is_halted else listed.sending
            return RedirectResponse(request.url.path, 303)
        if listed.sending is None or listed.trouble is not None:
            people: UserSessions = request.state.people
            people.note(person, "sent a list of requests", term=listed.term, requests=len(listed.wishes))
            shown = {trial.wish.transaction_id: trial.result for trial in listed.trials or ()}
            listed.sending = BulkSubmission(
                listed.wishes, ImportTarget(config, ClusterOptions(directory), listed.term), shown
            )
            listed.trouble = None
            former = former_of(listed.trials or ()) if listed.replaces else ()
            reason = HOURS_CHANGED if listed.changed else ROW_CHANGED
            before = partial(give_back, former, config, partial(_speaker, person), reason)
            threading.Thread(target=_send, args=(listed, listed.sending, before), daemon=True).start()
            await asyncio.sleep(0)
        return RedirectResponse(request.url.path, 303)

    return [
        Route(PATH, form),
        Route(PATH, look, methods=["POST"]),
        Route(PATH + "/{key}", preview),
        Route(PATH + "/{key}", send, methods=["POST"]),
    ]


def _day(text: str) -> date | None:
    """Parse an ISO date, returning None if it is empty or invalid."""
    try:
        return date.fromisoformat(text)
    except ValueError:
        return None


def _speaker(person: SignedInUser, faculty_id: int) -> Principal:
    """Return the principal as which the user releases a faculty's rooms."""
    return operator_of(person) or principals.faculty(faculty_id)


def _send(listed: ImportJob, sending: BulkSubmission, before: Callable[[], None]) -> None:
    """Call `before`, then send the requests, recording any error. Runs in its own thread."""
    try:
        before()
        sending.send(stops_on_signals=False)
    except (EsError, OSError, CommandExit) as error:
        listed.trouble = str(error)


def _rows(
    listed: ImportJob, faculties: dict[int, str], follower: LogFollower, say: Translations
) -> Sequence[ImportRow]:
    """Build the table rows, with dry-run results before sending and actual results afterwards."""
    trials: Sequence[PreviewRow | None] = listed.trials or [None] * len(listed.wishes)
    results = listed.sending.results if listed.sending else {}
    rows = []
    for wish, trial in zip(listed.wishes, trials, strict=True):
        result: Result | Res | None = results.get(wish.transaction_id)
        if result is None and trial is not None and listed.sending is None:
            result = trial.result
        is_known = trial is not None and trial.is_known and listed.sending is None
        asked = asked_in_words(say, wish.classrooms, wish.labs, wish.fit)
        stories = follower.requests.with_id(wish.transaction_id) if is_known or listed.sending else ()
        story = next((found for found in stories if found.faculty_id == wish.faculty_id), None)
        gets = why = None
        if result is not None and result.status == ACCEPTED:
            gets = shortened(story.rooms if story else rooms_now(result), TO)
        elif result is not None:
            why = messages.in_words(result.reason, say) if result.code == NO_SUCH_ROOM else say("wishes.nothing_left")
        number = story.number if story else None
        rows.append(
            ImportRow(wish, faculties[wish.faculty_id], asked, trial and trial.had, gets, why, is_known, number)
        )
    return rows
