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
    plan_rules_edit,
    propose_rules,
    status_of,
)
from ops.services.terms.term_warnings import term_warnings
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.form_edits import FormEdit
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.term_dates import require_term
from ops.web.rooms.pages.schedules import public_timetable
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.links import BETWEEN_TERMS_PATH, RULES_PATH, absolute_url, is_local_address, url_with_query
from ops.web.views.localization import refusal_in_words
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.rules_form import (
    FIELD_GROUPS,
    find_rule_conflicts,
    format_rule_values,
    parse_rule_values,
    read_rules_edit,
)
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.queries.years import is_year


def build_routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender
) -> Sequence[PageRoute]:
    history = follower.history

    def render_form(request: Request, term: str, edit: FormEdit, errors: Mapping[str, str]) -> Response:
        return render_template(
            request,
            "rooms/term_rules.html",
            400 if errors else 200,
            term=term,
            edit=edit,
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

    def current_values(request: Request, rules: TermRules | None) -> dict[str, str]:
        return format_rule_values(rules or propose_rules(history), status_of(rules), translations_for(request))

    async def show_form(request: Request) -> Response:
        term = require_term(request, map_builder)
        if is_year(history, term):
            return RedirectResponse(BETWEEN_TERMS_PATH, 303)
        rules = history.rules(term)
        proposal = {}
        if term not in history.terms:  # saving creates the term
            proposal["status"] = "draft"
        elif "publicar" in request.query_params and rules is not None and not rules.is_published:
            proposal["status"] = status_of(rules._replace(published=True))
        return render_form(request, term, FormEdit(current_values(request, rules), proposal), {})

    async def save_rules(request: Request) -> Response:
        term = require_term(request, map_builder)
        translate = translations_for(request)
        form = await read_form(request)
        rules = history.rules(term)
        edit = read_rules_edit(form, current_values(request, rules))
        fields, errors = parse_rule_values(edit.values, translate)
        if rules is not None:  # otherwise the user also accepts the proposed values
            fields = {name: value for name, value in fields.items() if name in edit.changes}
        new_status = None if is_year(history, term) else edit.changes.get("status")  # a year has no status
        if new_status is not None and new_status not in STATUSES:
            raise HTTPException(400)
        action = PageAction(request, "set term rules", term=term)
        plan = plan_rules_edit(action.person.actor, term, rules, fields, new_status)
        for error in find_rule_errors(plan.command, map_builder.catalog(term)):
            errors[error.field] = error.text(translate)
        try:  # saving opens a new term, for which the configuration may have dates
            check_term_dates(history, config, term)
        except TwoRoomNames as error:
            errors["form"] = error.text(translate)
        errors |= find_rule_conflicts(edit, translate)
        if errors:
            return render_form(request, term, edit, errors)
        reply = await action.send(sender, plan.command, plan.role)
        if reply is None or isinstance(reply, Res):
            problem = translate("terms.unknown") if reply is None else refusal_in_words(reply, translate)
            return render_form(request, term, edit, {"form": problem})
        return RedirectResponse(url_with_query(RULES_PATH, {"periodo": term, "hecho": "1"}), 303)

    return [
        PageRoute(RULES_PATH, show_form, Access.OPERATORS),
        PageRoute(RULES_PATH, save_rules, Access.OPERATORS, methods=["POST"]),
    ]
