"""Open a term, or replace its rooms."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple
from uuid import uuid4

from es.name_validation import find_name_error
from nodes.rooms.wire.schema import OpenRequest
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from projections.rooms.decisions.open_term import SAMPLES_REPLACED
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import find_similar_term
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.catalog_preview import CatalogPreview, preview_catalog, requests_losing_rooms
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery


class TermRoomList(NamedTuple):
    """The rooms that a term is to have. `renamed` has pairs of old and new names."""

    term: str
    catalog: Catalog
    renamed: tuple[tuple[str, str], ...] = ()


class RoomListEffects(NamedTuple):
    """A room list's changes, which are None for a new term, and the requests that lose their sample rooms."""

    changes: CatalogPreview | None
    losing: Sequence[RequestLifecycle]


def check_new_term_name(history: RequestHistory, term: str) -> None:
    """Raise InvalidInput if a name is invalid, or could be mistaken for that of an existing term."""
    if find_name_error(term):
        raise InvalidInput("term", "new_term.bad_name")
    if existing_term := find_similar_term(term, history.terms):
        raise InvalidInput("term", "new_term.exists", {"term": existing_term})


def find_source_term(history: RequestHistory) -> str:
    """Return the term whose rooms and rules a new one is offered, or ""."""
    return next((term.name for term in reversed(history.terms.values()) if not term.catalog.is_sample), "")


def preview_room_list(history: RequestHistory, rooms: TermRoomList) -> RoomListEffects:
    losing = map(RequestQuery(history).lifecycle_of, requests_losing_rooms(history, *rooms))
    return RoomListEffects(preview_catalog(history, *rooms), list(filter(None, losing)))


def plan_opening(
    actor: Actor, rooms: TermRoomList, *, may_release: bool, transaction_id: str = ""
) -> CommandPlan[OpenRequest]:
    """Give a term its rooms. Without `may_release`, the request is refused if a booking would lose a sample room."""
    current_rooms = tuple(rooms.catalog.current_rooms)
    request = OpenRequest(transaction_id or str(uuid4()), rooms.term, current_rooms, rooms.renamed, not may_release)
    return CommandPlan(request, actor.operator_role())


def allocations_released_by(seq: int, history: RequestHistory) -> Sequence[RequestLifecycle]:
    """Return the allocations released by the command that ended with event `seq`.

    The releases directly precede the events that store the catalog and assign it to the term.
    """
    log, requests, released_requests = EventLogReader(history), RequestQuery(history), []
    for event in map(log.event, range(seq - 1, 0, -1)):
        assert event is not None, "the log has no gaps"
        if event.type == "CatalogAdopted":
            continue
        lifecycle = requests.lifecycle_of(event.request) if event.type == "Released" and event.request else None
        if lifecycle is None or lifecycle.ended is None or lifecycle.ended.reason != SAMPLES_REPLACED:
            break
        released_requests.append(lifecycle)
    return released_requests[::-1]
