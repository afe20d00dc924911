"""The suggestions on the start page while `aulario tour` runs."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.config.directory import tour_list_path
from ops.web.actions.commands import CLOSE, operator_principal
from ops.web.authentication import SignedInUser
from ops.web.routes import Access, PageRoute
from ops.web.server import translations_for
from ops.web.views.downloads import attachment_response
from ops.web.views.links import BOOKING_PATH, request_url, url_with_query
from projections.rooms.queries.overview import Overview

LIST_PATH: Final = "/ejemplos/cambios.csv"


def build_routes(directory: Path) -> Sequence[PageRoute]:
    """Return the route of the tour's changed course list."""

    async def download_changed_list(request: Request) -> Response:
        try:
            content = tour_list_path(directory).read_bytes()
        except FileNotFoundError:
            raise HTTPException(404) from None
        return attachment_response(translations_for(request)("today.tour.file_name"), content, "text/csv")

    return [PageRoute(LIST_PATH, download_changed_list, Access.STAFF)]


def tour_links(directory: Path, person: SignedInUser | None, overview: Overview) -> dict[str, str]:
    """Return the URL of each suggestion by its translation key. There are none outside a tour, or for non-operators."""
    if operator_principal(person) is None or not tour_list_path(directory).exists():
        return {}
    query = {"periodo": overview.term}
    denied = [section.request for section in overview.pending.sections if section.is_denied]
    links = {"place": request_url(denied[0])} if denied else {"book": url_with_query(BOOKING_PATH, query)}
    return links | {
        "close": url_with_query("/aulas/corregir", query | {"accion": CLOSE}),
        "import": url_with_query("/pedir/lista", query),
        "failover": "/sistema",
    }
