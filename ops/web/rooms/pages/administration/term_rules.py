"""/periodos/reglas: show and set a term's rules."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.schema import Res
from ops.lists.tables.cells import split_labels
from ops.services.terms.name_conflicts import TwoRoomNames, check_term_dates
from ops.services.terms.term_rules import (
    STATUSES,
    find_rule_errors,
    format_opening_hours,
    parse_opening_hours,
    plan_rules,
    propose_rules,
    status_of,
)
from ops.services.terms.term_warnings import term_warnings
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.term_dates import require_term
from ops.web.rooms.pages.schedules import public_timetable
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.links import RULES_PATH, absolute_url, is_local_address, url_with_query
from ops.web.views.localization import refusal_in_words
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.term_rules import (
    ANSWER_DAYS,
    DAYS_AHEAD,
    LONGEST_HOURS,
    NOTICE_HOURS,
    OPEN_TO,
    PENDING_MAX,
    TermRules,
)
from projections.rooms.queries.years import is_year

# The form's fields have the names of the fields of TermRules.
_NUMBERS: Final = {"notice_hours": NOTICE_HOURS, "answer_days": ANSWER_DAYS, "pending_max": PENDING_MAX}
_LIMITS: Final = {"longest_hours": LONGEST_HOURS, "days_ahead": DAYS_AHEAD}
_ROOM_LISTS: Final = ("request_rooms", "without_approval")


def build_routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender
) -> Sequence[PageRoute]:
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
            statuses=STATUSES,
            is_year=is_year(history, term),
            numbers=_NUMBERS | _LIMITS,
            optional=_LIMITS,
            warnings=list(term_warnings(history, term, translations_for(request))),
            room_lists=_ROOM_LISTS,
            is_published=history.is_published(term),
            is_timetable_public=config.web.public_timetable,
            timetable_url=absolute_url(request, public_timetable.PATH),
            is_local=is_local_address(request),
        )

    async def show_form(request: Request) -> Response:
        term = require_term(request, map_builder)
        rules = history.rules(term) or propose_rules(history)
        values = _form_values(rules, translations_for(request))
        values["shown_status"] = status_of(history.rules(term))
        values["status"] = values["shown_status"] if term in history.terms else "draft"  # saving creates the term
        if "publicar" in request.query_params and not history.is_published(term):
            values["status"] = status_of(rules._replace(published=True))
        return render_form(request, term, values, {})

    async def save_rules(request: Request) -> Response:
        term = require_term(request, map_builder)
        form = await read_form(request)
        translate = translations_for(request)
        values = {name: clean_text(str(form.get(name, ""))) for name in (*TermRules._fields, "status", "shown_status")}
        fields, errors = _parse_form(values, translate)
        if is_year(history, term):  # it stays published, and open only to operators
            new_status = None
        elif values["status"] in STATUSES:
            # Someone else may have changed the status since the form was shown.
            new_status = None if values["status"] == values["shown_status"] else values["status"]
        elif not values["status"] and values["open_to"] in OPEN_TO:  # the form of 0.5.0
            new_status = None
            fields |= {"open_to": values["open_to"], "published": {"yes": True, "no": False}.get(values["published"])}
        else:
            raise HTTPException(400)
        action = PageAction(request, "set term rules", term=term)
        plan = plan_rules(action.person.actor, term, fields, new_status)
        for error in find_rule_errors(plan.command, map_builder.catalog(term)):
            errors[error.field] = error.text(translate)
        try:  # saving opens a new term, for which the configuration may have dates
            check_term_dates(history, config, term)
        except TwoRoomNames as error:
            errors["form"] = error.text(translate)
        if errors:
            return render_form(request, term, values, errors)
        reply = await action.send(sender, plan.command, plan.role)
        if reply is None or isinstance(reply, Res):
            problem = translate("terms.unknown") if reply is None else refusal_in_words(reply, translate)
            return render_form(request, term, values, {"form": problem})
        return RedirectResponse(url_with_query(RULES_PATH, {"periodo": term, "hecho": "1"}), 303)

    return [
        PageRoute(RULES_PATH, show_form, Access.OPERATORS),
        PageRoute(RULES_PATH, save_rules, Access.OPERATORS, methods=["POST"]),
    ]


def _form_values(rules: TermRules, translate: Translations) -> dict[str, str]:
    values = {name: str(getattr(rules, name)) for name in _NUMBERS}
    values |= {name: ", ".join(getattr(rules, name)) for name in _ROOM_LISTS}
    values |= {name: str(getattr(rules, name) or "") for name in _LIMITS}
    values["hours"] = format_opening_hours(rules.hours, translate.table("short_days"))
    values["lock_past"] = "1" if rules.lock_past else ""
    return values


def _parse_form(values: Mapping[str, str], translate: Translations) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the fields of the rules, and a message for each invalid one."""
    fields: dict[str, Any] = {"lock_past": bool(values["lock_past"])}
    errors = {}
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
    return fields, errors
