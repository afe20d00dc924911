"""/periodos: list, choose and close terms."""

from collections.abc import Sequence
from functools import lru_cache, partial
from itertools import filterfalse
from typing import Final
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DirectoryRequest, Res
from ops.config.time_zone import current_moment, today
from ops.errors import OperationError
from ops.services.errors import InvalidInput
from ops.services.server_requests import is_refused_by_earlier_release
from ops.services.terms.lifecycle import (
    describe_year_losses,
    plan_closing,
    plan_current_term,
    preview_losses,
)
from ops.services.terms.name_conflicts import room_name_warnings
from ops.services.terms.term_rules import status_of
from ops.services.terms.term_warnings import term_warnings
from ops.text.breaks import break_dates_in_words
from ops.text.dates import date_range_in_words
from ops.text.translations import LANGUAGES, Translations
from ops.web.actions.commands import CommandSender, operator_principal
from ops.web.actions.import_archive import FileStore
from ops.web.actions.page_action import PageAction
from ops.web.actions.permissions import may_request_rooms
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration import room_list_upload
from ops.web.rooms.pages.administration.import_list import import_rows_by_term
from ops.web.rooms.pages.administration.pending_lists import PendingLists
from ops.web.rooms.pages.administration.term_rows import between_terms_row, recent_terms, term_row
from ops.web.rooms.pages.uploads.file_downloads import downloadable_files
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.localization import (
    redirect_with_refusal,
)
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import ACCEPTED, MEETINGS_AHEAD
from projections.rooms.queries.import_index import ImportIndex
from projections.rooms.queries.years import is_year

PATH: Final = "/periodos"


def build_routes(
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    sender: CommandSender,
    config: ClusterConfig,
    store: FileStore,
    pending_lists: PendingLists,
) -> Sequence[PageRoute]:
    """Return the routes of the term pages."""
    import_index = ImportIndex(follower.history)

    @lru_cache(len(LANGUAGES))
    def load_name_warnings(translate: Translations, _seq: int) -> list[str]:
        return room_name_warnings(follower.history, translate)

    async def show_terms_page(request: Request, status: int = 200, **extra_context: object) -> Response:
        linked_term = request.query_params.get("periodo") or map_builder.preselected_term
        context = {"error": None, "columns": None, "sheets": (), "typed": linked_term} | extra_context
        person = current_user(request)
        files = await downloadable_files(request, store)
        history = follower.history
        chosen_imports = request.query_params.get("importaciones", "")
        all_names = list(reversed(map_builder.terms()))
        names = all_names
        if "anteriores" not in request.query_params:
            listed_names = recent_terms(all_names, map_builder) | {chosen_imports}
            names = [name for name in all_names if name in listed_names]
        # Terms accumulate for years, so the imports of closed and earlier ones are listed only on request.
        expanded_terms = {name for name in names if name in history.terms and history.terms[name].closed_seq is None}
        collapsed_terms = history.terms.keys() - expanded_terms - {chosen_imports}
        context["imports"] = import_rows_by_term(
            history, import_index, files, person, translations_for(request), collapsed_terms=collapsed_terms
        )
        context["may_import"] = person is not None and may_request_rooms(person)
        warnings: list[str] = []
        for name in filterfalse(map_builder.has_ended, names):
            warnings += term_warnings(history, name, translations_for(request))
        warnings += load_name_warnings(translations_for(request), history.seq)
        term_rows = [term_row(name, follower, map_builder) for name in names if not is_year(history, name)]
        choices = [row.name for row in term_rows if row.state != "closed"]
        return render_template(
            request,
            "rooms/terms.html",
            status,
            terms=term_rows,
            term_names=names,
            has_earlier_terms=len(names) < len(all_names),
            between_terms=between_terms_row(follower.history),
            warnings=warnings,
            break_dates=partial(break_dates_in_words, translate=translations_for(request)),
            date_range=partial(date_range_in_words, translate=translations_for(request)),
            current=map_builder.current_term,
            usual=map_builder.default_term,
            rules_of=follower.history.rules,
            status_of=status_of,
            choices=choices,
            is_sample=map_builder.has_sample_rooms(map_builder.default_term),
            is_operator=operator_principal(current_user(request)) is not None,
            **context,
        )

    async def show_close_term_form(request: Request) -> Response:
        name = request.query_params.get("periodo", "")
        term = term_row(name, follower, map_builder, counts_past_use=True) if name in follower.history.terms else None
        if term is None:
            raise HTTPException(404, translations_for(request)("rooms.no_term", term=name))
        return render_template(
            request,
            "rooms/close_term.html",
            term=term,
            losses=describe_year_losses(follower.history, name, today(), translations_for(request)),
            dropped=preview_losses(follower.history, name, current_moment()),
            groups=len(follower.room_status.timed_requests(name)),
            id=request.query_params.get("id") or str(uuid4()),
            is_wrong="mal" in request.query_params,
        )

    async def close_term(request: Request) -> Response:
        form = await read_form(request)
        name = str(form.get("periodo", ""))
        typed_name = clean_text(str(form.get("nombre", "")))
        url = request.url.include_query_params(periodo=name, id=str(form.get("id", "")))
        if typed_name != name:
            return RedirectResponse(str(url.include_query_params(mal=1)), 303)
        action = PageAction(request, "closed a term", term=name)
        plan = plan_closing(action.person.actor, name, str(form.get("id", "")), drops_meetings="cancela" in form)
        answer = await action.send(sender, plan.command, plan.role)
        if is_refused_by_earlier_release(answer):
            return RedirectResponse(str(url.include_query_params(rechazo="EARLIER_RELEASE")), 303)
        if isinstance(answer, Res) and answer.code == MEETINGS_AHEAD:
            answer = answer._replace(reason=None)  # it names the command's option, and the page has a checkbox
        if answer is None or isinstance(answer, Res):
            return redirect_with_refusal(str(url), answer, translations_for(request))
        return RedirectResponse(PATH, 303)

    async def set_current_term(request: Request) -> Response:
        form = await read_form(request)
        name = str(form.get("periodo", ""))
        if not map_builder.has_term(name):
            raise HTTPException(404, translations_for(request)("rooms.no_term", term=name))
        action = PageAction(request, "chose the current term", term=name)
        try:
            plan = plan_current_term(lambda: follower.history, config, action.person.actor, name)
        except InvalidInput as error:
            raise HTTPException(400, error.text(translations_for(request))) from None
        except OperationError as error:
            raise HTTPException(404, str(error)) from None
        answer = await action.send(sender, DirectoryRequest(str(uuid4()), plan.command), plan.role)
        if answer is None or (isinstance(answer, Res) and answer.status != ACCEPTED):
            return redirect_with_refusal(PATH, answer, translations_for(request))
        return RedirectResponse(PATH, 303)

    return [
        PageRoute(PATH, show_terms_page, Access.STAFF),
        PageRoute(f"{PATH}/actual", set_current_term, Access.OPERATORS, methods=["POST"]),
        *room_list_upload.build_routes(follower, config, pending_lists, show_terms_page),
        PageRoute(f"{PATH}/cerrar", show_close_term_form, Access.OPERATORS),
        PageRoute(f"{PATH}/cerrar", close_term, Access.OPERATORS, methods=["POST"]),
    ]
