"""Plan the room lists of all the terms that one term's new list changes."""

from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import today
from ops.services.terms.joined_rooms import propose_joined_changes, with_joined_changes
from ops.services.terms.later_terms import plan_later_terms
from ops.services.terms.opening import TermRoomList
from ops.services.terms.renames import RenameStep, RoomListChange, with_present_names
from ops.services.terms.room_names import rooms_by_name
from projections.rooms.history.store import RequestHistory


class TermLists(NamedTuple):
    """A term's new list, and those of the other terms. `others` includes the `renames`.

    `former_names` pairs the outdated names in a term's first list with those that its rooms get instead.
    """

    own: TermRoomList
    others: Sequence[TermRoomList]
    renames: Sequence[RenameStep]
    former_names: Sequence[tuple[str, str]]


def plan_term_lists(
    history: RequestHistory,
    config: ClusterConfig,
    rooms: TermRoomList,
    *,
    later_terms: bool,
    all_terms: bool = False,
    since: date | None = None,
) -> TermLists:
    """Return the lists to be saved. Raises InvalidInput.

    A rename always goes to the other terms. Seats, features and reservations do so with `later_terms`.
    """
    former_names: Sequence[tuple[str, str]] = ()
    if not all_terms:
        updated = with_present_names(history, config, rooms)
        former_names = updated.renamed
        rooms = rooms._replace(catalog=updated.catalog)
    own, renames = RoomListChange(history, config, rooms).plan(all_terms=all_terms)
    others = [rename.rooms for rename in renames]
    if later_terms:
        others = plan_later_changes(history, config, own, others, since)
    return TermLists(own, others, renames, former_names)


def plan_later_changes(
    history: RequestHistory,
    config: ClusterConfig,
    rooms: TermRoomList,
    renames: Sequence[TermRoomList] = (),
    since: date | None = None,
) -> list[TermRoomList]:
    """Like `plan_later_terms`, but also changes the joined rooms that only later terms have."""
    others = plan_later_terms(history, config, rooms, today(), renames, since)
    return [_with_own_joined_rooms(history, other, rooms) for other in others]


def _with_own_joined_rooms(history: RequestHistory, other: TermRoomList, own: TermRoomList) -> TermRoomList:
    """Pass the losses of parts on to the joined rooms that only the other term has. The question omits them."""
    changes = propose_joined_changes(history.terms[other.term].catalog, other, losses_only=True)
    own_rooms = rooms_by_name(own.catalog)
    return with_joined_changes(other, [change for change in changes if change.new.id not in own_rooms])
