"""/periodos/lista, which reads an uploaded room list and leads to its preview."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from urllib.parse import parse_qs

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.config.cluster import ClusterConfig
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.rooms import read_rooms
from ops.services.errors import InvalidInput
from ops.services.terms.opening import (
    check_name_is_not_reserved,
    find_source_term,
)
from ops.web.actions.uploads import estimate_parsed_bytes
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.pending_lists import PATH, CatalogUpload, PendingLists
from ops.web.rooms.pages.uploads.import_columns import ROOM_FILES, ColumnChooser
from ops.web.routes import Access, PageRoute
from ops.web.server import translations_for
from ops.web.views.localization import (
    import_error_in_words,
    sheet_names_from_form,
)


def build_routes(
    follower: LogFollower,
    config: ClusterConfig,
    pending_lists: PendingLists,
    show_terms_page: Callable[..., Awaitable[Response]],
) -> Sequence[PageRoute]:
    """Return the routes of the upload. `show_terms_page` renders the page with its form."""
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
                encoding=file.encoding,
                columns=file.columns,
                sheets=file.sheets,
                faculties=config.faculty_names(),
                answers=file.answers,
                directory=follower.history.directory,
            )
        except InvalidImportFile as invalid:
            problem = f"{file.name}: {import_error_in_words(invalid, translate)}"
            return chooser.render_correctable_error(request, file, invalid) or await show_again(error=problem)
        catalog_upload = CatalogUpload(
            term=term,
            name=file.name,
            room_import=room_import,
            review=chooser.store_for_review(file, room_import),
            is_new_term=term not in follower.history.terms,
            is_first_list=not find_source_term(follower.history),
            earlier_form=parse_qs(str(form.get("pendientes", ""))),
            read_seq=follower.history.seq,
        )
        row_count = len(room_import.rooms) + len(room_import.problems)
        key = pending_lists.store(catalog_upload, estimate_parsed_bytes(file.data, row_count))
        return RedirectResponse(f"{PATH}/{key}{'?sin_reglas=1' if 'sin_reglas' in form else ''}", 303)

    return [
        PageRoute(PATH, show_terms_page, Access.STAFF),  # reached by a login or language switch after an upload error
        PageRoute(PATH, upload_room_list, Access.OPERATORS, methods=["POST"]),
        chooser.build_route(),
    ]
