"""/periodos/reglas: show and set a term's rules."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.imports.tables.cells import split_labels
from nodes.rooms.wire.messages import RulesRequest
from nodes.rooms.wire.schema import Res
from ops.services.term_rules import format_opening_hours, parse_opening_hours
from ops.services.term_warnings import term_warnings
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.first_steps import has_courses
from ops.web.rooms.pages.administration.term_dates import require_term
from ops.web.rooms.views.links import RULES_PATH, url_with_query
from ops.web.rooms.views.localization import refusal_in_words
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.term_rules import (
    ANSWER_DAYS,
    DAYS_AHEAD,
    EVERYONE,
    LONGEST_HOURS,
    NOTICE_HOURS,
    OPEN_TO,
    OPERATORS,
    PENDING_MAX,
    TermRules,
    matches_any_name,
)
from projections.rooms.history.store import RequestHistory

# The form's fields have the names of the fields of TermRules.
_NUMBERS: Final = {"notice_hours": NOTICE_HOURS, "answer_days": ANSWER_DAYS, "pending_max": PENDING_MAX}
_LIMITS: Final = {"longest_hours": LONGEST_HOURS, "days_ahead": DAYS_AHEAD}
_PUBLICATION: Final = {"default": None, "yes": True, "no": False}
_ROOM_LISTS: Final = ("request_rooms", "without_approval")


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender) -> Sequence[PageRoute]:
    history = follower.history

    def render_form(request: Request, term: str, values: Mapping[str, str], errors: Mapping[str, str]) -> Response:
        return render_template(
            request,
            "rooms/term_rules.html",
            400 if errors else 200,
            term=term,
            values=values,
            errors=errors,
            has_rules=history.rules(term) is not None,
            audiences=OPEN_TO,
            numbers=_NUMBERS | _LIMITS,
            optional=_LIMITS,
            publication_choices=_PUBLICATION,
            is_published=history.is_published(term),
            warnings=list(term_warnings(history, term, translations_for(request))),
            room_lists=_ROOM_LISTS,
        )

    async def show_form(request: Request) -> Response:
        term = require_term(request, map_builder)
        rules = history.rules(term) or _propose_rules(history, term)
        return render_form(request, term, _form_values(rules, translations_for(request)), {})

    async def save_rules(request: Request) -> Response:
        term = require_term(request, map_builder)
        form, translate = await read_form(request), translations_for(request)
        values = {name: clean_text(str(form.get(name, ""))) for name in TermRules._fields}
        fields, errors = _parse_form(values, map_builder.catalog(term), translate)
        if errors:
            return render_form(request, term, values, errors)
        command = RulesRequest(str(uuid4()), term, **fields)
        reply = await PageAction(request, "set term rules", term=term).send(sender, command)
        if reply is None or isinstance(reply, Res):
            problem = translate("terms.unknown") if reply is None else refusal_in_words(reply, translate)
            return render_form(request, term, values, {"form": problem})
        return RedirectResponse(url_with_query(RULES_PATH, {"periodo": term, "hecho": "1"}), 303)

    return [
        PageRoute(RULES_PATH, show_form, Access.OPERATORS),
        PageRoute(RULES_PATH, save_rules, Access.OPERATORS, methods=["POST"]),
    ]


def _propose_rules(history: RequestHistory, term: str) -> TermRules:
    """Return the latest term's rules, or else strict ones. Nobody should take rooms before the timetable has them."""
    latest = next(filter(None, map(history.rules, reversed(history.terms))), TermRules(lock_past=True))
    return latest._replace(open_to=EVERYONE if has_courses(history, term) else OPERATORS)


def _form_values(rules: TermRules, translate: Translations) -> dict[str, str]:
    values = {name: str(getattr(rules, name)) for name in ("open_to", *_NUMBERS)}
    values |= {name: ", ".join(getattr(rules, name)) for name in _ROOM_LISTS}
    values |= {name: str(getattr(rules, name) or "") for name in _LIMITS}
    values["published"] = "default"
    values["hours"] = format_opening_hours(rules.hours, translate.table("short_days"))
    values["lock_past"] = "1" if rules.lock_past else ""
    return values


def _parse_form(
    values: Mapping[str, str], catalog: Catalog, translate: Translations
) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the fields of the rules, and a message for each invalid one."""
    if values["open_to"] not in OPEN_TO:
        raise HTTPException(400)
    fields: dict[str, Any] = {"open_to": values["open_to"], "lock_past": bool(values["lock_past"])}
    errors = {}
    fields["published"] = _PUBLICATION.get(values["published"])
    if fields["published"] is False and values["open_to"] == EVERYONE:
        errors["form"] = translate("term_rules.cannot_hide")
    try:
        fields["hours"] = parse_opening_hours(values["hours"])
    except ValueError:
        errors["hours"] = translate("term_rules.bad_hours")
    for name, allowed in (_NUMBERS | _LIMITS).items():
        if name in _LIMITS and not values[name]:
            fields[name] = 0
        elif values[name] in map(str, allowed):
            fields[name] = int(values[name])
        else:
            errors[name] = translate("term_rules.bad_number", least=allowed[0], most=allowed[-1])
    for name in _ROOM_LISTS:
        fields[name] = tuple(split_labels(values[name]))
        for label in fields[name]:
            if not any(matches_any_name(room, [label]) for room in catalog.current_rooms):
                errors[name] = translate("term_rules.no_such_room", name=label)
    return fields, errors
