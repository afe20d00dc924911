"""/periodos/retiradas, which offers to close the rooms that a saved list has removed."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import today
from ops.services.terms.removed_rooms import propose_closures
from ops.text.dates import date_with_year_in_words
from ops.text.translations import Translations
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.links import day_url, url_with_query
from projections.rooms.history.store import RequestHistory

PATH: Final = "/periodos/retiradas"


class ClosureOffer(NamedTuple):
    """Removed rooms, and the link to the form that closes them."""

    rooms: Sequence[str]
    label: str
    url: str


def closure_offers(
    history: RequestHistory, config: ClusterConfig, term: str, removed_rooms: Sequence[str], translate: Translations
) -> list[ClosureOffer]:
    offers = []
    for closure in propose_closures(history, config, term, removed_rooms, today()):
        label = translate(
            "removed_rooms.close",
            count=len(closure.rooms),
            first=date_with_year_in_words(closure.first, translate),
            last=date_with_year_in_words(closure.last, translate),
        )
        fields = {
            "periodo": closure.term,
            "accion": "cerrar",
            "aula": closure.rooms,
            "desde": str(closure.first),
            "hasta": str(closure.last),
        }
        offers.append(ClosureOffer(closure.rooms, label, url_with_query("/aulas/corregir", fields)))
    return offers


def url_after_saving(history: RequestHistory, config: ClusterConfig, term: str, removed_rooms: Sequence[str]) -> str:
    """Return this page's URL if a removed room can still be booked, and otherwise that of the term's calendar."""
    closures = propose_closures(history, config, term, removed_rooms, today())
    rooms = [room for closure in closures for room in closure.rooms]
    return url_with_query(PATH, {"periodo": term, "aula": rooms}) if rooms else day_url(term, None)


def build_routes(config: ClusterConfig, history: RequestHistory) -> Sequence[PageRoute]:
    async def show_offers(request: Request) -> Response:
        translate = translations_for(request)
        term = request.query_params.get("periodo", "")
        if term not in history.terms:
            raise HTTPException(404, translate("rooms.no_term", term=term))
        offers = closure_offers(history, config, term, request.query_params.getlist("aula"), translate)
        return render_template(request, "rooms/removed_rooms.html", offers=offers, calendar_url=day_url(term, None))

    return [PageRoute(PATH, show_offers, Access.OPERATORS)]
