"""/periodos/reglas: show and set a term's rules."""

from collections.abc import Mapping, Sequence

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.services.terms.name_conflicts import TwoRoomNames, check_term_dates
from ops.services.terms.term_rules import (
    STATUSES,
    find_rule_errors,
    plan_rules,
    propose_rules,
    status_of,
)
from ops.services.terms.term_warnings import term_warnings
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.term_dates import require_term
from ops.web.rooms.pages.schedules import public_timetable
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.links import BETWEEN_TERMS_PATH, RULES_PATH, absolute_url, is_local_address, url_with_query
from ops.web.views.localization import refusal_in_words
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.rules_form import FIELD_GROUPS, format_rule_values, parse_rule_values, read_rule_values
from projections.rooms.queries.years import is_year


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
            warnings=list(term_warnings(history, term, translations_for(request))),
            is_published=history.is_published(term),
            is_timetable_public=config.web.public_timetable,
            timetable_url=absolute_url(request, public_timetable.PATH),
            is_local=is_local_address(request),
            **FIELD_GROUPS,
        )

    async def show_form(request: Request) -> Response:
        term = require_term(request, map_builder)
        if is_year(history, term):
            return RedirectResponse(BETWEEN_TERMS_PATH, 303)
        rules = history.rules(term) or propose_rules(history)
        values = format_rule_values(rules, translations_for(request))
        values["shown_status"] = status_of(history.rules(term))
        values["status"] = values["shown_status"] if term in history.terms else "draft"  # saving creates the term
        if "publicar" in request.query_params and not history.is_published(term):
            values["status"] = status_of(rules._replace(published=True))
        return render_form(request, term, values, {})

    async def save_rules(request: Request) -> Response:
        term = require_term(request, map_builder)
        translate = translations_for(request)
        values = read_rule_values(await read_form(request))
        fields, errors = parse_rule_values(values, translate)
        if is_year(history, term):  # a year has no status
            new_status = None
        elif values["status"] in STATUSES:
            # Someone else may have changed the status since the form was shown.
            new_status = None if values["status"] == values["shown_status"] else values["status"]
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
