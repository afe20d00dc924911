"""/periodos/archivos/KEY: download a stored file, or that of a preview, with each row's current room."""

from collections.abc import Sequence
from pathlib import PurePath
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from ops.lists.files.diagnostics import InvalidImportFile
from ops.services.imports.row_matching import TermRequests
from ops.services.imports.write_back import copy_file_with_rooms
from ops.text.diagnostics import diagnostics_in_words
from ops.web.actions.commands import operator_principal
from ops.web.actions.import_archive import FileStore, ImportFile, StoredFile
from ops.web.actions.imports import ImportJob
from ops.web.actions.uploads import Uploads
from ops.web.authentication import SignedInUser
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import run_download_in_worker, translations_for
from ops.web.sessions import current_user
from ops.web.views.downloads import attachment_response
from ops.web.views.localization import import_error_in_words

PATH: Final = "/periodos/archivos"


def may_download(person: SignedInUser | None, file: StoredFile) -> bool:
    """Return whether the user is an operator or could have sent the file. Its other columns may be confidential."""
    owners = map(principals.program, file.faculty_ids)
    return person is not None and (operator_principal(person) is not None or all(map(person.may_act_as, owners)))


async def downloadable_files(request: Request, store: FileStore) -> list[StoredFile]:
    return [file for file in await run_in_threadpool(store.list_files) if may_download(current_user(request), file)]


def build_routes(
    config: ClusterConfig, follower: LogFollower, store: FileStore, uploads: Uploads[ImportJob]
) -> Sequence[PageRoute]:
    """Return the route of the download."""

    def load_file(key: str) -> tuple[StoredFile, ImportFile] | None:
        if (job := uploads.get(key)) is None:
            return store.load(key)
        if job.file is None:  # it has been confirmed since the page was shown
            return store.load(job.stored_key or "")
        return StoredFile(key, job.term, job.name, sorted(job.faculty_ids), stored_us=0), job.file

    @run_download_in_worker
    def download_file_with_rooms(request: Request) -> Response:
        translate = translations_for(request)
        loaded = load_file(request.path_params["key"])
        if loaded is None:
            raise HTTPException(404, translate("copy.gone"))
        stored, file = loaded
        if not may_download(current_user(request), stored):
            raise HTTPException(403)
        if stored.term not in follower.history.terms:
            raise HTTPException(404, translate("rooms.no_term", term=stored.term))
        try:
            result = copy_file_with_rooms(
                file.data,
                TermRequests(follower.history, stored.term),
                config.faculty_names(),
                file.options,
                translate,
                lambda diagnostic: diagnostics_in_words([diagnostic], translate)[0],
                encoding=file.encoding,
            )
        except InvalidImportFile as error:
            raise HTTPException(400, f"{stored.name}: {import_error_in_words(error, translate)}") from None
        original = PurePath(stored.name)
        stem = original.stem.removesuffix(suffix := f" ({translate('copy.suffix')})")
        name = stem + suffix + (".xlsx" if result.copy.converted_to == "xlsx" else original.suffix)
        return attachment_response(name, result.copy.data, "application/octet-stream")

    return [PageRoute(PATH + "/{key}", download_file_with_rooms, Access.STAFF)]
