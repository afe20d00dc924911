"""/periodos/lista/KEY, which previews a room list and saves it."""

from collections.abc import Sequence
from functools import partial
from uuid import uuid4

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DirectoryRequest, Res
from ops.errors import OperationError
from ops.services.errors import InvalidInput
from ops.services.server_requests import is_refused_by_earlier_release
from ops.services.terms.concurrent_lists import ATTEMPTS_MAX
from ops.services.terms.joined_rooms import find_outdated_joined_rooms
from ops.services.terms.lifecycle import plan_current_term
from ops.services.terms.list_commands import is_stale_list, plan_room_lists
from ops.services.terms.removed_rooms import find_removed_rooms
from ops.services.terms.term_lists import plan_term_lists
from ops.services.terms.years import with_year_additions
from ops.text.refusals import rename_collision_in_words
from ops.web.actions.commands import CHANGED, CommandSender, parse_displayed_seq
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.drafts import start_as_draft
from ops.web.rooms.pages.administration.pending_lists import (
    JOINED_FIELD,
    PATH,
    CatalogUpload,
    PendingEdit,
    PendingList,
    PendingLists,
)
from ops.web.rooms.pages.administration.removed_rooms import url_after_saving
from ops.web.rooms.pages.administration.room_list_preview import (
    LATER_TERMS_FIELD,
    USE_TERM_FIELD,
    describe_outdated_preview,
    offers_current_term,
    render_preview,
)
from ops.web.routes import Access, PageRoute
from ops.web.server import translations_for
from ops.web.views.localization import (
    redirect_with_refusal,
)
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.catalog import Catalog
from projections.rooms.queries.catalog_preview import requests_losing_rooms


def build_routes(
    follower: LogFollower, sender: CommandSender, config: ClusterConfig, pending_lists: PendingLists
) -> Sequence[PageRoute]:
    history = follower.history

    def requested_list(request: Request) -> PendingList:
        pending = pending_lists.get(request.path_params["key"])
        if pending is None:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        return pending

    async def show_room_list(request: Request) -> Response:
        return render_preview(request, history, config, requested_list(request))

    async def apply_room_list(request: Request) -> Response:
        form = await read_form(request)
        pending = requested_list(request)
        for _ in range(ATTEMPTS_MAX):
            if (response := await save_lists(request, form, pending)) is not None:
                return response
        return RedirectResponse(f"{request.url.path}?rechazo={CHANGED}", 303)

    async def save_lists(request: Request, form: FormData, pending: PendingList) -> Response | None:
        """Save the lists of all terms in one command. Return None if someone else has just changed one of them."""
        translate = translations_for(request)
        show_problem = partial(render_preview, request, history, config, pending, form=form)
        try:
            rooms = pending.room_list(history, form)
        except InvalidInput as error:
            return show_problem(error.text(translate))
        if rooms is None:
            raise HTTPException(404, translate("lists.gone"))
        if isinstance(pending, CatalogUpload):
            answers = pending.rename_answers(history, form)
            if not all(answers.values):
                return show_problem(translate("room_names.unanswered"))
            if answers.questions and answers.digest != form.get("previsto"):
                return show_problem(is_revised=True)
            if JOINED_FIELD not in form and find_outdated_joined_rooms(history, rooms):
                return show_problem(translate("joined_rooms.unanswered"))
        displayed_seq = parse_displayed_seq(form, follower)
        displayed_losses = requests_losing_rooms(history, *rooms, displayed_seq)
        if not set(requests_losing_rooms(history, *rooms)) <= set(displayed_losses):
            return RedirectResponse(f"{request.url.path}?rechazo={CHANGED}", 303)
        action = PageAction(request, "gave a term its rooms", term=pending.term)
        try:
            rooms, steps, *_ = plan_term_lists(
                history,
                config,
                rooms,
                later_terms=LATER_TERMS_FIELD in form,
                all_terms="todos" in form,
                since=pending.since,
            )
            lists = with_year_additions(history, config, rooms, steps)
            plan = plan_room_lists(history, action.person.actor, lists, may_release=bool(displayed_losses))
        except InvalidInput as error:
            return show_problem(error.text(translate))
        if problem := describe_outdated_preview(history, config, pending, lists, form, displayed_seq, translate):
            return show_problem(problem)

        removed_rooms = find_removed_rooms(history, rooms)
        answer = await action.send(sender, plan.command, plan.role)
        if is_stale_list(answer):
            return None
        if is_refused_by_earlier_release(answer):
            return show_problem(translate("room_lists.needs_upgrade"))
        if answer is None or isinstance(answer, Res):
            if answer is not None and (collision := rename_collision_in_words(answer.reason, translate)):
                return show_problem(collision)
            return redirect_with_refusal(request.url.path, answer, translate)
        if isinstance(pending, PendingEdit):
            return RedirectResponse(pending.week_url, 303)
        failure = await finish_upload(request, form, pending, rooms.catalog)
        return failure or RedirectResponse(url_after_saving(history, config, pending.term, removed_rooms), 303)

    async def finish_upload(
        request: Request, form: FormData, upload: CatalogUpload, catalog: Catalog
    ) -> Response | None:
        """Take the steps that follow a saved file. Return a response only if one fails."""
        translate = translations_for(request)
        show_problem = partial(render_preview, request, history, config, upload, form=form)
        draft_failure = None
        if upload.is_new_term:
            source = str(form.get("reglas", ""))
            draft_failure = await start_as_draft(request, sender, history, upload.term, catalog, source)
        # A failed draft leads to another page, which could not repeat this step.
        is_chosen = USE_TERM_FIELD in form and offers_current_term(history, config, upload)
        if is_chosen and not await make_current(request, upload.term):
            return show_problem(translate("terms.not_made_current", term=upload.term))
        if draft_failure:
            return draft_failure
        if (answers := upload.room_import.answers_to_save) is not None:
            action = PageAction(request, "kept the answers for a room list", term=upload.term)
            answer = await action.send(sender, DirectoryRequest(str(uuid4()), answers))
            if answer is None or (isinstance(answer, Res) and answer.status != ACCEPTED):
                return redirect_with_refusal(request.url.path, answer, translate)
        return None

    async def make_current(request: Request, term: str) -> bool:
        action = PageAction(request, "chose the current term", term=term)
        try:
            plan = plan_current_term(lambda: history, config, action.person.actor, term)
        except OperationError:  # the read model does not have the new term yet
            return False
        answer = await action.send(sender, DirectoryRequest(str(uuid4()), plan.command), plan.role)
        return answer is not None and (not isinstance(answer, Res) or answer.status == ACCEPTED)

    return [
        PageRoute(PATH + "/{key}", show_room_list, Access.STAFF),
        PageRoute(PATH + "/{key}", apply_room_list, Access.OPERATORS, methods=["POST"]),
    ]
