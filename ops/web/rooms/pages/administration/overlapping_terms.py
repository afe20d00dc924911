"""Keep the rooms of overlapping terms alike, for the pages that change a term."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from starlette.requests import Request

from nodes.rooms.wire.messages import Res
from ops.services.terms.name_conflicts import TwoRoomNames, conflict_in_words
from ops.services.terms.opening import ends_import_undo
from ops.services.terms.renames import RoomListChange
from ops.services.terms.years import plan_year_additions
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.sessions import signed_in_user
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


async def add_rooms_to_years(request: Request, sender: CommandSender, history: RequestHistory, term: str) -> bool:
    """Return whether all years have the rooms now."""
    plan = plan_year_additions(history, signed_in_user(request).actor, term)
    if plan is None:
        return True
    action = PageAction(request, "gave a term its rooms", term=plan.command.term)
    answer = await action.send(sender, plan.command, plan.role)
    return answer is not None and not isinstance(answer, Res)
