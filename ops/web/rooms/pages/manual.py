"""Internal: /ayuda, the guide for the reader's role and language, and the rest of the manual."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import FileResponse, RedirectResponse, Response

from ops.text.translations import LANGUAGES
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template
from ops.web.sessions import is_requester, preferred_language
from ops.web.views.manual import INDEX, Edition, list_files, render_page, translated_name
from ops.web.views.schedule_blocks import Audience

PATH: Final = "/ayuda"
_REGISTRAR_GUIDE: Final = "use/registrar.md"
_LECTURER_GUIDE: Final = "use/lecturer.md"
_STUDENT_GUIDE: Final = "use/student.md"


def build_routes() -> Sequence[PageRoute]:
    """Return the routes for signed-in people, who may read the whole manual."""

    async def serve(request: Request) -> Response:
        edition = _whole_manual()
        guide = _LECTURER_GUIDE if is_requester(request) else _REGISTRAR_GUIDE
        name = _requested_name(request, edition)
        if not name:
            return _redirect_to_guide(request, edition, guide)
        if not name.endswith(".md"):
            return _file_response(list_files()[name])
        return render_template(
            request,
            "rooms/manual.html",
            page=await run_in_threadpool(render_page, name, edition),
            layout="base.html",
            static_path="/static",
            index_url=None if name == INDEX else edition.url_of(INDEX),
            # Choosing another language returns to this address.
            here=PATH if name in _translations_of(guide) else edition.url_of(name),
        )

    return [PageRoute(PATH, serve, Access.SIGNED_IN), PageRoute(PATH + "/{name:path}", serve, Access.SIGNED_IN)]


def render_student_guide(request: Request, audience: Audience) -> Response:
    """Render the students' guide, which is the only page of the manual that visitors may read."""
    edition = Edition(audience.day_path + PATH, _translations_of(_STUDENT_GUIDE))
    name = _requested_name(request, edition)
    if not name:
        return _redirect_to_guide(request, edition, _STUDENT_GUIDE)
    return render_template(
        request,
        "rooms/manual.html",
        page=render_page(name, edition),
        audience=audience,
        layout=audience.layout,
        static_path=audience.static_path,
        index_url=None,
        here=edition.path,
    )


@cache
def _whole_manual() -> Edition:
    return Edition(PATH, frozenset(list_files()))


def _translations_of(guide: str) -> frozenset[str]:
    return frozenset(translated_name(guide, language) for language in LANGUAGES)


def _requested_name(request: Request, edition: Edition) -> str:
    """Return the file that the address names, or "" if it names none. Raises a 404 if the edition lacks it."""
    name: str = request.path_params.get("name", "")
    if name and name not in edition.names:
        raise HTTPException(404)
    return name


def _redirect_to_guide(request: Request, edition: Edition, guide: str) -> Response:
    """Redirect, so that the address of a section is the same for every reader."""
    return RedirectResponse(edition.url_of(translated_name(guide, preferred_language(request))), 303)


def _file_response(path: Path) -> Response:
    if path.suffix == ".webp":
        return FileResponse(path, media_type="image/webp")
    if path.suffix == ".csv":
        return FileResponse(path, media_type="text/csv", filename=path.name)
    return FileResponse(path, media_type="text/plain")
