"""/periodos/lista/KEY, which previews a room list and saves it."""

from collections.abc import Sequence
from functools import partial
from uuid import NAMESPACE_OID, uuid4, uuid5

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DirectoryRequest, Res
from ops.config.time_zone import today
from ops.errors import OperationError
from ops.services.errors import InvalidInput
from ops.services.terms.later_terms import plan_later_terms
from ops.services.terms.lifecycle import plan_current_term
from ops.services.terms.opening import (
    TermRoomList,
    plan_opening,
)
from ops.services.terms.removed_rooms import find_removed_rooms
from ops.services.terms.renames import RoomListChange
from ops.text.refusals import rename_collision_in_words
from ops.web.actions.commands import CHANGED, CommandSender, parse_displayed_seq
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.drafts import start_as_draft
from ops.web.rooms.pages.administration.overlapping_terms import (
    add_rooms_to_years,
    change_other_terms,
    interruption_in_words,
)
from ops.web.rooms.pages.administration.pending_lists import PATH, CatalogUpload, PendingList, PendingLists, RoomEdit
from ops.web.rooms.pages.administration.removed_rooms import url_after_saving
from ops.web.rooms.pages.administration.room_list_preview import (
    LATER_TERMS_FIELD,
    SEPARATOR,
    USE_TERM_FIELD,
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
from projections.rooms.history.store import RequestHistory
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
        """Save the other terms' lists, and then the term's own. Until then, a repeat still finds what it changes."""
        form = await read_form(request)
        translate = translations_for(request)
        pending = requested_list(request)
        catalog = pending.catalog(history)
        if catalog is None:
            raise HTTPException(404, translate("lists.gone"))
        show_problem = partial(render_preview, request, history, config, pending, form=form)
        rooms = TermRoomList(pending.term, catalog, _confirmed_renames(form))
        displayed_seq = parse_displayed_seq(form, follower)
        displayed_losses = requests_losing_rooms(history, *rooms, displayed_seq)
        if not set(requests_losing_rooms(history, *rooms)) <= set(displayed_losses):
            return RedirectResponse(f"{request.url.path}?rechazo={CHANGED}", 303)
        try:
            rooms, renames = RoomListChange(history, config, rooms).plan(all_terms="todos" in form)
            steps = [rename.rooms for rename in renames]
            if LATER_TERMS_FIELD in form:
                steps = plan_later_terms(history, config, rooms, today(), steps, pending.since)
        except InvalidInput as error:
            return show_problem(error.text(translate))
        displayed_version = _list_version(history, pending.term, displayed_seq)
        if steps and displayed_version != _list_version(history, pending.term, history.seq):
            # The steps would copy other changes than the preview showed.
            return RedirectResponse(f"{request.url.path}?rechazo={CHANGED}", 303)

        removed_rooms = find_removed_rooms(history, rooms)
        action = PageAction(request, "gave a term its rooms", term=pending.term)
        # A form that is sent twice is one command, but a preview that is opened again over a newer list is another.
        transaction_id = str(uuid5(NAMESPACE_OID, f"{request.path_params['key']} {displayed_version}"))
        plan = plan_opening(
            action.person.actor, rooms, may_release=bool(displayed_losses), transaction_id=transaction_id
        )
        if steps and (problem := await change_other_terms(request, sender, config, history, steps, plan)):
            return show_problem(problem)
        answer = await action.send(sender, plan.command, plan.role)
        if answer is None or isinstance(answer, Res):
            if steps:
                return show_problem(interruption_in_words(steps, pending.term, answer, translate))
            if answer is not None and (collision := rename_collision_in_words(answer.reason, translate)):
                return show_problem(collision)
            return redirect_with_refusal(request.url.path, answer, translate)
        if isinstance(pending, RoomEdit):
            return RedirectResponse(pending.week_url, 303)
        failure = await finish_upload(request, form, pending, catalog)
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
        if not await add_rooms_to_years(request, sender, history, upload.term):
            return show_problem(translate("room_names.year_not_updated", term=upload.term))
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


def _confirmed_renames(form: FormData) -> tuple[tuple[str, str], ...]:
    names = [str(pair).partition(SEPARATOR) for pair in form.getlist("renombra")]
    return tuple((old, new) for old, _, new in names if old and new)


def _list_version(history: RequestHistory, name: str, seq: int) -> int:
    """Return the event that gave a term the rooms that it had after event `seq`, or 0."""
    term = history.terms.get(name)
    list_seqs = () if term is None else (term.opened_seq, *term.catalog_change_seqs)
    return max((list_seq for list_seq in list_seqs if list_seq <= seq), default=0)
