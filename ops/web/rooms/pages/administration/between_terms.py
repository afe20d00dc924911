"""/periodos/reglas/entre-periodos: show and set the status and the rules of the time between terms."""

from collections.abc import Mapping, Sequence

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import today
from ops.services.errors import InvalidInput
from ops.services.terms.between_terms import (
    STATUSES,
    between_terms_rules,
    find_unknown_names,
    list_gaps,
    plan_between_terms_rules,
)
from ops.services.terms.term_rules import status_of, with_status
from ops.text.meeting_times import join_with_and
from ops.text.term_labels import term_label
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.year_steps import FailedYear, send_year_steps
from ops.web.forms import read_form
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import BETWEEN_TERMS_PATH, url_with_query
from ops.web.views.localization import refusal_in_words
from ops.web.views.rules_form import FIELD_GROUPS, format_rule_values, parse_rule_values, read_rule_values
from projections.rooms.history.store import RequestHistory


def build_routes(config: ClusterConfig, history: RequestHistory, sender: CommandSender) -> Sequence[PageRoute]:
    def render_form(request: Request, values: Mapping[str, str], errors: Mapping[str, str]) -> Response:
        return render_template(
            request,
            "rooms/between_terms.html",
            400 if errors else 200,
            values=values,
            errors=errors,
            statuses=STATUSES,
            saved_status=status_of(between_terms_rules(history)),
            gaps=list_gaps(history, today()),
            action=BETWEEN_TERMS_PATH,
            **FIELD_GROUPS,
        )

    async def show_form(request: Request) -> Response:
        rules = between_terms_rules(history)
        status = status_of(rules._replace(published=True))
        values = format_rule_values(rules, translations_for(request)) | {"status": status, "shown_status": status}
        return render_form(request, values, {})

    async def save_rules(request: Request) -> Response:
        translate = translations_for(request)
        values = read_rule_values(await read_form(request))
        if values["status"] not in STATUSES:
            raise HTTPException(400)
        fields, errors = parse_rule_values(values, translate)
        rules = between_terms_rules(history)._replace(**fields)
        # Someone else may have changed the status since the form was shown.
        if values["status"] != values["shown_status"]:
            rules = with_status(rules, values["status"])
        errors |= {error.field: error.text(translate) for error in find_unknown_names(history, rules, today())}
        if errors:
            return render_form(request, values, errors)
        try:
            steps = plan_between_terms_rules(history, config, signed_in_user(request).actor, rules, today())
        except InvalidInput as error:
            return render_form(request, values, {"form": error.text(translate)})
        if failure := await send_year_steps(request, sender, "set term rules", steps):
            return render_form(request, values, {"form": _describe_failure(failure, translate)})
        return RedirectResponse(url_with_query(BETWEEN_TERMS_PATH, {"hecho": "1"}), 303)

    return [
        PageRoute(BETWEEN_TERMS_PATH, show_form, Access.OPERATORS),
        PageRoute(BETWEEN_TERMS_PATH, save_rules, Access.OPERATORS, methods=["POST"]),
    ]


def _describe_failure(failure: FailedYear, translate: Translations) -> str:
    sentences = []
    if failure.done_years:
        labels = [term_label(year, translate, with_dates=True) for year in failure.done_years]
        sentences.append(translate("between_terms.saved_for", labels=join_with_and(labels, translate)))
    label = term_label(failure.year, translate, with_dates=True)
    if failure.refusal is None:
        sentences.append(translate("between_terms.unanswered", label=label))
    else:
        sentences += [translate("between_terms.refused", label=label), refusal_in_words(failure.refusal, translate)]
    return " ".join([*sentences, translate("between_terms.save_again")])
