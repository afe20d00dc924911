"""What an import's preview says and offers if the list has single dates outside its term."""

from typing import NamedTuple

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import today
from ops.services.errors import InvalidInput
from ops.services.imports.other_term import OtherTerm, find_other_term, is_year_closed_to
from ops.services.plans import Actor
from ops.services.terms.between_terms import YearSteps
from ops.services.terms.years import Year, plan_year_opening
from ops.text.outside_dates import outside_dates_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.imports import ImportJob
from ops.web.actions.year_steps import send_year_steps
from ops.web.server import translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import url_with_query
from ops.web.views.localization import redirect_with_refusal
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.history.store import RequestHistory


class OutsideDates(NamedTuple):
    """A note for the preview. If `replaces_rows`, no row needs correcting, so the note is all that the page shows.

    `other_term` is the term for which the user can have the file read again, with the button `button_label`.
    """

    text: str
    replaces_rows: bool = False
    other_term: OtherTerm | None = None
    button_label: str = ""


def describe_outside_dates(
    history: RequestHistory, config: ClusterConfig, job: ImportJob, actor: Actor, translate: Translations
) -> OutsideDates | None:
    rows = job.parsed_file.rows_outside_term
    if rows is None:
        return None
    text = outside_dates_in_words(rows, translate)
    if not rows.is_whole_list:
        return OutsideDates(text)
    try:
        other_term = find_other_term(history, config, rows, job.options.list_name, today())
    except InvalidInput as error:
        return OutsideDates(f"{text} {error.text(translate)}")
    if is_year_closed_to(history, actor, other_term.name):
        return OutsideDates(f"{text} {translate('imports.outside.ask_operator')}", replaces_rows=True)
    kind = "between_terms" if first_day_in_name(other_term.name) else "term"
    return OutsideDates(
        text=f"{text} {translate(f'imports.outside.offer.{kind}', term=other_term.name)}",
        replaces_rows=True,
        other_term=other_term,
        button_label=translate(f"imports.outside.button.{kind}", term=other_term.name),
    )


async def open_year(
    request: Request, history: RequestHistory, config: ClusterConfig, sender: CommandSender, year: Year, url: str
) -> Response | None:
    """Open a year. If that fails, return a redirect to `url` with the cause; repeating it finishes the opening."""
    translate = translations_for(request)
    try:
        plans = plan_year_opening(history, config, signed_in_user(request).actor, year)
    except InvalidInput as error:
        return _redirect_with_cause(url, error.text(translate))
    failure = await send_year_steps(request, sender, "opened a year", [YearSteps(year.name, plans)])
    if failure is None:
        return None
    if failure.refusal is None:
        return redirect_with_refusal(url, None, translate)
    code = failure.refusal.code or failure.refusal.status  # the servers' reason would name the year
    return _redirect_with_cause(url, translate("imports.outside.year_not_opened", code=code))


def _redirect_with_cause(url: str, cause: str) -> Response:
    return RedirectResponse(url_with_query(url, {"rechazo": "NOT_CHANGED", "detalle": cause}), 303)
