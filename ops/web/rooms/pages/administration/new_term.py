"""/periodos/nuevo: open a term with the rooms and rules of the last one."""

from collections.abc import Sequence
from functools import partial
from typing import Final

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.services.errors import InvalidInput
from ops.services.server_requests import is_refused_by_earlier_release
from ops.services.terms.list_commands import is_stale_list, plan_room_lists
from ops.services.terms.name_conflicts import TwoRoomNames, conflict_in_words
from ops.services.terms.opening import TermRoomList, check_new_term_name, find_source_term
from ops.services.terms.term_lists import plan_term_lists
from ops.services.terms.years import with_year_additions
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.rooms.pages.administration import term_dates
from ops.web.rooms.pages.administration.drafts import start_as_draft
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.links import url_with_query
from ops.web.views.localization import refusal_in_words
from projections.rooms.history.store import RequestHistory

PATH: Final = "/periodos/nuevo"


def build_routes(config: ClusterConfig, history: RequestHistory, sender: CommandSender) -> Sequence[PageRoute]:
    def render_form(request: Request, name: str = "", error: str = "", *, copies_rules: bool = True) -> Response:
        source = history.terms.get(find_source_term(history))
        return render_template(
            request,
            "rooms/new_term.html",
            400 if error else 200,
            name=name,
            error=error,
            source=source,
            has_rules=source is not None and history.rules(source.name) is not None,
            copies_rules=copies_rules,
        )

    async def show_form(request: Request) -> Response:
        return render_form(request)

    async def open_term(request: Request) -> Response:
        form = await read_form(request)
        translate = translations_for(request)
        name = clean_text(str(form.get("periodo", "")))
        source = str(form.get("origen", ""))
        show_error = partial(render_form, request, name, copies_rules="reglas" in form)
        try:
            check_new_term_name(history, name)
        except InvalidInput as error:
            return show_error(error.text(translate))
        query = {"periodo": name}
        if source not in history.terms:
            if "reglas" not in form and history.rules(find_source_term(history)):
                query["sin_reglas"] = "1"
            return RedirectResponse(url_with_query("/periodos", query) + "#import-rooms", 303)

        action = PageAction(request, "gave a term its rooms", term=name)
        catalog = history.terms[source].catalog
        try:  # the configuration may have dates for the term
            rooms = plan_term_lists(history, config, TermRoomList(name, catalog), later_terms=False).own
        except TwoRoomNames as error:
            return show_error(f"{conflict_in_words(error.conflict, translate)} {translate('new_term.two_names')}")
        except InvalidInput as error:
            return show_error(error.text(translate))
        plan = plan_room_lists(history, action.person.actor, with_year_additions(history, config, rooms))
        reply = await action.send(sender, plan.command, plan.role)
        if is_stale_list(reply) and name in history.terms:
            return show_error(translate("new_term.exists", term=name))
        if is_refused_by_earlier_release(reply):
            return show_error(translate("room_lists.needs_upgrade"))
        if reply is None or isinstance(reply, Res):
            return show_error(translate("terms.unknown") if reply is None else refusal_in_words(reply, translate))

        rules_source = source if "reglas" in form else ""
        failure = await start_as_draft(request, sender, history, name, rooms.catalog, rules_source)
        return failure or RedirectResponse(url_with_query(term_dates.PATH, query), 303)

    return [
        PageRoute(PATH, show_form, Access.OPERATORS),
        PageRoute(PATH, open_term, Access.OPERATORS, methods=["POST"]),
    ]
