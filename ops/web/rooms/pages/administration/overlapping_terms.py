"""Keep the rooms of overlapping terms alike, for the pages that change a term."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import OpenRequest, Res
from ops.services.plans import CommandPlan
from ops.services.terms.name_conflicts import TwoRoomNames, conflict_in_words
from ops.services.terms.opening import TermRoomList, ends_import_undo, plan_opening
from ops.services.terms.renames import RoomListChange, find_refused_step
from ops.services.terms.years import plan_year_additions
from ops.text.meeting_times import join_with_and
from ops.text.refusals import rename_collision_in_words, translate_refusal
from ops.text.term_labels import term_in_sentence
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.dry_runs import run_on_state_in_child
from ops.web.actions.page_action import PageAction
from ops.web.server import translations_for
from ops.web.sessions import signed_in_user
from projections.rooms.commands import Result
from projections.rooms.history.store import RequestHistory


class OtherTermsPreview(NamedTuple):
    """The effects of a room list on overlapping terms. With a `problem`, renaming in all terms would not help."""

    conflicts: Sequence[str] = ()
    steps: Sequence[str] = ()
    possible_renames: Mapping[str, str] = frozendict()
    problem: str = ""
    ends_undo: bool = False


def preview_other_terms(history: RequestHistory, change: RoomListChange, translate: Translations) -> OtherTermsPreview:
    conflicts = [conflict_in_words(conflict, translate) for conflict in change.added_conflicts()]
    try:
        _, steps = change.plan(all_terms=True)
    except TwoRoomNames as error:
        return OtherTermsPreview(problem=error.text(translate)) if conflicts else OtherTermsPreview()
    ends_undo = any(ends_import_undo(history, step.rooms) for step in steps)
    descriptions = [step.describe(translate) for step in steps]
    return OtherTermsPreview(conflicts, descriptions, change.possible_renames(), ends_undo=ends_undo)


async def change_other_terms(
    request: Request,
    sender: CommandSender,
    config: ClusterConfig,
    history: RequestHistory,
    steps: Sequence[TermRoomList],
    own_plan: CommandPlan[OpenRequest],
) -> str:
    """Dry-run the steps and the term's own list, and then send the steps. Return "", or why they are not all done."""
    translate = translations_for(request)
    plans = [plan_opening(signed_in_user(request).actor, step, may_release=False) for step in steps]
    dry_run = partial(find_refused_step, plans=[*plans, own_plan])
    # In a list, because None also means that no log could be read.
    outcome = await run_in_threadpool(run_on_state_in_child, config, history.head, lambda state: [dry_run(state)])
    if outcome is None:
        return translate("room_names.no_dry_run")
    if (refused := outcome[0]) is not None:
        problem = translate("room_names.step_refused", term=term_in_sentence(refused.term, translate))
        return f"{problem} {_reason_in_words(refused.refusal, translate)}"
    for index, plan in enumerate(plans):
        action = PageAction(request, "gave a term its rooms", term=plan.command.term)
        answer = await action.send(sender, plan.command, plan.role)
        if answer is None or isinstance(answer, Res):
            return interruption_in_words(steps[:index], plan.command.term, answer, translate)
    return ""


def interruption_in_words(done: Sequence[TermRoomList], term: str, answer: Res | None, translate: Translations) -> str:
    """Name the terms that have their new lists, and the one whose list was refused or not answered."""
    sentences = []
    if done:
        names = [term_in_sentence(step.term, translate) for step in done]
        sentences.append(translate("room_names.saved", terms=join_with_and(names, translate)))
    sentences.append(translate("room_names.unfinished", term=term_in_sentence(term, translate)))
    if answer is not None:
        sentences.append(_reason_in_words(answer, translate))
    return " ".join(sentences)


def _reason_in_words(refusal: Res | Result, translate: Translations) -> str:
    """Unlike `refusal_in_words`, this does not say that nothing was changed."""
    reason = rename_collision_in_words(refusal.reason, translate) or translate_refusal(refusal.reason, translate)
    return reason or translate("refused.other", code=refusal.code or refusal.status)


async def add_rooms_to_years(request: Request, sender: CommandSender, history: RequestHistory, term: str) -> bool:
    """Return whether all years have the rooms now."""
    for plan in plan_year_additions(history, signed_in_user(request).actor, term):
        action = PageAction(request, "gave a term its rooms", term=plan.command.term)
        answer = await action.send(sender, plan.command, plan.role)
        if answer is None or isinstance(answer, Res):
            return False
    return True
