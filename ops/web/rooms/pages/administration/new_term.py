"""/periodos/nuevo: open a term with the rooms and rules of the last one."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final
from uuid import uuid4

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.rooms.wire.messages import RulesRequest
from nodes.rooms.wire.schema import OpenRequest, Res
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.rooms.pages.administration import term_dates
from ops.web.rooms.views.links import RULES_PATH, url_with_query
from ops.web.rooms.views.localization import refusal_in_words
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import find_similar_term
from projections.rooms.domain.term_rules import OPERATORS, TermRules
from projections.rooms.history.store import RequestHistory

PATH: Final = "/periodos/nuevo"


def find_source_term(history: RequestHistory) -> str:
    """Return the term whose rooms and rules a new one is offered, or ""."""
    return next((term.name for term in reversed(history.terms.values()) if not term.catalog.is_sample), "")


async def copy_rules(request: Request, sender: CommandSender, rules: TermRules, term: str, catalog: Catalog) -> bool:
    """Give a new term these rules, without the names that its rooms lack. Return whether that succeeded."""
    unmatched_names = rules.unmatched_names(catalog)
    rules = rules._replace(
        open_to=OPERATORS,  # nobody else should take rooms before the timetable has them
        published=None,
        request_rooms=tuple(name for name in rules.request_rooms if name not in unmatched_names),
        without_approval=tuple(name for name in rules.without_approval if name not in unmatched_names),
    )
    command = RulesRequest(str(uuid4()), term, **rules._asdict())
    reply = await PageAction(request, "set term rules", term=term).send(sender, command)
    return reply is not None and not isinstance(reply, Res)


def build_routes(history: RequestHistory, sender: CommandSender) -> Sequence[PageRoute]:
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
        form, translate = await read_form(request), translations_for(request)
        name, source = clean_text(str(form.get("periodo", ""))), str(form.get("origen", ""))
        show_error = partial(render_form, request, name, copies_rules="reglas" in form)
        if find_name_error(name):
            return show_error(translate("new_term.bad_name"))
        if existing_term := find_similar_term(name, history.terms):
            return show_error(translate("new_term.exists", term=existing_term))
        query = {"periodo": name}
        if source not in history.terms:
            if "reglas" not in form and history.rules(find_source_term(history)):
                query["sin_reglas"] = "1"
            return RedirectResponse(url_with_query("/periodos", query) + "#import-rooms", 303)

        rooms = tuple(history.terms[source].catalog.current_rooms)
        command = OpenRequest(str(uuid4()), name, rooms, keeps_allocations=True)
        reply = await PageAction(request, "gave a term its rooms", term=name).send(sender, command)
        if reply is None or isinstance(reply, Res):
            return show_error(translate("terms.unknown") if reply is None else refusal_in_words(reply, translate))

        rules = history.rules(source) if "reglas" in form else None
        if rules and not await copy_rules(request, sender, rules, name, history.terms[source].catalog):
            return RedirectResponse(url_with_query(RULES_PATH, query), 303)  # that form proposes the same rules
        return RedirectResponse(url_with_query(term_dates.PATH, query), 303)

    return [
        PageRoute(PATH, show_form, Access.OPERATORS),
        PageRoute(PATH, open_term, Access.OPERATORS, methods=["POST"]),
    ]
