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
from ops.services.terms.term_rules import open_to_of, status_of
from ops.text.meeting_times import join_with_and
from ops.text.term_labels import term_label
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.year_steps import FailedYear, send_year_steps
from ops.web.form_edits import FormEdit
from ops.web.forms import read_form
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import BETWEEN_TERMS_PATH, url_with_query
from ops.web.views.localization import refusal_in_words
from ops.web.views.rules_form import (
    FIELD_GROUPS,
    find_rule_conflicts,
    format_rule_values,
    parse_rule_values,
    read_rules_edit,
)
from projections.rooms.history.store import RequestHistory


def build_routes(config: ClusterConfig, history: RequestHistory, sender: CommandSender) -> Sequence[PageRoute]:
    def render_form(request: Request, edit: FormEdit, errors: Mapping[str, str]) -> Response:
        return render_template(
            request,
            "rooms/between_terms.html",
            400 if errors else 200,
            edit=edit,
            errors=errors,
            statuses=STATUSES,
            saved_status=status_of(between_terms_rules(history)),
            gaps=list_gaps(history, today()),
            action=BETWEEN_TERMS_PATH,
            **FIELD_GROUPS,
        )

    def current_values(request: Request) -> dict[str, str]:
        rules = between_terms_rules(history)
        return format_rule_values(rules, status_of(rules._replace(published=True)), translations_for(request))

    async def show_form(request: Request) -> Response:
        return render_form(request, FormEdit(current_values(request), {}), {})

    async def save_rules(request: Request) -> Response:
        translate = translations_for(request)
        edit = read_rules_edit(await read_form(request), current_values(request))
        if edit.values["status"] not in STATUSES:
            raise HTTPException(400)
        fields, errors = parse_rule_values(edit.values, translate)
        changes = {name: value for name, value in fields.items() if name in edit.changes}
        if "status" in edit.changes:
            changes["open_to"] = open_to_of(edit.changes["status"])
        rules = between_terms_rules(history)._replace(**changes)
        errors |= {error.field: error.text(translate) for error in find_unknown_names(history, rules, today())}
        errors |= find_rule_conflicts(edit, translate)
        if errors:
            return render_form(request, edit, errors)
        try:
            steps = plan_between_terms_rules(history, config, signed_in_user(request).actor, changes, today())
        except InvalidInput as error:
            return render_form(request, edit, {"form": error.text(translate)})
        if failure := await send_year_steps(request, sender, "set term rules", steps):
            return render_form(request, edit, {"form": _describe_failure(failure, translate)})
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
