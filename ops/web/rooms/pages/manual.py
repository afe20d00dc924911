"""/ayuda, the guide for the reader's role and language, and the rest of the manual."""

from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import FileResponse, RedirectResponse, Response

from ops.text.translations import LANGUAGES
from ops.web.authentication import SignedInUser
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template
from ops.web.sessions import preferred_language, signed_in_user
from ops.web.views.manual import INDEX, Edition, list_files, page_name_for, render_page, topic_of
from ops.web.views.schedule_blocks import Audience

PATH: Final = "/ayuda"
_REGISTRAR_GUIDE: Final = "use/registrar"
_COORDINATOR_GUIDE: Final = "use/coordinator"
_LECTURER_GUIDE: Final = "use/lecturer"
_STUDENT_GUIDE: Final = "use/student"


def build_routes() -> Sequence[PageRoute]:
    """Return the routes for signed-in people, who may read the whole manual."""

    async def serve(request: Request) -> Response:
        edition = _whole_manual()
        name = request.path_params.get("name") or _guide_for(signed_in_user(request))
        if name not in edition.names:
            return _redirect_to_page(request, edition, topic=name)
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
            here=edition.url_of(topic_of(name)),
        )

    return [PageRoute(PATH, serve, Access.SIGNED_IN), PageRoute(PATH + "/{name:path}", serve, Access.SIGNED_IN)]


def render_student_guide(request: Request, audience: Audience) -> Response:
    """Render the students' guide, which is the only page of the manual that visitors may read."""
    names = frozenset(page_name_for(_STUDENT_GUIDE, language) for language in LANGUAGES)
    edition = Edition(audience.day_path + PATH, names)
    name = request.path_params.get("name") or _STUDENT_GUIDE
    if name not in edition.names:
        return _redirect_to_page(request, edition, topic=name)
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


def _guide_for(person: SignedInUser) -> str:
    if person.is_requester:
        return _LECTURER_GUIDE
    return _REGISTRAR_GUIDE if person.operator else _COORDINATOR_GUIDE


@cache
def _whole_manual() -> Edition:
    return Edition(PATH, frozenset(list_files()))


def _redirect_to_page(request: Request, edition: Edition, topic: str) -> Response:
    """Redirect to a topic's page in the reader's language. The addresses of its sections are then the same for all."""
    name = page_name_for(topic, preferred_language(request))
    if name not in edition.names:
        raise HTTPException(404)
    return RedirectResponse(edition.url_of(name), 303)


def _file_response(path: Path) -> Response:
    if path.suffix == ".webp":
        return FileResponse(path, media_type="image/webp")
    if path.suffix == ".csv":
        return FileResponse(path, media_type="text/csv", filename=path.name)
    return FileResponse(path, media_type="text/plain")
