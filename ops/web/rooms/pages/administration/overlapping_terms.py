"""Keep the rooms of overlapping terms alike, for the pages that change a term."""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from starlette.requests import Request

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.services.errors import InvalidInput
from ops.services.terms.concurrent_lists import ATTEMPTS_MAX
from ops.services.terms.list_commands import is_stale_list
from ops.services.terms.name_conflicts import TwoRoomNames, conflict_in_words
from ops.services.terms.opening import TermRoomList, ends_import_undo
from ops.services.terms.renames import RenameStep
from ops.services.terms.term_lists import plan_term_lists
from ops.services.terms.years import plan_year_additions
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.sessions import signed_in_user
from projections.rooms.history.store import RequestHistory


class OtherTermsPreview(NamedTuple):
    """The effects of a room list on the names in other terms.

    `renames` always happen. `repairs` are offered for the rooms that other terms already name differently, and are
    required if there is a `conflict`. With a `problem`, they would not help.
    """

    renames: Sequence[str] = ()
    repairs: Sequence[str] = ()
    former_names: Sequence[tuple[str, str]] = ()
    conflict: str = ""
    problem: str = ""
    ends_undo: bool = False


def preview_other_terms(
    history: RequestHistory, config: ClusterConfig, rooms: TermRoomList, translate: Translations
) -> OtherTermsPreview:
    plan = partial(plan_term_lists, history, config, rooms, later_terms=False)
    preview = OtherTermsPreview()
    steps: list[RenameStep] = []
    try:
        lists = plan()
        steps += lists.renames
        preview = OtherTermsPreview([step.describe(translate) for step in steps], former_names=lists.former_names)
    except TwoRoomNames as error:
        preview = OtherTermsPreview(conflict=conflict_in_words(error.conflict, translate))
    except InvalidInput as error:
        return OtherTermsPreview(problem=error.text(translate))
    try:
        repairs = [step for step in plan(all_terms=True).renames if step.describe(translate) not in preview.renames]
    except InvalidInput as error:
        if preview.conflict:
            return OtherTermsPreview(problem=error.text(translate))
        repairs = []
    ends_undo = any(ends_import_undo(history, step.rooms) for step in (*steps, *repairs))
    return preview._replace(repairs=[step.describe(translate) for step in repairs], ends_undo=ends_undo)


async def add_rooms_to_years(request: Request, sender: CommandSender, history: RequestHistory, term: str) -> bool:
    """Return whether all years have the rooms now."""
    for _ in range(ATTEMPTS_MAX):
        plan = plan_year_additions(history, signed_in_user(request).actor, term)
        if plan is None:
            return True
        action = PageAction(request, "gave a term its rooms", term=plan.command.term)
        answer = await action.send(sender, plan.command, plan.role)
        if not is_stale_list(answer):
            return answer is not None and not isinstance(answer, Res)
    return False
