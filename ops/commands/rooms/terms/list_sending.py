"""Confirm and send room lists, and plan them again if someone else changes the rooms meanwhile."""

from collections.abc import Callable, Sequence
from typing import TypeAlias

from nodes.config.cluster import ClusterConfig
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import OpenRequest, Receipt, Res
from ops.commands.log.command_log import local_log
from ops.commands.rooms.operator_requests import ReplyDetails, ReplyOptions, send_and_print_reply, validate_request
from ops.commands.terminal.confirmation import ask_confirmation
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED, OperationError
from ops.services.plans import Actor
from ops.services.server_requests import is_refused_by_earlier_release
from ops.services.terms.concurrent_lists import ATTEMPTS_MAX, find_overlaps, reapply_changes
from ops.services.terms.list_commands import is_stale_list, plan_room_lists
from ops.services.terms.opening import TermRoomList, preview_room_list
from ops.services.terms.term_lists import TermLists
from ops.services.terms.years import with_year_additions
from ops.text.formatting import printable_text
from ops.text.refusals import rename_collision_in_words
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory

PlanLists: TypeAlias = Callable[[RequestHistory, ClusterConfig, TermRoomList], TermLists]
"""`plan_term_lists` with the command's options."""


class RoomListSender:
    """Give a term the list `rooms`, which was made from `history`, and other terms the lists that follow from it."""

    def __init__(
        self,
        cluster: ClusterOptions,
        config: ClusterConfig,
        principal: Principal,
        history: RequestHistory,
        rooms: TermRoomList,
        plan_lists: PlanLists,
        *,
        may_release: bool = False,
    ) -> None:
        self._cluster = cluster
        self._config = config
        self._principal = principal
        self._rooms = rooms
        self._plan_lists = plan_lists
        self._may_release = may_release
        self._attempts = 1
        self._read_seq = history.seq
        lists = self._all_lists(history)
        self._preview = _preview_lines(history, lists)
        self._request = self._build_request(history, lists)
        validate_request(self._request, principal)

    def confirm_and_send(
        self,
        question: str,
        yes: bool,
        options: ReplyOptions,
        details_of: Callable[[Receipt | None], ReplyDetails] | None = None,
    ) -> None:
        """Ask, send, print the reply and raise click's Exit. Raises OperationError."""

        def revise(refusal: Res) -> OpenRequest | None:
            if is_refused_by_earlier_release(refusal):
                raise OperationError(get_translations("en")("room_lists.needs_upgrade"), REFUSED)
            if not is_stale_list(refusal) or self._attempts == ATTEMPTS_MAX:
                return None
            self._attempts += 1
            self._plan_again(yes)
            return self._request

        def finish(receipt: Receipt | None) -> ReplyDetails:
            for edit in self._request.other_terms:
                echo(printable_text(f"Changed the rooms of term {edit.term}"), err=True)
            return ReplyDetails({}, ()) if details_of is None else details_of(receipt)

        ask_confirmation(question, yes)
        # The primary checks only the terms that the request changes, and not one that was opened during the question.
        if not yes:
            self._plan_again(yes)
        send_and_print_reply(self._config, self._request, self._principal, options, finish, _explain_refusal, revise)

    def _plan_again(self, yes: bool) -> None:
        """Apply the user's changes to the newest lists. Unless their effect stays the same, ask again or refuse."""
        history = local_log(self._cluster).current()
        self._rooms = reapply_changes(history, self._rooms, self._read_seq)
        lists = self._all_lists(history)
        reasons = []
        for note in find_overlaps(history, lists, self._read_seq):
            reasons.append(note._replace(values={**note.values, "term": f"term {note.values['term']}"}).text())
        preview = _preview_lines(history, lists)
        if not reasons and not set(preview) <= set(self._preview):
            reasons = [get_translations("en")("room_lists.preview_changed")]
        self._read_seq = history.seq
        self._preview = preview
        self._request = self._build_request(history, lists)
        if not reasons:
            return
        reason = printable_text(" ".join(reasons))
        if yes:
            raise OperationError(f"{reason} Nothing was changed; run the command without --yes to review it.", REFUSED)
        echo("\n  ".join([f"{reason} Your changes would now be:", *map(printable_text, preview)]), err=True)
        ask_confirmation("Save these changes?", yes)

    def _all_lists(self, history: RequestHistory) -> list[TermRoomList]:
        lists = self._plan_lists(history, self._config, self._rooms)
        return with_year_additions(history, self._config, lists.own, lists.others)

    def _build_request(self, history: RequestHistory, lists: Sequence[TermRoomList]) -> OpenRequest:
        return plan_room_lists(history, Actor.with_key(self._principal), lists, may_release=self._may_release).command


def _preview_lines(history: RequestHistory, lists: Sequence[TermRoomList]) -> list[str]:
    translate = get_translations("en")
    lines = []
    for rooms in lists:
        effects = preview_room_list(history, rooms, translate)
        for kind, texts in effects.lines_by_kind.items():
            lines += [f"term {rooms.term}, {kind}: {text}" for text in texts]
        lines += [f"term {rooms.term}, released: {request.display_label}" for request in effects.losing]
    return lines


def _explain_refusal(refusal: Res) -> list[str]:
    collision = rename_collision_in_words(refusal.reason, get_translations("en"), for_command=True)
    return [printable_text(collision)] if collision else []
