"""Internal: /periodos/lista, the upload and the preview of a term's room list."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial
from typing import Final, NamedTuple
from urllib.parse import parse_qs
from uuid import uuid4

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DirectoryRequest
from nodes.rooms.wire.schema import Res
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.rooms import RoomImport, read_rooms
from ops.services.errors import InvalidInput
from ops.services.terms.name_conflicts import TwoRoomNames
from ops.services.terms.opening import (
    RoomListEffects,
    TermRoomList,
    check_name_is_not_reserved,
    find_source_term,
    plan_opening,
    preview_room_list,
)
from ops.services.terms.renames import RoomListChange
from ops.text.diagnostics import diagnostics_in_words
from ops.text.room_ranges import TO
from ops.web.actions.commands import CHANGED, CommandSender, operator_principal, parse_displayed_seq
from ops.web.actions.page_action import PageAction
from ops.web.actions.uploads import FileReview, Uploads, estimate_parsed_bytes
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.drafts import start_as_draft
from ops.web.rooms.pages.administration.overlapping_terms import (
    add_rooms_to_years,
    preview_other_terms,
    rename_in_other_terms,
)
from ops.web.rooms.pages.uploads.import_columns import ROOM_FILES, ColumnChooser
from ops.web.rooms.pages.uploads.import_values import build_column_form
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.links import day_url
from ops.web.views.localization import (
    import_error_in_words,
    redirect_with_refusal,
    sheet_names_from_form,
)
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.catalog import Room
from projections.rooms.queries.catalog_preview import requests_losing_rooms

PATH: Final = "/periodos/lista"
SEPARATOR: Final = "\t"
"""Separates a room's old and new id in a form field. Ids cannot contain it."""


class CatalogUpload(NamedTuple):
    """An uploaded room list for a term. `transaction_id` identifies the command that opens the term with it.

    `is_new_term` describes the time of the upload, so that it still holds when the command is retried.
    `earlier_form` has the fields of the previous preview, if the file was read again (see columns.js).
    """

    term: str
    name: str
    room_import: RoomImport
    transaction_id: str
    review: FileReview
    is_new_term: bool
    earlier_form: dict[str, list[str]]


