"""Build the one command that gives any number of terms their room lists."""

from collections.abc import Sequence
from uuid import uuid4

from nodes.rooms import wire
from nodes.rooms.clients.operator_client import payload_of
from nodes.rooms.wire.messages import OpenRequest, Res
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.opening import TermRoomList
from projections.rooms.commands import DetailedReason, ReasonCode, RoomListEdit
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import find_renamed_rooms
from projections.rooms.history.store import RequestHistory


def plan_room_lists(
    history: RequestHistory, actor: Actor, lists: Sequence[TermRoomList], *, may_release: bool = False
) -> CommandPlan[OpenRequest]:
    """Return the command that gives all these terms their lists, or none of them. Raises InvalidInput or Forbidden.

    Call it before the history advances: the primary refuses the command unless each term still has the rooms that it
    has in `history`. Only the first term may be new. It alone can lose bookings of sample rooms, with `may_release`.
    """
    own, *others = lists
    term = history.terms.get(own.term)
    edits = (_edit_between(history.terms[other.term].catalog, other) for other in others)
    request = OpenRequest(
        transaction_id=str(uuid4()),
        term=own.term,
        rooms=tuple(own.catalog.current_rooms),
        renamed=own.renamed,
        keeps_allocations=not may_release,
        replaces="" if term is None else term.catalog.catalog_id,
        other_terms=tuple(filter(None, edits)),
    )
    if request.other_terms and not _fits_into_message(request):
        raise InvalidInput("", "room_lists.too_large", {"terms": len(lists)}, REFUSED)
    return CommandPlan(request, actor.operator_role())


def _edit_between(old: Catalog, new: TermRoomList) -> RoomListEdit | None:
    """Return the changes that lead to a term's new list, or None if there are none."""
    new_names = find_renamed_rooms(old, new.catalog, new.renamed)
    new_rooms = tuple(new.catalog.current_rooms)
    old_rooms = set(old.current_rooms)
    kept_names = {*new_names, *(room.id for room in new_rooms)}
    changed = tuple(room for room in new_rooms if room not in old_rooms)
    removed = tuple(room.id for room in old.current_rooms if room.id not in kept_names)
    if not changed and not removed:
        return None
    # A message cannot have an empty list of rooms.
    return RoomListEdit(new.term, old.catalog_id, changed or new_rooms[:1], tuple(new_names.items()), removed)


def _fits_into_message(request: OpenRequest) -> bool:
    [decoded] = wire.decode_requests(payload_of(request)).messages
    return isinstance(decoded, OpenRequest) or getattr(decoded, "field", "message") not in ("message", "otros")


def is_stale_list(answer: object) -> bool:
    """Return whether the primary refused room lists because someone else has changed one of the terms' rooms."""
    reason = answer.reason if isinstance(answer, Res) else None
    return isinstance(reason, DetailedReason) and reason.code == ReasonCode.LIST_CHANGED
