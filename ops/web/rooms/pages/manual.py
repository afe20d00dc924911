"""Internal: /ayuda, the guide for the reader's role and language, and the rest of the manual."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import FileResponse, Response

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
        name = _requested_name(request, edition, _LECTURER_GUIDE if is_requester(request) else _REGISTRAR_GUIDE)
        if not name.endswith(".md"):
            media_type = "image/webp" if name.endswith(".webp") else "text/plain"
            return FileResponse(list_files()[name], media_type=media_type)
        return render_template(
            request,
            "rooms/manual.html",
            page=await run_in_threadpool(render_page, name, edition),
            layout="base.html",
            static_path="/static",
            index_url=None if name == INDEX else edition.url_of(INDEX),
        )

    return [PageRoute(PATH, serve, Access.SIGNED_IN), PageRoute(PATH + "/{name:path}", serve, Access.SIGNED_IN)]


def render_student_guide(request: Request, audience: Audience) -> Response:
    """Render the students' guide, which is the only page of the manual that visitors may read."""
    names = frozenset(translated_name(_STUDENT_GUIDE, language) for language in LANGUAGES)
    edition = Edition(audience.day_path + PATH, names)
    return render_template(
        request,
        "rooms/manual.html",
        page=render_page(_requested_name(request, edition, _STUDENT_GUIDE), edition),
        audience=audience,
        layout=audience.layout,
        static_path=audience.static_path,
        index_url=None,
    )


@cache
def _whole_manual() -> Edition:
    return Edition(PATH, frozenset(list_files()))


def _requested_name(request: Request, edition: Edition, guide: str) -> str:
    """Return the file that the address names, or else `guide` in the reader's language."""
    name: str = request.path_params.get("name") or translated_name(guide, preferred_language(request))
    if name not in edition.names:
        raise HTTPException(404)
    return name