def build_routes(
    follower: LogFollower,
    sender: CommandSender,
    config: ClusterConfig,
    show_terms_page: Callable[..., Awaitable[Response]],
) -> Sequence[PageRoute]:
    """Return the routes of room lists. `show_terms_page` renders the page with the upload form."""
    uploads: Uploads[CatalogUpload] = Uploads()
    chooser = ColumnChooser(ROOM_FILES)

    async def upload_room_list(request: Request) -> Response:
        """Parse an uploaded room list and redirect to its preview."""
        form = await read_form(request, accepts_file=True)
        translate = translations_for(request)
        term = clean_text(str(form.get("periodo", "")))
        file = await chooser.read_uploaded_file(request, form)
        show_again = partial(
            show_terms_page, request, 400, typed=term, sheets=sheet_names_from_form(form), columns=form.get("columnas")
        )
        if find_name_error(term):
            return await show_again(error=translate("terms.wrong_name"))
        try:
            check_name_is_not_reserved(follower.history, term)
        except InvalidInput as error:
            return await show_again(error=error.text(translate))
        if file is None:
            return await show_again(error=translate("lists.no_file"))
        try:
            room_import = await run_in_threadpool(
                read_rooms,
                file.data,
                columns=file.columns,
                sheets=file.sheets,
                faculties=config.faculty_names(),
                answers=file.answers,
                directory=follower.history.directory,
            )
        except InvalidImportFile as invalid:
            problem = f"{file.name}: {import_error_in_words(invalid, translate)}"
            return chooser.render_correctable_error(request, file, invalid) or await show_again(error=problem)
        review = chooser.store_for_review(file, room_import)
        is_new_term = term not in follower.history.terms
        earlier_form = parse_qs(str(form.get("pendientes", "")))
        upload = CatalogUpload(term, file.name, room_import, str(uuid4()), review, is_new_term, earlier_form)
        row_count = len(room_import.rooms) + len(room_import.problems)
        key = uploads.store(upload, estimate_parsed_bytes(file.data, row_count))
        return RedirectResponse(f"{PATH}/{key}{'?sin_reglas=1' if 'sin_reglas' in form else ''}", 303)

    async def show_room_list(request: Request, error: str = "", form: FormData | None = None) -> Response:
        upload = uploads.get(request.path_params["key"])
        translate = translations_for(request)
        if upload is None:
            raise HTTPException(404, translate("lists.gone"))
        history, room_import = follower.history, upload.room_import
        effects, losing, changes = RoomListEffects(None, (), {})
        other_terms = None
        if room_import.catalog is not None:
            rooms = TermRoomList(upload.term, room_import.catalog)
            effects, losing, changes = preview_room_list(history, rooms, translate)
            # The list is refused unless the user confirms these renames.
            rooms = rooms._replace(renamed=tuple(effects.questions.items()) if effects else ())
            other_terms = preview_other_terms(RoomListChange(history, config, rooms), translate)
        source = "" if upload.term in history.terms else find_source_term(history)
        rules = history.rules(source or upload.term)
        catalog = room_import.catalog
        if rules and catalog and effects:
            new_ids = {**effects.renamed, **effects.questions}
            rules = rules.with_room_list(history.terms[upload.term].catalog, catalog, new_ids)
        return render_template(
            request,
            "rooms/room_list.html",
            400 if error else 200,
            error=error,
            other_terms=other_terms,
            earlier_form=upload.earlier_form if form is None else {name: form.getlist(name) for name in form},
            rules_source=source if rules else "",
            unmatched_names=rules.unmatched_names(catalog) if rules and catalog else (),
            upload=upload,
            column_form=build_column_form(room_import.column_table.by_priority, ROOM_FILES, translate),
            buildings=_building_rows(room_import.rooms),
            effects=effects,
            seq=history.seq,
            losing=losing,
            changes=changes,
            notes=diagnostics_in_words(room_import.notes, translate),
            problems=diagnostics_in_words(room_import.problems, translate),
            is_operator=operator_principal(current_user(request)) is not None,
        )

    async def apply_room_list(request: Request) -> Response:
        form = await read_form(request)
        upload = uploads.get(request.path_params["key"])
        if upload is None or upload.room_import.catalog is None:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        names = [str(pair).partition(SEPARATOR) for pair in form.getlist("renombra")]
        renamed_rooms = tuple((old, new) for old, _, new in names if old and new)
        rooms = TermRoomList(upload.term, upload.room_import.catalog, renamed_rooms)
        losing = partial(requests_losing_rooms, follower.history, *rooms)
        displayed = losing(parse_displayed_seq(form, follower))
        if not set(losing()) <= set(displayed):
            return RedirectResponse(f"{request.url.path}?rechazo={CHANGED}", 303)
        action = PageAction(request, "gave a term its rooms", term=upload.term)
        try:
            rooms, steps = RoomListChange(follower.history, config, rooms).plan(all_terms="todos" in form)
        except TwoRoomNames as error:
            return await show_room_list(request, error.text(translations_for(request)), form)
        plan = plan_opening(
            action.person.actor, rooms, may_release=bool(displayed), transaction_id=upload.transaction_id
        )
        if steps and (problem := await rename_in_other_terms(request, sender, config, follower.history, steps, plan)):
            return await show_room_list(request, problem, form)
        answer = await action.send(sender, plan.command, plan.role)
        if answer is None or isinstance(answer, Res):
            return redirect_with_refusal(request.url.path, answer, translations_for(request))
        if upload.is_new_term:
            source = str(form.get("reglas", ""))
            if failure := await start_as_draft(request, sender, follower.history, upload.term, rooms.catalog, source):
                return failure
        if (answers := upload.room_import.answers_to_save) is not None:
            action = PageAction(request, "kept the answers for a room list", term=upload.term)
            answer = await action.send(sender, DirectoryRequest(str(uuid4()), answers), plan.role)
            if answer is None or (isinstance(answer, Res) and answer.status != ACCEPTED):
                return redirect_with_refusal(request.url.path, answer, translations_for(request))
        if not await add_rooms_to_years(request, sender, follower.history, upload.term):
            problem = translations_for(request)("room_names.year_not_updated", term=upload.term)
            return await show_room_list(request, problem, form)
        return RedirectResponse(day_url(upload.term, None), 303)

    return [
        PageRoute(PATH, show_terms_page, Access.STAFF),  # reached by a login or language switch after an upload error
        PageRoute(PATH, upload_room_list, Access.OPERATORS, methods=["POST"]),
        PageRoute(PATH + "/{key}", show_room_list, Access.STAFF),
        PageRoute(PATH + "/{key}", apply_room_list, Access.OPERATORS, methods=["POST"]),
        chooser.build_route(),
    ]


def _building_rows(rooms: Iterable[Room]) -> Sequence[tuple[str, int, int, int, str]]:
    """Return one row per building: its name, its classrooms, labs and joined rooms, and its capacity range."""
    counts: dict[str, Counter[str]] = {}
    seats: dict[str, set[int]] = {}
    for room in rooms:
        counts.setdefault(room.building, Counter())["joined" if room.parts else room.kind] += 1
        seats.setdefault(room.building, set()).add(room.seats)
    return [
        (name, count["classroom"], count["lab"], count["joined"], TO.join(map(str, sorted({min(sizes), max(sizes)}))))
        for (name, count), sizes in zip(counts.items(), seats.values(), strict=True)
    ]
