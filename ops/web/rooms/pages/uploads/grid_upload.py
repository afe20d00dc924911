"""/pedir/examenes: upload an exam grid or a make-up day. It leads to the preview of an import."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData
from starlette.requests import Request
from starlette.responses import Response

from es.name_validation import clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables
from ops.services.grids.grid_list import GRID_RELEASE_LIMIT, GridList, build_grid_list, read_grid_list
from ops.services.imports.log_access import ImportLog
from ops.web.actions.followed_log import FollowedLog
from ops.web.actions.imports import ImportJob, actor_of
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.uploads.import_columns import ColumnChooser
from ops.web.rooms.pages.uploads.import_values import FileKind
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.localization import import_error_in_words
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.queries.years import is_year

PATH: Final = "/pedir/examenes"

type StartPreview = Callable[[Request, ImportJob, FormData], Awaitable[Response]]


class GridPages:
    """Only operators may upload a grid, because it applies to the classes of all faculties."""

    def __init__(
        self, config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, start_preview: StartPreview
    ) -> None:
        self._config = config
        self._follower = follower
        self._map_builder = map_builder
        self._start_preview = start_preview
        self._chooser = ColumnChooser(FileKind(PATH, (), ()))  # it only asks for a file's encoding

    def build_routes(self) -> Sequence[PageRoute]:
        return [
            PageRoute(PATH, self.show_form, Access.OPERATORS),
            PageRoute(PATH, self.handle_upload, Access.OPERATORS, methods=["POST"]),
        ]

    async def show_form(self, request: Request) -> Response:
        return self._render_form(request, request.query_params.get("periodo") or self._map_builder.preselected_term)

    def _render_form(self, request: Request, term: str, list_name: str = "", error: str = "") -> Response:
        terms = [name for name in self._map_builder.terms(term) if not is_year(self._follower.history, name)]
        values = {"terms": terms, "term": term, "list_name": list_name, "error": error}
        return render_template(request, "rooms/grid_upload.html", 400 if error else 200, **values)

    async def handle_upload(self, request: Request) -> Response:
        fields = await read_form(request, accepts_file=True)
        translate = translations_for(request)
        term = str(fields.get("periodo", ""))
        term = term if self._map_builder.has_term(term) else self._map_builder.preselected_term
        list_name = clean_text(str(fields.get("lista", "")))
        refuse = partial(self._render_form, request, term, list_name)
        if (file := await self._chooser.read_uploaded_file(request, fields)) is None:
            return refuse(translate("lists.no_file"))
        if list_name and not is_name(list_name):
            return refuse(translate("imports.bad_list_name"))
        log = FollowedLog(self._config, self._follower, get_site_context(request).download_workers)
        try:
            source = await run_in_threadpool(read_candidate_tables, file.data, encoding=file.encoding)
            grid_list = await run_in_threadpool(read_grid_list, log.query_in_child, term, source, list_name)
        except InvalidImportFile as error:
            encoding_page = self._chooser.render_correctable_error(request, file, error)
            return encoding_page or refuse(f"{file.name}: {import_error_in_words(error, translate)}")
        return await self._preview(request, log, grid_list, file.name)

    async def preview_as_other_list(self, request: Request, job: ImportJob, typed_name: str) -> Response:
        """Redirect to a new preview of a job's grid, under another name."""
        assert job.grid_list is not None
        translate = translations_for(request)
        if not is_name(name := clean_text(typed_name)):
            return self._render_form(request, job.term, name, translate("imports.bad_list_name"))
        build = partial(build_grid_list, job.log.query_in_child, job.term, job.grid_list.calendar, job.grid_list.grid)
        try:
            grid_list = await run_in_threadpool(build, name)
        except InvalidImportFile as error:
            return self._render_form(request, job.term, name, f"{job.name}: {import_error_in_words(error, translate)}")
        return await self._preview(request, job.log, grid_list, job.name)

    async def _preview(self, request: Request, log: ImportLog, grid_list: GridList, file_name: str) -> Response:
        parsed_file = await run_in_threadpool(grid_list.to_import)
        job = ImportJob(
            log,
            self._config,
            actor_of(current_user(request)),
            grid_list.term,
            parsed_file,
            ImportOptions(again=True, replaces=None, list_name=grid_list.name, releases_missing=True),
            release_limit=GRID_RELEASE_LIMIT,
            name=file_name,
            file_as_read=parsed_file,
            grid_list=grid_list,
        )
        return await self._start_preview(request, job, FormData())
